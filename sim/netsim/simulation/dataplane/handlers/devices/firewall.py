"""The provider's firewall, which forgets the idle connections of a node to external hosts."""

from netsim.simulation.dataplane.tables import NEVER, ConnectionRow, RunState


def has_forgotten(run: RunState, conn: ConnectionRow, *, is_inbound: bool) -> bool:
    """Return whether a segment is dropped, because its connection has been silent for too long."""
    timeout_ps = run.reaches[conn.reach_id].firewall_idle_ps
    if timeout_ps == NEVER or (run.reaches[conn.reach_id].firewall_reopens and not is_inbound):
        return False
    last_ps = max(conn.client_socket.last_received_ps, conn.server_socket.last_received_ps)
    if last_ps == -NEVER:
        last_ps = conn.handshake.syn_sent_at_ps
    return run.now_ps - last_ps > timeout_ps
