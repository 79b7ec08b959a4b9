"""The answer of a sweep: the best choice under each condition, and the best of all.

Only a point that passes can be the best. Among those, the lowest price wins, then the smallest
size, then the best metrics. A sweep that measures the max load asks for the highest, at any size.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from netsim.analysis.sweep.ranking import estimate_change, find_unbeaten, list_judged_metrics
from netsim.analysis.sweep.result import (
    LOAD_METRIC,
    MAX_LOAD_METRIC,
    PRICE_METRIC,
    VARIANT_PARAMETER,
    WORST_FAILURE_METRIC,
    ConditionAnswer,
    Criterion,
    SweepAnswer,
    SweepData,
    SweepPoint,
    expand_variant,
)
from netsim.analysis.sweep.roles import (
    is_condition,
    is_load,
    is_size,
    map_ordered_paths,
    sort_parameters,
)
from netsim.analysis.sweep.summaries import find_minimal
from netsim.core.grouping import group_by_key
from netsim.core.stats.compare import MAX_NEGLIGIBLE_RELATIVE_CHANGE

#: A smaller difference in price is rounding, or a few bytes of traffic.
_PRICE_TOLERANCE = MAX_NEGLIGIBLE_RELATIVE_CHANGE / 100


def find_answer(sweep: SweepData) -> SweepAnswer:
    """Return the best points of a sweep whose points all have an outcome."""
    choices, conditions = sort_parameters(sweep)
    ranker = _Ranker(sweep)
    groups = _group_by_condition(sweep)
    return SweepAnswer(
        best=_list_numbers(ranker.find_best(_select_finalists(groups, choices))),
        choices=tuple(choices),
        conditions=tuple(conditions),
        criterion=ranker.choose_criterion(groups),
        metric=ranker.metrics[0].name if ranker.metrics else None,
        frontier=tuple(ranker.answer_condition(group, conditions) for group in groups),
    )


def _list_numbers(points: Sequence[SweepPoint]) -> tuple[int, ...]:
    return tuple(point.point for point in points)


def _select_passing(points: Sequence[SweepPoint]) -> list[SweepPoint]:
    return [point for point in points if point.gate_status == "pass"]


def _group_by_condition(sweep: SweepData) -> list[list[SweepPoint]]:
    """Return the points of each condition. Those with a higher load come later."""
    loads = [numbers for path, numbers in map_ordered_paths(sweep).items() if is_load(path)]

    def get_condition(point: SweepPoint) -> frozenset[tuple[str, str]]:
        values = expand_variant(sweep.variants, point.values)
        return frozenset(item for item in values.items() if is_condition(item[0]))

    def get_load(group: list[SweepPoint]) -> list[float]:
        if loads:
            return [numbers[group[0].point] for numbers in loads]
        return [max(point.get_number(LOAD_METRIC) or 0.0 for point in group)]

    groups = list(group_by_key((get_condition(point), point) for point in sweep.points).values())
    sets_load = any(is_load(path) for group in groups for path, _ in get_condition(group[0]))
    return sorted(groups, key=get_load) if sets_load else groups


def _select_finalists(
    groups: Sequence[Sequence[SweepPoint]], choices: Sequence[str]
) -> list[SweepPoint]:
    """Return the choices that pass the most conditions, under the hardest one that they pass.

    That is the condition which the fewest points pass, or else the last.
    """

    def get_choice(point: SweepPoint) -> tuple[str, ...]:
        return tuple(point.values[path] for path in choices)

    passing = [_select_passing(group) for group in groups]
    passes = Counter(get_choice(point) for group in passing for point in group)
    most = max(passes.values(), default=0)
    passing.reverse()
    for group in sorted(passing, key=len):
        finalists = [point for point in group if passes[get_choice(point)] == most]
        if finalists:
            return finalists
    return []


class _Ranker:
    """Compares the points of one sweep that share a condition."""

    def __init__(self, sweep: SweepData) -> None:
        self.metrics = list_judged_metrics(sweep)
        self._has_prices = sweep.has_comparable_prices
        self._main = self.metrics[0].name if self.metrics else ""
        self._sizes = [x for path, x in map_ordered_paths(sweep).items() if is_size(path)]
        if self._main in (MAX_LOAD_METRIC, WORST_FAILURE_METRIC):
            self._sizes = []

    def choose_criterion(self, groups: Sequence[Sequence[SweepPoint]]) -> Criterion:
        """Return the first criterion in which the points of some condition differ."""
        simulated = [[point for point in group if point.status == "ok"] for group in groups]
        if any(len(self._keep_cheapest(group)) < len(group) for group in simulated):
            return "price"
        return "size" if self._sizes else "metrics"

    def find_best(self, passing: Sequence[SweepPoint]) -> list[SweepPoint]:
        """Return the best of some points, followed by those that tie with it."""
        smallest = self._keep_smallest(self._keep_cheapest(passing))
        is_max_load = self._main == MAX_LOAD_METRIC
        return find_unbeaten(smallest, self.metrics[:1] if is_max_load else self.metrics)

    def answer_condition(
        self, points: Sequence[SweepPoint], conditions: Sequence[str]
    ) -> ConditionAnswer:
        """Return the best of the points that share a condition, and how the others differ."""
        passing = _select_passing(points)
        best = self.find_best(passing)
        # The latency of a failing point leaves out its failed requests, so it misleads.
        comparable = passing
        if self._main == MAX_LOAD_METRIC:
            comparable = [point for point in points if point.status == "ok"]
        condition = {path: points[0].values[path] for path in conditions}
        if len({point.values.get(VARIANT_PARAMETER) for point in points}) > 1:
            condition.pop(VARIANT_PARAMETER, None)
        return ConditionAnswer(
            condition=condition,
            points=_list_numbers(points),
            best=_list_numbers(best),
            undecided=_list_numbers([point for point in points if self._may_win(point, best)]),
            reference=comparable[0].point if comparable else None,
            changes={
                point.point: estimate_change(comparable[0], point, self._main)
                for point in comparable[1:]
            },
        )

    def _may_win(self, point: SweepPoint, best: Sequence[SweepPoint]) -> bool:
        if point.status != "ok" or point.gate_status != "inconclusive":
            return False
        return not best or self._keep_smallest(self._keep_cheapest([point, best[0]])) == [point]

    def _keep_cheapest(self, points: Sequence[SweepPoint]) -> list[SweepPoint]:
        if not self._has_prices:
            return list(points)
        prices = [point.get_number(PRICE_METRIC) or 0.0 for point in points]
        highest = min(prices, default=0.0) * (1 + _PRICE_TOLERANCE)
        return [point for point, price in zip(points, prices, strict=True) if price <= highest]

    def _keep_smallest(self, points: Sequence[SweepPoint]) -> list[SweepPoint]:
        """Return the points than which no other is smaller in one size, and larger in none."""
        sizes = [tuple(numbers[point.point] for numbers in self._sizes) for point in points]
        minimal = find_minimal(sizes)
        return [point for point, size in zip(points, sizes, strict=True) if size in minimal]
