"""Decides whether a simulated change is worth recommending, by the rule of `improvement`.

A change is recommended only if it breaks no threshold, and does at least one of these:

- It meets a missed threshold, or reduces the distance to its limit.
- It ends lasting damage, or reduces an event's harm over the same period.
- It raises the max load. If the load is above that, it must also reduce the gap.

Unless it meets all thresholds, it must make none of these clearly worse.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto

from netsim.analysis.experiment.improvement import (
    is_beyond_noise,
    is_larger,
    is_larger_count,
    is_reduced,
)
from netsim.core.cause import Cause
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.other_work import FIGURE_BY_CAUSE
from netsim.results.schema.outcome import is_better_state
from netsim.results.schema.summary import Performance
from netsim.results.schema.thresholds import ThresholdResult

_CheckPair = tuple[ThresholdResult, ThresholdResult]


class _Effect(Enum):
    BETTER = auto()
    SIMILAR = auto()
    WORSE = auto()


def is_worth_recommending(
    before: Performance,
    after: Performance,
    cause: Cause | None = None,
    *,
    passes: bool = False,
) -> bool:
    """Return whether a change is worth recommending.

    Args:
        before: The figures without the change.
        after: Those with it, over the same period.
        cause: Decides which harm of an event counts. By default, that is the failed requests.
        passes: Whether the change makes an experiment pass that did not.
    """
    own = _pair(before.thresholds, after.thresholds)
    defaults = _pair(before.default_thresholds, after.default_thresholds)
    if any(_is_broken(old, new) for old, new in (*own, *defaults)):
        return False
    # Meeting a default threshold is not enough while the user's own are missed as before.
    missed = _select_missed(own) or _select_missed(defaults)
    if passes and not any(is_missed(new) for _, new in missed):
        return True
    effects = {_compare_checks(old, new) for old, new in missed}
    effects.add(_compare_events(before, after, cause))
    effects.add(_compare_max_loads(before, after))
    return _Effect.BETTER in effects and _Effect.WORSE not in effects


def measure_harm(figures: Performance, cause: Cause | None) -> float:
    """Return the failed requests, or the figure of other work that a cause stands for."""
    if cause and cause.code in FIGURE_BY_CAUSE:
        return FIGURE_BY_CAUSE[cause.code].read(figures)
    return figures.failed_requests or 0.0


def _pair(before: Sequence[ThresholdResult], after: Sequence[ThresholdResult]) -> list[_CheckPair]:
    after_by_text = {check.text: check for check in after}
    return [(old, after_by_text[old.text]) for old in before if old.text in after_by_text]


def _select_missed(pairs: Sequence[_CheckPair]) -> list[_CheckPair]:
    return [(old, new) for old, new in pairs if is_missed(old)]


def _is_broken(old: ThresholdResult, new: ThresholdResult) -> bool:
    if new.implicit:  # A backlog or a utilization can be beyond its limit by chance.
        return old.status == "pass" and new.status == "fail"
    return is_missed(new) and not is_missed(old) and not _is_within_noise(old, new)


def _is_within_noise(old: ThresholdResult, new: ThresholdResult) -> bool:
    """Return whether a check stays undecided, with a value in its earlier confidence interval."""
    if new.value is None or old.low is None or old.high is None:
        return False
    return old.status == new.status == "inconclusive" and old.low <= new.value <= old.high


def _compare_checks(old: ThresholdResult, new: ThresholdResult) -> _Effect:
    has_lost_value = new.value is None and old.value is not None and new.status != "pass"
    # If all requests fail, there is no latency. An error rate is only withheld if it would pass.
    if has_lost_value and new.kind != "errors":
        return _Effect.WORSE
    if not is_missed(new):
        return _Effect.BETTER
    if old.value is None or new.value is None:
        return _Effect.SIMILAR
    old_gap = abs(old.value - old.limit)
    new_gap = abs(new.value - new.limit)
    if is_reduced(old_gap, new_gap):
        return _Effect.BETTER
    is_worse = is_larger(new_gap, old_gap) and not _is_within_noise(old, new)
    return _Effect.WORSE if is_worse else _Effect.SIMILAR


def reduces_harm(before: Performance, after: Performance, cause: Cause | None, runs: int) -> bool:
    """Return whether a step of a search ends lasting damage, or clearly reduces an event's harm.

    Args:
        before: The event's figures without the change, as means of `runs` runs.
        after: Those with it, over the same period.
        cause: Decides which harm counts. By default, that is the failed requests.
        runs: The number of runs. A search has few, so fewer failures can be sampling error.
    """
    if _loses_more_jobs(before, after):
        return False
    if effect := _compare_outcomes(before, after, cause):
        return effect is _Effect.BETTER
    old = measure_harm(before, cause)
    new = measure_harm(after, cause)
    is_clear = not is_about_requests(cause) or is_larger_count(old, new, runs)
    return is_clear and is_reduced(old, new)


def is_about_requests(cause: Cause | None) -> bool:
    """Return whether the harm that a cause stands for is failed requests."""
    return not (cause and cause.code in FIGURE_BY_CAUSE)


def _compare_outcomes(
    before: Performance, after: Performance, cause: Cause | None
) -> _Effect | None:
    """Return the effect on the final state, or None if the amount of harm decides."""
    # A run that ends during the recovery says nothing about the final state.
    if after.outcome is None or after.outcome == before.outcome:
        return None
    if is_better_state(after.outcome, before.outcome):
        return _Effect.BETTER
    is_worse = is_about_requests(cause) or after.outcome == "not_recovered"
    return _Effect.WORSE if is_worse else None


def _loses_more_jobs(before: Performance, after: Performance) -> bool:
    """Return whether a change costs jobs, which no client repeats. A lasting outage is worse."""
    is_larger_loss = is_larger_count(after.failed_jobs, before.failed_jobs)
    return is_larger_loss and before.outcome != "not_recovered"


def _compare_events(before: Performance, after: Performance, cause: Cause | None) -> _Effect:
    old = measure_harm(before, cause)
    new = measure_harm(after, cause)
    if is_larger_count(new, old) or _loses_more_jobs(before, after):
        return _Effect.WORSE
    if effect := _compare_outcomes(before, after, cause):
        # A timeout can end a slowdown by failing the requests instead.
        is_trade = before.outcome == "degraded" and is_beyond_noise(new, old)
        return _Effect.SIMILAR if is_trade and effect is _Effect.BETTER else effect
    return _Effect.BETTER if is_reduced(old, new) else _Effect.SIMILAR


def _compare_max_loads(before: Performance, after: Performance) -> _Effect:
    if before.factor is None or after.factor is None:
        return _Effect.SIMILAR
    # If no load has failed, only the lower end is known.
    old = before.factor.value or before.factor.low or 0.0
    new = after.factor.value or after.factor.low or 0.0
    closes_gap = old >= 1 or is_reduced(1 - old, 1 - new)
    if is_larger(new, old) and closes_gap:
        return _Effect.BETTER
    return _Effect.SIMILAR
