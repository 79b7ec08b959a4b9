"""Searches for the boundary between passing and failing points when each evaluation is noisy.

The search brackets the boundary with one passing load and a higher one that fails. Inconclusive
ones keep the bracket as wide as the uncertainty.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from itertools import pairwise
from typing import Literal, NamedTuple

from netsim.analysis.experiment.evidence import Evidence
from netsim.results.schema.thresholds import Status, ThresholdResult

#: This ends a search whose tolerance is too small to be reached.
MAX_SEARCH_POINTS = 40
#: The largest ratio between successive points while the boundary is not bracketed. A run far
#: beyond the max load is slow, because its backlog grows.
MAX_STEP_FACTOR = 4.0
#: A search that has used up its budget ends with a bracket of this relative width.
WIDE_TOLERANCE = 0.25
#: Each point should remove this part of the bracket. A smaller gap is not worth a test, and
#: interpolation (regula falsi) may not creep along one side in smaller steps.
MIN_GAP_SHARE = 0.25
#: An undecided point has a gap on each side, so each gets this part of the tolerance.
UNDECIDED_GAP_TOLERANCES = 0.5

SearchEndReason = Literal["found", "wide", "all_pass", "all_fail"]


class SearchPointVerdict(NamedTuple):
    """The status of one point, and a margin for each of its checks, which is positive if met."""

    status: Status
    margins: Mapping[str, float] = {}


class SearchSpace(NamedTuple):
    """The loads that a search may try.

    Attributes:
        easiest: The lowest load.
        hardest: The highest.
        tolerance: The relative width of the bracket at which the search stops.
        steps_per_unit: If set, points are multiples of its reciprocal, such as whole users.
    """

    easiest: float
    hardest: float
    tolerance: float
    steps_per_unit: int | None = None

    def clamp(self, x: float) -> float:
        """Return the point of the space that is nearest to `x`."""
        x = sorted((self.easiest, x, self.hardest))[1]
        steps = self.steps_per_unit
        return max(1, round(x * steps)) / steps if steps else x

    def is_close(self, a: float, b: float, tolerances: float = 1.0) -> bool:
        """Return whether two points are adjacent, or within this multiple of the tolerance."""
        is_adjacent = self.clamp((a + b) / 2) in (a, b)
        ratio = max(a / b, b / a)
        max_ratio = 1 + tolerances * self.tolerance
        return is_adjacent or ratio <= max_ratio or math.isclose(ratio, max_ratio)


class SearchResult(NamedTuple):
    """The closest passing and failing points of a search.

    Attributes:
        end_reason: "found" if both are known and within twice the tolerance of each other.
        passing_bound: The passing point next to the boundary, if there is one.
        failing_bound: The failing point next to the boundary, if there is one.
        crossing: Where the first check reaches its limit, by interpolation. None if unknown.
        limiting_check: The name of that check.
    """

    end_reason: SearchEndReason
    passing_bound: float | None
    failing_bound: float | None
    crossing: float | None
    limiting_check: str | None = None


def find_pass_fail_boundary(
    evaluate: Callable[[float], SearchPointVerdict],
    space: SearchSpace,
    start: Iterable[float],
    stop: Callable[[], bool] = lambda: False,
) -> SearchResult:
    """Find where `evaluate` turns from pass to fail.

    Args:
        evaluate: Tests one point. It is called at most once for each.
        space: The points to search.
        start: The first points to test. Those outside the bracket found so far are skipped.
        stop: Returns True once a bracket of `WIDE_TOLERANCE` is enough.
    """
    search = _Search(space)
    for x in map(space.clamp, start):
        if x not in search.verdicts and search.is_in_bracket(x):
            search.verdicts[x] = evaluate(x)
    while len(search.verdicts) < MAX_SEARCH_POINTS:
        if stop():
            search.space = space._replace(tolerance=max(space.tolerance, WIDE_TOLERANCE))
        x = search.choose_point()
        if not x:
            break
        search.verdicts[x] = evaluate(x)
    search.space = space
    return search.summarize()


def summarize_points(space: SearchSpace, verdicts: dict[float, SearchPointVerdict]) -> SearchResult:
    """Return the bracket that some points give, without testing another."""
    search = _Search(space)
    search.verdicts = verdicts
    return search.summarize()


class _Search:
    """The points tested so far, and the choice of the next one."""

    def __init__(self, space: SearchSpace) -> None:
        self.space = space
        self.verdicts: dict[float, SearchPointVerdict] = {}
        self._steps_by_end = Counter[int]()

    def list_points(self, *statuses: Status) -> list[float]:
        """Return the points with one of these statuses, the easiest first."""
        return sorted(x for x, each in self.verdicts.items() if each.status in statuses)

    def is_easier(self, a: float | None, b: float | None) -> bool:
        return a is None or b is None or a < b

    def get_bracket(self) -> tuple[float | None, float | None]:
        failing = next(iter(self.list_points("fail")), None)
        # Among many points near a limit, one passes by chance. It does not outweigh an easier one
        # that is beyond the limit, even if that is undecided.
        missed = (
            x
            for x in self.list_points("inconclusive", "fail")
            if x == failing or min(self.verdicts[x].margins.values(), default=0) < 0
        )
        first_miss = next(missed, None)
        passing = (x for x in self.list_points("pass")[::-1] if self.is_easier(x, first_miss))
        return next(passing, None), failing

    def is_in_bracket(self, x: float) -> bool:
        passing, failing = self.get_bracket()
        if passing and self.is_easier(x, passing):
            return False
        return not (failing and self.is_easier(failing, x))

    def list_bracket_points(self) -> list[float]:
        return list(filter(self.is_in_bracket, self.list_points("pass", "inconclusive", "fail")))

    def choose_point(self) -> float:
        """Return the next point to test, or 0 if the search is complete."""
        passing, failing = self.get_bracket()
        points = self.list_bracket_points()
        if passing and len(points) <= 1 + bool(failing):
            # Small steps from the passing side avoid an overload, whose runs are slow.
            return self._approach(passing, failing, 1)
        # Each end is approached from the nearest point that is not that end itself.
        has_several = len(points) > 1
        next_to_passing = points[1] if passing and has_several else points[0]
        if x := self._approach(next_to_passing, passing, -1):
            return x
        next_to_failing = points[-2] if failing and has_several else points[-1]
        return self._approach(next_to_failing, failing, 1)

    def _approach(self, inner: float, bound: float | None, direction: int) -> float:
        """Return a point beyond `inner` that could become a new end of the bracket, or 0.

        From the third on, each step doubles, until it would pass the middle of the gap to the known
        `bound`. `direction` is -1 for the passing end and 1 for the failing end.
        """
        space = self.space
        end = bound or space.clamp(space.hardest if direction > 0 else space.easiest)
        is_decided = self.verdicts[inner].status != "inconclusive"
        if end == inner or (bound and self._is_gap_small(inner, bound)):
            return 0
        crossing = self._interpolate(inner, bound) if bound and is_decided else None
        if bound and crossing:
            x = space.clamp(self._aim_next_to(crossing[0], inner, bound))
        else:
            first_step = math.log1p(space.tolerance) * (
                1 if is_decided else UNDECIDED_GAP_TOLERANCES
            )
            growth = 2 ** max(0, self._steps_by_end[direction] - 1)
            step = min(growth * (first_step or math.log(2)), math.log(MAX_STEP_FACTOR))
            self._steps_by_end[direction] += 1
            gap = math.log(end / inner) / (2 if bound else 1)
            x = space.clamp(inner * math.exp(math.copysign(min(step, abs(gap)), gap)))
            if math.isclose(x, end):
                x = end
        if x in self.verdicts:  # Rounding undid the step.
            x = space.clamp(inner + math.copysign(1 / (space.steps_per_unit or 1), end - inner))
        return 0 if x in self.verdicts else x

    def _aim_next_to(self, crossing: float, a: float, b: float) -> float:
        """Return a point on the side of a crossing with the wider gap. On it, none is decided."""
        low, high = sorted((a, b))
        half_width = math.sqrt(1 + self.space.tolerance)
        x = crossing * half_width if crossing**2 < low * high else crossing / half_width
        least = MIN_GAP_SHARE * (high - low)
        return min(max(x, low + least), high - least)

    def _is_gap_small(self, inner: float, bound: float) -> bool:
        """Return whether the gap between a point and an end of the bracket is not worth a test."""
        is_decided = self.verdicts[inner].status != "inconclusive"
        tolerances = 1.0 if is_decided else UNDECIDED_GAP_TOLERANCES
        if self.space.is_close(inner, bound, tolerances):
            return True
        points = self.list_bracket_points()
        share_of_bracket = abs(math.log(bound / inner) / math.log(points[-1] / points[0]))
        return share_of_bracket < MIN_GAP_SHARE

    def _interpolate(self, a: float, b: float) -> tuple[float, str] | None:
        """Return where the first check crosses its limit between two points, and its name."""
        a, b = sorted((a, b))
        before = self.verdicts[a].margins
        after = self.verdicts[b].margins
        # A check without a margin is met or not, so it crosses in the middle.
        checks = [(before.get(name, -margin), margin, name) for name, margin in after.items()]
        crossed = [(old / (old - new), name) for old, new, name in checks if old >= 0 > new]
        first = min(crossed, default=None)
        return (a + (b - a) * first[0], first[1]) if first else None

    def summarize(self) -> SearchResult:
        passing, failing = self.get_bracket()
        points = self.list_bracket_points()
        ending: SearchEndReason = "wide"
        if passing and failing and self.space.is_close(passing, failing, 2):
            ending = "found"
        elif len(points) == 1 and (passing or failing):
            ending = "all_pass" if passing else "all_fail"
        for a, b in pairwise(points):
            if found := self._interpolate(a, b):
                crossing, check = found
                return SearchResult(ending, passing, failing, crossing, check)
        return SearchResult(ending, passing, failing, None)


def to_point_verdict(evidence: Evidence) -> SearchPointVerdict:
    """Return the status and the margins that guide a search."""
    margins = {each.text: straighten_margin(each) for each in evidence.checks if each.margin}
    return SearchPointVerdict(evidence.point_status, margins)


def straighten_margin(check: ThresholdResult) -> float:
    """Return a margin that is linear in the load. In a queue, the inverse of the latency is."""
    margin = check.margin or 0.0
    return margin / (1 - margin) if check.kind == "latency" and 0 < margin < 1 else margin
