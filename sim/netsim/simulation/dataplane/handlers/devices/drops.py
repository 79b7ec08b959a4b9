"""Firewall rules, and the note of a connection's last drop that later explains a failure."""

from netsim.simulation.dataplane.handlers.devices.skb import get_skb_connection
from netsim.simulation.dataplane.tables import ConnectionRow, RunState
from netsim.simulation.dataplane.tables.ids import NodeId, SkbId


def note_connection_drop(
    run: RunState, conn: ConnectionRow, reason: int, place_id: int = 0
) -> None:
    """Remember the `Reason` why a connection lost a packet, in case that ends in a timeout."""
    conn.drop_reason = reason
    conn.drop_place_id = place_id
    conn.dropped_at_ps = run.now_ps


def note_drop(run: RunState, skb_id: SkbId, reason: int, place_id: int) -> None:
    """Call `note_connection_drop` for the connection of a dropped skb."""
    note_connection_drop(run, get_skb_connection(run, run.skbs[skb_id]), reason, place_id)


def is_traffic_blocked(
    run: RunState, sender_id: NodeId, receiver_id: NodeId, traffic_kind: int
) -> bool:
    """Return whether a drop rule matches a `TrafficKind` between two nodes."""
    rules = run.nodes[sender_id].drop_rules_as_sender
    return rules & run.nodes[receiver_id].drop_rules_as_receiver & traffic_kind != 0
