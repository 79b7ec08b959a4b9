"""Judges the placement that the scenario's own events leave, with and without a forced update."""

from __future__ import annotations

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import select_held_peaks
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import CHANGE
from netsim.analysis.recommend.harm import build_recommendation
from netsim.analysis.recommend.performance import compare_performance
from netsim.analysis.recommend.proposals.forced_update import (
    estimate_forced_update_ps,
    find_settling_time_ps,
    propose_forced_update_after,
)
from netsim.analysis.recommend.worth import is_worth_recommending
from netsim.results.schema.summary import Recommendation


def judge_final_state(runner: Runner, original: Evidence) -> Evidence:
    """Return the evidence at the first peak of the load, once the events of `original` are over."""
    assert original.metrics is not None
    peak = select_held_peaks(runner.list_peaks(original.experiment, original))[0]
    rule = CHANGE if runner.count_repeats(original) else CHANGE.at_most(1)
    return runner.decide(peak.after_own_events(find_settling_time_ps(original.metrics)), rule)


def try_forced_update(
    runner: Runner, original: Evidence, before: Evidence, workload: str | None
) -> Recommendation | None:
    """Return a forced update if it helps the final state, whose evidence is `before`."""
    metrics = original.metrics
    assert metrics is not None
    change = next(propose_forced_update_after(metrics), None)
    if change is None:
        return None
    settled_ps = find_settling_time_ps(metrics) + estimate_forced_update_ps(metrics)
    peak = before.experiment.on(original.experiment).at_load(1.0)
    updated = peak.with_changes([change]).after_own_events(settled_ps)
    after = runner.decide(updated, CHANGE.at_most(before.runs))
    old, new = compare_performance(before, after, workload)
    if not is_worth_recommending(old, new):
        return None
    return build_recommendation("final_state", original.experiment.system, change, old, new)
