# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""memberlist's failure detector (state.go, probeNode).

Each node pings one member per interval. Without an ack it tries indirect pings and TCP before it
suspects the member. In all functions, `state` is a `MemberlistState` and `node` the probing node.
"""

from __future__ import annotations

import math

from netsim.core.time_units import NEVER_PS
from netsim.network.traffic import LossClass
from netsim.simulation.controlplane.gossip.broadcasts import count_sent_packet
from netsim.simulation.controlplane.gossip.draws import (
    draw_datagram_delivery_success,
    draw_integer_below,
    draw_one_way_delay_ps,
    draw_round_trip_ps,
    draw_uniform,
)
from netsim.simulation.controlplane.gossip.suspicion import (
    send_member_state_message,
    send_packet,
    suspect_member,
)
from netsim.simulation.controlplane.gossip.views import (
    MEMBER_DEAD,
    MEMBER_SUSPECT,
    NO_NODE,
    PICK_FROM_ALIVE_MEMBERS,
    get_belief_about_member,
    pick_random_members,
)
from netsim.simulation.controlplane.network.reachability import (
    can_connect,
    get_delivery_probability,
)


def find_prime_at_least(minimum: int) -> int:
    """Return the smallest prime that is at least `minimum`."""
    candidate = max(2, minimum)
    while any(candidate % factor == 0 for factor in range(2, math.isqrt(candidate) + 1)):
        candidate += 1
    return candidate


def pick_probe_target(state, node):
    """Return the member that a node pings next to check whether it is alive.

    Members are visited in a random order, skipping those that the node considers dead. Returns
    `NO_NODE` if there is no member to ping.

    memberlist shuffles its list for each round. A random offset and stride modulo a prime need no
    memory, and give each pair of members the same distribution of positions as a shuffle (Carter
    and Wegman, JCSS 18, 1979).
    """
    probe = state.nodes[node].probe
    length = state.config.probe_round_length
    rng = state.queues.rng
    for _ in range(2 * length if state.nodes[node].cluster_size > 1 else 0):
        if probe.members_left_in_probe_round == 0:
            probe.probe_order_offset = draw_integer_below(rng, length)
            probe.probe_order_stride = 1 + draw_integer_below(rng, length - 1)
            probe.members_left_in_probe_round = length
        probe.members_left_in_probe_round -= 1
        member = (
            probe.probe_order_offset + probe.members_left_in_probe_round * probe.probe_order_stride
        ) % length
        if (
            member < len(state.nodes)
            and member != node
            and get_belief_about_member(state, node, member).state != MEMBER_DEAD
        ):
            return member
    return NO_NODE


def start_probe(state, node, now_ps):
    """Start a node's next failure detection probe by pinging one member.

    If the reply does not arrive in time, `continue_probe` takes over. The worse the node's own
    Lifeguard health score is, the longer it waits before it suspects the member.
    """
    local = state.nodes[node]
    config = state.config
    probe = local.probe
    interval_ps = config.probe_interval_ps
    sent_ps = max(probe.next_start_ps, now_ps - config.gossip_step_ps)
    probe.next_start_ps += ((now_ps - probe.next_start_ps) // interval_ps + 1) * interval_ps
    target = pick_probe_target(state, node)
    if target == NO_NODE:
        return
    rtt_ps = send_ping(state, node, target, now_ps)
    if rtt_ps <= config.probe_timeout_ps:
        mark_probe_successful(local)
    else:
        probe.target = target
        probe.ack_arrival_ps = sent_ps + rtt_ps if rtt_ps < NEVER_PS else NEVER_PS
        probe.indirect_pings_at_ps = sent_ps + config.probe_timeout_ps
        probe.next_tcp_attempt_ps = NEVER_PS
        probe.deadline_ps = sent_ps + interval_ps * (local.local_health_score + 1)


def send_ping(state, node, target, now_ps):
    """Send a memberlist ping from `node` to `target`, and return the round-trip time (ps).

    Returns `NEVER_PS` if the ping or its reply is lost.

    Both packets also carry queued gossip messages (net.go, sendMsg). If the node suspects the
    target of having failed, the ping carries that suspicion instead, so that the target can refute
    it.
    """
    links = state.links
    rng = state.queues.rng
    ping_ps = (
        draw_one_way_delay_ps(links, rng, node, target)
        if draw_datagram_delivery_success(links, rng, node, target)
        else NEVER_PS
    )
    if get_belief_about_member(state, node, target).state != MEMBER_SUSPECT:
        send_packet(state, node, target, 0, ping_ps, now_ps)
    elif ping_ps < NEVER_PS:
        send_member_state_message(
            state, node, target, state.belief_row_by_member[target], ping_ps, now_ps
        )
    if ping_ps == NEVER_PS:
        return NEVER_PS
    is_acked = draw_datagram_delivery_success(links, rng, target, node)
    rtt_ps = ping_ps + draw_one_way_delay_ps(links, rng, target, node) if is_acked else NEVER_PS
    send_packet(state, target, node, 0, rtt_ps, now_ps)
    return rtt_ps


def mark_probe_successful(local):
    """End a node's current probe as successful, and improve its Lifeguard health score.

    `local` is the node's `MemberlistNodeState`. A lower score means a healthier node.
    """
    local.local_health_score = max(0, local.local_health_score - 1)
    local.probe.target = NO_NODE


def continue_probe(state, node, now_ps):
    """Continue a node's failure detection probe whose first ping got no timely reply.

    The node asks other members to ping the target, and also tries TCP. If nothing succeeds by the
    probe's deadline, the node suspects the target of having failed.
    """
    local = state.nodes[node]
    probe = local.probe
    target = probe.target
    if probe.indirect_pings_at_ps <= now_ps:
        probe.indirect_pings_at_ps, probe.next_tcp_attempt_ps = NEVER_PS, now_ps
        probe.tcp_backoff_ps = state.config.redial_ps
        probe.tcp_succeeded = 0
        send_indirect_pings(state, node, now_ps)
    if probe.ack_arrival_ps <= min(now_ps, probe.deadline_ps):
        mark_probe_successful(local)
        return
    if probe.next_tcp_attempt_ps <= now_ps < probe.deadline_ps:
        probe.tcp_succeeded = try_tcp_ping(state, node, now_ps)
        probe.next_tcp_attempt_ps = (
            NEVER_PS if probe.tcp_succeeded else now_ps + probe.tcp_backoff_ps
        )
        probe.tcp_backoff_ps *= 2
    if probe.deadline_ps > now_ps:
        return
    if probe.tcp_succeeded:
        mark_probe_successful(local)
    else:
        local.local_health_score = min(
            state.config.awareness_max - 1, local.local_health_score + probe.missing_nack_count
        )
        probe.target = NO_NODE
        incarnation = get_belief_about_member(state, node, target).incarnation
        suspect_member(state, node, target, incarnation, node, probe.deadline_ps)


def draw_round_trip_success(state, src, dst):
    """Draw whether a datagram and its reply both arrive."""
    links = state.links
    rng = state.queues.rng
    return draw_datagram_delivery_success(links, rng, src, dst) and draw_datagram_delivery_success(
        links, rng, dst, src
    )


def send_indirect_pings(state, node, now_ps):
    """Ask a few other members to ping the target of a node's unanswered probe.

    Each of them should send a negative acknowledgment (nack) if the target does not reply. Nacks
    that do not arrive in time are counted, because they suggest that the probing node itself is at
    fault (Lifeguard). Having no member to ask counts as one missing nack.
    """
    probe = state.nodes[node].probe
    config = state.config
    links = state.links
    rng = state.queues.rng
    count = pick_random_members(
        state, rng, node, PICK_FROM_ALIVE_MEMBERS, config.indirect_checks, now_ps
    )
    probe.missing_nack_count = int(count == 0)
    if count > 0:
        count_sent_packet(state.queues, node, config.ping_bytes, 0)
    for index in range(count):
        relay = state.randomly_picked_members[index]
        count_sent_packet(state.queues, relay, config.ping_bytes, 0)
        relay_responds = draw_round_trip_success(state, node, relay)
        reply_ps = now_ps + draw_round_trip_ps(links, rng, node, relay)
        if not relay_responds or reply_ps + config.probe_timeout_ps > probe.deadline_ps:
            probe.missing_nack_count += 1
        if relay_responds and draw_round_trip_success(state, relay, probe.target):
            probe.ack_arrival_ps = min(
                probe.ack_arrival_ps, reply_ps + draw_round_trip_ps(links, rng, relay, probe.target)
            )


def try_tcp_ping(state, node, now_ps):
    """Decide at random whether a node's fallback ping over TCP reaches the member it is probing.

    The TCP handshake and the ping must both complete before the probe's deadline.
    """
    probe = state.nodes[node].probe
    links = state.links
    target = probe.target
    if not can_connect(links, node, target):
        return False
    connected_ps = now_ps + draw_round_trip_ps(links, state.queues.rng, node, target)
    if connected_ps + draw_round_trip_ps(links, state.queues.rng, node, target) > probe.deadline_ps:
        return False
    port = abs(now_ps)  # Each ping has a new connection.
    success = get_delivery_probability(links, node, target, port, LossClass.GOSSIP_TCP)
    success *= get_delivery_probability(links, target, node, port, LossClass.GOSSIP_TCP)
    return draw_uniform(state.queues.rng) < success * success
