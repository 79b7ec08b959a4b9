"""Searches for the boundary between passing and failing points when each evaluation is noisy.

The caller evaluates a point by adding runs until its confidence interval lies on one side of the
limit, or gives up and calls it inconclusive. The search brackets the boundary with one passing and
one failing point. Inconclusive points between them keep the bracket as wide as the uncertainty, so
the bracket is a confidence interval of the boundary.

Only the two points next to the boundary are likely to be misjudged, each at one of at most
`MAX_CHECKPOINTS` checkpoints. By Bonferroni's inequality, judging each checkpoint at
`CHECKPOINT_CONFIDENCE` leaves 95% for the bracket.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from itertools import pairwise
from typing import Literal, NamedTuple

from netsim.results.schema.thresholds import Status

# 4 one-sided tests at each of 2 ends: 1 - 2 * 4 * (1 - 0.9875) / 2 = 95%.
CHECKPOINT_CONFIDENCE = 0.9875
MAX_CHECKPOINTS = 4
# After this many steps in one direction, the search stops trusting predictions of the boundary.
MAX_PREDICTED_STEPS = 4

SearchEnding = Literal["found", "wide", "all_pass", "all_fail", "stopped"]


class SearchSample(NamedTuple):
    """The evaluation of one point.

    Attributes:
        status: Whether the point passes.
        distance: How far it is from the limit, positive on the failing side. None if unknown.
        predicted_boundary: Where the utilization at this point suggests that the boundary is.
    """

    status: Status
    distance: float | None = None
    predicted_boundary: float | None = None


class SearchSpace(NamedTuple):
    """The positive numbers among which to search. Steps and tolerances are ratios.

    Attributes:
        low: The smallest point.
        high: The largest point.
        larger_is_worse: True for a load, False for a number of nodes.
        is_integer: Whether only integers are allowed.
        tolerance: The search stops when the bracket's ends differ by this fraction.
        stride: The ratio between steps while the boundary is not bracketed yet.
    """

    low: float
    high: float
    larger_is_worse: bool
    is_integer: bool
    tolerance: float
    stride: float = 2.0

    def clamp(self, x: float, *, round_up: bool = False) -> float:
        """Return the allowed point that is nearest to `x`."""
        if self.is_integer:
            x = math.ceil(x) if round_up else math.floor(x)
        return min(max(x, self.low), self.high)

    def is_better(self, a: float, b: float) -> bool:
        """Return whether `a` lies on the passing side of `b`."""
        return a < b if self.larger_is_worse else a > b

    def is_close(self, a: float, b: float, tolerances: float = 1.0) -> bool:
        """Return whether two points are adjacent integers or within a multiple of the tolerance."""
        if self.is_integer and abs(a - b) <= 1:
            return True
        return abs(math.log(b / a)) <= math.log1p(self.tolerance * tolerances) * (1 + 1e-9)

    def interpolate(self, a: float, b: float, fraction: float) -> float:
        """Interpolate geometrically from `a` to `b`. Integers stay strictly between the two."""
        x = float(a * (b / a) ** fraction)
        if self.is_integer:
            return float(min(max(round(x), min(a, b) + 1), max(a, b) - 1))
        return x


class SearchResult(NamedTuple):
    """The bracket that a search ended with.

    Attributes:
        ending: "found" if the bracket is within twice the tolerance, otherwise why it is not.
        passing: The passing point next to the boundary, if there is one.
        failing: The failing point next to the boundary, if there is one.
        value: The best estimate of the boundary. None unless the bracket has both ends.
        contradictions: Pairs of a passing and a failing point that are in the wrong order.
    """

    ending: SearchEnding
    passing: float | None
    failing: float | None
    value: float | None
    contradictions: list[tuple[float, float]]


class _BoundarySearch:
    """The points evaluated so far, and the rules for choosing the next one."""

    def __init__(self, evaluate: Callable[[float], SearchSample], space: SearchSpace) -> None:
        self._evaluate, self.space = evaluate, space
        self.samples: dict[float, SearchSample] = {}

    def evaluate_once(self, x: float) -> None:
        if x not in self.samples:
            self.samples[x] = self._evaluate(x)

    def list_points(self, status: Status) -> list[float]:
        """Return the points with this status, from the best position to the worst."""
        points = (x for x, sample in self.samples.items() if sample.status == status)
        return sorted(points, reverse=not self.space.larger_is_worse)

    def get_bracket(self) -> tuple[float | None, float | None]:
        """Return the last passing point before the first failing point, and that failing point."""
        failing = next(iter(self.list_points("fail")), None)
        passing = [
            x
            for x in self.list_points("pass")
            if failing is None or self.space.is_better(x, failing)
        ]
        return (passing[-1] if passing else None), failing

    def step_until(self, wanted: Status, x: float, max_points: int) -> None:
        """Step away from `x` until a point has the wanted status or the space ends."""
        is_upward = (wanted == "fail") == self.space.larger_is_worse
        steps = 0
        while not self.list_points(wanted) and len(self.samples) < max_points:
            next_x = self._step_past_prediction(x, steps, is_upward=is_upward)
            if next_x == x:
                stride = self.space.stride
                target = stride * x if is_upward else x / stride
                next_x = self.space.clamp(target, round_up=is_upward)
            if next_x == x:
                return
            x, steps = next_x, steps + 1
            self.evaluate_once(x)

    def _step_past_prediction(self, x: float, steps: int, *, is_upward: bool) -> float:
        """Return a point just past the boundary that `x` predicts, or `x` without a prediction."""
        boundary = self.samples[x].predicted_boundary
        if boundary is None or self.space.is_integer or steps > MAX_PREDICTED_STEPS:
            return x
        sign = 1.0 if is_upward else -1.0
        # The minimum step doubles from the fourth step on, in case the predictions fall short.
        min_step = math.exp(sign * math.log1p(self.space.tolerance) * 2 ** max(0, steps - 2))
        past = boundary * math.exp(sign * 0.5 * math.log1p(self.space.tolerance))
        return self.space.clamp(max(past, x * min_step) if is_upward else min(past, x * min_step))

    def choose_inner_point(self, passing: float, failing: float) -> float | None:
        """Return the next point inside the bracket, or None if it cannot usefully be narrowed."""
        low, high = sorted((passing, failing))
        inconclusive = [x for x in self.list_points("inconclusive") if low < x < high]
        if not inconclusive:
            if self.space.is_close(passing, failing):
                return None
            return self.space.interpolate(passing, failing, self._choose_split(passing, failing))
        for a, b in ((passing, inconclusive[0]), (inconclusive[-1], failing)):
            if not self.space.is_close(a, b, 0.3):
                return self.space.interpolate(a, b, 0.5)
        return None

    def _choose_split(self, passing: float, failing: float) -> float:
        """Return where to evaluate next, as a fraction of the way from `passing` to `failing`."""
        width = abs(math.log(failing / passing))
        boundary = self.samples[passing].predicted_boundary
        if (
            boundary is not None
            and not self.space.is_better(boundary, passing)
            and len(self.samples) <= 2 * MAX_PREDICTED_STEPS
        ):
            # Predictions tend to overshoot, so back off from the failing end, twice as far each
            # time. Stay far enough from the passing end that a failure closes the bracket.
            step = 0.9 * math.log1p(self.space.tolerance)
            lowest = step / width
            highest = 1 - step * 2.0 ** max(0, len(self.list_points("fail")) - 2) / width
            predicted = math.log(boundary / passing) / math.log(failing / passing)
            return max(0.1, min(max(predicted, lowest), highest)) if lowest < highest else 0.5
        crossing = self._find_zero_crossing(passing, failing)
        # Every third point is the midpoint, in case the distances are misleading.
        if crossing is None or len(self.samples) % 3 == 2:
            return 0.5
        # Aim slightly past the crossing, so that the bracket closes from both sides.
        overshoot = 0.4 * math.log1p(self.space.tolerance) / width
        return min(max(crossing + (overshoot if crossing < 0.5 else -overshoot), 0.1), 0.9)

    def _find_zero_crossing(self, better: float, worse: float) -> float | None:
        """Return the fraction of the way between two points at which the distance is 0."""
        a, b = self.samples[better].distance, self.samples[worse].distance
        return None if a is None or b is None or a > 0 or b <= 0 else a / (a - b)

    def estimate_boundary(self, passing: float, failing: float) -> float:
        """Interpolate where the distance changes sign, falling back to the bracket's midpoint."""
        if self.space.is_integer:
            return passing
        inside = (x for x in self.samples if min(passing, failing) <= x <= max(passing, failing))
        for a, b in pairwise(sorted(inside, reverse=not self.space.larger_is_worse)):
            if (crossing := self._find_zero_crossing(a, b)) is not None:
                return self.space.interpolate(a, b, crossing)
        return math.sqrt(passing * failing)

    def list_contradictions(self) -> list[tuple[float, float]]:
        return [
            (passing, failing)
            for passing in self.list_points("pass")
            for failing in self.list_points("fail")
            if self.space.is_better(failing, passing)
        ]


def find_boundary(
    evaluate: Callable[[float], SearchSample],
    space: SearchSpace,
    start: float,
    max_points: int = 40,
    stop: Callable[[], bool] = lambda: False,
    *,
    check_monotonic: bool = True,
) -> SearchResult:
    """Find the boundary between the passing and the failing points of a search space.

    Args:
        evaluate: Evaluates one point. It is called at most once for each.
        space: The points to search.
        start: The first point to evaluate.
        max_points: The maximum number of points, not counting those of `check_monotonic`.
        stop: Returns True to end the search early.
        check_monotonic: Whether to evaluate one more point well outside each end of the bracket,
            to detect contradictions.

    Returns:
        The final bracket.
    """
    search = _BoundarySearch(evaluate, space)
    start = space.clamp(start)
    search.evaluate_once(start)
    search.step_until("fail", start, max_points)
    search.step_until("pass", start, max_points)
    passing, failing = search.get_bracket()
    if passing is None or failing is None:
        ending: SearchEnding = "stopped" if stop() else "wide"
        if ending == "wide" and not search.list_points("inconclusive"):
            ending = "all_pass" if failing is None else "all_fail"
        return SearchResult(ending, passing, failing, None, search.list_contradictions())
    while len(search.samples) < max_points and not stop():
        x = search.choose_inner_point(passing, failing)
        if x is None or x in search.samples:
            break
        search.evaluate_once(x)
        new_passing, new_failing = search.get_bracket()
        if new_passing is None or new_failing is None:
            break
        passing, failing = new_passing, new_failing
    if check_monotonic and not stop():
        search.evaluate_once(space.clamp(passing * (0.5 if space.larger_is_worse else 2)))
        search.evaluate_once(space.clamp(failing * (1.5 if space.larger_is_worse else 0.67)))
    ending = "stopped" if stop() else "found" if space.is_close(passing, failing, 2) else "wide"
    value = search.estimate_boundary(passing, failing)
    return SearchResult(ending, passing, failing, value, search.list_contradictions())
