"""Drives the event loop, and does for it what compiled code cannot, such as building routes."""

from __future__ import annotations

import time
from collections.abc import Callable

from netsim.core import watchdog
from netsim.core.arrays import Int64Array
from netsim.core.errors import StalledSimulationError
from netsim.core.jit.checked.build import BoundsCheckingRunner
from netsim.core.jit.compiled import adopt_optimized_code
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import (
    NULL_ROW_INDEX,
    Row,
    view_table_rows_as_numpy,
)
from netsim.simulation.dataplane.commands import ReusedIpAddressOwner
from netsim.simulation.dataplane.driver.layout import TableLayout
from netsim.simulation.dataplane.driver.row_index import RowIndex
from netsim.simulation.dataplane.failures.log import FailureLog
from netsim.simulation.dataplane.handlers import changes, loop
from netsim.simulation.dataplane.handlers.application.servers import message_queues
from netsim.simulation.dataplane.handlers.application.workloads.arrivals import (
    schedule_request_arrival,
)
from netsim.simulation.dataplane.handlers.application.workloads.bulk import schedule_bulk_flow
from netsim.simulation.dataplane.handlers.application.workloads.senders import (
    schedule_closed_loop_user_request,
)
from netsim.simulation.dataplane.handlers.cpu.threads import BACKGROUND_PERIOD_PS
from netsim.simulation.dataplane.handlers.devices import route_cache, routing
from netsim.simulation.dataplane.handlers.engine.opcodes import LoopStatus, ServerSocketState
from netsim.simulation.dataplane.setup.row_buffer import (
    pack_int64_row,
)
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import ConnectionRow, RequestAttempt, RunState

# Events between two progress reports and checks for Ctrl-C.
EVENTS_BETWEEN_PROGRESS_REPORTS = 500_000


class DataPlaneMemory(TableLayout):
    """The tables of one run, with the means to start its workloads and to advance it."""

    def __init__(
        self, topology: Topology, interpreter: Interpreter | BoundsCheckingRunner | None = None
    ) -> None:
        adopt_optimized_code()
        super().__init__(topology, interpreter)
        self.failures = FailureLog(self.builder)
        self._indexes: dict[tuple[str, str], RowIndex] = {}  # Valid until the event loop runs.

    def find_connections(self, server_id: int) -> Int64Array:
        """Return the IDs of the connections to a task. Some may be closed, or free rows."""
        return self._find_rows("connections", ConnectionRow, "server_id", server_id)

    def find_attempts(self, client_id: int) -> Int64Array:
        """Return the IDs of a client's request attempts. Some may be finished, or free rows."""
        return self._find_rows("attempts", RequestAttempt, "client_id", client_id)

    def _find_rows(self, table: str, row_class: type[Row], field: str, value: int) -> Int64Array:
        """Look rows up in an index that all commands of an instant share.

        That is right because only the event loop opens connections and starts attempts.
        """
        index = self._indexes.get((table, field))
        if index is None:
            index = self._indexes[table, field] = RowIndex(self.view_table(table, row_class)[field])
        elif self.interpreter is not None:
            column = self.view_table(table, row_class)[field][: len(index.values)]
            assert (column == index.values).all(), f"a command has added to the {table}"
        return index.find_rows(value)

    def break_connections(self, target: int, server_socket_state: int) -> None:
        """Break the connections to a task or external host. See `break_server_connections`."""
        conn_ids = self.find_connections(max(target, NULL_ROW_INDEX))  # A host has no server ID.
        self.call(changes.break_server_connections, target, server_socket_state, conn_ids)
        if self.run.units.replica_sets and server_socket_state == ServerSocketState.RESET:
            self.call(changes.reset_connections_tied_to, target)

    def stop_client(self, client_id: int) -> None:
        """Close the connection pool of a process that has exited, and fail its requests."""
        self.call(changes.stop_client, client_id, self.find_attempts(client_id))

    def deliver_queued_messages(self) -> None:
        """Deliver the waiting messages of all message queues after a consumer has started."""
        if self.run.units.queues:
            self.call(message_queues.deliver_pending_messages)

    def build_routes(self, reach_id: int, ingress_node_index: int, backend_index: int) -> None:
        """Build the packet routes from a client to a backend when the event loop cannot do so.

        The loop needs this help if no template for such routes exists yet, if the route tables are
        full, or if the backend's IP address has been given to another container.

        The two indexes are positions in the client's lists of ingress nodes and of backends.
        """
        builder = self.builder
        requester, network = builder.client_and_network_by_reach[reach_id]
        reach = requester.get_reachability(network)
        entry = reach.entry_nodes[ingress_node_index] if reach.entry_nodes else None
        name = requester.get_backends(network).names[backend_index]
        name, holder = builder.address_holders.get((reach.network, name), {}).get(
            entry or requester.node, (name, ReusedIpAddressOwner.TASK)
        )
        target = builder.encode_destination_name_as_int(name)
        while (
            connection_routes_id := self.call(
                routing.create_connection_routes, reach_id, ingress_node_index, target
            )
        ) < 0:
            self._skip_compiled_routes()
            if not self._grow_route_tables():
                template, is_node_specific = builder.templates.build_template(
                    requester, reach, entry, name
                )
                self._copy_new_routes()
                self.call(
                    route_cache.store_in_route_cache,
                    reach_id,
                    ingress_node_index,
                    target,
                    route_cache.CACHE_KIND_NODE_SPECIFIC_TEMPLATE
                    if is_node_specific
                    else route_cache.CACHE_KIND_SHARED_TEMPLATE,
                    template,
                )
        if holder != ReusedIpAddressOwner.TASK:  # No task answers at the address.
            self._skip_compiled_routes()
            row = pack_int64_row(
                view_table_rows_as_numpy(
                    self.cells,
                    self.run.connection_routes_table,
                    connection_routes_id,
                    connection_routes_id + 1,
                )[0].tolist()
            )
            connection_routes_id = builder.connection_routes_table.add(
                row, server_id=builder.placeholder_server_ids[holder]
            )
            self._copy_new_routes()
        self.cache_routes(reach_id, ingress_node_index, backend_index, connection_routes_id)

    def build_missing_routes(self) -> None:
        """Build the routes for which a handler has returned early, if that was its reason."""
        if not routing.is_route_missing(self.run):
            return
        missing = self.run.missing_route
        self.build_routes(missing.reach_id, missing.ingress_index, missing.backend_index)
        self.run.missing_route.reach_id = NULL_ROW_INDEX

    def cache_routes(
        self, reach_id: int, ingress_node_index: int, backend_index: int, connection_routes_id: int
    ) -> None:
        """Remember which packet routes (`connection_routes_id`) lead from a caller to one backend.

        The two indexes are positions in the caller's lists of ingress nodes and of backends.
        """
        self._grow_route_tables()
        requester, network = self.builder.client_and_network_by_reach[reach_id]
        target = self.builder.encode_destination_name_as_int(
            requester.get_backends(network).names[backend_index]
        )
        self.call(
            route_cache.store_in_route_cache,
            reach_id,
            ingress_node_index,
            target,
            route_cache.CACHE_KIND_ROUTES_TO_TARGET,
            connection_routes_id,
        )

    def start_workloads(self) -> None:
        """Start the tasks' background threads, and schedule each workload's first requests."""
        for server in self.topology.servers.values():
            if server.work.background_threads or server.work.background_cpu:
                self.start_background_threads(server.name)
        for number, (_, load) in enumerate(sorted(self.topology.scenario.load.items())):
            if load.rate is not None:
                self.call(schedule_request_arrival, number, 0)
            else:
                for user in range(load.users or 0):
                    self.call(schedule_closed_loop_user_request, number, user, 0, 0)
                for flow in range(load.flows if load.bulk is not None else 0):
                    self.call(schedule_bulk_flow, number, flow, load.start)

    def start_background_threads(self, task: str) -> None:
        """Start the background threads of a task whose process has just started."""
        server = self.topology.servers[task]
        if cost_ps := round(server.work.background_cpu * BACKGROUND_PERIOD_PS):
            server_id = self.builder.server_ids[task]
            self.call(changes.start_background_cpu, server_id, cost_ps)
        for _ in range(
            server.work.background_threads if self.run.now_ps < self.run.duration_ps else 0
        ):
            self.call(changes.start_background_cpu_load_thread, self.builder.server_ids[task])

    def flush_finished_requests(self) -> None:
        """Add the buffered finished requests to the run's statistics, and empty the buffer."""
        self.topology.request_stats.add(
            view_table_rows_as_numpy(
                self.cells, self.run.finished_requests, 0, self.run.finished_request_count
            )
        )
        self.run.finished_request_count = 0
        self.flush_failed_requests()

    def flush_failed_requests(self) -> None:
        """Count the buffered failed requests by cause, and empty the buffer."""
        if count := self.run.failed_request_count:
            rows = view_table_rows_as_numpy(self.cells, self.run.failed_requests, 0, count)
            self.failures.add(self.run, rows)
            self.run.failed_request_count = 0

    def _run_event_batch(self, until_ps: int) -> int:
        """Call the event loop once, in view of the watchdog, and return its `LoopStatus`."""
        # Unlike `self.run`, this view keeps the array alive if the call replaces it.
        run = RunState.VIEW.from_buffer(self.cells.data)
        self._indexes.clear()

        def read_clock_ps() -> int | None:
            return run.now_ps if run.handled_resource_event_count else None

        watchdog.running_clocks.add(read_clock_ps)
        try:
            return int(self.call(loop.run_events_until, until_ps, EVENTS_BETWEEN_PROGRESS_REPORTS))
        finally:
            watchdog.running_clocks.discard(read_clock_ps)

    def advance(self, until_ps: int, progress: Callable[[int], bool]) -> bool:
        """Run all events before `until_ps`, and return False if the run was stopped early.

        `progress` is called periodically with the simulation time in ps, and returns True to stop.

        Raises:
            StalledSimulationError: Events keep occurring, but the clock stands still.
        """
        now_ps, deadline_s = None, 0.0
        while True:
            status = self._run_event_batch(until_ps)
            if status == LoopStatus.DONE:
                return True
            if self.run.now_ps != now_ps:
                now_ps = self.run.now_ps
                deadline_s = time.thread_time() + watchdog.MAX_STALL_S
            if status == LoopStatus.STALLED or time.thread_time() > deadline_s:
                raise StalledSimulationError(now_ps)
            if status == LoopStatus.NEEDS_PACKET_ROUTES_BUILT:
                self.build_missing_routes()
                continue  # This pause is in the middle of an event.
            if status == LoopStatus.NEEDS_STATISTICS_FLUSH:
                self.flush_finished_requests()
            adopt_optimized_code()
            if progress(self.run.now_ps):
                return False
