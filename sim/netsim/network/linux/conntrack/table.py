"""Allocates and grows the conntrack array of a run, and exposes its setup to Python."""

# mypy: disable-error-code="no-untyped-call,untyped-decorator"
from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.conntrack import boot, steps
from netsim.network.linux.conntrack import layout as y
from netsim.network.linux.conntrack.keys import client_key, port_key, put, tuple_key
from netsim.network.linux.conntrack.scan import MAX_PACKETS
from netsim.network.linux.conntrack.templates import drop_all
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
#: Untouched pages use no memory, whereas growing the array copies all of it.
FIRST_CELLS = 1 << 23
W_FLOW, W_DEST = y.Flow.WIDTH, Destination.WIDTH


@entry_point
def _start(table: Any, service_id: Any, first: Any, weights: Any) -> None:
    """Start a service and add the destinations that have a weight."""
    tables = y.tables_at(table)
    changed(tables, service_id, -1, STARTED)
    for place in range(len(weights) - 1, -1, -1):
        if weights[place] >= 0:
            service.add(tables, service_id, first + place * W_DEST, weights[place], 0, 0)


@entry_point
def _boot(table: Any, chunks: Any, balancers: Any, node: Any, now: Any) -> None:
    """Clear a node's state. `chunks` holds the offset and record count of each pool chunk."""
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
    """The persistence settings of a virtual service (`ipvsadm -p` and `-M`).

    Attributes:
        time_ps: How long a client keeps its destination.
        prefix: The prefix length of the networks that count as one client.
        quiescent: Whether a client leaves a destination with weight 0 (expire_quiescent_template).
    """

    time_ps: int
    prefix: int = 32
    quiescent: bool = True


#: The name of each state's timeout in `data/conntrack.yaml`.
_TIMES = {
    y.SYN: "syn",
    y.OPEN: "idle",
    y.CLOSED: "time_wait",
    y.SENT: "syn_sent",
    y.RESET: "close",
    y.STREAM: "udp",
}


class FlowTable:
    """The conntrack, NAT and IPVS state of one run.

    `memory` grows only at its end, so the IDs that the methods return stay valid. Any call can
    replace it with a larger array.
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
        """The global fields and counters."""
        return y.tables_at(self.memory)

    def _take(self, cells: int) -> int:
        """Reserve zeroed integers at the end of the array and return their offset."""
        first, self._used = self._used, self._used + cells
        if self._used > len(self.memory):
            grown = np.zeros(len(self.memory) + max(len(self.memory), cells), np.int64)
            # The unused part is not copied, so it stays unmapped.
            grown[:first] = self.memory[:first]
            self.memory = grown
        return first

    def _more(self, rows: int, first: int | None = None) -> None:
        """Add records to the pool, in new memory or reusing the integers at `first`."""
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
        """Add a node and return its ID."""
        node_id = self._take(y.Node.WIDTH)
        node, tables = y.node_at(self.memory, node_id), self.tables
        node.before, node.scan, tables.nodes = tables.nodes, y.NEVER, node_id
        return node_id

    def namespace(self, node: int, most: int, *, sandbox: bool, evicts: bool = False) -> int:
        """Add a network namespace and return its ID. See `ConntrackNamespace` for the arguments."""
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
        """Return the offset of a shared list of up to four namespace IDs."""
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
        """Add a virtual service on a node and return its balancer ID.

        Args:
            key: The key for its random numbers.
            scheduler: The name of the IPVS scheduler.
            flags: The scheduler flags.
            target: The VIP, 32 bits in host order.
            dests: The address and weight of each destination, the newest first. A weight of -1
                means that it is not added yet. With round robin, this can instead be a count of
                lazily allocated destinations of weight 1.
            reuse_mode: The conn_reuse_mode sysctl.
            drops_reused_syn: Whether the kernel drops a SYN that matches an old entry.
            expire_nodest: The expire_nodest_conn sysctl.
            persistence: The persistence settings, if the service is persistent.
            random_drop: Whether the drop_entry sysctl is 3.
            node: The ID of the node.
            keeps_orphaned_entries: Whether entries outlive their destination until a packet hits
                them.
        """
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
            if tables.tick == y.NEVER:  # A pass that is already scheduled keeps its time.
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
        """Link all destinations at once, for a scheduler that has no state."""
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
        """Double the number of records in the pool."""
        self._more(self.rows)
        size, old = self.tables.mask + 1, self.tables.slots
        if 4 * self.rows > size:
            self._hash(2 * size)
            self._more(size // W_FLOW, old)

    def room(self, rows: int) -> None:
        """Grow the pool until it has the given number of free records."""
        while self.tables.left < rows:
            self.grow()

    def later(
        self, balancers: int | Ints, place: int, what: int, weight: int, due: int | Ints
    ) -> None:
        """Schedule a change to a destination in one or more balancers, each at its time."""
        lists, dues = (
            np.atleast_1d(np.asarray(balancers, np.int64)),
            np.atleast_1d(np.asarray(due, np.int64)),
        )
        self.room(8 + (1 + steps.MADE_BY_CHANGE) * len(lists))
        _later(self.memory, lists, dues, place, what, weight)

    def boot(self, node: int, balancers: Sequence[int], now: int) -> None:
        """Clear all connection state of a node and the templates of its balancers."""
        _boot(self.memory, np.array(self._chunks), np.array(balancers, np.int64), node, now)
