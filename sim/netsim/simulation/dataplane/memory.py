"""The memory of one run: laid out, grown and added to, and the loop over its events."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, cast

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import LazyUnit
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import CELLS_PER_CACHE_LINE, Row, list_tables, view_rows
from netsim.network.linux.gro import load_poll_budget
from netsim.network.linux.qdisc import get_nic_ring_skbs
from netsim.network.model.entities import OUTSIDE
from netsim.network.path.dns import dns_table
from netsim.results.records.histogram import BUCKET_COUNT
from netsim.scenario.call_graph import compute_call_depth_limit
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.commands import Holder
from netsim.simulation.dataplane.handlers import changes, loop, message_queues, route_cache
from netsim.simulation.dataplane.handlers import lazy_units as optional
from netsim.simulation.dataplane.handlers.arrivals import queue_arrival
from netsim.simulation.dataplane.handlers.bulk import queue_flow
from netsim.simulation.dataplane.handlers.opcodes import Entry, Status
from netsim.simulation.dataplane.handlers.requests import think
from netsim.simulation.dataplane.random_streams import DRAW_STEPS, stream_key
from netsim.simulation.dataplane.setup.builder import Builder
from netsim.simulation.dataplane.setup.datagrams import Datagrams
from netsim.simulation.dataplane.setup.table import Numbers, numbers
from netsim.simulation.dataplane.setup.world import World

BATCH = 2_000_000  # events between two looks at the clock and at Ctrl-C

#: Tables whose rows are taken and given back, and at which of a row's numbers the next free one stands.
FREE_LISTS = {
    "skbs": 0, "attempts": 0, "requests": 0, "transfers": 0, "connections": 0, "slots": 0, "threads": 0, "workers": 0,
    "queued": tables.Queued.PLACES["next"], "events": tables.Event.PLACES["next"],
}  # fmt: skip
#: The parts of the time of what has a row in another table.
PARTS = {"skb_parts": "skbs", "attempt_parts": "attempts", "request_parts": "requests"}
ENDED_ROWS = 4096
#: Messages that go to consumers between two looks at the room in memory.
MESSAGES = 16
#: Numbers that each table of ways has room for at first, at least, and for each node.
FIRST_ROOM, ROOM_OF_NODE = 1 << 16, 1 << 12
#: Places of the hash table of what is known of ways, at first: at least, and for each node up to the next power of two.
FIRST_KNOWN, KNOWN_OF_NODE = 1 << 12, 1 << 8
#: What stands in the builder's tables for a row that is in memory alone.
MADE = numbers(())
#: What the builder knows of a table: rows, or numbers.
Rows = Sequence[Numbers] | Sequence[int]
#: The tables in their order, and how many numbers each of their rows has.
WIDTHS: dict[str, int] = {
    name: table.ITEM_WIDTH for name, (_, table) in list_tables(tables.Run).items()
}


def _joined(rows: Rows) -> Ints:
    """The numbers of some rows, or these numbers."""
    if isinstance(rows[0], int):
        return np.array(rows, np.int64)
    return np.frombuffer(b"".join(cast("Sequence[Numbers]", rows)), np.int64)


def _aligned(size: int) -> Ints:
    """So many zeros, the first at the beginning of a cache line."""
    zeros = np.zeros(size + CELLS_PER_CACHE_LINE, np.int64)
    first = -(zeros.ctypes.data // zeros.itemsize) % CELLS_PER_CACHE_LINE
    return zeros[first : first + size]


class Memory:
    """The memory of one run: ``M``, which begins with ``run``. ``rows`` holds the capacity of tables whose rows are taken and given
    back. ``plain``: what runs the handlers as plain Python; None: they run compiled."""

    def __init__(
        self, world: World, streams: Sequence[Datagrams] = (), plain: Interpreter | None = None
    ) -> None:
        self.world = world
        self.plain = plain
        self.builder = builder = Builder(world, streams)
        self.room = 256 + 4 * builder.max_calls
        first = max(1024, 4 * self.room)
        self.rows = dict.fromkeys(FREE_LISTS, 2 * first)
        self.max_ended = ENDED_ROWS + self.room
        self.stack_rows = 4 * first
        #: What ways are made of: added to while the run goes on.
        self.ways = {
            "routes": builder.routes.routes,
            "visit_rows": builder.routes.visits,
            "stages": builder.routes.stages,
            "ways": builder.ways,
            "patterns": builder.patterns.rows,
        }
        self.max_known = max(FIRST_KNOWN, KNOWN_OF_NODE << len(world.model.nodes).bit_length())
        self.histograms: npt.NDArray[np.int32] = np.zeros(
            len(builder.stations.rows) * BUCKET_COUNT, np.int32
        )
        world.state.table.reserve_records(2 * self.room)
        self.laid: dict[str, int] = {}  # numbers of each table that are in memory,
        self.spaces: dict[str, int] = {}  # and that it has room for
        self.M = _aligned(tables.Run.WIDTH)
        self.run: Any = tables.run_at(self.M)
        self.floats = np.array(builder.floats, np.float64)
        self._settings()
        self.add_rows()

    def call(self, handler: Any, *args: Any) -> Any:
        """What a handler gives for ``run`` and these arguments."""
        return (handler if self.plain is None else self.plain(handler))(self.run, *args)

    def repeat(self, handler: Any, *args: Any) -> None:
        """Call a handler that stops where it finds no room, until it is done."""
        while not self.call(handler, *args, self.room, self.max_ended):
            if loop.min_left(self.run) < self.room:
                self.grow()
            else:
                self.count()

    def address(self, unit: LazyUnit) -> int:
        """By what handlers call optional code; it is compiled now if need be."""
        return unit.address if self.plain is None else self.plain.address(unit)

    def table(self, name: str, kind: type[Row]) -> Any:
        """A whole table, with its fields as columns."""
        table = getattr(self.run, name)
        return view_rows(self.M, table, 0, table.rows).ravel().view(kind.DTYPE)

    def _settings(self) -> None:
        run, world, tcp, dns = self.run, self.world, self.world.tcp, dns_table()
        duration = world.scenario.duration
        run.now = -world.scenario.warmup_ps
        run.duration, run.slice, run.slices = (
            duration,
            world.slice_ps,
            -(-duration // world.slice_ps),
        )
        run.slice_to = run.tied_time = -tables.NEVER  # to be found first of all
        run.chance = stream_key(world.seed, world.replication, "", "draws") >> 2
        run.entry_kind = getattr(
            Entry, world.model.outside.load_balancer.effective_algorithm.upper().replace("-", "_")
        )
        run.entry_key = world.stream(OUTSIDE, "entry")
        run.outside_loss = round(world.scenario.outside.loss * DRAW_STEPS)
        run.outside_late = round(world.scenario.outside.reorder * DRAW_STEPS)
        run.initial_window, run.unit_bytes = tcp.initial_window_packets, tcp.unit_bytes
        run.window_bytes, run.send_buffer_bytes = tcp.window_limit_bytes, tcp.send_buffer_bytes
        run.rto_min, run.rto_max, run.tlp_min = tcp.rto_min_ps, tcp.rto_max_ps, tcp.tlp_least_ps
        run.syn_timeout, run.syn_retries = tcp.syn_timeout_ps, tcp.syn_retries
        run.retries2 = tcp.retries2
        run.tls_hello_bytes, run.tls_answer_bytes = tcp.tls_hello_bytes, tcp.tls_answer_bytes
        run.poll_packets, run.card_units = load_poll_budget(), get_nic_ring_skbs()
        run.closing = any(
            node.profile.cost("tcp.socket").has_cost for node in world.model.nodes.values()
        )
        run.dns_ttl, run.dns_retry, run.dns_tries = dns.ttl_ps, dns.retry_ps, dns.tries
        run.deepest = compute_call_depth_limit(world.scenario)
        for field, unit in optional.from_the_start(world.scenario).items():
            setattr(run, field, self.address(unit))
        run.looked_until = (
            -tables.NEVER if run.lookahead_code and self.plain is None else tables.NEVER
        )

    def _known(self) -> dict[str, Rows]:
        """What the builder knows of each table: rows, or numbers."""
        b = self.builder
        return {
            "stations": b.stations.rows,
            "links": b.links.rows,
            "cores": b.cores.rows,
            "nodes": b.nodes.rows,
            "rings": b.rings.rows,
            "clients": b.clients.rows,
            "manners": b.manners.rows,
            "servers": b.servers.rows,
            "bounds": b.bounds.rows,
            "works": b.works.rows,
            "message_queues": b.message_queues.rows,
            "lookups": b.lookups.rows,
            "quotas": b.quotas.rows,
            "workloads": b.workloads.rows,
            "streams": b.streams.rows,
            "sockets": b.sockets.rows,
            "shared": b.shared.rows,
            "turns": b.turns,
            "fair": b.fair,
            "lists": b.lists,
            "fifos": [numbers((-1, -1, tables.NEVER, 0))] * len(b.time_outs),
            **{name: table.rows for name, table in self.ways.items()},
        }

    def _counts(self, known: dict[str, Rows]) -> dict[str, int]:
        """How many rows each table needs."""
        return {
            **{name: len(rows) for name, rows in known.items()},
            **self.rows,
            **{name: self.rows[whose] for name, whose in PARTS.items()},
            "slices_busy": len(self.builder.stations.rows) * self.run.slices,
            "heap": self.rows["events"],
            "buckets": tables.NEAR,
            "bits": tables.NEAR >> 6,
            "ties": 4 * tables.TIES + 3 * tables.VECTOR,
            "upcoming": tables.AHEAD,
            "ended": self.max_ended,
            "stack": self.stack_rows,
            "known": self.max_known,
        }

    def _lay_out(self, move: bool = False) -> None:
        """See that every table has the rows that it needs now; what the run has changed so far is kept. ``move``: ways need more room."""
        self._catch_up()
        laid, known = self.laid, self._known()
        counts = self._counts(known)
        self.laid = {name: counts[name] * width for name, width in WIDTHS.items()}
        if move or any(size > self.spaces.get(name, 0) for name, size in self.laid.items()):
            self._move(laid)
        for name, width in WIDTHS.items():
            table, had, size = getattr(self.run, name), laid.get(name, 0), self.laid[name]
            table.rows, table.width = counts[name], width
            if name in known and size > had:  # rows that the builder has added since
                view_rows(self.M, table, had // width, table.rows).ravel()[:] = _joined(
                    known[name][had // width :]
                )
            if name in self.ways:
                table.free, table.left = (
                    table.rows,
                    self.spaces[name] // width - table.rows,
                )
        for name, link in FREE_LISTS.items():
            self._link_free(name, link, laid.get(name, 0) // WIDTHS[name])
        self.point()

    def _space(self, name: str) -> int:
        """Numbers that a table has room for, in whole cache lines: what nobody writes takes no memory, but a move copies all."""
        size = self.laid[name]
        if name in self.ways:
            size = max(FIRST_ROOM, ROOM_OF_NODE * len(self.world.model.nodes), 3 * size)
        elif name != "known":  # that one is made anew when it has another size
            size *= 2 if name in self._known() else 4
        return -(-size // CELLS_PER_CACHE_LINE) * CELLS_PER_CACHE_LINE

    def _move(self, laid: dict[str, int]) -> None:
        """All tables into a new array; ``laid``: how many numbers of each were in the old one."""
        old, rows = self.M, {name: size // WIDTHS[name] for name, size in laid.items() if size}
        before = {
            name: view_rows(old, getattr(self.run, name), 0, count) for name, count in rows.items()
        }
        self.spaces = {name: self._space(name) for name in WIDTHS}
        self.M = _aligned(tables.Run.WIDTH + sum(self.spaces.values()))
        self.M[: tables.Run.WIDTH] = old[: tables.Run.WIDTH]
        run = tables.run_at(self.M)
        first, known = tables.Run.WIDTH, run.known
        for name, space in self.spaces.items():
            getattr(run, name).first = first
            if name in before and (name != "known" or laid[name] == space):
                view_rows(self.M, getattr(run, name), 0, len(before[name]))[:] = before[name]
            first += space
        self.run = tables.run_at(self.M)  # which knows now where its tables begin
        had = laid.get("known", 0)
        if had != self.spaces["known"]:
            known.rows, known.width, known.left = (
                self.max_known,
                tables.Known.WIDTH,
                self.max_known // 2,
            )
            if had:
                self.call(route_cache.note_again, before["known"].ravel())

    def _link_free(self, name: str, link: int, first: int) -> None:
        """Rows from ``first`` on are new, and free."""
        table = getattr(self.run, name)
        count = table.rows
        if count > first:
            following = np.arange(first + 1, count + 1)
            following[-1] = table.free if first else -1
            view_rows(self.M, table, first, count)[:, link] = following
            table.free = first
            table.left += count - first

    def hand_out(self) -> None:
        """Consumers have begun: messages that wait go to them."""
        while self.run.queue_code and self.call(message_queues.go_on, MESSAGES):
            self.make_room()

    def add_rows(self) -> None:
        """Put into memory what the builder has added to its tables, or changed in them."""
        builder = self.builder
        self.room = max(self.room, 256 + 4 * builder.max_calls)
        self.max_ended = max(self.max_ended, ENDED_ROWS + self.room)
        if len(builder.floats) > len(self.floats):
            self.floats = np.concatenate([self.floats, builder.floats[len(self.floats) :]])
        if more := len(builder.stations.rows) * BUCKET_COUNT - len(self.histograms):
            self.histograms = np.concatenate([self.histograms, np.zeros(more, np.int32)])
        self._lay_out()
        for table, row, fields in builder.changes:
            for name, value in fields.items():
                setattr(getattr(self.run, table)[row], name, value)
        builder.changes.clear()

    def _catch_up(self) -> None:
        """Rows that compiled code has made stand in memory alone; the builder counts on behind them."""
        for name, table in self.ways.items():
            made = getattr(self.run, name).free - len(table.rows)
            if made > 0:
                table.rows += [MADE] * made
                self.laid[name] = len(table.rows) * table.kind.WIDTH

    def _add_ways(self) -> None:
        """Put what the builder has just made of ways into memory; new memory if the room is used up."""
        for name, table in self.ways.items():
            rows, width = getattr(self.run, name), table.kind.WIDTH
            new = table.rows[rows.free :]
            if len(new) > rows.left:
                self._lay_out()
                return
            if new:
                view_rows(self.M, rows, rows.free, rows.free + len(new)).ravel()[:] = _joined(new)
                rows.free += len(new)
                rows.left -= len(new)
                self.laid[name] = rows.free * width

    def make_ways(self, client: int, via: int, cand: int) -> None:
        """Ways that compiled code could not make: there was no room, no pattern of such ways yet, or the candidate's address is another's."""
        b = self.builder
        asker, network = b.client_list[client]
        reach = asker.reach(network)
        entry, name = reach.entry_nodes[via] if reach.entry_nodes else None, reach.candidates[cand]
        name, holder = b.holders.get(
            (entry or asker.node, reach.network, name), (name, Holder.TASK)
        )
        target = b.target(name)
        while (way := self.call(route_cache.make_ways, client, via, target)) < 0:
            self._catch_up()
            if not self._room_for_ways():
                pattern, alone = b.patterns.learn(asker, reach, entry, name)
                self._add_ways()
                self.call(
                    route_cache.note_ways,
                    client,
                    via,
                    target,
                    route_cache.ALONE if alone else route_cache.PATTERN,
                    pattern,
                )
        if holder != Holder.TASK:  # nobody is there, or a stranger
            self._catch_up()
            row = numbers(view_rows(self.M, self.run.ways, way, way + 1)[0].tolist())
            way = b.ways.add(row, server=b.elsewhere[holder])
            self._add_ways()
        self.note_ways(client, via, cand, way)

    def note_ways(self, client: int, via: int, cand: int, way: int) -> None:
        """From now on these are a client's ways to a candidate; `ASK`: `make_ways` is asked for them each time."""
        self._room_for_ways()
        asker, network = self.builder.client_list[client]
        target = self.builder.target(asker.reach(network).candidates[cand])
        self.call(route_cache.note_ways, client, via, target, route_cache.TO, way)

    def _room_for_ways(self) -> bool:
        """See that new ways find room. Whether memory had to be laid out anew for that."""
        if not route_cache.cramped(self.run):
            return False
        if self.run.known.left < route_cache.MAX_KNOWN:
            self.max_known *= 4
        self._lay_out(move=True)
        return True

    def grow(self) -> None:
        """Double what is nearly full."""
        for name in FREE_LISTS:
            left = getattr(self.run, name).left if name != "events" else loop.events_left(self.run)
            if left < 2 * self.room:
                self.rows[name] *= 2
        self.world.state.table.reserve_records(2 * self.room)
        self._lay_out()

    def room_for_events(self) -> None:
        """For as many more as there are."""
        events = self.run.events
        if events.left < events.rows - events.left + self.room:
            self.rows["events"] *= 2
            self._lay_out()

    def point(self) -> None:
        """Tell the compiled code where the tables of flows, the histograms and the floats are now."""
        self.run.flow_table = self.world.state.table.memory.ctypes.data
        self.run.histograms = self.histograms.ctypes.data
        self.run.floats = self.floats.ctypes.data

    def start(self) -> None:
        """Threads that compute, and the first requests of every workload."""
        for server in self.world.servers.values():
            if server.work.background_threads and not server.awaited:
                self.compute(server.name)
        for number, name in enumerate(sorted(self.world.scenario.load)):
            load = self.world.scenario.load[name]
            if load.rate is not None:
                self.call(queue_arrival, number, 0)
            else:
                for user in range(load.users or 0):
                    self.make_room()
                    self.call(think, number, user, 0, 0)
                for flow in range(load.flows if load.bulk is not None else 0):
                    self.make_room()
                    self.call(queue_flow, number, flow, load.start)

    def compute(self, task: str) -> None:
        """A task's process begins: threads of it compute until it ends, or the measured time does."""
        server = self.world.servers[task]
        for _ in range(server.work.background_threads if self.run.now < self.run.duration else 0):
            self.make_room()
            self.call(changes.compute, self.builder.server_index[task])

    def make_room(self) -> None:
        """For one more event, and one more thread."""
        while min(self.run.events.left, self.run.threads.left) < self.room:
            self.grow()

    def count(self) -> None:
        """Count the requests that have ended."""
        self.world.tally.add(view_rows(self.M, self.run.ended, 0, self.run.ended_count))
        self.run.ended_count = 0

    def advance(self, until: int, progress: Callable[[int], bool]) -> bool:
        """All events before ``until``; False if ``progress`` asked to stop."""
        while True:
            status = self.call(loop.advance, until, self.room, BATCH, self.max_ended)
            if status == Status.DONE:
                return True
            if status == Status.NEED_WAYS:
                self.make_ways(self.run.need_client, self.run.need_via, self.run.need_candidate)
            elif status == Status.GROW:
                self.grow()
            elif status == Status.FULL:
                self.count()
            elif progress(self.run.now):
                return False
