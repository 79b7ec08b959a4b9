"""The tables of flows for callers in Python: laid out, grown, and asked one by one."""

# mypy: disable-error-code="no-untyped-call,untyped-decorator"
from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.conntrack import boot, datagrams, steps
from netsim.network.linux.conntrack import layout as y
from netsim.network.linux.conntrack.keys import client_key, port_key, put, tuple_key
from netsim.network.linux.conntrack.scan import MAX_PACKETS
from netsim.network.linux.conntrack.templates import drop_all, due_templates
from netsim.network.linux.ipvs import service
from netsim.network.linux.ipvs.dispatch import changed
from netsim.network.linux.ipvs.layout import (
    AVAILABLE,
    STARTED,
    Destination,
    Packet,
    Service,
    service_at,
)
from netsim.network.linux.ipvs.plugin_abi import begin, cells
from netsim.network.linux.sysctl import timeouts_ps

MAX_CURSORS = 1 << 16
FIRST_ROWS = 4096
FIRST_CELLS = (
    1 << 23
)  # what nobody writes takes no memory, and more of them later are a copy of all
W_FLOW, W_DEST = y.Flow.WIDTH, Destination.WIDTH


@entry_point
def _start(table: Any, service_id: Any, first: Any, weights: Any) -> None:
    """A service begins, and those of its destinations that have a weight are in its list."""
    tables = y.tables_at(table)
    changed(tables, service_id, -1, STARTED)
    for place in range(len(weights) - 1, -1, -1):
        if weights[place] >= 0:
            service.add(tables, service_id, first + place * W_DEST, weights[place], 0, 0)


@entry_point
def _begin(
    table: Any,
    client: Any,
    towards: Any,
    source: Any,
    balancer: Any,
    first: Any,
    ports: Any,
    now: Any,
) -> Any:
    return steps.begin(y.tables_at(table), client, towards, source, balancer, first, ports, now)


_CHOOSE, _PASS, _MEET, _PASS_DATAGRAM, _ANSWERED, _USE, _REFUSED, _RESET, _END, _EXPIRE = range(10)


@entry_point
def _do(table: Any, what: Any, row: Any, now: Any, a: Any, b: Any) -> Any:
    """A step of the flow in a row, or of the balancer there."""
    tables = y.tables_at(table)
    if what == _CHOOSE:
        return steps.choose(tables, row, now)
    if what == _PASS:
        return steps.pass_tables(tables, row, a, b, now)
    if what == _MEET:
        return datagrams.meet(tables, row, now)
    if what == _PASS_DATAGRAM:
        return datagrams.pass_datagram(tables, row, a, b, now)
    if what == _USE:
        return 1 if steps.use(tables, row, now) else 0
    if what == _ANSWERED:
        steps.answered(tables, row, now)
    elif what == _REFUSED:
        steps.refused(tables, row, now)
    elif what == _RESET:
        steps.reset(tables, row, now)
    elif what == _END:
        steps.end(tables, row, now, a)
    else:
        steps.expire(tables, now)
        if row >= 0:
            steps.changes(tables, row, now)
            due_templates(tables, row, now)
    return 0


@entry_point
def _boot(table: Any, chunks: Any, balancers: Any, node: Any, now: Any) -> None:
    """``chunks``: where rows of flows begin, and how many there are; ``balancers``: those in the node."""
    tables = y.tables_at(table)
    steps.expire(tables, now)
    boot.forget_flows(tables, node, now)
    for i in range(0, len(chunks), 2):
        boot.forget_others(tables, chunks[i], chunks[i + 1], node)
    for i in range(len(balancers)):
        drop_all(tables, y.balancer_at(tables, balancers[i]).templates)


@entry_point
def _later(table: Any, balancers: Any, dues: Any, place: Any, what: Any, weight: Any) -> None:
    tables = y.tables_at(table)
    for i in range(len(balancers)):
        if dues[i] < y.NEVER:
            dest = y.balancer_at(tables, balancers[i]).dests
            dest = place if dest < 0 else dest + place * W_DEST
            steps.later(tables, balancers[i], dest, what, weight, dues[i])


@entry_point
def _rehash(table: Any, first: Any, rows: Any) -> None:
    tables = y.tables_at(table)
    for i in range(rows):
        flow_id = first + i * W_FLOW
        flow = y.flow_at(tables, flow_id)
        if flow.state == y.TEMPLATE:
            put(tables, client_key(flow.balancer_id, flow.client), flow_id)
            continue
        if flow.port:
            put(tables, port_key(flow.client, flow.towards, flow.port), flow_id)
        if flow.nat_port:
            put(tables, tuple_key(flow.space, flow.nat_port), flow_id)


class Persistence(NamedTuple):
    """How long clients of one network of ``prefix`` bits stay with a destination (ipvsadm -p, -M); ``quiescent``: not
    with one of weight 0 (expire_quiescent_template)."""

    time_ps: int
    prefix: int = 32
    quiescent: bool = True


#: State -> its time-out in ``data/conntrack.yaml``.
_TIMES = {
    y.SYN: "syn",
    y.OPEN: "idle",
    y.CLOSED: "time_wait",
    y.SENT: "syn_sent",
    y.RESET: "close",
    y.STREAM: "udp",
}


class FlowTable:
    """One run's tables. Times in ps, ports as numbers, addresses as 32-bit integers in host order.

    ``memory`` only ever grows at its end, so places that the methods give stay valid; it may itself be another
    array after every call.
    """

    def __init__(self, clients: int) -> None:
        cursors = 1
        while cursors < min(clients, MAX_CURSORS):
            cursors *= 2
        self.memory: Ints = np.zeros(FIRST_CELLS, np.int64)
        self._used = y.Tables.WIDTH + y.STATES * y.State.WIDTH
        self._chunks: list[int] = []
        self._sets: dict[tuple[int, ...], int] = {}
        self.rows = 0
        packet, rates, first_cursor, full = map(
            self._take, (Packet.WIDTH, MAX_PACKETS + 1, cursors, cursors)
        )
        tables = self.tables
        tables.free, tables.next, tables.scan, tables.tick = -1, y.NEVER, y.NEVER, y.NEVER
        tables.packet, tables.rates, tables.cursors, tables.cursor_mask = (
            packet,
            rates,
            first_cursor,
            cursors - 1,
        )
        tables.full = full
        times = timeouts_ps()
        tables.client_time_wait, tables.scan_interval = times["client_time_wait"], times["scan"]
        lives = {state: times[name] for state, name in _TIMES.items()} | {
            y.REST: times["syn_sent"] - times["syn"],
            y.PAUSED: times["udp_ipvs"] - times["udp"],
        }
        for number, life in lives.items():
            state = y.state_at(self.memory, number)
            state.timeout, state.flows.head, state.flows.tail = life, -1, -1
        self._hash(4 * FIRST_ROWS)
        self._more(FIRST_ROWS)

    @property
    def tables(self) -> Any:
        """What there is once (`layout.Tables`), with counts of what happened."""
        return y.tables_at(self.memory)

    def _take(self, cells: int) -> int:
        """The first of so many new cells, all 0."""
        first, self._used = self._used, self._used + cells
        if self._used > len(self.memory):
            grown = np.zeros(len(self.memory) + max(len(self.memory), cells), np.int64)
            grown[:first] = self.memory[:first]  # what is not used yet takes no memory yet
            self.memory = grown
        return first

    def _more(self, rows: int, first: int | None = None) -> None:
        """So many more rows of flows, in new cells or in those from ``first``."""
        if first is None:
            first = self._take(rows * W_FLOW)
        else:
            self.memory[first : first + rows * W_FLOW] = 0
        cells, tables = self.memory[first : first + rows * W_FLOW], self.tables
        after = cells.view(y.Flow.DTYPE)["next"]
        after[:] = first + np.arange(1, rows + 1) * W_FLOW
        after[-1], tables.free = tables.free, first
        tables.left += rows
        self.rows += rows
        self._chunks += first, rows

    def _hash(self, size: int) -> None:
        slots = self._take(size)
        self.tables.slots, self.tables.mask = slots, size - 1
        for first, rows in zip(self._chunks[::2], self._chunks[1::2], strict=True):
            _rehash(self.memory, first, rows)

    def node(self) -> int:
        """Counts of all namespaces of a node."""
        node_id = self._take(y.Node.WIDTH)
        node, tables = y.node_at(self.memory, node_id), self.tables
        node.before, node.scan, tables.nodes = tables.nodes, y.NEVER, node_id
        return node_id

    def namespace(self, node: int, most: int, sandbox: bool, evicts: bool = False) -> int:
        """A namespace's conntrack: at most ``most`` entries; see `layout.Namespace`."""
        namespace_id = self._take(y.Namespace.WIDTH)
        namespace = y.namespace_at(self.memory, namespace_id)
        namespace.most, namespace.node_id, namespace.sandbox, namespace.evicts = (
            most,
            node,
            sandbox,
            evicts,
        )
        return namespace_id

    def namespaces(self, namespaces: Sequence[int]) -> int:
        """The set of namespaces, at most four, that a path's SYNs pass; the same one for the same namespaces."""
        set_id = self._sets.get(key := tuple(namespaces))
        if set_id is None:
            assert len(key) <= y.NAMESPACES
            set_id = self._sets[key] = self._take(y.NAMESPACES)
            self.memory[set_id : set_id + len(key)] = key
        return set_id

    def balancer(
        self,
        key: int,
        scheduler: str,
        flags: int,
        target: int,
        dests: Sequence[tuple[int, int]] | Ints | int,
        *,
        reuse_mode: int,
        drops: bool,
        expire_nodest: bool,
        persistence: Persistence | None = None,
        random_drop: bool = False,
        node: int = 0,
        lingers: bool = False,
    ) -> int:
        """A virtual service with its destinations, the newest first: address and weight (-1: not in the list yet).
        They are known by their places. A number: so many of weight 1, which get rows by need; for round robin alone.
        ``key``: names it in draws. ``random_drop``: drop_entry is 3.
        ``node``: where it is, as `node` gave it. ``lingers``: `netsim.network.linux.sysctl.keeps_without_destination`."""
        listed = (
            np.zeros((0, 2), np.int64)
            if isinstance(dests, int)
            else np.array(dests, np.int64).reshape(-1, 2)
        )
        own = cells(scheduler, len(listed))
        balancer_id, service_id = self._take(y.Balancer.WIDTH), self._take(Service.WIDTH)
        sched_data, first = self._take(own), self._take(len(listed) * W_DEST)
        balancer = y.balancer_at(self.memory, balancer_id)
        balancer.key, balancer.service_id, balancer.dests, balancer.vip = (
            key,
            service_id,
            first,
            target,
        )
        balancer.conn_reuse_mode, balancer.drops_reused = reuse_mode, drops
        balancer.expire_nodest_conn, balancer.node_id, balancer.lingers = (
            expire_nodest,
            node,
            lingers,
        )
        for rows in (balancer.changes, balancer.templates):
            rows.head = rows.tail = -1
        if persistence is not None:
            balancer.timeout, balancer.expire_quiescent_template = (
                persistence.time_ps,
                persistence.quiescent,
            )
            balancer.netmask = (1 << 32) - (1 << (32 - persistence.prefix))
        if random_drop:
            balancer.drop_entry, tables = 1, self.tables
            if tables.tick == y.NEVER:  # what was looked for already is not looked for again
                tables.tick = PS_PER_S
            tables.next = min(tables.next, tables.tick)
        begin(self.memory, service_id, scheduler, flags, sched_data, own)
        if isinstance(dests, int):
            service, balancer.dests = service_at(self.memory, service_id), -1
            service.by_need, service.unmade, service.num_dests = 1, dests, dests
            return balancer_id
        rows = self.memory[first : first + len(listed) * W_DEST].view(Destination.DTYPE)
        rows["number"], rows["addr"], rows["next"] = np.arange(len(listed)), listed[:, 0], -1
        if scheduler == "rr" and len(listed) and (listed[:, 1] >= 0).all():
            self._link(service_id, first, rows, listed[:, 1])
        else:
            _start(self.memory, service_id, first, listed[:, 1].copy())
        return balancer_id

    def _link(self, service_id: int, first: int, rows: Any, weights: Ints) -> None:
        """All destinations are in a list whose scheduler keeps nothing of its own."""
        places = first + np.arange(len(rows)) * W_DEST
        rows["next"][:-1], rows["prev"][1:], rows["prev"][0] = places[1:], places[:-1], -1
        rows["flags"], rows["weight"], rows["last_weight"] = AVAILABLE, weights, weights
        service = service_at(self.memory, service_id)
        service.destinations.head, service.destinations.tail, service.num_dests = (
            int(places[0]),
            int(places[-1]),
            len(rows),
        )

    def grow(self) -> None:
        """Twice as many rows."""
        self._more(self.rows)
        size, old = self.tables.mask + 1, self.tables.slots
        if 4 * self.rows > size:
            self._hash(2 * size)
            self._more(size // W_FLOW, old)

    def room(self, rows: int) -> None:
        """See that so many rows are free."""
        while self.tables.left < rows:
            self.grow()

    def later(
        self, balancers: int | Ints, place: int, what: int, weight: int, due: int | Ints
    ) -> None:
        """A change of a balancer's list at ``due``, done when it is next used after that; or of several, each at its own time."""
        lists, dues = (
            np.atleast_1d(np.asarray(balancers, np.int64)),
            np.atleast_1d(np.asarray(due, np.int64)),
        )
        self.room(8 + (1 + steps.MADE_BY_CHANGE) * len(lists))
        _later(self.memory, lists, dues, place, what, weight)

    def boot(self, node: int, balancers: Sequence[int], now: int) -> None:
        """A node has forgotten all that it knew of connections; ``balancers``: those in it."""
        _boot(self.memory, np.array(self._chunks), np.array(balancers, np.int64), node, now)

    def begin(
        self,
        client: int,
        towards: int,
        source: int,
        balancer: int,
        ports: tuple[int, int],
        now: int,
    ) -> int:
        """See `steps.begin`; ``ports``: the first ephemeral port, and how many."""
        self.room(8)
        return int(_begin(self.memory, client, towards, source, balancer, *ports, now))

    def _do(self, what: int, row: int, now: int, a: int = 0, b: int = 0) -> int:
        return int(_do(self.memory, what, row, now, a, b))

    def choose(self, row: int, now: int) -> int:
        """See `steps.choose`."""
        self.room(1)
        return self._do(_CHOOSE, row, now)

    def pass_tables(self, row: int, namespaces: int, space: int, now: int) -> int:
        """See `steps.pass_tables`."""
        return self._do(_PASS, row, now, namespaces, space)

    def meet(self, row: int, now: int) -> int:
        """See `datagrams.meet`."""
        return self._do(_MEET, row, now)

    def pass_datagram(self, row: int, namespaces: int, space: int, now: int) -> int:
        """See `datagrams.pass_datagram`."""
        return self._do(_PASS_DATAGRAM, row, now, namespaces, space)

    def answered(self, row: int, now: int) -> None:
        """The connection is open."""
        self._do(_ANSWERED, row, now)

    def use(self, row: int, now: int) -> bool:
        """See `steps.use`."""
        return bool(self._do(_USE, row, now))

    def refused(self, row: int, now: int) -> None:
        """The SYN was answered with RST."""
        self._do(_REFUSED, row, now)

    def reset(self, row: int, now: int) -> None:
        """A packet of the open connection was answered with RST."""
        self._do(_RESET, row, now)

    def end(self, row: int, now: int, by_server: bool = False) -> None:
        """The connection is closed; ``by_server``: by the server first, so TIME_WAIT does not keep the client's port."""
        self._do(_END, row, now, y.PORT_FREE if by_server else 0)

    def expire(self, now: int, balancer: int = -1) -> None:
        """What is due by ``now`` goes, of one balancer's templates, too, and its list changes."""
        self._do(_EXPIRE, balancer, now)
