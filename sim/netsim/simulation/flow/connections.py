"""Opens the connections of bulk transfers on the data plane, without sending their data.

Running the data plane's own handshake ensures that the flow engine picks the same backends,
ingress nodes and receive queues as the other engines.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from netsim.core.jit.interpreted import Interpreter
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers.application.workloads import bulk
from netsim.simulation.dataplane.handlers.transport import tcp_send
from netsim.simulation.dataplane.setup.connection_routes import ConnectionRoutes
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, StreamId
from netsim.simulation.dataplane.tables.tcp import TcpStream

#: A data plane handler. Its first argument is the simulation state.
DataPlaneEventHandler = Callable[..., None]


@dataclass(slots=True)
class BulkFlow:
    """One TCP connection of a bulk transfer.

    Attributes:
        workload: Name of the workload.
        index_in_workload: Position among the flows of the workload.
        size_bytes: Amount of data to send.
        requested_at_ps: Time at which the client starts to connect.
        handshake_end_ps: Time at which the connection opened or failed, or -1 if it did neither.
        failure_outcome: The `RequestOutcome` of a connection that failed to open.
        routes: Routes of the data and of the ACKs. None if the connection did not open.
        flow_hash: Hash that selects receive queues and ECMP paths.
        sender_node: Node of the sending task. None for an external client.
        sender_task: Name of the sending task. None for an external client.
        receiver_node: Node of the receiving task. None for an external server.
        receiver_task: Name of the receiving task. None for an external server.
    """

    workload: str
    index_in_workload: int
    size_bytes: int
    requested_at_ps: int
    handshake_end_ps: int = -1
    failure_outcome: int | None = None
    routes: ConnectionRoutes | None = None
    flow_hash: int = 0
    sender_node: str | None = None
    sender_task: str | None = None
    receiver_node: str | None = None
    receiver_task: str | None = None


class BulkConnectionOpener:
    """Opens the TCP connections of bulk transfers and records their routes, but sends no data.

    Attributes:
        plane: The data plane. Advance it to open the connections.
        flows: All flows, by workload name and flow index.
    """

    def __init__(self, world: Topology) -> None:
        self._world = world
        hooks = {
            tcp_send.send_written_data: self._wrap_to_record_bulk_routes,
            bulk.finish_bulk_flow: self._wrap_to_record_connect_failures,
        }
        self.plane = DataPlane(world, None, Interpreter(hooks))
        self._builder = self.plane.memory.builder
        self._task_names = {row: name for name, row in self._builder.server_ids.items()}
        self._workloads = sorted(world.scenario.load)
        self._routes_by_row: dict[int, ConnectionRoutes] = {}
        self.flows: dict[tuple[str, int], BulkFlow] = {}
        for name in self._workloads:
            load = world.scenario.load[name]
            size_bytes, remainder = divmod(load.bulk or 0, load.flows)
            for index in range(load.flows if self._builder.workload_sources.clients[name] else 0):
                flow = BulkFlow(name, index, size_bytes + (index < remainder), load.start)
                self.flows[name, index] = flow

    def _find_flow(self, run: RunState, attempt_id: AttemptId) -> BulkFlow:
        """Return the bulk flow that a connection attempt in the data plane belongs to."""
        attempt = run.attempts[attempt_id]
        index = run.requests[attempt.request_id].sequence_number
        return self.flows[self._workloads[attempt.workload_id], index]

    def _wrap_to_record_bulk_routes(
        self, send_written_data: DataPlaneEventHandler
    ) -> DataPlaneEventHandler:
        """Return a data plane handler that records a bulk transfer's route instead of sending it.

        All other transfers, such as handshakes, are passed on to `send_written_data`.
        """

        def start_or_record(run: RunState, stream_id: StreamId) -> None:
            stream = run.tcp_streams[stream_id]
            if stream.is_bulk:
                self._copy_endpoints_and_routes_to_flow(run, stream)
            else:
                send_written_data(run, stream_id)

        return start_or_record

    def _wrap_to_record_connect_failures(
        self, end_flow: DataPlaneEventHandler
    ) -> DataPlaneEventHandler:
        """Return a version of the data plane handler `end_flow` that also records failed connects.

        No data is sent here, so a bulk flow ends only if its connection could not be opened. The
        wrapper saves the time and the kind of that failure.
        """

        def record_and_end(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
            if not run.attempts[attempt_id].is_finished:
                flow = self._find_flow(run, attempt_id)
                flow.failure_outcome = int(outcome)
                flow.handshake_end_ps = run.now_ps
            end_flow(run, attempt_id, outcome)

        return record_and_end

    def _copy_endpoints_and_routes_to_flow(self, run: RunState, stream: TcpStream) -> None:
        """Save the sender, receiver and packet routes of a bulk transfer's new connection."""
        transfer = run.transfers[stream.transfers.head]
        flow = self._find_flow(run, AttemptId(transfer.owner_id))
        connection = run.connections[stream.connection_id]
        client, network = self._builder.client_and_network_by_reach[connection.reach_id]
        if connection.connection_routes_id not in self._routes_by_row:
            reach = client.get_reachability(network)
            server_id = run.connection_routes_table[connection.connection_routes_id].server_id
            backend = self._task_names.get(server_id, reach.candidates[connection.backend_index])
            ingress_node = (
                reach.entry_nodes[connection.ingress_node_index] if reach.entry_nodes else None
            )
            self._routes_by_row[connection.connection_routes_id] = ConnectionRoutes(
                self._world.model, reach, client.source, backend, ingress_node
            )
        flow.routes = self._routes_by_row[connection.connection_routes_id]
        flow.flow_hash = connection.flow_hash
        flow.handshake_end_ps = run.now_ps
        if transfer.writer_thread_id >= 0:
            flow.sender_node = client.node
            flow.sender_task = client.source
        if connection.server_id >= 0:
            flow.receiver_task = self._task_names[connection.server_id]
            flow.receiver_node = self._world.servers[flow.receiver_task].node
