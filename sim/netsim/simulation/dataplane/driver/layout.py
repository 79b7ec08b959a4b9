"""Lays out the data plane's tables in one array, and grows them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import (
    HUGE_PAGE_BYTES,
    BoolArray,
    Int64Array,
    allocate_aligned_zeros,
    allocate_sparse_zeros,
    release_pages,
    trim_heap,
)
from netsim.core.errors import InternalError
from netsim.core.jit.checked.build import BoundsCheckedMemory, BoundsCheckingRunner
from netsim.core.jit.compiled import PythonCallback
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import (
    INT64_WORDS_PER_CACHE_LINE,
    MAX_INT32,
    NULL_ROW_INDEX,
    Row,
    list_table_fields,
    set_field,
    view_table_rows_as_numpy,
)
from netsim.results.records.histogram import BUCKET_COUNT
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.driver import growth
from netsim.simulation.dataplane.handlers import lazy_units, loop
from netsim.simulation.dataplane.handlers.devices import route_cache
from netsim.simulation.dataplane.handlers.dispatch import UNITS
from netsim.simulation.dataplane.setup.builder import TableBuilder
from netsim.simulation.dataplane.setup.row_buffer import (
    RowBuffer,
    get_field_paths,
)
from netsim.simulation.dataplane.setup.run_settings import write_run_settings
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables.call_outcomes import CallTable

#: The initial capacity of each route table in cells, at least.
MIN_ROUTE_TABLE_CAPACITY_INTS = 1 << 16
#: The capacity per node of those that grow with the nodes, or with the pairs of nodes in use.
ROUTE_TABLE_INTS_PER_NODE = {"routes": 3 << 11, "hops": 3 << 9, "connection_routes_table": 1 << 11}
#: The initial number of route cache entries: the minimum, and the amount per node.
MIN_ROUTE_CACHE_ENTRIES = 1 << 12
ROUTE_CACHE_ENTRIES_PER_NODE = 1 << 8
#: Nodes with many tasks use more routes, and growing a route table copies it. These tables are
#: therefore sized as if no node had more than this many tasks, for up to this many nodes.
TASKS_PER_NODE_FOR_ROUTE_TABLES, MAX_NODES_ASSUMED_FOR_ROUTE_TABLES = 4, 511
#: The largest gap after a table at the start of a run. Gaps share huge pages with the tables, so
#: they use memory. A table that outgrows its space moves to the unused end of the array.
MAX_COMPACT_TABLE_GAP_INTS = 1 << 12
#: The size of that end, at least, and as a multiple of the tables. It needs no memory until used.
SPARE_INTS_AFTER_COMPACT_TABLES = 1 << 23
SPARE_SPACE_FACTOR = 3
#: It is at most this large, or as large as the tables, because `ulimit -v` counts it.
MAX_SPARE_INTS = 1 << 27
#: A growing table that moves gets this multiple of the spare rows that it needs.
SPARE_ROWS_FACTOR = 3
#: Up to this size, a run takes so little memory that saving some is not worth any time.
MAX_TASKS_OF_SMALL_SWARM = 100
#: In a larger swarm, the steady start would move these tables several times, so they get room.
TABLES_WITH_CONNECTIONS = ("connections", "pool_slots", "idle_entries", "ties", "threads")
CONNECTIONS_RESERVED_PER_TASK, MAX_TASKS_WITH_RESERVED_CONNECTIONS = 32, 3000
#: These grow with each new task, and start with room to replace those of a zone.
TABLES_WITH_TASKS = (
    "servers",
    "clients",
    "reaches",
    "health_checks",
    "resources",
    "busy_ps_by_time_slice",
)
TASK_TABLE_GAP_DIVISOR = 3
#: The contents of a table in the builder: whole rows, or single integers.
TableRowsOrInts = RowBuffer[Any] | Sequence[int] | Sequence[Sequence[int]]
#: The row width of each table in cells, in the initial memory order.
INTS_PER_ROW_BY_TABLE: dict[str, int] = {
    name: table.ITEM_WIDTH for name, (_, table) in list_table_fields(tables.RunState).items()
}


def _round_up_to_cache_line(cells: int) -> int:
    return -(-cells // INT64_WORDS_PER_CACHE_LINE) * INT64_WORDS_PER_CACHE_LINE


#: Each table follows a row of zeros. A write through `NULL_ROW_INDEX` lands there, and is noticed.
GUARD_CELLS_BY_TABLE = {
    name: _round_up_to_cache_line(width) for name, width in INTS_PER_ROW_BY_TABLE.items()
}
#: The first rows of most tables are in constant use. If the tables all began at a huge page, those
#: rows would compete for the same few sets of the CPU's caches. This step is 155 cache lines.
STAGGER_STEP_CELLS, MAX_STAGGER_CELLS = 1240, 8192
#: The distance of each table from the end of the space of the one before it.
PADDING_CELLS_BY_TABLE = {
    name: guard + index * STAGGER_STEP_CELLS % MAX_STAGGER_CELLS
    for index, (name, guard) in enumerate(GUARD_CELLS_BY_TABLE.items())
}


def _align_end(first: int, capacity: int, used: int) -> int:
    """Return a capacity that ends with a huge page, if much of it is free.

    The next table would otherwise make the last page of the gap resident.
    """
    page = HUGE_PAGE_BYTES // np.dtype(np.int64).itemsize
    aligned = capacity - (first + capacity) % page
    return aligned if aligned >= max(page, 2 * used) else capacity


def _read_cells(rows: TableRowsOrInts, first_id: int) -> Int64Array:
    """Return the cells of the rows from `first_id` on, as one flat array."""
    if isinstance(rows, RowBuffer):
        return rows.pack_from(first_id)
    return np.array(rows[first_id:], np.int64).ravel()


class TableLayout:
    """Holds all state of one run in one integer array, and calls the event handlers on it.

    Args:
        topology: The resources, servers and clients of the run.
        interpreter: Runs the handlers as plain Python or with checks, instead of at full speed.

    Attributes:
        cells: The array. It is replaced when the tables outgrow it.
        run: The root row at the start of the array.
        rows_by_growing_table: The number of rows of each of `growth.GROWING_TABLES`.
    """

    def __init__(
        self,
        topology: Topology,
        interpreter: Interpreter | BoundsCheckingRunner | None = None,
    ) -> None:
        self.topology = topology
        self.interpreter = interpreter
        self.builder = builder = TableBuilder(topology)
        self.call_table = CallTable.of(topology.scenario)
        self.rows_by_growing_table = dict.fromkeys(growth.GROWING_TABLES, growth.INITIAL_ROWS)
        self.rows_by_growing_table["finished_requests"] = loop.FINISHED_REQUESTS_PER_FLUSH + 1
        self._is_large = len(topology.servers) > MAX_TASKS_OF_SMALL_SWARM
        self._expected_connections = 0
        if self._is_large:
            tasks = min(len(topology.servers), MAX_TASKS_WITH_RESERVED_CONNECTIONS)
            self._expected_connections = CONNECTIONS_RESERVED_PER_TASK * tasks
        #: The tables that both the builder and compiled code append to during the run.
        self.route_tables: dict[str, RowBuffer[Any]] = {
            "routes": builder.route_tables.routes,
            "hops": builder.route_tables.hops,
            "stages": builder.route_tables.stages,
            "connection_routes_table": builder.connection_routes_table,
            "route_templates": builder.templates.rows,
        }
        assumed_nodes = len(topology.servers) // TASKS_PER_NODE_FOR_ROUTE_TABLES
        self._route_node_count = max(
            len(topology.model.nodes), min(assumed_nodes, MAX_NODES_ASSUMED_FOR_ROUTE_TABLES)
        )
        self.route_cache_size = max(
            MIN_ROUTE_CACHE_ENTRIES,
            ROUTE_CACHE_ENTRIES_PER_NODE << self._route_node_count.bit_length(),
        )
        self.histograms: npt.NDArray[np.int32] = np.zeros(0, np.int32)
        self.used_cells: dict[str, int] = {}  # By table.
        self.capacity_cells: dict[str, int] = {}  # By table.
        self.cells = allocate_aligned_zeros(tables.RunState.WIDTH)
        self._first_unused_cell = tables.RunState.WIDTH
        self.run = tables.view_memory_as_run_state(self.cells)
        self.floats = np.array(builder.floats, np.float64)
        units = lazy_units.select_lazy_handlers_needed_at_start(topology.scenario)
        uses_prefetch = "prefetch" in units and not isinstance(interpreter, Interpreter)
        write_run_settings(self.run, builder, uses_prefetch=uses_prefetch)
        self._grow_callback = PythonCallback(self._grow_full_tables)
        self.run.grow_callback_address = self._grow_callback.address
        topology.flow_tables.table.on_move = PythonCallback(self._update_external_array_addresses)
        for unit in units:
            self.load_unit(unit)
        self.copy_builder_changes_to_tables()
        if isinstance(interpreter, BoundsCheckingRunner):
            topology.flow_tables.table.run_compiled = self._call_with_checks

    def call(self, handler: Any, *args: Any) -> Any:
        """Call an event handler with the simulation state and `args`, and return its result.

        If it has made a table grow, that may move the tables, and replace `run` and `cells`.
        """
        if self.interpreter is None:
            result = handler(self.run, *args)
        elif isinstance(self.interpreter, BoundsCheckingRunner):
            result = self._call_with_checks(handler, self.run, *args)
        else:
            result = self.interpreter(handler)(self.run, *args)
        if self.run.is_short_of_space:
            self._resize_tables()
        self.topology.flow_tables.table.restore_spare_space()
        return result

    def _call_with_checks(self, function: Any, *args: Any) -> Any:
        assert isinstance(self.interpreter, BoundsCheckingRunner)
        return self.interpreter.call(self._describe_memory(), function, *args)

    def _describe_memory(self) -> BoundsCheckedMemory:
        """Return the arrays and tables that the checked build lets compiled code access."""
        arrays = {
            "cells": self.cells,
            "flow_tables": self.topology.flow_tables.table.memory,
            "histograms": self.histograms,
            "floats": self.floats,
        }
        return BoundsCheckedMemory(
            arrays,
            self.run,
            growth.FREE_LIST_LINK_OFFSET_BY_TABLE,
            growth.PARENT_TABLE_BY_SIDE_TABLE,
            pooled_arrays=["flow_tables"],
        )

    def _grow_full_tables(self) -> None:
        """Add rows to each full table where it is. A handler is waiting for one of them.

        Raises:
            InternalError: A table has no spare addresses left, or a free list is damaged.
        """
        names = [name for name in growth.GROWING_TABLES if growth.is_full(self.run, name)]
        if not names:
            raise InternalError("a free row has been overwritten; --engine checked locates it")
        for name in names:
            self._grow_table(name)
        self.run.is_short_of_space = bool(self._list_outgrown_tables())
        if isinstance(self.interpreter, BoundsCheckingRunner):
            self.interpreter.follow_tables(self._describe_memory())

    def _grow_table(self, leader: str) -> None:
        old_rows = self.rows_by_growing_table[leader]
        names = [name for name, other in growth.LEADER_BY_TABLE.items() if other == leader]
        room = min(self.capacity_cells[name] // INTS_PER_ROW_BY_TABLE[name] for name in names)
        rows = min(old_rows + growth.count_rows_to_add(old_rows), room, MAX_INT32)
        if rows == old_rows:
            raise InternalError(f"one step needs more than the {rows:,} rows of the table {leader}")
        self.rows_by_growing_table[leader] = rows
        for name in names:
            getattr(self.run, name).rows = rows
            self.used_cells[name] = rows * INTS_PER_ROW_BY_TABLE[name]
        if leader in growth.FREE_LIST_LINK_OFFSET_BY_TABLE:
            growth.start_free_list(self.cells, getattr(self.run, leader), leader, old_rows)

    def _count_spare_cells(self, expected_connections: int = 0) -> dict[str, int]:
        """Return the space that each growing table needs behind its rows."""
        open_count = max(expected_connections, len(self.builder.sessions))
        spare = growth.count_spare_rows(self.rows_by_growing_table, open_count)
        fan_out = self.builder.count_rows_of_largest_fan_out()
        return {
            name: (spare[leader] + fan_out) * INTS_PER_ROW_BY_TABLE[name]
            for name, leader in growth.LEADER_BY_TABLE.items()
        }

    def _list_outgrown_tables(self, *, moves_routes: bool = False) -> list[str]:
        """Return the tables that must move. See `_resize_tables`."""
        spare = self._count_spare_cells()
        if moves_routes:
            spare |= {name: self.used_cells[name] for name in self.route_tables}
        return [
            name
            for name, size in self.used_cells.items()
            if size + spare.get(name, 0) > self.capacity_cells.get(name, -1)
        ]

    def check_tables(self) -> None:
        """Raise `InternalError` if a handler has used a row that was not its own."""
        for name in INTS_PER_ROW_BY_TABLE:
            self._check_guard(self.cells, getattr(self.run, name).first, name)
        for name in growth.FREE_LIST_LINK_OFFSET_BY_TABLE:
            self.mark_used_rows(name)

    def mark_used_rows(self, name: str) -> BoolArray:
        """Return for each row of a table with a free list whether it is in use."""
        return growth.mark_used_rows(self.cells, getattr(self.run, name), name)

    @staticmethod
    def _check_guard(cells: Int64Array, first: int, name: str) -> None:
        if cells[first - GUARD_CELLS_BY_TABLE[name] : first].any():
            raise InternalError(f"row -1 of {name} was written; --engine checked locates it")

    def load_unit(self, name: str) -> None:
        """Make the handlers of a unit, such as "udp", available. They are compiled if needed."""
        unit = UNITS[name]
        address = unit.address if self.interpreter is None else self.interpreter.address(unit)
        setattr(self.run.units, name, address)

    def view_table(self, name: str, row_class: type[Row]) -> Any:
        """Return a whole table as a structured NumPy array, whose columns are its fields."""
        table = getattr(self.run, name)
        return (
            view_table_rows_as_numpy(self.cells, table, 0, table.rows).ravel().view(row_class.DTYPE)
        )

    def _get_builder_rows_by_table(self) -> dict[str, TableRowsOrInts]:
        """Return the rows that the `TableBuilder` has collected so far, by table name."""
        builder = self.builder
        return {
            "resources": builder.resources,
            "links": builder.links,
            "cores": builder.cores,
            "nodes": builder.nodes,
            "rings": builder.rings,
            "reaches": builder.reaches,
            "clients": builder.clients,
            "backend_policies": builder.backend_policies,
            "backends": builder.backends,
            "limit_chains": builder.limit_chains,
            "call_limits": builder.call_limits,
            "connection_managers": builder.connection_managers,
            "servers": builder.servers,
            "external_hosts": builder.external_hosts,
            "task_limits": builder.task_limits,
            "health_checks": builder.health_checks,
            "life_cycles": builder.life_cycles,
            "processes": builder.processes,
            "url_route_handlers": builder.url_route_handlers,
            "message_queues": builder.message_queues,
            "dns_costs": builder.dns_costs,
            "cpu_quotas": builder.cpu_quotas,
            "workloads": builder.workloads,
            "udp_sockets": builder.udp_sockets,
            "session_groups": builder.session_groups,
            "sessions": builder.sessions,
            "switch_buffers": builder.switch_buffers,
            "flow_departures_ps": builder.flow_departures_ps,
            "int_lists": builder.int_lists.cells,
            "timeout_queues": [(NULL_ROW_INDEX, NULL_ROW_INDEX, tables.NEVER, 0)]
            * len(builder.timeout_queue_ids),
            **self.route_tables,
        }

    def _count_required_rows(self, contents: dict[str, TableRowsOrInts]) -> dict[str, int]:
        """Return how many rows each of the simulation's tables needs now, by table name.

        `contents` holds the rows that Python has built, such as those of nodes and links.
        """
        outside = self.topology.scenario.outside
        return {
            **{name: len(rows) for name, rows in contents.items()},
            **{
                name: self.rows_by_growing_table[leader]
                for name, leader in growth.LEADER_BY_TABLE.items()
            },
            "busy_ps_by_time_slice": len(self.builder.resources) * self.run.timeline.slice_count,
            "call_outcomes": self.call_table.bucket_count * self.call_table.callee_count,
            "client_links": outside.clients if outside.rate else 0,
            "flow_buckets": self.builder.flow_bucket_count,
            "timing_wheel_buckets": tables.TIMING_WHEEL_BUCKET_COUNT,
            "occupied_wheel_buckets_bitmap": tables.TIMING_WHEEL_BUCKET_COUNT >> 6,
            "stage_sum_cache": tables.STAGE_SUM_CACHE_SIZE,
            "prefetch_queue": tables.PREFETCH_QUEUE_SIZE,
            "pending_histogram_cells": tables.MAX_PENDING_HISTOGRAM_CELLS,
            "route_cache": self.route_cache_size,
        }

    def _resize_tables(self, *, moves_routes: bool = False) -> None:
        """Resize every table as needed, and copy in the rows added by `TableBuilder`.

        Tables that no longer fit in their space are moved. With `moves_routes`, so are the route
        tables that are more than half full.
        """
        self._skip_compiled_routes()
        used_cells = self.used_cells
        contents = self._get_builder_rows_by_table()
        counts = self._count_required_rows(contents)
        self.used_cells = {
            name: counts[name] * width for name, width in INTS_PER_ROW_BY_TABLE.items()
        }
        self.run.is_short_of_space = 0
        if outgrown := self._list_outgrown_tables(moves_routes=moves_routes):
            self._move_tables(outgrown, used_cells)
        for name, width in INTS_PER_ROW_BY_TABLE.items():
            old_cells = used_cells.get(name, 0)
            size = self.used_cells[name]
            if size == used_cells.get(name) and name not in self.route_tables:
                continue
            table = getattr(self.run, name)
            assert counts[name] <= MAX_INT32, f"the IDs of the {name} do not fit into 32 bits"
            table.rows = counts[name]
            table.width = width
            if name in contents and size > old_cells:  # The builder has added rows.
                new = _read_cells(contents[name], old_cells // width)
                self.cells[table.first + old_cells : table.first + size] = new
            if name in self.route_tables:
                table.free = table.rows
                table.left = self.capacity_cells[name] // width - table.rows
            if name in growth.FREE_LIST_LINK_OFFSET_BY_TABLE:  # This is its first layout.
                growth.start_free_list(self.cells, table, name, 0)
        self._update_external_array_addresses()

    def _compute_table_capacity_ints(
        self, name: str, spare_cells: dict[str, int], *, is_compact: bool
    ) -> int:
        """Return how many integers to reserve for a table, including room to grow."""
        size = self.used_cells[name]
        if name in self.route_tables:
            per_node = ROUTE_TABLE_INTS_PER_NODE.get(name, 0)
            size = max(MIN_ROUTE_TABLE_CAPACITY_INTS, per_node * self._route_node_count, 3 * size)
        elif name in spare_cells:
            size += SPARE_ROWS_FACTOR * spare_cells[name]
            if name in TABLES_WITH_CONNECTIONS:
                size = max(size, 2 * self._expected_connections * INTS_PER_ROW_BY_TABLE[name])
        elif name in TABLES_WITH_TASKS and self._is_large:
            size += size // TASK_TABLE_GAP_DIVISOR if is_compact else size
        elif name != "route_cache":  # The hash table is rebuilt when its size changes.
            size += min(size, MAX_COMPACT_TABLE_GAP_INTS) if is_compact else 3 * size
        return _round_up_to_cache_line(size)

    def _move_tables(self, names: Iterable[str], used_cells: dict[str, int]) -> None:
        """Move tables to the unused end of the array, with room for them to grow.

        If they do not fit there, all tables move to a new array. `used_cells` gives the number of
        integers that each table occupies at its old place.
        """
        old = self.cells
        header = tables.RunState.WIDTH
        is_compact = not used_cells
        capacity = partial(
            self._compute_table_capacity_ints,
            spare_cells=self._count_spare_cells(self._expected_connections // SPARE_ROWS_FACTOR),
            is_compact=is_compact,
        )
        padding = sum(PADDING_CELLS_BY_TABLE.values())
        if self._first_unused_cell + padding + sum(map(capacity, names)) > len(old):
            names, self._first_unused_cell = INTS_PER_ROW_BY_TABLE, header
            size = header + padding + sum(map(capacity, names))
            spare = max(SPARE_INTS_AFTER_COMPACT_TABLES, SPARE_SPACE_FACTOR * size)
            spare = min(spare, max(size, MAX_SPARE_INTS))
            self.cells = allocate_aligned_zeros(size if used_cells else size + spare)
            self.cells[:header] = old[:header]
        self.release_temporary_memory()
        run = tables.view_memory_as_run_state(self.cells)
        old_route_cache = old[run.route_cache.first :][: used_cells.get("route_cache", 0)]
        for name in names:
            table = getattr(run, name)
            size = used_cells.get(name, 0)
            if used_cells:
                self._check_guard(old, table.first, name)
            self._first_unused_cell += PADDING_CELLS_BY_TABLE[name]
            old_first, table.first = table.first, self._first_unused_cell
            old_end = old_first + self.capacity_cells.get(name, 0)
            self.capacity_cells[name] = _align_end(
                table.first, capacity(name), self.used_cells[name]
            )
            self._first_unused_cell += self.capacity_cells[name]
            if name != "route_cache" or size == self.capacity_cells[name]:
                self.cells[table.first : table.first + size] = old[old_first : old_first + size]
                release_pages(old[old_first:old_end])
        # Refreshes the views now that the tables have their offsets.
        self.run = tables.view_memory_as_run_state(self.cells)
        if len(old_route_cache) != self.capacity_cells["route_cache"]:
            table = self.run.route_cache
            table.rows = self.route_cache_size
            table.width = tables.RouteCacheEntry.WIDTH
            table.left = self.route_cache_size // 2
            if len(old_route_cache):
                self.call(route_cache.rehash_route_cache, old_route_cache)
                release_pages(old_route_cache)

    def release_temporary_memory(self) -> None:
        """Return the pages of freed arrays. The tables are mapped apart, and cannot reuse them."""
        if self._is_large:
            trim_heap()

    def list_queue_entries(self, head_id: int) -> list[tuple[int, int, int]]:
        """Return the three values of each entry of the linked queue that starts at `head_id`."""
        entries = []
        while head_id != NULL_ROW_INDEX:
            entry = self.run.queue_entries[head_id]
            entries.append((entry.first, entry.second, entry.third))
            head_id = entry.next_id
        return entries

    def copy_builder_changes_to_tables(self) -> None:
        """Copy the rows that `TableBuilder` has added or changed into the simulation's tables."""
        builder = self.builder
        if len(builder.floats) > len(self.floats):
            self.floats = np.concatenate([self.floats, builder.floats[len(self.floats) :]])
        if len(builder.resources) * BUCKET_COUNT > len(self.histograms):
            self._grow_histograms()
        self._resize_tables()
        int_lists = self.cells[self.run.int_lists.first :]
        for part in builder.int_lists.overwritten:
            int_lists[part] = builder.int_lists.cells[part]
        builder.int_lists.overwritten.clear()
        for table, row, fields in builder.pending_updates:
            view = getattr(self.run, table)[row]
            for name, value in fields.items():
                set_field(view, get_field_paths(view.ROW)[name], value)
        builder.pending_updates.clear()
        for rows in (builder.clients, builder.resources, builder.links, builder.cores):
            rows.skip_to(len(rows))  # These are large, and the builder does not read them again.

    def _grow_histograms(self) -> None:
        """Enlarge the array of waiting-time histograms beyond the current number of resources.

        Each resource, such as a core or a link, has one histogram. Existing counts are kept.
        """
        old = self.histograms.reshape(-1, BUCKET_COUNT)
        count = len(self.builder.resources)
        count += count // TASK_TABLE_GAP_DIVISOR if self._is_large else count
        self.histograms = allocate_sparse_zeros((count * BUCKET_COUNT,), np.int32)
        for row, counts in enumerate(old):
            buckets = np.flatnonzero(counts)
            self.histograms[row * BUCKET_COUNT + buckets] = counts[buckets]

    def _skip_compiled_routes(self) -> None:
        """Let the builder's row IDs continue after the routes that compiled code has added."""
        for name, table in self.route_tables.items():
            count = getattr(self.run, name).free
            if count > len(table):
                table.skip_to(count)
                self.used_cells[name] = count * INTS_PER_ROW_BY_TABLE[name]

    def _copy_new_routes(self) -> None:
        """Copy routes newly built in Python into the route tables, growing them if needed."""
        for name, table in self.route_tables.items():
            rows = getattr(self.run, name)
            new_count = len(table) - rows.free
            if new_count > rows.left:
                self._resize_tables()
                return
            if new_count > 0:
                new = view_table_rows_as_numpy(self.cells, rows, rows.free, len(table))
                new.ravel()[:] = table.pack_from(rows.free)
                rows.free += new_count
                rows.left -= new_count
                self.used_cells[name] = rows.free * rows.width

    def _grow_route_tables(self) -> bool:
        """Enlarge the arrays that store packet routes if they are nearly full, and say if so."""
        if not route_cache.are_route_tables_full(self.run):
            return False
        if self.run.route_cache.left < route_cache.MIN_FREE_CACHE_ENTRIES:
            self.route_cache_size *= 2
        self._resize_tables(moves_routes=True)
        return True

    def _update_external_array_addresses(self) -> None:
        """Tell compiled code the current memory addresses of the arrays outside the main array.

        These arrays hold the conntrack and IPVS tables, the histograms and the floating-point
        parameters. They can move when they grow.
        """
        self.run.conntrack_tables_address = self.topology.flow_tables.table.memory.ctypes.data
        self.run.wait_histograms_address = self.histograms.ctypes.data
        self.run.float_parameters_array_address = self.floats.ctypes.data
