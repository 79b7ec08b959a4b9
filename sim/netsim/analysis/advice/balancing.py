"""Finds why some tasks of a service get most of its requests, and whether that limits the load."""

from __future__ import annotations

import math
from statistics import fmean

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.analysis.advice.diagnosis import QUEUEING_CAUSES, Diagnosis
from netsim.analysis.advice.trial import Trial
from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MIN_IMBALANCE_RATIO
from netsim.core.messages import message
from netsim.network.demand import compute_demand
from netsim.network.limits.alignment import MIN_ALIGNED_NODES, ROUND_ROBINS, find_aligned_entry
from netsim.results.records.accounts import ConnectionUsage
from netsim.results.schema.summary import BalancingMechanism, UnevenBalancing
from netsim.scenario.call_graph import list_callers_of

#: A full resource is idle on average if even balancing would use at most this much of it. That
#: includes one full task of two.
MAX_MEAN_UTILIZATION = 0.55


def explain_balancing(trial: TrialMeasurements, service: str) -> UnevenBalancing | None:
    """Return how the main call to a service can favor one task, or None if it cannot."""
    record = trial.records[0]
    usages = {
        place: usage for place, usage in record.connections.items() if usage.callee == service
    }
    if not usages or service not in trial.scenario.services:
        return None
    place = max(usages, key=lambda each: usages[each].requests)
    usage = usages[place]
    mechanism = _find_mechanism(trial, usage, place.caller)
    if mechanism is None:
        return None
    return UnevenBalancing(
        service=service,
        caller=place.caller or place.name,
        mechanism=mechanism,
        balancer=usage.balancer,
        tasks=len(trial.model.tasks_of(service)),
        busiest_share=_measure_busiest_share(trial, service),
        connections=usage.opened,
        requests=usage.requests,
    )


def _measure_busiest_share(trial: TrialMeasurements, service: str) -> float:
    shares = []
    for run in trial.records:
        counts = [task.requests for task in run.endpoints[service].tasks.values()]
        shares.append(max(counts) / max(1, sum(counts)))
    return fmean(shares)


def _find_mechanism(
    trial: TrialMeasurements, usage: ConnectionUsage, caller: str | None
) -> BalancingMechanism | None:
    if not usage.balancer:
        return None
    aligned = find_aligned_entry(trial.model)
    if aligned and aligned.client.to.name == usage.callee and usage.balancer == "ingress":
        return "aligned_round_robin"
    if usage.requests >= 2 * usage.opened or _keeps_connections(trial, caller, usage.callee):
        return "kept_connections"
    if usage.balancer == "dns":
        return "dns_answer"
    scenario = trial.scenario
    takes_turns = scenario.get_scheduler(usage.callee) in ROUND_ROBINS
    if takes_turns and not scenario.services[usage.callee].ipvs.persistence:
        return None  # A short run ends before each node has given every task its turn.
    return "scheduler"


def _keeps_connections(trial: TrialMeasurements, caller: str | None, callee: str) -> bool:
    """Return whether a caller has a channel, which a short run at a low load uses only once."""
    calls = list_callers_of(trial.scenario, callee)
    return any(path[1] == caller and call.connection.is_channel for path, call in calls)


def find_limiting_imbalance(
    current: Trial, failing: Trial, bottleneck: BottleneckCandidate, max_load_factor: float
) -> UnevenBalancing | None:
    """Return the balancing that fills a bottleneck at a few tasks while it is idle on average.

    Args:
        current: The runs at the current load.
        failing: Those at a load above the max load.
        bottleneck: The resource that is full there.
        max_load_factor: The max load, as a multiple of the current load.
    """
    even_factor = compute_demand(current.model).max_load_factor
    if math.isinf(even_factor) or even_factor < MIN_IMBALANCE_RATIO * max_load_factor:
        return None
    mean_utilization = max_load_factor * (current.get_demand(bottleneck) or 1 / even_factor)
    if mean_utilization > MAX_MEAN_UTILIZATION:
        return None
    service = _find_uneven_service(failing, bottleneck)
    balancing = explain_balancing(failing, service) if service else None
    if balancing is None:
        return None
    return balancing.model_copy(update={"even_factor": even_factor})


def _find_uneven_service(trial: Trial, bottleneck: BottleneckCandidate) -> str | None:
    diagnosis = Diagnosis.of_bottleneck(trial, bottleneck)
    if uneven := diagnosis.find_imbalance():
        return uneven.where
    # Aligned entry nodes overload one task after another, so the shares even out over a run.
    flow = find_aligned_entry(trial.model)
    if flow is None or len(flow.reachability.entry_nodes) < MIN_ALIGNED_NODES:
        return None
    is_queueing = diagnosis.code in QUEUEING_CAUSES
    return diagnosis.service if is_queueing and diagnosis.service == flow.client.to.name else None


def to_cause(balancing: UnevenBalancing) -> Cause:
    """Return uneven balancing as the cause of a max load."""
    text = message("bottleneck.imbalance", caller=balancing.caller, service=balancing.service)
    return Cause(code=CauseCode.IMBALANCE, where=balancing.service, message=text)
