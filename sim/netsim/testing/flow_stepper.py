"""Runs the compiled conntrack and IPVS steps one at a time from Python."""

from __future__ import annotations

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.network.linux.conntrack import datagrams, destinations, steps, timers
from netsim.network.linux.conntrack.layout import (
    CLOSED_BY_CLIENT,
    CLOSED_BY_SERVER,
    conntrack_state_at,
)
from netsim.network.linux.conntrack.table import FlowTable
from netsim.network.linux.conntrack.templates import expire_persistence_templates

(
    _STEP_CHOOSE_DESTINATION,
    _STEP_TRACK_CONNECTION,
    _STEP_MATCH_DATAGRAM,
    _STEP_TRACK_DATAGRAM,
    _STEP_ESTABLISH_CONNECTION,
    _STEP_SEND_REQUEST,
    _STEP_REFUSE_CONNECTION,
    _STEP_RESET_CONNECTION,
    _STEP_END_CONNECTION,
    _STEP_EXPIRE_ENTRIES,
) = range(10)


@entry_point
def _begin_connection(
    memory: Int64Array,
    client: int,
    server: int,
    source: int,
    balancer_id: int,
    first_port: int,
    port_count: int,
    now_ps: int,
) -> int:
    return steps.begin_connection(
        conntrack_state_at(memory),
        client,
        server,
        source,
        balancer_id,
        first_port,
        port_count,
        now_ps,
    )


@entry_point
def _run_conntrack_operation(
    memory: Int64Array, step: int, record_id: int, now_ps: int, option: int, nat_port_pool_id: int
) -> int:
    """Run one conntrack or IPVS operation, which the `_STEP_*` constant in `step` selects.

    `record_id` identifies the flow or load balancer to operate on. The meaning of `option` and of
    the result depends on the operation. All operations share this one compiled function, which
    shortens the compilation.
    """
    tables = conntrack_state_at(memory)
    if step == _STEP_CHOOSE_DESTINATION:
        return steps.choose_destination(tables, record_id, now_ps)
    if step == _STEP_TRACK_CONNECTION:
        return steps.create_conntrack_entries_for_syn(
            tables, record_id, option, nat_port_pool_id, now_ps
        )
    if step == _STEP_MATCH_DATAGRAM:
        return datagrams.look_up_and_refresh_udp_flow(tables, record_id, now_ps)
    if step == _STEP_TRACK_DATAGRAM:
        return datagrams.create_udp_flow_entries(
            tables, record_id, option, nat_port_pool_id, now_ps
        )
    if step == _STEP_SEND_REQUEST:
        return 1 if steps.send_request_on_connection(tables, record_id, now_ps) else 0
    if step == _STEP_ESTABLISH_CONNECTION:
        timers.establish_connection(tables, record_id, now_ps)
    elif step == _STEP_REFUSE_CONNECTION:
        timers.refuse_connection(tables, record_id, now_ps)
    elif step == _STEP_RESET_CONNECTION:
        timers.reset_connection(tables, record_id, now_ps)
    elif step == _STEP_END_CONNECTION:
        steps.end_connection(tables, record_id, now_ps, option)
    else:
        steps.expire_entries(tables, now_ps)
        if record_id >= 0:
            destinations.apply_due_destination_changes(tables, record_id, now_ps)
            expire_persistence_templates(tables, record_id, now_ps)
    return 0


class ConntrackTestHarness(FlowTable):
    """Conntrack and IPVS state whose operations a test can run one at a time from Python."""

    def _step(
        self, step: int, record_id: int, now_ps: int, option: int = 0, nat_port_pool_id: int = 0
    ) -> int:
        """Run the conntrack or IPVS operation that the `_STEP_*` constant in `step` selects.

        See `_run_conntrack_operation` for the other arguments and the result.
        """
        return int(
            _run_conntrack_operation(self.memory, step, record_id, now_ps, option, nat_port_pool_id)
        )

    def begin_connection(
        self,
        client: int,
        server: int,
        source: int,
        balancer_id: int,
        ports: tuple[int, int],
        now_ps: int,
    ) -> int:
        """Start a connection from a client to a server, and return the ID of its flow record.

        Args:
            client: A number that identifies the client.
            server: A number that identifies the server.
            source: The client's IPv4 address as an integer.
            balancer_id: The IPVS load balancer that will choose the backend, or -1 for none.
            ports: The client's first ephemeral port and the number of such ports.
            now_ps: The current time.

        Returns:
            The flow ID, or the negative code `RESULT_NO_EPHEMERAL_PORT` if no port is free.
        """
        self.reserve_records(8)
        return int(
            _begin_connection(self.memory, client, server, source, balancer_id, *ports, now_ps)
        )

    def choose_destination(self, flow_id: int, now_ps: int) -> int:
        """Let IPVS choose the backend for a SYN. Return its number or a negative error code."""
        self.reserve_records(1)
        return self._step(_STEP_CHOOSE_DESTINATION, flow_id, now_ps)

    def track_connection(
        self, flow_id: int, namespaces: int, nat_port_pool_id: int, now_ps: int
    ) -> int:
        """Create the conntrack entries for a connection's SYN.

        Args:
            flow_id: The connection, from `begin_connection`.
            namespaces: The network namespaces that the SYN passes, as returned by
                `get_or_store_namespace_id_list`.
            nat_port_pool_id: The ID of the set of flows that must have distinct NAT source ports,
                or 0 without NAT.
            now_ps: The current time.

        Returns:
            `RESULT_ACCEPTED`, `RESULT_TABLE_FULL` or `RESULT_NO_NAT_PORT`.
        """
        return self._step(_STEP_TRACK_CONNECTION, flow_id, now_ps, namespaces, nat_port_pool_id)

    def look_up_udp_flow(self, flow_id: int, now_ps: int) -> int:
        """Look up the conntrack and IPVS entries for a UDP datagram, and restart their timeouts.

        Returns:
            `RESULT_ACCEPTED` if the entries exist, `RESULT_NO_CONNTRACK_ENTRY` if they must be
            created, or `RESULT_DESTINATION_REMOVED` if the datagram is dropped because its backend
            was removed.
        """
        return self._step(_STEP_MATCH_DATAGRAM, flow_id, now_ps)

    def track_datagram(
        self, flow_id: int, namespaces: int, nat_port_pool_id: int, now_ps: int
    ) -> int:
        """Create the conntrack and IPVS entries for the first datagram of a UDP flow.

        The arguments and the result codes are the same as for `track_connection`.
        """
        return self._step(_STEP_TRACK_DATAGRAM, flow_id, now_ps, namespaces, nat_port_pool_id)

    def establish_connection(self, flow_id: int, now_ps: int) -> None:
        """Mark a tracked connection as established, as when its TCP handshake completes."""
        self._step(_STEP_ESTABLISH_CONNECTION, flow_id, now_ps)

    def send_request_through_ipvs(self, flow_id: int, now_ps: int) -> bool:
        """Send a request on a connection, and return whether IPVS still knows the connection."""
        return bool(self._step(_STEP_SEND_REQUEST, flow_id, now_ps))

    def refuse_connection(self, flow_id: int, now_ps: int) -> None:
        """Update conntrack and IPVS as when the server answers a connection's SYN with a reset."""
        self._step(_STEP_REFUSE_CONNECTION, flow_id, now_ps)

    def reset_connection(self, flow_id: int, now_ps: int) -> None:
        """Update conntrack and IPVS as when an open connection is reset (TCP RST)."""
        self._step(_STEP_RESET_CONNECTION, flow_id, now_ps)

    def end_connection(self, flow_id: int, now_ps: int, *, by_server: bool = False) -> None:
        """Close a connection. If the server closes first, the client's port is free at once."""
        self._step(
            _STEP_END_CONNECTION,
            flow_id,
            now_ps,
            CLOSED_BY_SERVER if by_server else CLOSED_BY_CLIENT,
        )

    def expire_entries(self, now_ps: int, balancer_id: int = -1) -> None:
        """Remove the conntrack and IPVS entries that have timed out by `now_ps`.

        If `balancer_id` is given, also apply that load balancer's backend changes that are due, and
        remove its expired persistence templates.
        """
        self._step(_STEP_EXPIRE_ENTRIES, balancer_id, now_ps)
