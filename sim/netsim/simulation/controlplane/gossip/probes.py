# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""memberlist's probes: each node asks one other a second whether it lives, in all ways that it has before it suspects it (ML state.go probeNode)."""

from __future__ import annotations

import math

from netsim.simulation.controlplane.gossip.broadcasts import count_sent
from netsim.simulation.controlplane.gossip.draws import arrives, below, random
from netsim.simulation.controlplane.gossip.suspicion import send, suspect, tell
from netsim.simulation.controlplane.gossip.views import (
    DEAD,
    FAR,
    LIVING,
    NOBODY,
    SUSPECT,
    belief,
    choose,
)
from netsim.simulation.controlplane.reachability import both, delay, kept, round_trip


def round_length(members: int) -> int:
    """The least prime that is no less than so many."""
    length = max(2, members)
    while any(length % factor == 0 for factor in range(2, math.isqrt(length) + 1)):
        length += 1
    return length


def next_member(gossip, node):
    """Whom a node probes next: each one once in a round, but not the dead; `NOBODY` if there is none.

    memberlist shuffles its list for each round. Here the order is a random start and stride through a prime number of places, so that it needs no memory; any two
    members are as likely at any two places as in a shuffled list (Carter and Wegman, JCSS 18, 1979).
    """
    probe, length, draws = (
        gossip.members[node].probe,
        gossip.rules.round_length,
        gossip.queues.draws,
    )
    for _ in range(2 * length if gossip.members[node].cluster_size > 1 else 0):
        if probe.left == 0:
            probe.first, probe.stride, probe.left = (
                below(draws, length),
                1 + below(draws, length - 1),
                length,
            )
        probe.left -= 1
        member = (probe.first + probe.left * probe.stride) % length
        if (
            member < len(gossip.slot)
            and member != node
            and belief(gossip, node, member).state != DEAD
        ):
            return member
    return NOBODY


def begin(gossip, node, now):
    """A node pings the next member, at some time since its last tick; ticks that passed while a probe took longer are skipped. Without an answer in time it has
    until the probe's end, which is later the worse its own health seems."""
    own, rules = gossip.members[node], gossip.rules
    probe = own.probe
    sent_ps = max(probe.next_ps, now - rules.gossip_step_ps)
    probe.next_ps += ((now - probe.next_ps) // rules.probe_ps + 1) * rules.probe_ps
    member = next_member(gossip, node)
    if member == NOBODY:
        return
    took_ps = ping(gossip, node, member, now)
    if took_ps <= rules.probe_timeout_ps:
        well(own)
    else:
        probe.asked, probe.answered_ps = member, sent_ps + took_ps if took_ps < FAR else FAR
        probe.relays_ps, probe.connects_ps = sent_ps + rules.probe_timeout_ps, FAR
        probe.decided_ps = sent_ps + rules.probe_ps * (own.score + 1)


def ping(gossip, node, member, now):
    """How long it takes until a ping is answered (ps), or `FAR`. Both take along what their senders spread (ML net.go sendMsg); a ping to a suspect says that it
    is one, so that it can refute."""
    links, draws = gossip.links, gossip.queues.draws
    there_ps = delay(links, node, member) if arrives(links, draws, node, member) else FAR
    if belief(gossip, node, member).state != SUSPECT:
        send(gossip, node, member, 0, there_ps, now)
    elif there_ps < FAR:
        tell(gossip, node, member, gossip.slot[member], there_ps, now)
    if there_ps == FAR:
        return FAR
    took_ps = there_ps + delay(links, member, node) if arrives(links, draws, member, node) else FAR
    send(gossip, member, node, 0, took_ps, now)
    return took_ps


def well(own):
    """An answer by whatever way says that who asked is well."""
    own.score, own.probe.asked = max(0, own.score - 1), NOBODY


def pursue(gossip, node, now):
    """A probe whose ping was not answered: through others, by TCP as long as there is time, and then its end."""
    own = gossip.members[node]
    probe, member = own.probe, own.probe.asked
    if probe.relays_ps <= now:
        probe.relays_ps, probe.connects_ps, probe.connects_in_ps, probe.reached = (
            FAR,
            now,
            gossip.rules.redial_ps,
            0,
        )
        ask_others(gossip, node, now)
    if probe.answered_ps <= min(now, probe.decided_ps):
        well(own)
        return
    if probe.connects_ps <= now < probe.decided_ps:
        probe.reached = by_tcp(gossip, node, now)
        probe.connects_ps = FAR if probe.reached else now + probe.connects_in_ps
        probe.connects_in_ps *= 2
    if probe.decided_ps > now:
        return
    if probe.reached:
        well(own)
    else:
        own.score, probe.asked = (
            min(gossip.rules.awareness_most - 1, own.score + probe.missing_nacks),
            NOBODY,
        )
        suspect(
            gossip, node, member, belief(gossip, node, member).incarnation, node, probe.decided_ps
        )


def answered(gossip, a, b):
    """Whether a datagram and its answer get through."""
    links, draws = gossip.links, gossip.queues.draws
    return arrives(links, draws, a, b) and arrives(links, draws, b, a)


def ask_others(gossip, node, now):
    """Three others are asked to ping: an answer may come by them, and if none does, how ill the asker must be is how many of their nacks are missing in the end,
    or one if nobody could be asked."""
    probe, rules = gossip.members[node].probe, gossip.rules
    count = choose(gossip, gossip.queues.draws, node, LIVING, rules.indirect_checks, now)
    probe.missing_nacks = int(count == 0)
    if count > 0:
        count_sent(gossip.queues, node, rules.ping_bytes, 0)
    for place in range(count):
        other = gossip.chosen[place]
        count_sent(gossip.queues, other, rules.ping_bytes, 0)
        there, back_ps = answered(gossip, node, other), now + round_trip(gossip.links, node, other)
        if not there or back_ps + rules.probe_timeout_ps > probe.decided_ps:
            probe.missing_nacks += 1
        if there and answered(gossip, other, probe.asked):
            probe.answered_ps = min(
                probe.answered_ps, back_ps + round_trip(gossip.links, other, probe.asked)
            )


def by_tcp(gossip, node, now):
    """Whether a SYN, its answer, the ping and its answer get through in time."""
    probe, links = gossip.members[node].probe, gossip.links
    if (
        not both(links, node, probe.asked)
        or now + 2 * round_trip(links, node, probe.asked) > probe.decided_ps
    ):
        return False
    share = kept(links, node, probe.asked) * kept(links, probe.asked, node)
    return random(gossip.queues.draws) < share * share
