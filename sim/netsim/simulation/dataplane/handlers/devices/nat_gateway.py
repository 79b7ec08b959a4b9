"""The NAT gateway between the nodes and the internet, which tracks TCP connections a second time.

Its ports for one destination are counted like the entries of a namespace, so any free port is
found. A connection has its own conntrack record there, with the gateway's timeouts.
"""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack import layout, timers
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.namespaces import add_conntrack_entries
from netsim.network.linux.conntrack.steps import expire_entries
from netsim.simulation.dataplane.handlers.devices.drops import note_connection_drop
from netsim.simulation.dataplane.tables import ConnectionRow, RunState
from netsim.simulation.dataplane.tables.failures import Reason


def get_flow_id(run: RunState, conn: ConnectionRow) -> int:
    """Return the gateway's record of an open connection, or 0 if it has none."""
    if not run.outside.has_nat_gateway or conn.flow_id < 0:
        return 0
    tables = layout.conntrack_state_at(run.conntrack_tables_address)
    return layout.tracked_flow_at(tables, conn.flow_id).gateway_flow_id


def take_port(run: RunState, conn: ConnectionRow) -> bool:
    """Give a SYN a port, if it passes the gateway and has none yet. Return False to drop it."""
    routes = run.connection_routes_table[conn.connection_routes_id]
    if not run.outside.has_nat_gateway or routes.server_id >= 0 or get_flow_id(run, conn):
        return True
    index = (routes.external_host_id + 1) * run.nodes.rows + run.reaches[conn.reach_id].node_id
    ports_id = run.int_lists[run.outside.gateway_ports_offset + index]
    if not ports_id:
        return True
    tables = layout.conntrack_state_at(run.conntrack_tables_address)
    expire_entries(tables, run.now_ps)
    ports = layout.namespace_at(tables, ports_id)
    if ports.count >= ports.max_entries:
        conn.last_conntrack_verdict = layout.RESULT_NO_NAT_PORT
        note_connection_drop(run, conn, Reason.NO_GATEWAY_PORT)
        return False
    flow_id = layout.tracked_flow_at(tables, conn.flow_id).gateway_flow_id = allocate_record(tables)
    flow = layout.tracked_flow_at(tables, flow_id)
    init_row(
        flow,
        state=layout.STATE_ESTABLISHED_NO_TIMEOUT,
        closed_by=layout.NOT_CLOSED,
        dest_id=NULL_ROW_INDEX,
        namespaces=tables.empty_namespace_list_offset,
        client_namespace_id=ports_id,
    )
    add_conntrack_entries(tables, flow)
    return True


def restart_idle_timer(run: RunState, conn: ConnectionRow) -> None:
    """Start a connection's idle timeout anew, unless its client sends TCP keepalives in time."""
    tables = layout.conntrack_state_at(run.conntrack_tables_address)
    state = layout.STATE_GATEWAY_OPEN
    task_id = run.reaches[conn.reach_id].server_id
    if layout.flow_expiry_queue_at(tables, state).timeout_ps and (
        task_id == NULL_ROW_INDEX or not run.servers[task_id].refreshes_gateway_entries
    ):
        timers.move_flow_to_inactive_state(tables, get_flow_id(run, conn), state, run.now_ps)


def is_forgotten(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether a connection has been idle for too long. Its port is then free."""
    tables = layout.conntrack_state_at(run.conntrack_tables_address)
    expire_entries(tables, run.now_ps)
    return layout.tracked_flow_at(tables, get_flow_id(run, conn)).state == layout.STATE_UNTRACKED


def pass_segment(run: RunState, conn: ConnectionRow) -> bool:
    """Return whether the gateway forwards a segment of a connection that it has given a port."""
    if is_forgotten(run, conn):
        note_connection_drop(run, conn, Reason.GATEWAY_IDLE)
        return False
    restart_idle_timer(run, conn)
    return True


def release_port(run: RunState, conn: ConnectionRow) -> None:
    """Free the port of a closing connection once the gateway's reuse delay has passed."""
    tables = layout.conntrack_state_at(run.conntrack_tables_address)
    flow_id = get_flow_id(run, conn)
    is_free = is_forgotten(run, conn)
    layout.tracked_flow_at(tables, flow_id).closed_by = layout.CLOSED_WITHOUT_TIME_WAIT
    if is_free:
        timers.remove_all_flow_entries(tables, flow_id)
    else:
        timers.move_flow_to_inactive_state(tables, flow_id, layout.STATE_GATEWAY_CLOSED, run.now_ps)
