"""Counts the work in one replication of a scenario, without simulating it.

`cost_model` turns the counts into time and memory. Packet loss, retries and growing queues are not
predicted.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

from netsim.core.time_units import PS_PER_S
from netsim.network.limits.conntrack import find_exhausted_connection_table
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import Model, cached_per_swarm
from netsim.network.model.fabric import find_nodes_lost_to
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_request_packet_path
from netsim.network.path.trace import trace
from netsim.scenario.call_graph import AnyEdge, Member, get_call_graph
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.simulation.dataplane.driver.round_robins import rotates_destinations
from netsim.simulation.dataplane.randomness.arrival_process import compute_mean_rate
from netsim.simulation.runner.work import load_unit_costs

NS_PER_S = 1_000_000_000
#: The payload of a 1,500-byte packet, after IP and TCP headers with timestamps.
MSS_BYTES = 1448

#: The count of each cost item in `data/run_costs.yaml`. Missing items read as 0.
CountsByWorkUnit = dict[str, float]


class _EndpointPairTraffic(NamedTuple):
    """The requests that one workload causes from one sender to one target, such as a service."""

    source: str
    member: Member
    request_count: float
    request_and_response_bytes: tuple[int, int]  # Request and response.
    connection: ConnectionPolicy
    is_datagram: bool = False


def estimate_workload_size(model: Model) -> CountsByWorkUnit:
    """Estimate how many requests, events, connections and tasks one run of a scenario involves.

    The counts are used to predict run time and memory before anything is simulated.
    """
    scenario = model.scenario
    started = _count_started_tasks(model)
    clients = defaultdict[str, float](float)
    counts = defaultdict(
        float,
        _estimate_control_plane_work_counts(model, sum(started.values())),
        node=len(model.nodes),
        task=len(model.tasks),
        service=len(scenario.endpoints),
        session=sum(load.sessions or 0 for load in scenario.sessions.values()),
        simulated_second=_compute_simulated_time_s(scenario),
    )
    if scenario.workloads:
        counts["resource"] = len(model.tasks) + sum(
            node.cores + node.rx_queues + 2 for node in model.nodes.values()
        )
    for name in scenario.load:
        rate = _estimate_request_rate(model, name)
        requests = rate * _compute_simulated_time_s(scenario)
        events = 0.0
        for calls in _list_endpoint_pair_traffic(scenario, name, requests):
            events += calls.request_count * _count_events_per_request(model, calls)
            connections = _count_connections(model, calls)
            _add_counts(counts, connections)
            clients[calls.member.name] += connections["client"]
        _add_counts(counts, {"request": requests, "event": events})
    # Each node that calls a service has its own backend list, with a record for each new task.
    backend_lists = {name: min(len(model.nodes), count) for name, count in clients.items()}
    counts["backend_change"] = sum(count * started[name] for name, count in backend_lists.items())
    # On average, a round robin passes half of its destinations.
    if rotates_destinations(scenario, counts["passed_backend"] / 2):
        counts["rotated_backend"] = counts.pop("passed_backend")
    exhausted = find_exhausted_connection_table(model)
    if exhausted is not None and exhausted.id == "snat-ports":
        counts["port_search"] = counts["request"]
    return counts


def _add_counts(counts: CountsByWorkUnit, extra: CountsByWorkUnit) -> None:
    for name, count in extra.items():
        counts[name] += count


def _compute_simulated_time_s(scenario: Scenario) -> float:
    return (scenario.duration + scenario.warmup_ps) / PS_PER_S


def _list_endpoint_pair_traffic(
    scenario: Scenario, workload: str, requests: float
) -> Iterator[_EndpointPairTraffic]:
    """Yield a workload's traffic by sender and target, including the service calls it causes.

    `requests` is the number of requests that the workload itself sends.
    """
    load = scenario.load[workload]
    own_edge = get_call_graph(scenario).workloads[workload]
    counts: dict[AnyEdge, float] = {own_edge: 1.0}
    if load.bulk is None:  # Transfers cause no calls.
        counts.update(get_fan_out(scenario, workload).calls.items())
    for edge, count in counts.items():
        sizes = edge.spec.request_and_response_bytes
        policy = edge.spec.connection
        if load.bulk is not None:  # Each skb counts as a request.
            sizes = 0, 0
            policy = ConnectionPolicy.model_construct(pool=1, requests=1)
        is_datagram = edge is own_edge and load.datagram is not None
        for member in edge.serving:
            own = requests * count * member.share
            yield _EndpointPairTraffic(edge.source, member, own, sizes, policy, is_datagram)


def _count_connections(model: Model, calls: _EndpointPairTraffic) -> CountsByWorkUnit:
    """Estimate the connection state that the traffic between two endpoints creates.

    Returns the numbers of clients, of connections that conntrack holds at one time, and of distinct
    packet routes.
    """
    scenario = model.scenario
    tasks = len(model.tasks_of(calls.source)) or 1
    clients = (
        tasks
        if model.tasks_of(calls.source) or calls.source in model.services
        else len(model.nodes)
    )
    backends = len(model.tasks_of(calls.member.name)) or 1
    is_short_lived = not calls.connection.max_kept_connections and not calls.is_datagram
    opened = (
        calls.request_count
        if is_short_lived
        else min(calls.request_count, tasks * calls.connection.size)
    )
    tracked = (
        opened
        * min(
            1.0,
            load_conntrack_timeouts_ps()["time_wait"]
            / PS_PER_S
            / _compute_simulated_time_s(scenario),
        )
        if is_short_lived
        else opened
    )
    # A steady start moves aligned round robins together, so in some runs past all backends.
    is_advanced = is_short_lived and scenario.start != "cold"
    return {
        "passed_backend": is_advanced * min(clients, len(model.nodes)) * backends,
        "client": clients,
        "connection": tracked,
        "route": min(opened, clients * backends),
    }


def _estimate_control_plane_work_counts(model: Model, started: float) -> CountsByWorkUnit:
    """Estimate the amount of control plane work in a run, such as task starts.

    `started` is the number of tasks that start during the run. The result is empty if no task ever
    starts or stops.
    """
    scenario = model.scenario
    nodes = len(model.nodes)
    if not scenario.has_task_changes:
        return {}
    return {
        "control_plane": 1,
        "managed_task": len(model.tasks),
        "started_task": started,
        "task_notification": nodes * started,
    }


def _count_started_tasks(model: Model) -> CountsByWorkUnit:
    """Estimate how many tasks start during the run, by service or container name.

    A fault that does not take a node down is assumed to restart one task. These restarts are
    counted under the key "".
    """
    scenario = model.scenario
    started = defaultdict[str, float](float)
    emptied_nodes = 0
    for fault in scenario.faults:
        if fault.silences_nodes:
            emptied_nodes += len(find_nodes_lost_to(model, fault)) or 1
        else:
            started[""] += 1
    for operation in scenario.operations:
        remaining_s = max(0, scenario.duration - operation.at) / PS_PER_S
        emptied_nodes += bool(operation.drain)
        for name, replicas in (operation.scale or {}).items():
            started[name] += abs(replicas - len(model.services.get(name, ())))
        updated = list(operation.update or ())
        if not updated and operation.rollback:
            updated = [operation.rollback]
        for name in updated:
            parallelism = scenario.services[name].update_config.parallelism or math.inf
            started[name] += min(
                len(model.services.get(name, ())),
                parallelism * (1 + remaining_s / load_unit_costs()["task_update_s"]),
            )
    for name in scenario.endpoints:
        started[name] += emptied_nodes * len(model.tasks_of(name)) / len(model.nodes)
    return started


def _estimate_request_rate(model: Model, workload: str) -> float:
    """Estimate a workload's mean rate in requests per second.

    For a bulk transfer, each packet buffer (skb) counts as one request.
    """
    scenario = model.scenario
    load = scenario.load[workload]
    members = model.graph.workloads[workload].serving
    target = max(members, key=lambda member: member.share).target
    if load.bulk is not None:
        all_nics_bytes_per_s = sum(node.nic.rate for node in model.nodes.values()) / 8
        return min(
            load.bulk / _compute_simulated_time_s(scenario), all_nics_bytes_per_s
        ) / _estimate_skb_bytes(model, load, target)
    if load.rate is not None:
        return compute_mean_rate(load.rate.points, -scenario.warmup_ps, scenario.duration)
    try:
        traced = trace(
            model, load.from_, target, max(load.request_size.mean, load.response_size.mean)
        )
    except UnreachableError:
        return 0.0
    # Closed-loop users are assumed not to queue, up to the rate that saturates the response path.
    work_ps = get_fan_out(scenario, workload).work_ps
    cycle_s = (work_ps + load.think_time.mean) / PS_PER_S + traced["total_ns"] / NS_PER_S
    ns_by_resource = defaultdict[str, float](float)
    for stage in traced["reply"]:
        if stage["resource"] not in (None, "-"):
            ns_by_resource[stage["resource"]] += stage["ns"]
    backends = sum(len(model.tasks_of(member.name)) for member in members) or 1
    max_rate = backends * NS_PER_S / max([1e-3, *ns_by_resource.values()])
    return float(min((load.users or 0) / max(cycle_s, 1e-9), max_rate))


def _estimate_skb_bytes(model: Model, load: WorkloadSpec, target: Target) -> float:
    """Estimate the size of a bulk transfer's packet buffers (skbs). Without GRO it is smaller."""
    source = next((task.name for task in model.tasks_of(load.from_)), load.from_)
    try:
        reached = determine_how_target_is_reached(model, source, target)
        via = reached.entry_nodes[0] if reached.entry_nodes else None
        path = build_request_packet_path(model, reached, source, reached.candidates[0], via)
    except (UnreachableError, IndexError):
        return load_tcp_constants().unit_bytes
    return float(path.packets_per_rx_batch * path.mss_bytes or load_tcp_constants().unit_bytes)


@cached_per_swarm
def _count_hops_each_way(model: Model, source: str, target: Target) -> tuple[int, ...]:
    """Return the hops of a request and of its reply, or nothing if the target is unreachable."""
    try:
        traced = trace(model, source, target)
    except UnreachableError:
        return ()
    return _count_hops(traced["request"]), _count_hops(traced["reply"])


def _count_events_per_request(model: Model, calls: _EndpointPairTraffic) -> float:
    """Estimate how many simulation events one request and its response cause.

    The estimate uses the route to the target's first backend.
    """
    src, member, _, sizes_bytes, connection, datagram = calls
    hops = _count_hops_each_way(model, src, member.target)
    if not hops:
        return 0.0
    full_skbs = [bytes_ / load_tcp_constants().unit_bytes for bytes_ in sizes_bytes]
    skbs = [
        1 if count <= 1 else math.ceil(count * load_unit_costs()["skbs_per_full_skb"])
        for count in full_skbs
    ]
    if connection.kind == "new":  # Slow start sends at least one skb in each round trip.
        initial_window_bytes = load_tcp_constants().initial_window_packets * MSS_BYTES
        skbs = [
            max(k, math.ceil(math.log2(sizes_bytes[i] / initial_window_bytes + 1)))
            for i, k in enumerate(skbs)
        ]
    if datagram:  # There is no response, and one event is the receiving thread's.
        return hops[0] * skbs[0] + 1.0
    # In slow start, each skb but the last gets its own ACK. The 2 are the worker and its CPU.
    acks = [skbs[1] - 1, skbs[0] - 1] if connection.kind == "new" else [0, 0]
    total = hops[0] * (skbs[0] + acks[0]) + hops[1] * (skbs[1] + acks[1]) + 2.0
    # The handshake and the close each take a round trip that involves no application thread.
    return total + (2 * (hops[0] + hops[1] - 2) if connection.kind == "new" else 0)


def _count_hops(stages: list[dict[str, Any]]) -> int:
    """Count the links and CPU cores that a packet passes through, given its trace's stages.

    Consecutive stages on the same resource count as one hop.
    """
    names = [stage["resource"] for stage in stages if stage["resource"] not in (None, "-")]
    return sum(1 for k, name in enumerate(names) if k == 0 or names[k - 1] != name)
