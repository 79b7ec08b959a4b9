"""Compares the max loads of two results, and finds the problems that only one of them has.

A max load comes from a search and has no runs to pair, so it is judged by its confidence interval
and by a minimum effect. The range of its change has all that the two intervals allow.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.compare.matching import Renames
from netsim.analysis.compare.result import ChangeVerdict, MetricChange, ThresholdChange
from netsim.analysis.paired import estimate_max_load_ratio
from netsim.core.messages import Message, message
from netsim.core.stats.intervals import Estimate
from netsim.results.impact.outcome import is_missed
from netsim.results.result import ResultData
from netsim.results.schema.summary import Summary
from netsim.scenario.findings import Finding

MAX_LOAD_METRIC_NAME = "capacity.rps"
#: If the confidence intervals of the max load do not overlap, it must change by this factor...
MIN_CAPACITY_CHANGE_FACTOR = 1.05
#: ...and otherwise by this one.
CONCLUSIVE_CAPACITY_CHANGE_FACTOR = 1.5
#: A max load that seems to fall by this factor is undecided if its intervals overlap.
LARGE_CAPACITY_CHANGE_FACTOR = 1.15


def list_max_load_changes(a: Summary, b: Summary) -> Iterator[MetricChange]:
    """Yield how the max load changed from `a` to `b`, if both have one."""
    if not (a.capacity and b.capacity):
        return
    before = _get_capacity_bounds(a.capacity.rps)
    after = _get_capacity_bounds(b.capacity.rps)
    verdict: ChangeVerdict = "unclear"
    if _is_higher(before, after):
        verdict = "worse"
    elif _is_higher(after, before):
        verdict = "better"
    old = before.value or 0.0
    new = after.value or 0.0
    is_large = after.high != math.inf and old > LARGE_CAPACITY_CHANGE_FACTOR * new
    change = MetricChange.between(
        old,
        new,
        metric=MAX_LOAD_METRIC_NAME,
        unit="/s",
        verdict=verdict,
        is_undecided=verdict == "unclear" and is_large,
        section="max_load",
        higher_is_worse=False,
    )
    yield _add_range(change, a.capacity.rps, b.capacity.rps)


def _add_range(change: MetricChange, before: Estimate, after: Estimate) -> MetricChange:
    """Add the ends of the relative change. One that a search has left open is None."""
    if before == after or change.relative.value is None:
        return change
    ends = estimate_max_load_ratio(before, after, None).map_increasing(lambda ratio: ratio - 1)
    relative = Estimate(change.relative.value, ends.low, ends.high)
    return change.model_copy(update={"relative": relative})


def _get_capacity_bounds(rps: Estimate) -> Estimate:
    """Return a maximum load estimate that always has a value, so that it can be compared.

    If no simulated load failed, the value is the highest load that passed, with no upper bound.
    """
    return Estimate(rps.low or 0.0, rps.low, math.inf) if rps.value is None else rps


def _is_higher(this: Estimate, other: Estimate) -> bool:
    value = this.value or 0.0
    reference = other.value or 0.0
    if other.high == math.inf or value <= MIN_CAPACITY_CHANGE_FACTOR * reference:
        return False
    is_apart = this.low is not None and other.high is not None and this.low > other.high
    return is_apart or value > CONCLUSIVE_CAPACITY_CHANGE_FACTOR * reference


def list_failed_thresholds(a: ResultData, b: ResultData, renames: Renames) -> Iterator[Message]:
    """Yield a message for each threshold that `a` meets and `b` fails."""
    before = {text: x.status for x in a.thresholds for text in renames.list_spellings(x.text)}
    # A result leaves out most of the implicit thresholds that pass.
    has_failed_default = any(each.implicit and each.status == "fail" for each in a.thresholds)
    for threshold in b.thresholds:
        unlisted = "pass" if threshold.implicit and not has_failed_default else None
        if threshold.status == "fail" and before.get(threshold.text, unlisted) == "pass":
            yield message(
                "analysis.threshold_fails", threshold=threshold.implicit or threshold.text
            )


def list_crossed_thresholds(
    a: ResultData, b: ResultData, renames: Renames
) -> Iterator[ThresholdChange]:
    """Yield the stated thresholds whose verdict differs, or that only one of the values meets."""
    before = {text: x for x in a.thresholds for text in renames.list_spellings(x.text)}
    for new in b.thresholds:
        old = before.get(new.text)
        if (
            old
            and not new.implicit
            and (old.status, is_missed(old)) != (new.status, is_missed(new))
        ):
            yield ThresholdChange(a=old, b=new)


def list_new_findings(a: ResultData, b: ResultData, renames: Renames) -> list[Finding]:
    """Return the errors and warnings about the input that `a` lacks, or has in a milder form."""
    ranks = {
        (code, name): finding.rank
        for finding in sorted(a.findings, key=lambda finding: finding.rank, reverse=True)
        for code, subject in finding.keys
        for name in renames.list_spellings(subject)
    }
    return [
        finding
        for finding in b.findings
        if finding.severity != "note"
        and finding.kind.group != "simulation"
        and not finding.kind.lacks_input  # It leaves the comparison undecided.
        and any(key not in ranks or finding.rank < ranks[key] for key in finding.keys)
    ]
