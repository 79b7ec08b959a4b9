"""Messages of the control plane between nodes, as Python sends them (`netsim.simulation.dataplane.control_messages`)."""

from netsim.core.jit.compiled import entry
from netsim.simulation.dataplane.handlers.attempt import new_attempt
from netsim.simulation.dataplane.handlers.loop import no_room
from netsim.simulation.dataplane.handlers.opcodes import Content, Peer
from netsim.simulation.dataplane.handlers.primitives import release_transfer
from netsim.simulation.dataplane.handlers.requests import message_ended
from netsim.simulation.dataplane.handlers.tcp_send import (
    measured,
    new_connection,
    new_transfer,
    start_transfer,
)
from netsim.simulation.dataplane.tables import NEVER


@entry
def lose_messages(run, node):
    """A node has lost power: what it sends is lost, and it will not know of what is on its way to it."""
    for conn_id in range(run.connections.rows):
        conn = run.connections[conn_id]
        if conn.refs > 0 and not conn.closed:
            if conn.source == node:
                message_ended(run, conn.attempt, NEVER)
            elif conn.target == node:
                conn.peer = Peer.RESET


@entry
def begin_message(run, ways_id, src, dst, flow, key, srtt, size, number, watched, room, max_ended):
    """A control message leaves over its daemons' connection. False: make room, then again."""
    if no_room(run, room, max_ended):
        return False
    attempt_id = new_attempt(run, -1, -1, key)
    conn_id = new_connection(run, attempt_id, ways_id, flow, 0)
    attempt, conn = run.attempts[attempt_id], run.connections[conn_id]
    attempt.number, attempt.watched = number, watched
    conn.source, conn.target = src, dst
    measured(conn, srtt)
    transfer_id = new_transfer(run, conn_id, 0, size, key, Content.MESSAGE, attempt_id)
    run.transfers[transfer_id].refs += 1
    start_transfer(run, transfer_id)
    release_transfer(run, transfer_id)
    return True
