"""Adds a proposal to balance requests to bottlenecks that are due to one overloaded task."""

from __future__ import annotations

import math
from dataclasses import replace

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.analysis.advice.catalog import load_change_catalog
from netsim.analysis.advice.client_settings import propose_max_age, propose_round_robin
from netsim.core.criteria import BUSY_UTILIZATION, MIN_IMBALANCE_RATIO, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.messages import message
from netsim.scenario.call_graph import iter_callers


def add_max_age_proposal(
    trial: TrialMeasurements, candidate: BottleneckCandidate
) -> BottleneckCandidate:
    """Add a maximum connection age as a fix, if pools load a busy service unevenly."""
    service = candidate.top_service or candidate.owner_name
    endpoint = trial.records[0].endpoints.get(service)
    if (
        candidate.cause_code not in load_change_catalog()["change.max_age"].bottlenecks
        or candidate.utilization < BUSY_UTILIZATION
        or not (endpoint and trial.model.services.get(service))
        # Tasks that stop or start during a run also get unequal shares.
        or trial.scenario.has_task_changes
    ):
        return candidate
    requests = [each.requests for each in endpoint.tasks.values()]
    busiest, fair = max(requests), sum(requests) / len(requests)
    if busiest <= max(MIN_IMBALANCE_RATIO * fair, fair + MIN_SIGNIFICANT_Z_SCORE * math.sqrt(fair)):
        return candidate
    note = message("change.uneven_pools", service=service, ratio=busiest / fair)
    fixes = (x._replace(notes=(note,)) for x in propose_max_age(trial.scenario, service))
    return replace(candidate, proposed_changes=[*candidate.proposed_changes, *fixes])


def add_round_robin_proposals(
    trial: TrialMeasurements, candidates: list[BottleneckCandidate]
) -> list[BottleneckCandidate]:
    """Add client-side round robin as the first fix for bottlenecks caused by uneven balancing.

    A service is unbalanced if its busiest task gets well over its share of the requests. The fix
    is added to each candidate that belongs to such a service or to the node group of that task.

    Returns:
        All of `candidates`, in the same order.
    """
    if not any(caller.connection.is_channel for _, caller in iter_callers(trial.scenario)):
        return candidates
    for service, tasks in trial.model.services.items():
        endpoint = trial.records[0].endpoints.get(service)
        if not tasks or endpoint is None or not (total := endpoint.sum_over_tasks("requests")):
            continue
        requests = [endpoint.tasks[task.name].requests for task in tasks]
        busiest, share = tasks[requests.index(max(requests))], max(requests) / total
        if share * len(tasks) < MIN_IMBALANCE_RATIO:
            continue
        note = message("change.imbalance", service=service, tasks=len(tasks), share=share)
        fixes = [c._replace(notes=(note,)) for c in propose_round_robin(trial.scenario, service)]
        candidates = [
            replace(each, proposed_changes=[*fixes, *each.proposed_changes])
            if each.owner_name in (service, busiest.node.group)
            else each
            for each in candidates
        ]
    return candidates
