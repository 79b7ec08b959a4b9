"""Decides whether a verdict needs runs at the peaks of the load, besides the scenario's own runs.

A scenario can pass only because its peak ends before the queues have filled. A load that varies is
therefore also held at each of its peaks. A constant load is its own peak. It is simulated again
only if it could collapse or stays inconclusive, and then only a new failure counts.
"""

from __future__ import annotations

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import (
    Experiment,
)
from netsim.analysis.experiment.short_runs import GROWTH_FACTOR
from netsim.analysis.experiment.slow_reactions import find_longest_feedback_ps
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.scenario.load_factor import list_request_workloads
from netsim.scenario.peaks import list_peaks
from netsim.scenario.schema.root import Scenario


def choose_peak_base(base: Experiment, original: Evidence, rule: StoppingRule) -> Experiment | None:
    """Return the experiment whose peaks the verdict needs, or None if `original` is enough.

    Args:
        base: The experiment on the scenario itself.
        original: The evidence of its runs.
        rule: The stopping rule of those runs.
    """
    system = base.system
    is_judged = system.has_implicit_thresholds and not system.is_load_assumed
    if not (original.metrics and is_judged and list_request_workloads(system)):
        return None
    # A given number of runs may leave a verdict undecided, but a pass needs every check.
    is_settled = not rule.may_extend and original.status != "pass"
    if base.is_constant and (is_settled or not _may_fail_later(original)):
        return None
    if not _is_prepared_by_operations(system):
        return base
    # A peak leaves out the operations, so it must start with their result, if that is certain.
    may_roll_back = any(operation.rollback for operation in system.operations)
    if base.is_constant and not may_roll_back:
        return base.after_operations()
    return None


def adds_to_original(peak: Experiment, original: Evidence, runs: float) -> bool:
    """Return whether some runs at the peak of a constant load tell more than the original ones.

    Shorter runs of the same thing cannot decide an inconclusive verdict, because they may end
    before requests time out.
    """
    factor = GROWTH_FACTOR if original.status == "inconclusive" else 1
    is_longer = peak.build().duration > factor * original.scenario.duration
    has_more_chances = original.status == "pass" and runs > original.runs
    return is_longer or original.experiment.system.has_events or has_more_chances


def _may_fail_later(original: Evidence) -> bool:
    """Return whether runs that have not failed are inconclusive, or came close to a collapse."""
    assert original.metrics is not None
    if original.status == "pass":
        return find_longest_feedback_ps(original.metrics) > 0
    return original.status == "inconclusive"


def _is_prepared_by_operations(system: Scenario) -> bool:
    """Return whether operations scale or update services, and all peaks are within the run."""
    if not any(operation.scale or operation.update for operation in system.operations):
        return False
    return all(peak.at_ps < system.duration for peak in list_peaks(system))
