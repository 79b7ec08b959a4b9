"""Finds the worst samples of a deployment, by calculation.

Arrivals and service times average out within a run. The nodes of the tasks, and the task that each
caller keeps, are drawn once and then last. Figures come from a typical sample. The functions here
return the sample at the 95th percentile, if that is clearly worse.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from statistics import fmean
from typing import NamedTuple

from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.compute import Demand, compute_demand
from netsim.network.demand.ledger import REPLICA_RESOURCE_KINDS
from netsim.network.flows import Flow, list_flows
from netsim.network.model.cpu_load import CpuLoad, Placement
from netsim.network.model.deployments import LIKELY_SHARE, get_deployments
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, cached_per_model
from netsim.network.path.dns import load_dns_constants
from netsim.scenario.fan_out import find_required_endpoints
from netsim.scenario.open_load import split_endpoints_by_load

#: With this many samples, a placement that Swarm chooses one time in 20 is missed once in 170.
PLACEMENT_SAMPLES = 100
#: A resource is clearly busier if its work grows by this factor, and its idle time shrinks by the
#: second. Waits grow with the inverse of the idle time.
MIN_WORK_RATIO, MIN_IDLE_RATIO = 1.05, 1.25
#: A crash is clearly worse if it hits this many times the requests.
MIN_EXPOSURE_RATIO = 1.5
#: A choice that is made again sooner than this averages out.
MIN_LASTING_PS = 10 * PS_PER_S
#: The schedulers that choose a task independently for each connection.
RANDOM_SCHEDULERS = ("numgen", "mh", "sh")
#: The pool of a workload is a draw up to this size. In a larger one, a task has a small share.
MAX_DRAWN_POOL_SIZE = 8


class BusyPlacement(NamedTuple):
    """A placement with a busy node.

    Attributes:
        draw: The value of the scenario's key `draw` that repeats it.
        chance: The share of the deployments that have a node which is at least as busy.
        utilization: The CPU utilization of that node.
    """

    draw: int
    chance: float
    utilization: float


class ExposedPlacement(NamedTuple):
    """A placement in which nodes that can fail together have much of a service.

    Attributes:
        draw: The value of the scenario's key `draw` that repeats it.
        chance: The share of the deployments in which one such group has as many of its tasks.
        group: The name of those nodes.
        service: The service that is most affected.
        lost: Its tasks on those nodes.
        tasks: All its tasks.
    """

    draw: int
    chance: float
    group: str
    service: str
    lost: int
    tasks: int


class PendingTasks(NamedTuple):
    """A service whose tasks stay pending if Swarm schedules others first.

    Attributes:
        chance: The share of the deployments in which they do.
        service: Its name.
        is_down: Whether none of its tasks runs in these.
    """

    chance: float
    service: str
    is_down: bool


class SharedTask(NamedTuple):
    """Callers or connections that each keep to a random task, and meet on one.

    Attributes:
        chance: A lower bound on the share of the deployments in which at least `meeting` do.
        caller: The service that calls.
        service: The service that it calls.
        meeting: The callers or connections that meet.
        choices: All of them.
        min_share: A task with more than this share of the service's requests has that many, and
            is saturated if the sample is.
        rps: The requests of the service.
        utilization: That of the task's busiest resource.
    """

    chance: float
    caller: str
    service: str
    meeting: int
    choices: int
    min_share: float
    rps: float
    utilization: float


def sample_placements(model: Model) -> dict[int, Placement]:
    """Return placements that Swarm may choose, by `draw`. There are none if one is given."""
    deployments = get_deployments(model.scenario, model.nodes.values())
    if model.scenario.draw or deployments.is_listed or len(model.nodes) < 2:
        return {}
    numbers = range(deployments.count_affordable_samples(PLACEMENT_SAMPLES))
    samples = {number + 1: deployments.sample(number) for number in numbers}
    return {draw: each.nodes for draw, each in samples.items() if not each.errors}


def _is_clearly_busier(utilization: float, usual: float) -> bool:
    has_more_work = utilization >= MIN_WORK_RATIO * usual
    return has_more_work and MIN_IDLE_RATIO * (1 - utilization) <= 1 - usual


def _pick_worst_sample(scores: Mapping[int, float]) -> int:
    """Return the sample at the 95th percentile."""
    worst_first = sorted(scores, key=lambda draw: -scores[draw])
    return worst_first[math.ceil(LIKELY_SHARE * len(scores)) - 1]


def find_busy_placement(model: Model) -> BusyPlacement | None:
    """Return the worst placement sample, if a node in it is clearly busier than in the model's.

    Each node group is compared by itself, without the nodes whose work is the same in every
    placement. Otherwise, a node that is always busy would hide all others.
    """
    load = CpuLoad(model.scenario, model.nodes, compute_demand(model).cpus)
    samples = {draw: load.compute_utilizations(x) for draw, x in sample_placements(model).items()}
    usual = load.compute_utilizations(model.placement)
    varying = (
        (node.group, name)
        for name, node in model.nodes.items()
        if any(not math.isclose(x.get(name, 0), usual.get(name, 0)) for x in samples.values())
    )
    found = []
    for names in group_by_key(varying).values():
        peaks = {draw: max(each.get(x, 0.0) for x in names) for draw, each in samples.items()}
        draw = _pick_worst_sample(peaks)
        if _is_clearly_busier(peaks[draw], max(usual.get(x, 0.0) for x in names)):
            chance = fmean(round(each - peaks[draw], 9) >= 0 for each in peaks.values())
            found.append(BusyPlacement(draw, chance, peaks[draw]))
    return max(found, key=lambda each: each.utilization, default=None)


def find_pending_tasks(model: Model) -> PendingTasks | None:
    """Return the service that requests need, and that likely finds no room for its tasks."""
    deployments = get_deployments(model.scenario, model.nodes.values())
    if deployments.is_listed or len(model.nodes) < 2:
        return None
    count = deployments.count_affordable_samples(PLACEMENT_SAMPLES)
    samples = [deployments.sample(number) for number in range(count)]
    required = find_required_endpoints(model.scenario)
    counts = Counter(
        (not each.nodes[name], name) for each in samples for name in each.errors if name in required
    )
    likely = [key for key in counts if counts[key] >= LIKELY_SHARE * count]
    if not likely:
        return None
    is_down, name = max(likely, key=lambda key: (key[0], counts[key], key[1]))
    return PendingTasks(counts[is_down, name] / count, name, is_down)


def find_exposed_placement(
    model: Model, groups: Mapping[str, Collection[str]], *, only_outages: bool
) -> ExposedPlacement | None:
    """Return the worst placement sample, if the loss of some nodes is clearly worse in it.

    Services with one task are left out, because it is down for the same time wherever it runs.

    Args:
        model: The swarm, with its typical placement.
        groups: The sets of nodes that can fail together, by name.
        only_outages: Whether only the services count that are left without any task.
    """
    rps = _list_replicated_rps(model)
    samples = sample_placements(model) if rps and groups else {}
    if not samples:
        return None
    groups_by_node = defaultdict[str, list[str]](list)
    for name, nodes in groups.items():
        for node in nodes:
            groups_by_node[node].append(name)
    usual = _share_by_group(model.placement, rps, groups_by_node)
    shares = {draw: _share_by_group(each, rps, groups_by_node) for draw, each in samples.items()}
    for min_share in (1.0,) if only_outages else (1.0, 0.0):
        scores = {draw: _find_worst_group(each, rps, min_share)[0] for draw, each in shares.items()}
        draw = _pick_worst_sample(scores)
        if scores[draw] > MIN_EXPOSURE_RATIO * _find_worst_group(usual, rps, min_share)[0]:
            _, group = _find_worst_group(shares[draw], rps, min_share)
            own = shares[draw][group]
            service = max(own, key=lambda name: (own[name] >= min_share, own[name] * rps[name]))
            chance = fmean(
                any(each.get(service, 0) >= own[service] for each in sample.values())
                for sample in shares.values()
            )
            tasks = len(model.services[service])
            count = round(own[service] * tasks)
            return ExposedPlacement(draw, chance, group, service, count, tasks)
    return None


def _list_replicated_rps(model: Model) -> dict[str, float]:
    """Return the requests of each service that they need, and whose tasks Swarm places freely."""
    required = find_required_endpoints(model.scenario)
    specs = model.scenario.services
    return {
        name: rps
        for name, rps in _sum_rps_by_service(model).items()
        if name in required and len(model.services[name]) > 1 and not specs[name].is_global
    }


@cached_per_model
def _sum_rps_by_service(model: Model) -> dict[str, float]:
    rates = compute_demand(model).rps_by_workload
    rps = defaultdict[str, float](float)
    for flow in list_flows(model):
        task = model.tasks.get(flow.stops[-1][0])
        if task and task.endpoint in model.services:
            rps[task.endpoint] += flow.compute_rps(rates)
    return rps


def _share_by_group(
    placement: Placement, services: Collection[str], groups_by_node: Mapping[str, Sequence[str]]
) -> dict[str, dict[str, float]]:
    """Return the share of each service's tasks in each group of nodes."""
    shares = defaultdict[str, dict[str, float]](dict)
    for name in services:
        counts = Counter(x for node in placement[name] for x in groups_by_node.get(node, ()))
        for group, count in counts.items():
            shares[group][name] = count / len(placement[name])
    return shares


def _find_worst_group(
    shares: Mapping[str, Mapping[str, float]], rps: Mapping[str, float], min_share: float
) -> tuple[float, str]:
    """Return the most requests that one group serves, of services with at least some share."""
    totals = (
        (sum(rps[name] * share for name, share in own.items() if share >= min_share), group)
        for group, own in shares.items()
    )
    return max(totals, default=(0.0, ""))


def compute_collision_chance(count: int, choices: int, tasks: int) -> float:
    """Return a lower bound on the chance that some task gets at least `count` of the choices.

    The counts are binomial and negatively associated (Dubhashi and Ranjan, 1998), so treating them
    as independent understates the chance.
    """
    from scipy.special import bdtr

    return float(1 - bdtr(count - 1, choices, 1 / tasks) ** tasks)


def find_shared_task(model: Model) -> SharedTask | None:
    """Return the callers' choices that make a task busiest, if it is clearly busier."""
    return max(_iter_shared_tasks(model), key=lambda each: each.utilization, default=None)


def _iter_shared_tasks(model: Model) -> Iterator[SharedTask]:
    open_endpoints, elastic = split_endpoints_by_load(model.scenario)
    for flow in list_flows(model):
        choices = _count_lasting_choices(model, flow)
        service = model.tasks[flow.stops[-1][0]].endpoint if choices else ""
        if service in open_endpoints - elastic:
            yield from _judge_choices(model, flow, service, choices)


def _judge_choices(model: Model, flow: Flow, service: str, choices: int) -> Iterator[SharedTask]:
    demand = compute_demand(model)
    tasks = len(flow.stops[-1])
    rps = _sum_rps_by_service(model).get(service)
    if not rps:
        return
    own_share = flow.compute_rps(demand.rps_by_workload) / rps
    usual = _find_collision_count(choices, tasks, 0.5)
    count = _find_collision_count(choices, tasks, LIKELY_SHARE)

    def compute_share(count: float) -> float:
        # The other callers are taken to spread their requests evenly.
        return own_share * count / choices + (1 - own_share) / tasks

    utilization = _estimate_task_utilization(model, demand, service, compute_share(count))
    usual_utilization = _estimate_task_utilization(model, demand, service, compute_share(usual))
    if utilization and _is_clearly_busier(utilization, usual_utilization):
        chance = compute_collision_chance(count, choices, tasks)
        min_share = compute_share(count - 0.5)
        if utilization >= SATURATED_UTILIZATION:
            # Timeouts can undo the choice during a run, which then says nothing about saturation.
            min_share = max(min_share, compute_share(count) * SATURATED_UTILIZATION / utilization)
        caller = str(flow.key_path[1]) if flow.source == OUTSIDE_ENDPOINT else flow.source
        yield SharedTask(chance, caller, service, count, choices, min_share, rps, utilization)


def _find_collision_count(choices: int, tasks: int, chance: float) -> int:
    """Return the most choices that meet on one task with at least some chance."""
    count = -(-choices // tasks)
    while count < choices and compute_collision_chance(count + 1, choices, tasks) >= chance:
        count += 1
    return count


def _estimate_task_utilization(model: Model, demand: Demand, service: str, share: float) -> float:
    """Return the utilization of the busiest resource of a task with this share of its service."""
    tasks = model.services[service]
    ratio = share * len(tasks)
    node = tasks[0].node
    utilizations = _map_utilizations(model)
    own = (f"{tasks[0].name}/{kind}" for kind in REPLICA_RESOURCE_KINDS)
    found = [ratio * utilizations[name] for name in own if name in utilizations]
    extra = demand.cpus.get(service, 0.0) * (share - 1 / len(tasks)) / node.cores
    if node.cpu_resource_name in utilizations:
        found.append(utilizations[node.cpu_resource_name] + extra)
    return max(found, default=0.0)


@cached_per_model
def _map_utilizations(model: Model) -> dict[str, float]:
    return {each.name: each.utilization for each in reversed(compute_demand(model).resources)}


def _count_lasting_choices(model: Model, flow: Flow) -> int:
    """Return how many callers or connections of a call each choose a task at random, and keep it.

    Behind a round robin, a steady start already has the worst case: see `limits.alignment`.
    """
    client = flow.client
    policy = client.connection
    senders, *_, tasks = flow.stops
    is_discovered = getattr(client, "discovery", None) is not None
    if tasks[0] not in model.tasks or not tasks[1:]:
        return 0
    is_renewed = policy.connects_per_request or 0 < (policy.max_age or 0) < MIN_LASTING_PS
    if senders[0] not in model.tasks:
        return 0 if is_renewed else _count_entry_choices(model, flow)
    kept = len(senders) * policy.size if policy.is_channel and not is_renewed else 0
    if flow.reachability.balancer:
        scheduler = model.scenario.get_scheduler(model.tasks[tasks[0]].endpoint)
        return kept if scheduler in RANDOM_SCHEDULERS else 0
    if is_discovered or policy.balance == "round_robin" or client.dns.address_selection != "any":
        return 0
    cache_ps = load_dns_constants().ttl_ps if client.dns.cache is True else client.dns.cache
    if client.dns.once or max(cache_ps, client.dns.min_interval) >= MIN_LASTING_PS:
        return len(senders)
    return 0 if is_renewed else len(senders) * policy.max_kept_connections


def _count_entry_choices(model: Model, flow: Flow) -> int:
    """Return the connections of a small external pool, if each can enter at a random node.

    The round robins of different nodes are independent, so these connections can meet on one task.
    """
    is_random = model.outside.load_balancer.effective_algorithm == "random"
    if flow.source != OUTSIDE_ENDPOINT or not is_random:
        return 0
    kept = flow.client.connection.max_kept_connections
    return kept if kept <= min(MAX_DRAWN_POOL_SIZE, len(flow.reachability.entry_nodes)) else 0
