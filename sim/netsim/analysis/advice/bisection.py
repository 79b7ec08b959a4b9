"""Searches for the boundary between passing and failing points when each evaluation is noisy.

The caller evaluates a point by adding runs until its confidence interval lies on one side of the
limit, or gives up and calls it inconclusive. The search brackets the boundary with one passing and
one failing point. Inconclusive points between them keep the bracket as wide as the uncertainty, so
the bracket is a confidence interval of the boundary.

Only the two points next to the boundary are likely to be misjudged, each at one of at most
`MAX_SEQUENTIAL_TESTS_PER_SEARCH_POINT` checkpoints. By Bonferroni's inequality, judging each
checkpoint at `CONFIDENCE_LEVEL_PER_SEQUENTIAL_TEST` leaves 95% for the bracket.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Literal, NamedTuple

from netsim.results.schema.thresholds import Status

# 4 one-sided tests at each of 2 ends: 1 - 2 * 4 * (1 - 0.9875) / 2 = 95%.
CONFIDENCE_LEVEL_PER_SEQUENTIAL_TEST = 0.9875
MAX_SEQUENTIAL_TESTS_PER_SEARCH_POINT = 4
# After this many steps in one direction, the search stops trusting predictions of the boundary.
MAX_PREDICTION_GUIDED_STEPS = 4

SearchEndReason = Literal["found", "wide", "all_pass", "all_fail", "stopped"]


class SearchPointVerdict(NamedTuple):
    """The pass or fail verdict on one value, such as a load, that the bisection tried.

    Attributes:
        status: Whether the value passes.
        log_ratio_to_limit: The logarithm of the ratio between the worst metric and its limit. It is
            positive if the limit is violated, and None if unknown.
        predicted_pass_fail_boundary: The value at which passing is expected to turn into failing,
            extrapolated from the measured utilization. None if there is no prediction.
    """

    status: Status
    log_ratio_to_limit: float | None = None
    predicted_pass_fail_boundary: float | None = None


class SearchSpace(NamedTuple):
    """The range of loads or node counts that a bisection searches, and its step sizes.

    Attributes:
        low: The smallest point.
        high: The largest point.
        larger_values_tend_to_fail: True for a load, False for a number of nodes.
        is_integer: Whether only integers are allowed.
        relative_tolerance: The search stops when a passing and a failing value differ by at most
            this fraction.
        step_factor: The ratio between successive values until one has passed and one has failed.
    """

    low: float
    high: float
    larger_values_tend_to_fail: bool
    is_integer: bool
    relative_tolerance: float
    step_factor: float = 2.0

    def clamp(self, x: float, *, round_up: bool = False) -> float:
        """Limit `x` to the search range, rounding it first if only integers are allowed."""
        if self.is_integer:
            x = math.ceil(x) if round_up else math.floor(x)
        return min(max(x, self.low), self.high)

    def is_more_likely_to_pass(self, a: float, b: float) -> bool:
        """Return whether `a` is more likely to pass than `b`: a lower load, or more nodes."""
        return a < b if self.larger_values_tend_to_fail else a > b

    def is_within_tolerance(self, a: float, b: float, tolerances: float = 1.0) -> bool:
        """Return whether two values are so close that the search need not look between them.

        They may differ by `tolerances` times `relative_tolerance`. In a search over integers,
        adjacent values are always close enough.
        """
        if self.is_integer and abs(a - b) <= 1:
            return True
        return abs(math.log(b / a)) <= math.log1p(self.relative_tolerance * tolerances) * (1 + 1e-9)

    def interpolate(self, a: float, b: float, fraction: float) -> float:
        """Return the value that lies `fraction` of the way from `a` to `b` on a logarithmic scale.

        In a search over integers, the result is an integer strictly between `a` and `b`.
        """
        x = float(a * (b / a) ** fraction)
        if self.is_integer:
            return float(min(max(round(x), min(a, b) + 1), max(a, b) - 1))
        return x


class SearchResult(NamedTuple):
    """The result of a bisection: the closest passing and failing values, and their boundary.

    Attributes:
        end_reason: "found" if the passing and the failing bound are within twice the search
            tolerance of each other. Otherwise, why the search ended without that.
        passing_bound: The passing point next to the boundary, if there is one.
        failing_bound: The failing point next to the boundary, if there is one.
        boundary_estimate: The estimated value at which passing turns into failing. None unless both
            bounds were found.
        non_monotonic_pairs: Pairs of a passing and a failing value that contradict each other, such
            as a load that passed although a lower one failed.
    """

    end_reason: SearchEndReason
    passing_bound: float | None
    failing_bound: float | None
    boundary_estimate: float | None
    non_monotonic_pairs: list[tuple[float, float]]


class _BoundarySearch:
    """The state of a bisection: the values tried so far, and how to choose the next one."""

    def __init__(self, evaluate: Callable[[float], SearchPointVerdict], space: SearchSpace) -> None:
        self._evaluate, self.space = evaluate, space
        self.samples: dict[float, SearchPointVerdict] = {}

    def evaluate_point_cached(self, x: float) -> None:
        if x not in self.samples:
            self.samples[x] = self._evaluate(x)

    def list_points_with_status(self, status: Status) -> list[float]:
        """Return the tried values with this status, from the most to the least likely to pass."""
        points = (x for x, sample in self.samples.items() if sample.status == status)
        return sorted(points, reverse=not self.space.larger_values_tend_to_fail)

    def get_pass_fail_bracket(self) -> tuple[float | None, float | None]:
        """Return the passing value and the failing value that enclose the boundary most tightly.

        Either is None if the search has not found such a value yet.
        """
        failing = next(iter(self.list_points_with_status("fail")), None)
        passing = [
            x
            for x in self.list_points_with_status("pass")
            if failing is None or self.space.is_more_likely_to_pass(x, failing)
        ]
        return (passing[-1] if passing else None), failing

    def search_outward_until_status(self, wanted: Status, x: float, max_points: int) -> None:
        """Evaluate values ever farther from `x` until one has the status `wanted` (pass or fail).

        Give up at the end of the search range, or once `max_points` values have been evaluated.
        """
        is_upward = (wanted == "fail") == self.space.larger_values_tend_to_fail
        steps = 0
        while not self.list_points_with_status(wanted) and len(self.samples) < max_points:
            next_x = self._step_past_predicted_boundary(x, steps, is_upward=is_upward)
            if next_x == x:
                stride = self.space.step_factor
                target = stride * x if is_upward else x / stride
                next_x = self.space.clamp(target, round_up=is_upward)
            if next_x == x:
                return
            x, steps = next_x, steps + 1
            self.evaluate_point_cached(x)

    def _step_past_predicted_boundary(self, x: float, steps: int, *, is_upward: bool) -> float:
        """Return the next value to try: just beyond where the result at `x` predicts the boundary.

        `steps` is the number of steps already taken in this direction. If there is no usable
        prediction, return `x` itself.
        """
        boundary = self.samples[x].predicted_pass_fail_boundary
        if boundary is None or self.space.is_integer or steps > MAX_PREDICTION_GUIDED_STEPS:
            return x
        sign = 1.0 if is_upward else -1.0
        # The minimum step doubles from the fourth step on, in case the predictions fall short.
        min_step = math.exp(
            sign * math.log1p(self.space.relative_tolerance) * 2 ** max(0, steps - 2)
        )
        past = boundary * math.exp(sign * 0.5 * math.log1p(self.space.relative_tolerance))
        return self.space.clamp(max(past, x * min_step) if is_upward else min(past, x * min_step))

    def choose_next_point_in_bracket(self, passing: float, failing: float) -> float | None:
        """Return the next value to try between a passing and a failing one, or None to stop."""
        low, high = sorted((passing, failing))
        inconclusive = [x for x in self.list_points_with_status("inconclusive") if low < x < high]
        if not inconclusive:
            if self.space.is_within_tolerance(passing, failing):
                return None
            return self.space.interpolate(
                passing, failing, self._choose_split_fraction(passing, failing)
            )
        # The passing end is refined further, because a plan reports it as the answer.
        for a, b, gap in ((passing, inconclusive[0], 0.15), (inconclusive[-1], failing, 0.3)):
            if not self.space.is_within_tolerance(a, b, gap):
                return self.space.interpolate(a, b, 0.5)
        return None

    def _choose_split_fraction(self, passing: float, failing: float) -> float:
        """Return where to evaluate next, as a fraction of the way from `passing` to `failing`."""
        width = abs(math.log(failing / passing))
        boundary = self.samples[passing].predicted_pass_fail_boundary
        if (
            boundary is not None
            and not self.space.is_more_likely_to_pass(boundary, passing)
            and len(self.samples) <= 2 * MAX_PREDICTION_GUIDED_STEPS
        ):
            # Predictions tend to overshoot, so back off from the failing end, twice as far each
            # time. Stay far enough from the passing end that a failure closes the bracket.
            step = 0.9 * math.log1p(self.space.relative_tolerance)
            lowest = step / width
            highest = (
                1 - step * 2.0 ** max(0, len(self.list_points_with_status("fail")) - 2) / width
            )
            predicted = math.log(boundary / passing) / math.log(failing / passing)
            return max(0.1, min(max(predicted, lowest), highest)) if lowest < highest else 0.5
        crossing = self._interpolate_threshold_crossing(passing, failing)
        # Every third point is the midpoint, in case the distances are misleading.
        if crossing is None or len(self.samples) % 3 == 2:
            return 0.5
        # Aim slightly past the crossing, so that the bracket closes from both sides.
        overshoot = 0.4 * math.log1p(self.space.relative_tolerance) / width
        return min(max(crossing + (overshoot if crossing < 0.5 else -overshoot), 0.1), 0.9)

    def _interpolate_threshold_crossing(self, better: float, worse: float) -> float | None:
        """Interpolate where the measured metric reaches its limit between two tried values.

        The result is a fraction of the way from `better` to `worse`, or None if the measurements do
        not cross the limit there.
        """
        a, b = self.samples[better].log_ratio_to_limit, self.samples[worse].log_ratio_to_limit
        return None if a is None or b is None or a > 0 or b <= 0 else a / (a - b)

    def estimate_boundary(self, passing: float, failing: float) -> float:
        """Estimate the value between `passing` and `failing` at which the limit is just met.

        This interpolates the measurements if possible, and otherwise takes the geometric mean.
        """
        if self.space.is_integer:
            return passing
        inside = (x for x in self.samples if min(passing, failing) <= x <= max(passing, failing))
        for a, b in pairwise(sorted(inside, reverse=not self.space.larger_values_tend_to_fail)):
            if (crossing := self._interpolate_threshold_crossing(a, b)) is not None:
                return self.space.interpolate(a, b, crossing)
        return math.sqrt(passing * failing)

    def list_non_monotonic_pairs(self) -> list[tuple[float, float]]:
        return [
            (passing, failing)
            for passing in self.list_points_with_status("pass")
            for failing in self.list_points_with_status("fail")
            if self.space.is_more_likely_to_pass(failing, passing)
        ]


def find_pass_fail_boundary(
    evaluate: Callable[[float], SearchPointVerdict],
    space: SearchSpace,
    start: float | Sequence[float],
    max_points: int = 40,
    stop: Callable[[], bool] = lambda: False,
    *,
    check_monotonic: bool = True,
) -> SearchResult:
    """Bisect a range of values, such as loads, to find where `evaluate` turns from pass to fail.

    Args:
        evaluate: Evaluates one point. It is called at most once for each.
        space: The points to search.
        start: The first point to evaluate, or several.
        max_points: The maximum number of points, not counting those of `check_monotonic`.
        stop: Returns True to end the search early.
        check_monotonic: Whether to evaluate one more value well on each side of the boundary, to
            detect contradictory verdicts.

    Returns:
        The closest passing and failing values, and the estimated boundary between them.
    """
    search = _BoundarySearch(evaluate, space)
    points = sorted(map(space.clamp, start if isinstance(start, Sequence) else [start]))
    for point in points:
        search.evaluate_point_cached(point)
    easiest, hardest = (points[0], points[-1])[:: 1 if space.larger_values_tend_to_fail else -1]
    search.search_outward_until_status("fail", hardest, max_points)
    search.search_outward_until_status("pass", easiest, max_points)
    passing, failing = search.get_pass_fail_bracket()
    if passing is None or failing is None:
        ending: SearchEndReason = "stopped" if stop() else "wide"
        if ending == "wide" and not search.list_points_with_status("inconclusive"):
            ending = "all_pass" if failing is None else "all_fail"
        return SearchResult(ending, passing, failing, None, search.list_non_monotonic_pairs())
    while len(search.samples) < max_points and not stop():
        x = search.choose_next_point_in_bracket(passing, failing)
        if x is None or x in search.samples:
            break
        search.evaluate_point_cached(x)
        new_passing, new_failing = search.get_pass_fail_bracket()
        if new_passing is None or new_failing is None:
            break
        passing, failing = new_passing, new_failing
    if check_monotonic and not stop():
        search.evaluate_point_cached(
            space.clamp(passing * (0.5 if space.larger_values_tend_to_fail else 2))
        )
        search.evaluate_point_cached(
            space.clamp(failing * (1.5 if space.larger_values_tend_to_fail else 0.67))
        )
    ending = (
        "stopped"
        if stop()
        else "found"
        if space.is_within_tolerance(passing, failing, 2)
        else "wide"
    )
    value = search.estimate_boundary(passing, failing)
    return SearchResult(ending, passing, failing, value, search.list_non_monotonic_pairs())
