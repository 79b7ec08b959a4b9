"""Closes an idle pooled connection on time if it takes up a place at its server.

Other connections need no timer: they are closed when their pool next looks at them.
"""

from netsim.core.client_timing import has_idle_timeout_expired
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.handlers.application.connections import close_gracefully
from netsim.simulation.dataplane.handlers.devices.routing import get_connection_routes
from netsim.simulation.dataplane.handlers.engine.primitives import (
    release_connection,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.handlers.transport.listener import has_connection_limit
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import ClientId, ConnectionId, Ps, SlotId

#: A tiny timeout must not poll a connection that is in use more often than this.
MIN_RECHECK_PS = PS_PER_S // 100


def has_idled_out(run: RunState, client_id: ClientId, conn_id: ConnectionId) -> bool:
    """Return whether a connection has been unused for longer than its client's pool allows."""
    idle_ps = run.now_ps - run.connections[conn_id].last_used_ps
    return has_idle_timeout_expired(run.clients[client_id].pool.idle_timeout_ps, idle_ps)


def start_idle_timer(run: RunState, client_id: ClientId, slot_id: SlotId) -> None:
    """Watch the new connection of a slot until it closes, if it needs a timer."""
    pool = run.clients[client_id].pool
    slot = run.pool_slots[slot_id]
    conn_id = slot.connection_id
    # A pool replaces the connections that it keeps as a minimum, so their places stay taken.
    if pool.idle_timeout_ps < 0 or slot.number <= pool.min_connections or conn_id == NULL_ROW_INDEX:
        return
    if has_connection_limit(run, get_connection_routes(run, conn_id)):
        set_idle_timer(run, conn_id, run.connections[conn_id].last_used_ps + pool.idle_timeout_ps)


def set_idle_timer(run: RunState, conn_id: ConnectionId, after_ps: Ps) -> None:
    """Look at a connection again just after a given time, if the run lasts that long."""
    conn = run.connections[conn_id]
    at_ps = max(run.now_ps, after_ps) + 1
    if at_ps < run.duration_ps:
        conn.reference_count += 1
        operation = Event.handle_idle_timer(conn_id)
        schedule_event(run, at_ps, SimultaneousEventPriority.TIMEOUT, conn.entity_key, operation)


@event()
def handle_idle_timer(run: RunState, conn_id: ConnectionId) -> None:
    """Close a connection that has stayed idle, or wait on if it has been used meanwhile."""
    conn = run.connections[conn_id]
    if not conn.is_closed and not conn.app.session_number:
        timeout_ps = run.clients[conn.app.client_id].pool.idle_timeout_ps
        if conn.app.attempt_id != NULL_ROW_INDEX:
            set_idle_timer(run, conn_id, run.now_ps + max(timeout_ps, MIN_RECHECK_PS))
        elif has_idled_out(run, conn.app.client_id, conn_id):
            close_gracefully(run, conn_id)
        else:
            set_idle_timer(run, conn_id, conn.last_used_ps + timeout_ps)
    release_connection(run, conn_id)
