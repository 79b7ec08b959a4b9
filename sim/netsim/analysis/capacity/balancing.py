"""Finds why some tasks of a service get most of its requests, and whether that limits the load."""

from __future__ import annotations

from statistics import fmean

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.trial import Trial
from netsim.core.cause import Cause, CauseCode, has_trait
from netsim.core.criteria import BUSY_UTILIZATION, MIN_IMBALANCE_RATIO
from netsim.core.messages import message
from netsim.network.demand.compute import compute_demand
from netsim.network.demand.ranking import find_saturations
from netsim.network.flows import Flow
from netsim.network.limits.alignment import (
    MIN_ALIGNED_NODES,
    MIN_BURST,
    ROUND_ROBINS,
    find_aligned_entry,
    list_hot_spots,
)
from netsim.network.model.entities import Model
from netsim.results.records.accounts import ConnectionUsage
from netsim.results.schema.summary import BalancingMechanism, UnevenBalancing
from netsim.scenario.call_graph import list_callers_of
from netsim.scenario.thresholds import parse_thresholds

#: A full resource is idle on average if even balancing would use at most this much of it. That
#: includes one full task of two.
MAX_MEAN_UTILIZATION = 0.55
#: Round robins at independent positions would not send this fraction of the nodes to one task.
MIN_AGREEING_NODE_FRACTION = 0.75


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


def _measure_crowding(trial: TrialMeasurements, service: str) -> float:
    """Return the load of the task that an average request meets, as a multiple of the even load."""
    tasks = len(trial.model.tasks_of(service))
    ratios = []
    for run in trial.records:
        counts = [task.requests for task in run.endpoints[service].tasks.values()]
        total = max(1, sum(counts))
        ratios.append(tasks * sum((count / total) ** 2 for count in counts))
    return fmean(ratios)


def _find_mechanism(
    trial: TrialMeasurements, usage: ConnectionUsage, caller: str | None
) -> BalancingMechanism | None:
    if not usage.balancer:
        return None
    service = usage.callee
    is_kept = usage.requests >= 2 * usage.opened or _keeps_connections(trial, caller, service)
    if usage.balancer == "dns":
        return "kept_connections" if is_kept else "dns_answer"
    scenario = trial.scenario
    takes_turns = scenario.get_scheduler(service) in ROUND_ROBINS
    if not takes_turns or scenario.services[service].ipvs.persistence:
        return "kept_connections" if is_kept else "scheduler"
    aligned = find_aligned_entry(trial.model)
    if aligned and aligned.member.name == service and usage.balancer == "ingress":
        return "aligned_round_robin"
    if not is_kept:
        return None  # A short run ends before each node has given every task its turn.
    return "same_first_tasks" if _do_nodes_agree(trial, usage) else "kept_connections"


def _do_nodes_agree(trial: TrialMeasurements, usage: ConnectionUsage) -> bool:
    """Return whether the busiest task has a connection from nearly every node that balances."""
    share = _measure_busiest_share(trial, usage.callee)
    for spot in list_hot_spots(trial.model):
        if spot.service == usage.callee and min(spot.nodes, share * usage.opened) > MIN_BURST:
            return share * spot.reached >= MIN_AGREEING_NODE_FRACTION
    return False


def _keeps_connections(trial: TrialMeasurements, caller: str | None, callee: str) -> bool:
    """Return whether a caller has a channel, which a short run at a low load uses only once."""
    calls = list_callers_of(trial.scenario, callee)
    return any(path[1] == caller and call.connection.is_channel for path, call in calls)


def find_limiting_imbalance(
    current: Trial,
    failing: Trial,
    bottleneck: BottleneckCandidate,
    max_load_factor: float,
    *,
    is_too_slow: bool,
) -> UnevenBalancing | None:
    """Return the balancing that fills a bottleneck at a few tasks while it is idle on average.

    Args:
        current: The runs at the current load.
        failing: Those at a load above the max load.
        bottleneck: The resource that is full there.
        max_load_factor: The max load, as a multiple of the current load.
        is_too_slow: Whether a threshold on the latency sets the max load.
    """
    demand = current.get_demand(bottleneck) or max(current.demands.values(), default=0.0)
    if demand * max_load_factor > MAX_MEAN_UTILIZATION:
        return None
    service = _find_uneven_service(failing, bottleneck)
    balancing = explain_balancing(failing, service) if service else None
    if balancing is None:
        return None
    if is_too_slow and not _explains_latency(failing, balancing, demand * max_load_factor):
        return None
    saturations = find_saturations(current.model, current.model).values()
    even_factor = min((each.factor for each in saturations), default=0.0)
    if even_factor < MIN_IMBALANCE_RATIO * max_load_factor:
        return None
    # Any other threshold is missed before a resource is full, and no formula says where.
    if any(each.metric != "errors" for each in parse_thresholds(failing.scenario)):
        return balancing
    return balancing.model_copy(update={"even_factor": even_factor})


def _explains_latency(trial: Trial, balancing: UnevenBalancing, mean_utilization: float) -> bool:
    """Return whether even balancing would let a clearly higher load meet a latency threshold.

    A threshold near the idle latency fails while even the busiest task has room. Slow requests then
    come from all tasks, so even balancing gains only what it spares an average request.
    """
    if balancing.mechanism == "aligned_round_robin":  # The shares do not show its bursts.
        return True
    if mean_utilization * balancing.busiest_share * balancing.tasks >= BUSY_UTILIZATION:
        return True
    return _measure_crowding(trial, balancing.service) >= MIN_IMBALANCE_RATIO


def _find_uneven_service(trial: Trial, bottleneck: BottleneckCandidate) -> str | None:
    diagnosis = Diagnosis.of_bottleneck(trial, bottleneck)
    if uneven := diagnosis.find_imbalance():
        return uneven.where
    # Aligned entry nodes overload one task after another, so the shares even out over a run.
    flow = find_aligned_entry(trial.model)
    if flow is None or len(flow.reachability.entry_nodes) < MIN_ALIGNED_NODES:
        return None
    is_queueing = has_trait(diagnosis.code, "queue")
    return diagnosis.service if is_queueing and diagnosis.service == flow.member.name else None


def estimate_burst_wait_s(model: Model, flow: Flow) -> float:
    """Return the longest wait if all entry nodes send a new connection to one task in a row.

    The task gets the requests at the rate of the whole service, and works them off at its own.
    """
    demand = compute_demand(model)
    rps = flow.compute_rps(demand.rps_by_workload) * flow.client.connection.connects_per_request
    if not rps:
        return 0.0
    tasks = flow.stops[-1]
    task = model.tasks[tasks[0]]
    own = [x.utilization for x in demand.resources if x.name.startswith(f"{task.name}/")]
    cpu = demand.cpus.get(task.endpoint, 0.0) / len(tasks) / task.node.cores
    busy_tasks = max([cpu, *own]) * len(tasks) * flow.client.connection.connects_per_request
    return max(0.0, len(flow.stops[1]) * (busy_tasks - 1) / rps)


def to_cause(balancing: UnevenBalancing) -> Cause:
    """Return uneven balancing as the cause of a max load."""
    text = message("bottleneck.imbalance", caller=balancing.caller, service=balancing.service)
    return Cause(code=CauseCode.IMBALANCE, where=balancing.service, message=text)
