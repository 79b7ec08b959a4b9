# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Two members exchange all that they know, over TCP: each node now and then with one that it holds for alive, and once a second it tries one that it holds for
dead (MB networkdb/cluster.go reconnectNode), unless it still waits for the last one."""

from __future__ import annotations

from netsim.simulation.controlplane.gossip.draws import random
from netsim.simulation.controlplane.gossip.suspicion import refute, revive, suspect
from netsim.simulation.controlplane.gossip.views import (
    ALIVE,
    DEAD,
    FAR,
    LIVING,
    NOBODY,
    any_dead,
    any_member,
    belief,
)
from netsim.simulation.controlplane.reachability import both, round_trip

#: Stages of a connection: it is tried again; what was sent is under way; who has joined a dead member tells the others so, before it asks for its rows.
DIALLING, STREAMING, ANNOUNCING = range(3)


def begin(gossip, node, now):
    """The connections that are due in a node's tick."""
    own, rules = gossip.members[node], gossip.rules
    if own.join.next_ps <= now and own.join.due_ps == FAR:
        own.join.next_ps = now + rules.reconnect_ps
        dial(own.join, any_dead(gossip, node), now, now + rules.unreachable_ps)
    if own.push.next_ps <= now:
        own.push.next_ps = now + rules.push_ps
        peer = any_member(gossip, gossip.queues.draws, node, LIVING, 0, now)
        dial(own.push, peer, now, now + rules.stream_timeout_ps)


def dial(connection, peer, now, until_ps):
    """A connection begins, if there is somebody."""
    if peer != NOBODY:
        connection.peer, connection.stage, connection.waited_ps = peer, DIALLING, 0
        connection.due_ps, connection.until_ps = now, until_ps


def go_on(gossip, node, connection, joins, now):
    """A connection is due. The exchange is two round trips after a SYN gets through, if both live then and TCP has not been given up."""
    rules, peer = gossip.rules, connection.peer
    connection.due_ps = FAR
    if not both(gossip.links, node, peer):
        if connection.stage == DIALLING:
            redial(gossip, node, connection, now)
        return
    takes_ps = 2 * round_trip(gossip.links, node, peer)
    if connection.stage == ANNOUNCING:
        gossip.members[node].synced = peer
    elif connection.stage == STREAMING or takes_ps <= rules.gossip_step_ps:
        exchange(gossip, node, peer, now)
        if joins:
            times = gossip.transmissions[gossip.members[node].cluster_size]
            ticks = times / rules.gossip_nodes + random(gossip.queues.draws)
            connection.stage, connection.due_ps = ANNOUNCING, now + int(ticks * rules.gossip_ps)
    elif takes_ps <= rules.stream_timeout_ps:
        connection.stage, connection.due_ps = STREAMING, now + takes_ps


def redial(gossip, node, connection, now):
    """A connection is tried again, until it is given up: first by repeated SYNs, after twice as long each time, and when ARP has forgotten who is meant, as soon
    as that is found again, which is asked once a second."""
    forgotten = (
        now >= belief(gossip, node, connection.peer).suspected_ps + gossip.rules.neighbour_ps
    )
    wait_ps = (
        gossip.rules.redial_ps
        if forgotten or connection.waited_ps == 0
        else 2 * connection.waited_ps
    )
    if gossip.links.live[node] and now + wait_ps <= connection.until_ps:
        connection.due_ps, connection.waited_ps = now + wait_ps, wait_ps


def exchange(gossip, a, b, now):
    """Both take over what the other knows."""
    merge(gossip, a, b, now)
    merge(gossip, b, a, now)


def merge(gossip, node, peer, now):
    """Whom a peer knows to be alive, with a newer incarnation, is alive for the node; whom it suspects or holds for dead becomes a suspect (ML state.go mergeState).
    The node learns who is on the networks, too, but not of whom it holds for dead."""
    for slot in range(1, gossip.queues.counts.messages):
        member, held, told = (
            gossip.subject[slot],
            gossip.beliefs[slot, node],
            gossip.beliefs[slot, peer],
        )
        if member == node:
            if told.state != ALIVE:
                refute(gossip, node, told.incarnation)
        elif told.state == ALIVE and held.state != ALIVE:
            revive(gossip, node, member, told.incarnation)
        elif told.state != ALIVE and held.state == ALIVE and told.incarnation >= held.incarnation:
            suspect(gossip, node, member, held.incarnation, node, now)
        if not told.forgotten and held.state != DEAD:
            held.forgotten = 0


def under_way(gossip, node, connection):
    """Whether a connection will come to something."""
    if connection.due_ps == FAR:
        return False
    return connection.stage != DIALLING or both(gossip.links, node, connection.peer)
