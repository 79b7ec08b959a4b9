"""Compares two failure matrices row by row.

A row has few runs, and the time to detect a dead node varies by a factor of two. Its figures are
therefore judged by their ratio, and by how far the runs of the two sides lie apart. Errors that
last are counted over the same period on both sides.

A row is worse if its errors last longer or fail more requests: 1.5 times and significantly, twice
with runs that lie apart, or four times and for over 3 s. Harm to jobs or sessions must exceed 3
jobs or 3 s. If the nodes are unknown, a service must be down 1.5 times as long by calculation. An
approximate row that looks worse is first repeated at the full load on both sides, and so is
one that is in doubt on either.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from statistics import fmean

from netsim.analysis.compare.matching import RowPair
from netsim.analysis.compare.result import SIGNIFICANCE_LEVEL, ChangeVerdict, MetricChange
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.messages import Message, message
from netsim.core.stats.compare import compare_means, compute_p_value
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import LEADER_TARGET, MIN_COMPARED_OUTAGE_S, FailureImpact
from netsim.results.schema.other_work import COMPARED_FIGURES
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary

#: From this factor on, a row deserves further runs, and counts if the change is significant.
NOTABLE_OUTAGE_FACTOR = 1.5
#: From this one on, the change is large: it counts if the runs lie apart, and is undecided if not.
LARGE_OUTAGE_FACTOR = 2.0
#: From this one on, a single run is enough, unless the outage is so short that it comes from a
#: handful of requests.
CONCLUSIVE_OUTAGE_FACTOR, MIN_CONCLUSIVE_OUTAGE_S = 4.0, 3.0
#: All runs of one side exceed all of the other by chance in 1 of 70 cases with this many runs.
MIN_RUNS_TO_SEPARATE = 4


def list_row_changes(
    pair: RowPair, a: Summary, b: Summary, tests: int = 1
) -> Iterator[MetricChange]:
    """Yield how the figures of one row changed.

    Args:
        pair: The row on both sides.
        a: The summary that has the first.
        b: The summary that has the second.
        tests: The figures of all rows that are tested, for Bonferroni's correction.
    """
    old, new = pair
    if new.is_by_service and not (old.is_ongoing or new.is_ongoing):
        yield from _list_downtime_changes(pair)
    if not _have_like_runs(pair) or any(row.result is Outcome.UNFINISHED for row in pair):
        return
    unknowns = {*a.unknowns, *b.unknowns}
    period_s = max(old.observed_s, new.observed_s)
    before, after = (_count_failures(row, period_s) for row in pair)
    # More load alone fails more requests, so they are compared as seconds of the load.
    verdict = _judge(_to_seconds(before, a.load_rps), _to_seconds(after, b.load_rps), tests)
    failed = _build_change(pair, "failed_requests", (before.value, after.value), verdict)
    failed = _add_interval(failed, before, after)
    yield failed.withhold() if "load" in unknowns else failed
    if old.is_ongoing or new.is_ongoing:  # The other figures grow with the length of the run.
        return
    if new.method == old.method != "partial":
        verdict = _judge(_to_seconds(old.errors_for_s), _to_seconds(new.errors_for_s), tests)
        values = old.errors_for_s.value, new.errors_for_s.value
        duration = _build_change(pair, "errors_for", values, verdict, "s")
        duration = _add_interval(duration, old.errors_for_s, new.errors_for_s)
        yield duration.withhold() if {"load", "nodes"} <= unknowns else duration
    for metric, figure in COMPARED_FIGURES.items():
        was, now = map(figure.read, pair)
        if was or now:
            # These figures have no runs to test, so only a conclusive change counts.
            conclusive, _ = _judge([was], [now], tests)
            yield _build_change(pair, metric, (was, now), (conclusive, 1.0), figure.unit)


def _add_interval(change: MetricChange, a: SampledEstimate, b: SampledEstimate) -> MetricChange:
    """Give a relative change its confidence interval, if both sides have enough runs to pair.

    It is symmetric on a log scale. Outages vary by factors, so a linear one can reach below -100%.
    """
    is_paired = len(a.samples) == len(b.samples) and None not in (*a.samples, *b.samples)
    if not is_paired or (change.runs or 0) < MIN_RUNS_FOR_T_INTERVAL:
        return change
    linear = compare_means(a.samples, b.samples, paired=True).relative
    if linear.value is None or linear.high is None or linear.value <= -1:
        return change
    ratio = 1 + linear.value
    spread = math.exp((linear.high - linear.value) / ratio)
    relative = Estimate(linear.value, ratio / spread - 1, ratio * spread - 1)
    return change.model_copy(update={"relative": relative})


def count_row_tests(pairs: Collection[RowPair]) -> int:
    """Return the figures that get a significance test: two of each row with enough runs."""
    return max(1, 2 * sum(count_runs(pair) >= MIN_RUNS_FOR_T_INTERVAL for pair in pairs))


def _count_failures(row: FailureImpact, period_s: float) -> SampledEstimate:
    """Return the failures of each run of a row, with those that last extended to a period."""
    later = sum(harm.failing_per_s for harm in row.harms) * (period_s - row.observed_s)
    samples = [each for each in row.failed.samples if each is not None] or [row.failed.value or 0]
    return SampledEstimate.from_samples([each + later for each in samples])


def _list_downtime_changes(pair: RowPair) -> Iterator[MetricChange]:
    """Yield the change of the longest time for which a service is down after its node crashed."""
    old, new = (row.errors_for_s for row in pair)
    if not (old.low and old.high and new.low and new.high):
        return
    factors = new.low / old.low, new.high / old.high
    verdict: ChangeVerdict = "same"
    if max(factors) > NOTABLE_OUTAGE_FACTOR:
        verdict = "worse"
    elif min(factors) < 1 / NOTABLE_OUTAGE_FACTOR:
        verdict = "better"
    change = _build_change(pair, "longest_downtime", (old.high, new.high), (verdict, 1.0), "s")
    yield change.model_copy(update={"runs": None})


def _to_seconds(figure: SampledEstimate, per_s: float | None = 1) -> list[float]:
    """Return each run's figure in seconds of outage, of at least `MIN_COMPARED_OUTAGE_S`."""
    values = [value for value in figure.samples if value is not None] or [figure.value or 0.0]
    return [max(value / (per_s or 1), MIN_COMPARED_OUTAGE_S) for value in values]


def _judge(
    before: Sequence[float], after: Sequence[float], tests: int
) -> tuple[ChangeVerdict, float]:
    """Return the verdict on two sets of outages, and the factor by which their mean grew."""
    factor = fmean(after) / max(fmean(before), math.ulp(1))
    if _is_higher(after, before, tests):
        return "worse", factor
    if _is_higher(before, after, tests):
        return "better", factor
    return "same" if fmean(before) == fmean(after) else "unclear", factor


def _is_higher(high: Sequence[float], low: Sequence[float], tests: int) -> bool:
    runs = min(len(high), len(low))
    if fmean(high) <= NOTABLE_OUTAGE_FACTOR * fmean(low):
        return False
    is_conclusive = fmean(high) > max(
        CONCLUSIVE_OUTAGE_FACTOR * fmean(low), MIN_CONCLUSIVE_OUTAGE_S
    )
    if is_conclusive and min(high) > max(low):
        return True
    if runs < MIN_RUNS_FOR_T_INTERVAL:
        return False
    is_separate = runs >= MIN_RUNS_TO_SEPARATE and min(high) > max(low)
    if is_separate and fmean(high) > LARGE_OUTAGE_FACTOR * fmean(low):
        return True
    p_value = compute_p_value(low, high, paired=True)
    return p_value is not None and tests * p_value < SIGNIFICANCE_LEVEL


def _build_change(
    pair: RowPair,
    metric: str,
    values: tuple[float | None, float | None],
    judgment: tuple[ChangeVerdict, float],
    unit: str = "",
) -> MetricChange:
    _, row = pair
    verdict, factor = judgment
    if verdict == "worse" and row.method == "approximate":  # It must be repeated first.
        verdict = "unclear"
    has_target = row.kind in ("update", "external")
    case = f"{row.kind}.{row.target}" if has_target else row.kind
    return MetricChange.between(
        values[0] or 0.0,
        values[1] or 0.0,
        metric=f"failure_matrix.{case}.{metric}",
        unit=unit,
        verdict=verdict,
        section="events",
        target=None if has_target or row.kind in ("drain", "cold_start") else row.target,
        leader=next(iter(row.equivalent), None) if row.target == LEADER_TARGET else None,
        runs=count_runs(pair),
        is_undecided=verdict == "unclear" and factor > LARGE_OUTAGE_FACTOR,
        deserves_runs=verdict == "unclear" and factor > NOTABLE_OUTAGE_FACTOR,
    )


def is_newly_unfinished(pair: RowPair) -> bool:
    """Return whether only the second side's run of an event ended before its outcome was known."""
    old, new = pair
    return new.result is Outcome.UNFINISHED and not (old.is_ongoing or old.result is new.result)


def count_runs(pair: RowPair) -> int:
    """Return the number of runs that both sides have of a row."""
    return min(0 if row.method == "screened" else len(row.failed.samples) or 1 for row in pair)


def describe_lasting_harm(pair: RowPair) -> Message | None:
    """Return a message if the swarm ends worse after an event than it did before the change."""
    old, new = pair
    # A calculation cannot rule out what only a simulation shows, so its side may have it too.
    is_comparable = old.method != "screened" or new.method == "screened" or new.is_ongoing
    if not is_comparable or new.result is Outcome.UNFINISHED:
        return None
    if new.method == "approximate" or (old.method == "approximate" and not new.is_ongoing):
        return None  # A light run judges no threshold, and its outage must be confirmed.
    if _rank_lasting_harm(new) <= _rank_lasting_harm(old):
        return None
    cause = new.outcome_cause or new.cause
    return message(
        "analysis.lasting_failure",
        kind="service" if new.is_by_service else new.kind,
        target=new.target,
        is_ongoing=new.is_ongoing,
        cause=cause.message if cause else None,
    )


def _rank_lasting_harm(row: FailureImpact) -> tuple[bool, bool]:
    if row.outcome_cause and row.outcome_cause.code == "threshold":  # A close miss can be noise.
        return False, any(each.status == "fail" for each in row.thresholds)
    return row.is_ongoing, row.has_lasting_damage


def is_approximate(pair: RowPair) -> bool:
    """Return whether a side has its figures from a share of the load."""
    return any(row.method == "approximate" for row in pair)


def is_in_doubt(pair: RowPair) -> bool:
    """Return whether the figures of a side may not stand for the whole event at the full load."""
    return any(row.doubts for row in pair)


def is_riskier(pair: RowPair) -> bool:
    """Return whether a row seems to end worse than before, but a side lacks the full load."""
    old, new = pair
    is_open = is_approximate(pair) and not describe_lasting_harm(pair)
    return is_open and _rank_lasting_harm(new) > _rank_lasting_harm(old)


def lacks_figures(pair: RowPair) -> bool:
    """Return whether a row could have comparable figures, but a side has not simulated it."""
    _, new = pair
    is_certain = all(row.is_ongoing and row.method == "screened" for row in pair)
    is_cut_short = any(row.result is Outcome.UNFINISHED for row in pair)
    if is_certain or is_cut_short or new.is_by_service or not new.is_tested:
        return False
    return not _have_like_runs(pair)


def _have_like_runs(pair: RowPair) -> bool:
    old, new = pair
    return "screened" not in (old.method, new.method) and old.steps == new.steps


def name_rows(pairs: Collection[RowPair]) -> list[Message]:
    """Return the events of some rows, each once."""
    rows = (new for _, new in pairs)
    return list(dict.fromkeys(message("analysis.row", kind=x.kind, target=x.target) for x in rows))
