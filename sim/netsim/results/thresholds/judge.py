"""The verdict on a set of runs. Every command that says PASS or FAIL gets it from `judge`."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.messages import message
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import ThresholdResult, combine_statuses
from netsim.results.thresholds import work_kinds
from netsim.results.thresholds.baseline import BaselineAndCurrentSamples
from netsim.results.thresholds.evaluate import evaluate_thresholds
from netsim.results.thresholds.hazards import flag_hazards
from netsim.results.thresholds.implicit import evaluate_implicit_thresholds
from netsim.results.thresholds.policies import flag_approximated_policies
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.schema.root import Scenario

#: The implicit thresholds that find what the others miss, and otherwise repeat their failure.
_SECONDARY_CHECKS = ("capacity", "health", "reachability", "calibration")


def judge(
    metrics: RunMetrics, baseline: BaselineAndCurrentSamples | None = None
) -> list[ThresholdResult]:
    """Evaluate every check that applies to the runs of a scenario.

    Args:
        metrics: The metrics of one or more runs. They may be `brief`.
        baseline: The samples for relative thresholds, which are inconclusive without them.

    Returns:
        The scenario's thresholds in order, then the implicit ones, including those that pass.
        `combine_statuses` gives the overall status.
    """
    checks = [
        *evaluate_thresholds(metrics.model.scenario, metrics, baseline),
        *evaluate_implicit_thresholds(metrics),
    ]
    return flag_hazards(metrics, flag_approximated_policies(metrics, checks))


def judge_recovery(metrics: RunMetrics) -> list[ThresholdResult]:
    """Return only those checks of `judge` that say whether the work recovers from the events."""
    scenario = metrics.model.scenario
    if scenario.is_load_assumed or not scenario.has_implicit_thresholds:
        return []
    checks = (check for kind in work_kinds.KINDS for check in kind.list_default_checks(metrics))
    return flag_approximated_policies(metrics, [x for x in checks if x.kind == "recovery"])


def judge_max_load(scenario: Scenario, summary: Summary) -> list[ThresholdResult]:
    """Return an inconclusive check if the load is above the whole range of the max load.

    The max load is that of the swarm before any operation, so it says nothing about a scaled one.
    """
    if summary.capacity is None:
        return []
    factor = summary.capacity.factor
    highest = factor.value if factor.high is None else factor.high
    is_judged = scenario.has_implicit_thresholds and not scenario.is_load_assumed
    is_resized = any(each.scale or each.update for each in scenario.operations)
    if highest is None or highest >= 1 or is_resized or not is_judged:
        return []
    condition = message("implicit.within_max_load")
    reason = message("implicit.above_max_load", factor=highest)
    return [build_condition_verdict("peak", "max_load", condition, reason, "inconclusive")]


def select_reported(verdicts: Sequence[ThresholdResult]) -> list[ThresholdResult]:
    """Return the verdicts of `judge` that a result lists. They have the same overall status.

    Implicit thresholds that pass are listed only if the scenario sets none on these runs. A
    secondary one is listed only if its status is worse than that of the implicit ones before it.
    """
    own = [each for each in verdicts if not each.implicit]
    lists_passes = all(each.needs_matrix for each in own)
    implicit: list[ThresholdResult] = []
    for each in verdicts[len(own) :]:
        is_listed = each.status != "pass" or lists_passes
        if each.kind in _SECONDARY_CHECKS or (each.kind == "backlog" and each.is_at("service")):
            status = combine_statuses(other.status for other in implicit)
            is_listed = combine_statuses([status, each.status]) != status
        if is_listed:
            implicit.append(each)
    return own + implicit
