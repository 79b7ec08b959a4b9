"""The flows of bulk transfers, opened on the data plane, and what faults and operations do to them.

All flows open their connections there, in its own functions run as plain Python, and nothing is sent over them: back ends, entries,
receive queues and routes are those of the other engines, and so is whose end closes or falls silent when. After each change it is noted
what a unit would meet.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from netsim.core.jit.interpreted import Plain
from netsim.core.time_units import PS_PER_S
from netsim.network.path.reachability import Reach
from netsim.network.path.stage import Context
from netsim.results.records.run_record import REQUEST_OUTCOMES
from netsim.simulation.dataplane.commands import ROWS, Change
from netsim.simulation.dataplane.engine import DataPlane, advance_to
from netsim.simulation.dataplane.handlers import bulk
from netsim.simulation.dataplane.handlers import link_faults as faults
from netsim.simulation.dataplane.handlers import nic_tx as links
from netsim.simulation.dataplane.handlers import skb as plane
from netsim.simulation.dataplane.handlers import tcp_send as tcp
from netsim.simulation.dataplane.handlers.opcodes import Carried, Content, Peer
from netsim.simulation.dataplane.link_state import MILLION
from netsim.simulation.dataplane.random_streams import DRAW_STEPS
from netsim.simulation.dataplane.setup.connection_routes import Ways
from netsim.simulation.dataplane.setup.world import World

#: A row of `netsim.simulation.dataplane.tables`, and a function that is compiled elsewhere.
Row = Any
Function = Callable[..., Any]


class Condition(NamedTuple):
    """What units of a flow meet. ``stalled``: none arrives; ``answered``: with RST. ``deaf``: no acknowledgement arrives. ``kept``: the
    share of packets that is not lost at random. ``there_s``, ``back_s``: delay on top of the way. ``sends``, ``receives``: the speed of the cores
    at either end, as a share."""

    stalled: bool = False
    answered: bool = False
    silent: bool = False  # nobody is there any more, whatever the links are
    deaf: bool = False
    kept: float = 1.0
    there_s: float = 0.0
    back_s: float = 0.0
    sends: float = 1.0
    receives: float = 1.0


GOOD = Condition()


@dataclass(slots=True)
class BulkFlow:
    """One flow: where it goes, from when on it sends, or at that time failed with ``fate``. ``ended_ps``: when its connection broke with
    ``broken``. ``conditions``: from when on (ps) it meets what."""

    workload: str
    number: int
    size_bytes: int
    asked_ps: int
    begun_ps: int = -1
    fate: str | None = None
    routes: Ways | None = None  # of its connection; None: it has none
    hash: int = 0  # by which its packets are steered
    sender: str | None = None  # the nodes whose threads write and read; None: outside
    receiver: str | None = None
    reader: str | None = None  # the task that reads
    writer: str | None = None
    ended_ps: int = -1
    broken: str | None = None
    conditions: list[tuple[int, Condition]] = field(default_factory=list)


@dataclass(slots=True)
class Opened:
    """All flows of a run, and what is left of the capacity of stations (a share, where it is not all) from when on (ps)."""

    flows: list[BulkFlow]
    capacities: list[tuple[int, dict[str, float]]]
    rates: dict[str, int | None]  # of links, when the clock started (bit/s)


class _Met(NamedTuple):
    """``away``: what the outside sends finds the entry's virtual address elsewhere."""

    cut: bool
    away: bool
    kept: float
    delay_s: float


class Opening:
    """A run in which bulk transfers open their connections. ``flows``: by workload and number."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.plain = Plain({tcp.start_transfer: self._starts, bulk.end_flow: self._ends})
        self.plane = DataPlane(world, None, self.plain)
        self.builder = self.plane.memory.builder
        self.tasks = {row: name for name, row in self.builder.server_index.items()}
        self.workloads = sorted(world.scenario.load)
        self.flows: dict[tuple[str, int], BulkFlow] = {}
        self._connections: dict[tuple[str, int], int] = {}
        self._made: dict[int, Ways] = {}
        for name in self.workloads:
            load = world.scenario.load[name]
            size, flows = load.bulk or 0, load.flows
            for number in range(flows if self.builder.sources.clients[name] else 0):
                each = size // flows + (1 if number < size % flows else 0)
                self.flows[name, number] = BulkFlow(name, number, each, load.start)

    def _flow(self, run: Row, x: int) -> BulkFlow:
        """The flow that an attempt is."""
        attempt = run.attempts[x]
        name, number = (self.workloads[attempt.kind - 1], run.requests[attempt.request].index)
        asked = self.world.scenario.load[name].start
        return self.flows.setdefault((name, number), BulkFlow(name, number, attempt.bytes, asked))

    def _starts(self, start_transfer: Function) -> Function:
        """Of a transfer's data, only where they would go is noted."""

        def noted(run: Row, t: int) -> None:
            transfer = run.transfers[t]
            if transfer.kind != Content.BULK:
                start_transfer(run, t)
                return
            flow, connection = (
                self._flow(run, transfer.attempt),
                run.connections[transfer.connection],
            )
            client, network = self.builder.client_list[connection.client]
            flow.routes = self._routes(run, connection, client.reach(network), client.source)
            flow.hash, flow.begun_ps = connection.hash, run.now
            if transfer.thread >= 0:
                flow.sender, flow.writer = client.node, client.source
            if connection.server >= 0:
                flow.reader = self.tasks[connection.server]
                flow.receiver = self.world.servers[flow.reader].node
            self._connections[flow.workload, flow.number] = transfer.connection
            self._note(run, flow)

        return noted

    def _ends(self, end_flow: Function) -> Function:
        def noted(run: Row, x: int, fate: int) -> None:
            if not run.attempts[x].over:
                flow = self._flow(run, x)
                if flow.routes is None:
                    flow.fate, flow.begun_ps = REQUEST_OUTCOMES[fate], run.now
                else:
                    flow.broken, flow.ended_ps = REQUEST_OUTCOMES[fate], run.now
            end_flow(run, x, fate)

        return noted

    def _routes(self, run: Row, connection: Row, reached: Reach, source: str) -> Ways:
        """The routes of a connection."""
        row = connection.ways
        if row not in self._made:
            server = run.ways[row].server
            name = self.tasks.get(server, reached.candidates[connection.candidate])
            entry = reached.vias[connection.via] if reached.vias else None
            self._made[row] = Ways(self.world.model, reached, source, name, entry)
        return self._made[row]

    def note(self) -> None:
        """Note what all open flows meet from now on."""
        for flow in self.flows.values():
            if flow.routes is not None and flow.broken is None:
                self._note(self.plane.memory.run, flow)

    def _note(self, run: Row, flow: BulkFlow) -> None:
        now = self._condition(run, flow)
        if not flow.conditions or flow.conditions[-1][1] != now:
            flow.conditions.append((run.now, now))

    def _condition(self, run: Row, flow: BulkFlow) -> Condition:
        connection = run.connections[self._connections[flow.workload, flow.number]]
        ways, holder = run.ways[connection.ways], run.entry_holder
        there, back = (
            self._along(run, connection, route) for route in (ways.request, ways.request_ack)
        )
        gone, reset = connection.peer == Peer.SILENT, connection.peer == Peer.RESET
        return Condition(
            there.cut or gone or (there.away and holder < 0),
            reset or (there.away and holder > 0),
            gone,
            back.cut,
            there.kept,
            there.delay_s,
            back.delay_s,
            self._speed(flow.sender),
            self._speed(flow.receiver),
        )

    def _along(self, run: Row, connection: Row, number: int) -> _Met:
        """What a full packet of a connection would meet on a route."""
        plain, route = self.plain, run.routes[number]
        u = plain(plane.new_skb)(
            run, number, route.mss, 0, connection.hash, Carried.SYN, connection.attempt, 0, 0, 0
        )
        skb, cut, away, kept, delay = run.skbs[u], False, False, 1.0, 0
        for skb.at in range(route.visits):
            visit = plain(plane.visit_row)(run, route, skb.at)
            if visit.context == Context.SOFTIRQ:
                cut |= run.nodes[visit.where].down != 0
            elif visit.context == Context.LINK:
                link = run.links[plain(links.link_of)(run, u, visit)]
                away |= run.entry_holder != 0 and plain(faults.elsewhere)(run, u)
                cut |= not plain(faults.passes)(run, u) or link.loss >= DRAW_STEPS
                kept *= (1 - link.loss / DRAW_STEPS) ** plain(links.pieces_of)(skb, visit)
                delay += link.delay
        plain(plane.free_skb)(run, u)
        return _Met(cut, away, kept, delay / PS_PER_S)

    def _speed(self, node: str | None) -> float:
        return 1.0 if node is None else 1 - self.plane.wiring.steal.get(node, 0) / MILLION

    def capacities(self) -> dict[str, float]:
        """What is left of stations' capacities."""
        factors: dict[str, float] = {}
        memory, wiring = self.plane.memory, self.plane.wiring
        for name, rate in wiring.rates.items():
            now = memory.run.links[self.builder.link_index[name]].rate
            if rate and now and now != rate:
                factors[name] = now / rate
        for node, steal in wiring.steal.items():
            cpu = self.world.stations.cpus[node]
            cores = () if cpu.shared else (core.name for core in cpu.cores)
            for name in (f"{node}/cpu", *cores):
                factors[name] = 1 - steal / MILLION
        return factors


def opened(world: World, until_ps: int, changes: Sequence[Change] = ()) -> Opened:
    """All flows of all bulk transfers of a world that has no other workloads, opened on it, while the swarm changes; those that are not by
    ``until_ps`` have no connection and no fate."""
    opening = Opening(world)
    run = opening.plane
    run.apply(changes)
    capacities: list[tuple[int, dict[str, float]]] = []
    for at in sorted({c.at_ps for c in changes if c.what not in ROWS and c.at_ps < until_ps}):
        advance_to(run, at)
        opening.note()
        left = opening.capacities()
        if left != (capacities[-1][1] if capacities else {}):
            capacities.append((at, left))
    advance_to(run, until_ps)
    return Opened(list(opening.flows.values()), capacities, dict(run.wiring.rates))
