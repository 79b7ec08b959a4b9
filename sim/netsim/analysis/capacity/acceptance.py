"""Tests a max load by the rule of the verdict: the low end must pass, and the value must not fail.

The runs have a seed that the search has not seen. A clear pass of the value covers the low end.
Until there is room for these runs, the range is wider, so that it contains what they would give.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from netsim.analysis.capacity.bisection import straighten_margin
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.confidence import Confidence
from netsim.analysis.experiment.evidence import Evidence, find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CLEAR_MARGIN
from netsim.results.schema.summary import LowEndReason

#: The loads that are tested, as fractions of the proposed low end.
FRACTIONS = (1.0, 0.93, 0.84, 0.7, 0.5, 0.25, 0.1)
#: A verdict near a limit needs long runs. If these are costly, the interval spans this factor.
COSTLY_SPAN = 1.3
#: That does not take the low end below this fraction of the value.
MIN_COSTLY_LOW = 0.86
#: Without a test, the low end is this fraction of the value. The small benchmark's test gave 0.8.
UNCONFIRMED_LOW = 0.75
#: After this many failures, the value is the proposed low end.
MAX_VALUE_TESTS = 2
#: A value that fails falls at least by this share.
MIN_STEP = 0.01


def widen(found: MaxLoad, verdict: Sequence[Evidence]) -> MaxLoad:
    """Return a max load for the time before `accept`. `verdict` is that on the current load."""
    if not (found.factor.value and found.factor.low):
        return replace(found, is_confirmed=True)
    if not found.exhausted:
        found = _lower_below_collapse(found) if found.is_costly else found
    proposed = found.factor.low or 0.0
    low = min(proposed, UNCONFIRMED_LOW * found.sustained)
    if low <= 1 <= proposed and _has_passed(verdict):
        low = 1.0
    return replace(found, factor=replace(found.factor, low=low))


def accept(
    runner: Runner, base: Experiment, found: MaxLoad, verdict: Sequence[Evidence]
) -> MaxLoad:
    """Return a max load with which plain runs agree. `verdict` is that on the current load."""
    return replace(_test_plainly(runner, base, found, verdict), is_confirmed=True)


def _has_passed(verdict: Sequence[Evidence]) -> bool:
    return bool(verdict) and not any(map(_objects, verdict))


def _test_plainly(
    runner: Runner, base: Experiment, found: MaxLoad, verdict: Sequence[Evidence]
) -> MaxLoad:
    if not (found.factor.value and found.factor.low):
        return found
    if found.exhausted:  # A formula has no noise.
        return _accept_low_end(runner, base, found, verdict)
    if found.is_costly:
        return _accept_low_end(runner, base, _lower_below_collapse(found), verdict)
    value, has_passed = _accept_value(runner, base, found.factor.value, found.factor.low)
    found = replace(found, factor=replace(found.factor, value=value))
    found = found if has_passed else _accept_low_end(runner, base, found, verdict)
    if found.factor.low == value:  # The value has fallen to it, so loads just above it fail.
        return replace(found, factor=replace(found.factor, low=FRACTIONS[1] * value))
    return found


def _lower_below_collapse(found: MaxLoad) -> MaxLoad:
    """A verdict at a limit takes too long, and a collapse does not say where in a gap it starts."""
    # The runs that name the bottleneck are further up, where even a gradual limit ends in errors.
    failure = found.evidence.get(found.bracket.failing_bound or 0)
    missed = failure.missed if failure and failure.runs else ()
    is_gradual = all(x.kind == "latency" or (x.margin or 0) > -CLEAR_MARGIN for x in missed)
    value = found.sustained
    value = value if is_gradual else min(value, found.bracket.passing_bound or value)
    return replace(found, factor=replace(found.factor, value=value))


def _accept_value(runner: Runner, base: Experiment, value: float, low: float) -> tuple[float, bool]:
    """Move the value toward the low end until it does not fail. Also say if it clearly passes."""
    for _ in range(MAX_VALUE_TESTS):
        plain = _run_plain(runner, base, value, must_pass=False)
        if plain.status != "fail":
            return value, plain.status == "pass" and plain.margin > CLEAR_MARGIN
        # Near a limit, most figures grow at least as the load does, so a narrow miss is close.
        nearby = value * (1 + min(2 * plain.margin, -MIN_STEP))
        value = max(math.sqrt(low * value), nearby)
    return low, False


def _accept_low_end(
    runner: Runner, base: Experiment, found: MaxLoad, verdict: Sequence[Evidence]
) -> MaxLoad:
    """Lower the low end until it passes, and the value too if a threshold is missed below it."""
    value, proposed = found.factor.value, found.factor.low
    if not (value and proposed):
        return found
    if found.is_costly and found.factor.high:
        proposed = min(proposed, max(found.factor.high / COSTLY_SPAN, MIN_COSTLY_LOW * value))
    tested: dict[float, Evidence] = {}
    low = 0.0
    for load in (fraction * proposed for fraction in FRACTIONS):
        if load <= 1 <= proposed and _has_passed(verdict):
            low = 1.0
            break
        tested[load] = _run_plain(runner, base, load, must_pass=True)
        if not _objects(tested[load]):
            low = load
            break
    if low == proposed:
        return replace(found, factor=replace(found.factor, low=low))
    missed = min((load for load, each in tested.items() if _is_missed(each)), default=None)
    is_uneven = any(each.experiment.draw or not each.runs for each in tested.values())
    reason: LowEndReason = "deployment" if is_uneven or base.system.start == "cold" else "sampling"
    if missed and low:
        value = _find_crossing(tested, low, missed)
    factor = replace(found.factor, value=value, low=low)
    if not missed and low and factor.high:  # The same noise hides how much more may pass.
        factor = replace(factor, high=max(factor.high, value**2 / low))
    return replace(found, factor=factor, low_end_reason=found.low_end_reason or reason)


def _run_plain(runner: Runner, base: Experiment, load: float, *, must_pass: bool) -> Evidence:
    """Return the evidence of the verdict at a load that is furthest from passing."""
    steady = replace(base.at_load(load), event="none", scope="load", baseline=None)
    experiment, rule = runner.prepare(steady, Confidence.VERIFY)
    rule = rule.expect_pass() if must_pass else rule.seek_failure()
    found = take_until_failure(runner.iter_verdict(experiment, rule))
    return find_worst([each for each in found if _objects(each)] or found)


def _objects(evidence: Evidence) -> bool:
    """Return whether it does not pass, for a reason that a lower load may remove."""
    if evidence.status == "fail" or evidence.needs_longer_runs or not evidence.runs:
        return evidence.status != "pass"
    reasons = (each.reason for each in evidence.checks if each.status == "inconclusive")
    return any(each and each.code == "threshold_reason.limit_in_interval" for each in reasons)


def _is_missed(evidence: Evidence) -> bool:
    return bool(evidence.runs) and (evidence.status == "fail" or _measure_margin(evidence) < 0)


def _measure_margin(evidence: Evidence) -> float:
    return min((straighten_margin(x) for x in evidence.checks if x.margin), default=0.0)


def _find_crossing(tested: dict[float, Evidence], low: float, missed: float) -> float:
    """Return where the worst check reaches its limit, below the lowest load that has missed it."""
    met = max((load for load in tested if load < missed), default=low)
    before = _measure_margin(tested[met]) if met in tested else 0.0
    after = _measure_margin(tested[missed])
    # The margin of a growing backlog is the strength of its evidence, and no distance to a load.
    is_graded = all(each.kind not in ("capacity", "backlog") for each in tested[missed].missed)
    if before > 0 > after and is_graded:
        return met + (missed - met) * before / (before - after)
    return math.sqrt(met * missed)
