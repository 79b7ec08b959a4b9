"""What one replication of a scenario asks of an engine, counted without simulating: what is set up, and what happens. Losses, retries and queues that pile up are
not foreseen. `netsim.simulation.runner.cost_model` has what each of these costs."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, NamedTuple

import numpy as np

from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.connections import find_exhausted_table
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.fabric import resolve_fault_target
from netsim.network.path.reachability import UnreachableError, resolve_target
from netsim.network.path.routes import request_path
from netsim.network.path.trace import trace
from netsim.scenario.call_graph import RequestFanOut, resolve_endpoint
from netsim.scenario.schema.work import ConnectionPolicy

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.scenario.schema.load import ArrivalRate, WorkloadSpec
    from netsim.scenario.schema.root import Scenario

NS_PER_S = 1_000_000_000
PACKET_BYTES = 1448  # of data in a packet of 1500 B (IP and TCP with time stamps)

#: How many there are of each thing that ``data/run_costs.yaml`` has a cost for; 0 of what is not named.
WorkloadSize = dict[str, float]


def load_unit_costs() -> dict[str, float]:
    """The shipped costs of the engines, by name (seconds, bytes, or counts)."""
    return {name: float(row["value"]) for name, row in load_data_table("run_costs.yaml").items()}


class _Calls(NamedTuple):
    """Requests of one workload from one party to another: how many, and what each is."""

    source: str
    target: str
    requests: float
    sizes: tuple[int, int]
    connection: ConnectionPolicy
    datagram: bool = False


def estimate_workload_size(model: Model) -> WorkloadSize:
    """Of the model's scenario."""

    scenario, started, clients = model.scenario, _started(model), defaultdict[str, float](float)
    counts = defaultdict(float, _control_plane(model, sum(started.values())), task=len(model.tasks))
    if scenario.load:
        counts["dataplane"], counts["simulated_second"] = 1, _span_s(scenario)
        counts["resource"] = len(model.tasks) + sum(
            node.cores + node.rx_queues + 2 for node in model.nodes.values()
        )
    for name, load in scenario.load.items():
        per_s = rate_per_s(scenario, model, name)
        requests, visits = per_s * _span_s(scenario), 0.0
        for calls in _calls(scenario, load, requests):
            visits += calls.requests * _message(model, calls)
            _add(counts, connections := _connections(model, calls))
            clients[resolve_endpoint(scenario, calls.target, calls.source)] += connections["client"]
        _add(counts, {"request": requests, "event": visits})
    # Each node on which somebody asks for a service has a list of its tasks, which keeps every change until it is next used.
    lists = {name: min(len(model.nodes), count) for name, count in clients.items()}
    counts["backend_change"] = sum(count * started[name] for name, count in lists.items())
    # From where rows no longer fit the processor's cache to where hardly any is there, by the logarithm.
    cached, cold = (
        load_unit_costs()["max_cached_resources"],
        load_unit_costs()["min_uncached_resources"],
    )
    missed = min(1.0, math.log(max(1.0, counts["resource"] / cached)) / math.log(cold / cached))
    counts["cache_miss_event"] = missed * counts["event"]
    if any(service.autoscale is not None for service in scenario.services.values()):
        counts["repeated_event"] = counts["event"]  # each decision is a pass
    if (full := find_exhausted_table(model)) is not None and full.id == "snat-ports":
        counts["port_search"] = counts["request"]
    return counts


def _add(counts: WorkloadSize, more: WorkloadSize) -> None:
    for name, count in more.items():
        counts[name] += count


def _span_s(scenario: Scenario) -> float:
    return (scenario.duration + scenario.warmup_ps) / PS_PER_S


def _calls(scenario: Scenario, load: WorkloadSpec, requests: float) -> Iterator[_Calls]:
    """A workload's requests, and all calls that they lead to."""
    if (
        load.bulk is not None
    ):  # what its connection costs to open is nothing beside its bytes, which lead to no calls
        yield _Calls(load.from_, load.to, requests, (0, 0), ConnectionPolicy("pool"))
        return
    yield _Calls(
        load.from_, load.to, requests, load.sizes, load.connection, load.datagram is not None
    )
    for made in RequestFanOut(scenario, load.to, load.from_, load.route).made():
        call = made.call
        yield _Calls(
            made.party,
            call.to,
            made.times * requests,
            (call.request_size, call.response_size),
            call.connection,
        )


def _connections(model: Model, calls: _Calls) -> WorkloadSize:
    """Clients with their lists of back ends, connections that the tables know at a time, and pairs between which a connection goes."""
    scenario = model.scenario
    tasks = len(model.services.get(calls.source, ())) or 1
    ends = (
        tasks
        if calls.source in model.services or calls.source in model.containers
        else len(model.nodes)
    )
    backends = (
        len(model.services.get(resolve_endpoint(scenario, calls.target, calls.source), ())) or 1
    )
    new = calls.connection.kind == "new" and not calls.datagram
    opened = calls.requests if new else min(calls.requests, tasks * calls.connection.pool)
    tracked = (
        opened * min(1.0, load_conntrack_timeouts_ps()["time_wait"] / PS_PER_S / _span_s(scenario))
        if new
        else opened
    )
    return {
        "client": ends,
        "connection": tracked,
        "route": min(opened, ends * backends),
    }


def _control_plane(model: Model, started: float) -> WorkloadSize:
    """Where something happens to the swarm: its tasks, seconds of each node, news that each node hears, tasks that are started anew, and their rows at each node."""
    scenario, nodes = model.scenario, len(model.nodes)
    if not scenario.changes:
        return {}
    news = len(scenario.faults) + len(scenario.operations)
    return {
        "control_plane": 1,
        "managed_task": len(model.tasks),
        "node_second": nodes * _span_s(scenario),
        "gossip_update": nodes * news,
        "started_task": started,
        "task_notification": nodes * started,
    }


def _started(model: Model) -> WorkloadSize:
    """Tasks that are started while the clock runs, by service or container; under the empty name one for each fault that takes no node away."""
    scenario, started, emptied = model.scenario, defaultdict[str, float](float), 0
    for fault in scenario.faults:
        if away := fault.down_target:
            emptied += len(resolve_fault_target(model, away)) or 1
        else:
            started[""] += 1
    for operation in scenario.operations:
        left_s = max(0, scenario.duration - operation.at) / PS_PER_S
        emptied += bool(operation.drain)
        for name, replicas in (operation.scale or {}).items():
            started[name] += abs(replicas - len(model.services.get(name, ())))
        for name in operation.update or ([operation.rollback] if operation.rollback else ()):
            at_once = scenario.services[name].update_config.parallelism or math.inf
            started[name] += min(
                len(model.services.get(name, ())),
                at_once * (1 + left_s / load_unit_costs()["task_update_s"]),
            )
    for name in scenario.parties:
        started[name] += emptied * len(model.tasks_of(name)) / len(model.nodes)
    return started


def rate_per_s(scenario: Scenario, model: Model, name: str) -> float:
    """Requests per second of a workload, or what a bulk transfer has of skbs; users find nobody in their way."""

    load = scenario.load[name]
    if load.bulk is not None:
        cards = (
            sum(node.nic.rate for node in model.nodes.values()) / 8
        )  # at most what all of them send
        return min(load.bulk / _span_s(scenario), cards) / _unit_bytes(model, load)
    if load.rate is not None:
        return mean_rate(load.rate, -scenario.warmup_ps, scenario.duration)
    try:
        traced = trace(model, load.from_, load.to, max(load.request_size, load.response_size))
    except UnreachableError:
        return 0.0
    idle_s = (_work_ps(scenario, load) + load.think_time.mean) / PS_PER_S + traced[
        "total_ns"
    ] / NS_PER_S
    # Users without a pause fill what an answer takes longest at.
    each_ns: dict[str, float] = {}
    for line in traced["reply"]:
        each_ns[line["station"]] = each_ns.get(line["station"], 0.0) + line["ns"]
    most = max([ns for station, ns in each_ns.items() if station not in (None, "-")], default=0.0)
    back_ends = max(1, len(model.services.get(resolve_endpoint(scenario, load.to, load.from_), ())))
    return float(min((load.users or 0) / max(idle_s, 1e-9), back_ends * NS_PER_S / max(most, 1e-3)))


def mean_rate(arrivals: ArrivalRate, start_ps: int, end_ps: int) -> float:
    """Return the mean of a piecewise-linear arrival rate over an interval, in req/s."""
    times_ps, rates = zip(*arrivals.points, strict=True)
    edges_ps = np.unique(np.clip([start_ps, end_ps, *times_ps], start_ps, end_ps))
    middles_ps = (edges_ps[:-1] + edges_ps[1:]) / 2
    return float(np.average(np.interp(middles_ps, times_ps, rates), weights=np.diff(edges_ps)))


def _unit_bytes(model: Model, load: WorkloadSpec) -> float:
    """Of a bulk transfer: a few packets where its receiver does not merge them."""

    source = model.services[load.from_][0].name if model.services.get(load.from_) else load.from_
    try:
        reached = resolve_target(model, source, load.to)
        via = reached.entry_nodes[0] if reached.entry_nodes else None
        path = request_path(model, reached, source, reached.candidates[0], via)
    except (UnreachableError, IndexError):
        return load_tcp_constants().unit_bytes
    return float(path.packets_per_rx_batch * path.mss_bytes or load_tcp_constants().unit_bytes)


def _work_ps(scenario: Scenario, load: WorkloadSpec) -> float:
    """Work and pauses of a request with its calls, one after the other."""

    return RequestFanOut(scenario, load.to, load.from_, load.route).work_ps()


def _message(model: Model, calls: _Calls) -> float:
    """Visits to stations of a request and its answer, over the routes to the first back end: with the worker and the thread's work between them, and the handshake
    if it is new."""
    src, dst, _, size, connection, datagram = calls

    try:
        traced = trace(model, src, dst)
    except UnreachableError:
        return 0.0
    ways = [_stations(traced["request"]), _stations(traced["reply"])]
    whole = [bytes_ / load_tcp_constants().unit_bytes for bytes_ in size]
    units = [
        1 if share <= 1 else math.ceil(share * load_unit_costs()["skbs_per_full_skb"])
        for share in whole
    ]
    if connection.kind == "new":  # a window of its own each round trip, which doubles
        first = load_tcp_constants().initial_window_packets * PACKET_BYTES
        units = [max(k, math.ceil(math.log2(size[i] / first + 1))) for i, k in enumerate(units)]
    if datagram:  # nobody answers, and the thread that its way ends at is the worker's
        return ways[0] * units[0] + 1.0
    # Of a message of several units all but the last are acknowledged while the sender waits, where its window has not yet grown
    # to the message; 2: worker and its core.
    acks = [units[1] - 1, units[0] - 1] if connection.kind == "new" else [0, 0]
    total = ways[0] * (units[0] + acks[0]) + ways[1] * (units[1] + acks[1]) + 2.0
    # A SYN and its answer, and the FIN of either end, meet no thread at their ends.
    return total + (2 * (ways[0] + ways[1] - 2) if connection.kind == "new" else 0)


def _stations(lines: list[dict[str, Any]]) -> int:
    """Consecutive stages at one station are one visit; what has no station is none."""
    names = [line["station"] for line in lines if line["station"] not in (None, "-")]
    return sum(1 for k, name in enumerate(names) if k == 0 or names[k - 1] != name)
