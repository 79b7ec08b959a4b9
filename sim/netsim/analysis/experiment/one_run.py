"""Decides whether the first run of a large scenario is enough for its verdict.

One run says nothing about the next: its connections may have met on one task or one link by chance.
It therefore decides only if a calculation, which knows no chance, agrees with it, or if nothing in
it works.
"""

from __future__ import annotations

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.slow_reactions import find_feedback_period_ps
from netsim.network.demand import compute_demand
from netsim.network.limits import check_limits
from netsim.network.limits.alignment import list_hot_spots
from netsim.results.thresholds.verdict import meets_limit
from netsim.scenario.thresholds import parse_thresholds

#: The margin of a value that is twice its limit.
CLEAR_FAILURE_MARGIN = -0.5


def serves_nothing(evidence: Evidence) -> bool:
    """Return whether a run fails, and not one of its requests has succeeded."""
    workloads = evidence.workloads.values()
    has_failed = evidence.status == "fail" and any(each.failed for each in workloads)
    return has_failed and not any(each.completed for each in workloads)


def is_certain_failure(evidence: Evidence) -> bool:
    """Return whether a run fails, and the load exceeds a capacity even if it is evenly spread."""
    if not evidence.metrics or evidence.status != "fail":
        return False
    if any(check.kind == "limit" and check.status == "fail" for check in evidence.checks):
        return True  # That check is itself a calculation.
    if evidence.margin > CLEAR_FAILURE_MARGIN:
        return False
    model = evidence.metrics.model
    if compute_demand(model).max_load_factor < 1:
        return True
    return any(limit.status == "exceeded" for limit in check_limits(model))


def may_miss_percentile(evidence: Evidence) -> bool:
    """Return whether a percentile, or without one the slowest request, is beyond its limit."""
    for each in parse_thresholds(evidence.scenario):
        if each.kind != "workload" or not each.limits_latency or each.relative:
            continue
        for name in each.filter_matching_names(evidence.workloads):
            latency_s = evidence.workloads[name].latency_s
            value_s = latency_s[each.detail].value or latency_s["max"].value
            if value_s and not meets_limit(value_s, each.op, each.limit):
                return True
    return False


def is_typical(evidence: Evidence) -> bool:
    """Return whether nothing in a scenario can make another run much worse than this one."""
    if not evidence.metrics or may_differ_in_other_runs(evidence):
        return False
    return not list_hot_spots(evidence.metrics.model)


def may_differ_in_other_runs(evidence: Evidence) -> bool:
    """Return whether runs that agree closely say little about the next, which may collapse."""
    return any(find_feedback_period_ps(evidence.scenario, each) for each in evidence.records)
