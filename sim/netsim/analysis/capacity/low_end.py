"""Lowers the low end of a max load until the verdict at that load holds.

The search uses the typical draw, and makes cheap runs longer than the scenario's own. The verdict
also judges the unlucky draws, and the state that a deployment starts in, which long runs dilute.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace

from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.evidence import Evidence, take_until_failure
from netsim.analysis.experiment.run_length import RunPeriod
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import UNLUCKY
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.thresholds import combine_statuses

#: The loads that are tried in turn, as fractions of the search's low end.
FRACTIONS = (1.0, 0.9, 0.8, 0.65, 0.5, 0.35, 0.2, 0.1)
#: Runs of up to this multiple of the scenario's duration show the same state as its own.
MAX_SIMILAR_LENGTH_RATIO = 2


def confirm_low_end(runner: Runner, found: MaxLoad, verdict: Sequence[Evidence]) -> MaxLoad:
    """Return a max load whose low end passes the verdict. `verdict` is that of the current load."""
    value = found.factor.value
    low = found.factor.low
    high = found.factor.high
    passed = found.highest_pass
    if not (value and low and passed and passed.runs):
        return found
    holds_now = combine_statuses(each.status for each in verdict) == "pass"
    floor = 1.0 if holds_now and low >= 1 else 0.0
    for load in (low * fraction for fraction in FRACTIONS):
        if load <= floor:
            break
        tested = take_until_failure(_iter_evidence(runner, passed, load))
        missed = next(filter(_misses, tested), None)
        if missed is None:
            floor = load
            break
        if missed.point_status == "fail" and not missed.experiment.draw:
            high = load  # The typical draw fails, so the estimate was too high.
    if high and value >= high != found.factor.high:
        value = math.sqrt(floor * high)
    return replace(found, factor=Estimate(value, floor, high), is_low_end_lowered=floor < low)


def _misses(evidence: Evidence) -> bool:
    """Return whether a check fails, or is undecided with a value or a calculation against it."""
    return evidence.point_status == "fail" or evidence.margin < 0 or not evidence.runs


def _iter_evidence(runner: Runner, passed: Evidence, load: float) -> Iterator[Evidence]:
    """Yield what the verdict at a load judges, and the search has not."""
    experiment = passed.experiment.at_load(load)
    own = experiment.system
    if passed.scenario.duration > MAX_SIMILAR_LENGTH_RATIO * own.duration:
        experiment = replace(experiment, period=RunPeriod(own.warmup_ps, own.duration))
        yield runner.decide(experiment, UNLUCKY)
    yield from runner.iter_unlucky(experiment, UNLUCKY.runs)
