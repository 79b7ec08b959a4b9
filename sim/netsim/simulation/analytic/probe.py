"""What one request of a workload costs at every station, asked of the idle data plane, run as plain Python.

Routes, handshakes, windows, calls and draws are then those of the other engines, and not written a third time.
Requests go one after the other with a pause between, so nobody waits for anybody else.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from typing import TypeVar

import numpy as np
import numpy.typing as npt

from netsim.core.time_units import PS_PER_S
from netsim.network.linux.tcp import tcp_table
from netsim.network.model.entities import Model
from netsim.results.records.latency_components import COMPONENT_INDEX
from netsim.results.records.run_record import RequestLog, ResourceRecord, RunRecord
from netsim.scenario.call_graph import asked_of, publishers, written_calls
from netsim.scenario.schema.load import Arrivals
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import Container, Service
from netsim.scenario.schema.work import LOCALHOST, Call, Connection, Distribution, Route
from netsim.simulation.analytic.probe_counters import (
    Watch,
    again_s,
    by_request,
    in_order,
    place_of,
    ring_cores,
    watched,
)
from netsim.simulation.dataplane.engine import DataPlane, advance_to, run_out, watch
from netsim.simulation.dataplane.setup.world import World
from netsim.simulation.dataplane.tables import Connection as Connections

PROBES = 400
FEW = 20
MIN_MSS = (
    1000  # bytes of data in a packet, at the least: windows are reckoned smaller than they are
)
#: Connections of one pool, over all who keep such a pool, while probing. A pool used in turn meets back ends chosen in
#: turn, so smaller pools would favour some; all are opened before the probe counts.
MAX_CONNECTIONS = 1500
FIRST_GAP_PS = PS_PER_S
MIN_GAP_PS = 10**9
MAX_GAP_PS = 10 * PS_PER_S
MAX_REST_PS = (
    20 * PS_PER_S
)  # between two datagrams of a socket: conntrack forgets a flow after 30 s
#: Most doublings of a window that the probe waits for: from 10 packets to more than any receive window.
MAX_DOUBLINGS = 8
#: Waits that a probe may have seen by accident; the formulas give them anew.
WAITS = tuple(
    COMPONENT_INDEX[name]
    for name in COMPONENT_INDEX
    if name
    in (
        "queue:cpu",
        "queue:workers",
        "queue:nic_tx",
        "queue:nic_rx",
        "queue:switch",
    )
)


@dataclass(slots=True)
class Demand:
    """One station per request: visits (all, and those that the request itself waits for), seconds of service and
    of service squared. ``short_squares``: sum over the time slices that a service takes of their squares."""

    visits: float = 0.0
    on_path: float = 0.0
    seconds: float = 0.0
    squares: float = 0.0
    short_squares: float = 0.0

    def plus(self, other: Demand) -> Demand:
        """Both together."""
        return Demand(
            self.visits + other.visits,
            self.on_path + other.on_path,
            self.seconds + other.seconds,
            self.squares + other.squares,
            self.short_squares + other.short_squares,
        )

    def times(self, factor: float, slower: float = 1.0) -> Demand:
        """So many times the visits, each taking so much longer."""
        return Demand(
            self.visits * factor,
            self.on_path * factor,
            self.seconds * factor * slower,
            self.squares * factor * slower**2,
            self.short_squares * factor * slower**2,
        )


@dataclass(slots=True)
class Probe:
    """Requests of one workload on idle machines.

    ``parts``: each request's time by part (ps, columns of `netsim.results.records.latency_components`), without waits for others.
    ``demands``: by station; threads of a node stand under ``NODE/cpu``, softirq under its receive rings.
    ``wire_bytes``: per request, by link. ``passes``: by link (and of datagrams by receive queue and worker pool), how often each request of ``parts`` passes it.
    ``order``: of datagrams, these stations as they are met.
    ``cores``: by receive queue, the core that takes from it. ``again_s``: by cores, how long before a request's visit its last one there
    began (inf: it is the first), at some quantiles; all cores together under "". ``goes_on``: by cores, the share of its works there before which
    its thread has not slept; these are not in what is ``on_path``.
    """

    parts: npt.NDArray[np.int64]
    demands: dict[str, Demand]
    wire_bytes: dict[str, float]
    visits: float
    stations: dict[str, ResourceRecord]
    fates: dict[int, int] = field(default_factory=dict)
    passes: dict[str, npt.NDArray[np.int64]] = field(default_factory=dict)
    cores: dict[str, str] = field(default_factory=dict)
    again_s: dict[str, npt.NDArray[np.float64]] = field(default_factory=dict)
    order: list[str] = field(default_factory=list)
    goes_on: dict[str, float] = field(default_factory=dict)


def connection(spec: Connection, per_client_s: float, clients: int) -> Connection:
    """A pool of ``clients`` as the probe uses it: not too large, and opened anew each time if its connections would
    rest too long at ``per_client_s`` requests per second."""
    if spec.kind != "pool":
        return spec
    rest_s = spec.pool / per_client_s if per_client_s > 0 else 0.0
    if spec.idle is not None and rest_s > spec.idle / PS_PER_S:
        return replace(spec, kind="new", pool=1, requests=1, idle=None)
    return replace(spec, pool=max(1, min(spec.pool, MAX_CONNECTIONS // clients)), idle=None)


def rounds(scenario: Scenario, name: str, per_s: float) -> int:
    """How many requests a connection should have had before the probe counts: until windows hold the largest
    message, but no more than it has by the middle of the run."""
    load = scenario.load[name]
    specs: list[Service | Container] = [*scenario.services.values(), *scenario.containers.values()]
    calls = [call for spec in specs for _, call in written_calls(spec)]
    sizes = [
        load.request_size,
        load.response_size,
        *(size for call in calls for size in (call.request_size, call.response_size)),
    ]
    tcp = tcp_table()
    doublings = math.ceil(math.log2(max(1.0, max(sizes) / (tcp.initial_window_packets * MIN_MSS))))
    if load.connection.kind != "pool" or load.datagram is not None:
        return 1
    had = per_s * (scenario.warmup_ps + scenario.duration / 2) / PS_PER_S / load.connection.pool
    return max(1, min(1 + doublings, MAX_DOUBLINGS, int(had)))


def probing(
    scenario: Scenario, name: str, gap_ps: int, count: int, warm: bool, per_s: float
) -> Scenario:
    """The scenario with this workload alone, one request every ``gap_ps``; ``warm``: once all connections of the
    pools are open and their windows have grown."""
    load = scenario.load[name]
    arrivals = Arrivals("constant", ((0, PS_PER_S / gap_ps),))
    changed = load.model_copy(
        update={
            "rate": arrivals,
            "users": None,
            "start": 0,
            "retries": load.retries.model_copy(update={"max": 0}),
            "connection": connection(load.connection, per_s, 1),
        }
    )
    services = {
        key: _level(spec, _replicas(spec, scenario)) for key, spec in scenario.services.items()
    }
    containers = {key: _level(spec, 1) for key, spec in scenario.containers.items()}
    first = changed.connection.pool if changed.connection.kind == "pool" else 0
    if load.datagram is not None:  # sockets, whose flows nobody forgets between two turns
        first = max(1, min(load.flows, MAX_CONNECTIONS, MAX_REST_PS // gap_ps))
        changed = changed.model_copy(update={"flows": first})
    there = parties(scenario, name)
    for spec, clients in [
        (s, _replicas(s, scenario)) for key, s in services.items() if key in there
    ] + [(c, 1) for key, c in containers.items() if key in there]:
        pools = [
            call.connection.pool
            for _, call in written_calls(spec)
            if call.connection.kind == "pool"
        ]
        first = max([first, *(pool * clients for pool in pools)])
    if warm and first:
        count = -(-count // first) * first  # pools are used in turn: whole turns
    return scenario.model_copy(
        update={
            "load": {name: changed},
            "services": services,
            "containers": containers,
            "faults": (),
            "operations": (),
            "warmup": (first * rounds(scenario, name, per_s) + 20 if warm else 0) * gap_ps,
            "duration": count * gap_ps,
        }
    )


def probe_requests(scenario: Scenario, name: str, per_s: float) -> int:
    """About how many requests `probe` sends of a workload: thousands, where thousands of tasks have a pool to open."""
    second = probing(scenario, name, MIN_GAP_PS, PROBES, True, per_s)
    return FEW + (second.warmup_ps + second.duration) // MIN_GAP_PS


def _replicas(spec: Service, scenario: Scenario) -> int:
    """At least one, for a service that runs on every node as many as there are nodes."""
    if spec.mode == "global":
        return sum(group.count for group in scenario.nodes.values())
    return max(1, spec.replicas)


Spec = TypeVar("Spec", Service, Container)


def _level(spec: Spec, clients: int) -> Spec:
    """Work of always its mean, without a processor limit: the demands are then exact means, and spread and limit are put on top by
    formula."""
    work = spec.work.model_copy(
        update={
            "cpu": Distribution("constant", spec.work.cpu.mean),
            "io_wait": Distribution("constant", spec.work.io_wait.mean),
            "background_threads": 0,
        }
    )

    def level(calls: tuple[Call, ...]) -> tuple[Call, ...]:
        return tuple(
            call.model_copy(update={"connection": connection(call.connection, 0.0, clients)})
            for call in calls
        )

    more: dict[str, object] = {"calls": level(spec.calls)}
    if isinstance(spec, Service):
        more["routes"] = {name: _level_route(route, level) for name, route in spec.routes.items()}
    limits = spec.resources.limits.model_copy(update={"cpus": None})
    resources = spec.resources.model_copy(update={"limits": limits})
    return spec.model_copy(update={"work": work, "resources": resources, **more})


def _level_route(route: Route, level: Callable[[tuple[Call, ...]], tuple[Call, ...]]) -> Route:
    """The same for what a route does."""
    parts = {"cpu": route.work.cpu, "io_wait": route.work.io_wait}
    work = {key: what and Distribution("constant", what.mean) for key, what in parts.items()}
    calls = None if route.calls is None else level(route.calls)
    return route.model_copy(update={"work": route.work.model_copy(update=work), "calls": calls})


def parties(scenario: Scenario, name: str) -> set[str]:
    """The services and containers that requests of a workload come from or lead to."""
    load = scenario.load[name]
    name, _, port = load.to.partition(":")
    targets = publishers(scenario, port) if name == LOCALHOST else [load.to]
    return {
        *asked_of(scenario, load.from_),
        *(party for to in targets for party in asked_of(scenario, to)),
    }


def narrowed(model: Model, scenario: Scenario, *names: str, later: Iterable[str] = ()) -> Model:
    """The model with the tasks of these workloads alone, where they are, as ``scenario`` has them: the rest of a large
    swarm costs nothing then. Tasks in ``later`` stay as they are: an update may have changed them."""
    there = {party for name in names for party in parties(scenario, name)}
    kept = frozenset(later)
    specs = scenario.parties
    there |= {
        key for key, spec in specs.items() if spec.work.background_threads
    }  # they compute beside all others
    tasks = {
        key: task if key in kept else replace(task, spec=specs[task.party])
        for key, task in model.tasks.items()
        if task.party in there
    }
    services = {
        party: [tasks[task.name] for task in replicas]
        for party, replicas in model.services.items()
        if party in there
    }
    containers = {key: tasks[key] for key in model.containers if key in tasks}
    return replace(model, scenario=scenario, tasks=tasks, services=services, containers=containers)


def probe(
    scenario: Scenario,
    model: Model,
    name: str,
    seed: int,
    replication: int,
    rate_per_s: float,
    stop: Callable[[], bool] | None = None,
) -> Probe:
    """Ask the idle data plane. Raises ``InterruptedError`` if ``stop()`` says so."""
    first = probing(scenario, name, FIRST_GAP_PS, FEW, False, rate_per_s)
    alone = World(first, narrowed(model, first, name), seed, replication, keep_requests=True)
    idle = DataPlane(alone, watch(None, stop))
    idle.memory.run.even = 1
    _, parts = _completed(_whole(idle).workloads[name].log)
    longest = int(parts.sum(axis=1).max()) if len(parts) else 0
    real = round(min(PS_PER_S / rate_per_s, MAX_GAP_PS) if rate_per_s > 0 else MAX_GAP_PS)
    gap = min(max(4 * longest, MIN_GAP_PS, real), MAX_GAP_PS)
    second = probing(scenario, name, gap, PROBES, True, rate_per_s)
    world = World(second, narrowed(model, second, name), seed, replication, keep_requests=True)
    plane, seen = DataPlane(world, watch(None, stop)), watched()
    plane.memory.run.even = 1
    _rested(plane, 0, gap, real)
    seen.look(plane)
    _rested(plane, second.duration, gap, real)
    return _told(name, world, seen, _whole(plane))


def _rested(plane: DataPlane, until_ps: int, gap_ps: int, real_ps: int) -> None:
    """On to a time, with a request every ``gap_ps``. Its connections rest in between as long as they do at the real rate: a probe sends
    seldom, so that nobody waits, and would see windows that are small again after each rest."""
    longer = gap_ps - real_ps
    for at in range(plane.now_ps + gap_ps // 2, until_ps, gap_ps) if longer else ():
        advance_to(plane, at)
        plane.memory.table("connections", Connections)["last"] += longer
    advance_to(plane, until_ps)


def _whole(plane: DataPlane) -> RunRecord:
    record = run_out(plane)
    if not record.complete:
        raise InterruptedError
    return record


def _completed(log: RequestLog) -> tuple[list[int], npt.NDArray[np.int64]]:
    """The places of completed requests among all, and their time by part, without waits."""
    done: list[int] = np.flatnonzero(log.fate == 0).tolist()
    parts = log.parts[done]
    parts[:, WAITS] = 0
    return done, parts


def _told(name: str, world: World, seen: Watch, record: RunRecord) -> Probe:
    """What was seen, per request."""
    scenario, log, counted = world.scenario, record.workloads[name].log, dict(record.stations)
    count = max(1, len(log.start_ps))
    done, parts = _completed(log)
    fates = {int(f): int(n) for f, n in zip(*np.unique(log.fate, return_counts=True), strict=True)}
    times = seen.times
    met = {name: len(when) for name, when in times.items()}
    places = {node: place_of(world.stations, node) for node in world.stations.cpus}
    demands = _demands(counted, seen, met, count, places)
    wire = {s.name: s.bytes_sent / count for s in counted.values() if s.bytes_sent}
    share = count / (count + scenario.warmup_ps * count / scenario.duration)
    stations, order = list(world.stations.links), list[str]()
    if scenario.load[name].datagram is not None:
        stations = [station for station in times if not station.endswith("/cpu")]
        order = in_order({station: times[station] for station in stations}, log.start_ps)
    return Probe(
        parts,
        demands,
        wire,
        record.visits * share / count,
        counted,
        fates,
        by_request(times, stations, log.start_ps, done),
        ring_cores(world.stations),
        again_s(times, log.start_ps),
        order,
        {name: many / (many + met.get(name, 0)) for name, many in seen.on.items()},
    )


def _demands(
    stations: dict[str, ResourceRecord],
    seen: Watch,
    met: dict[str, int],
    count: int,
    places: dict[str, str],
) -> dict[str, Demand]:
    squares = dict(zip(seen.names, seen.squares, strict=True))
    short = dict(zip(seen.names, seen.short, strict=True))
    demands: dict[str, Demand] = {}
    softirq: dict[str, list[float]] = {}
    for name, station in stations.items():
        if station.kind == "nic_rx" and station.waits:
            seconds, square = station.busy_ps / PS_PER_S, squares[name]
            demands[name] = Demand(station.waits / count, 0.0, seconds / count, square / count)
            total = softirq.setdefault(station.node, [0.0, 0.0])
            total[0] += seconds
            total[1] += square
    for name, station in stations.items():
        if station.kind == "nic_rx" and name in demands:
            demands[name].on_path = met.get(name, 0) / count
        elif station.kind == "cpu":
            cores = demands.setdefault(f"{station.node}/cpu", Demand())
            cores.visits += station.waits / count
            cores.seconds += station.busy_ps / PS_PER_S / count
            cores.squares += squares[name] / count
            cores.short_squares += short[name] / count
        elif station.kind != "nic_rx" and station.waits:
            demands[name] = Demand(
                station.waits / count,
                met.get(name, 0) / count,
                station.busy_ps / PS_PER_S / count,
                squares[name] / count,
            )
    for node, (seconds, square) in softirq.items():
        cpu = demands[f"{places[node]}/cpu"]
        cpu.seconds -= seconds / count
        cpu.squares -= square / count
        cpu.short_squares -= square / count
    for key in [key for key in demands if key.endswith("/cpu")]:
        demands[key].on_path = met.get(key, 0) / count
        if not demands[key].visits:
            del demands[key]
    return demands
