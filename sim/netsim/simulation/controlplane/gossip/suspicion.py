# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""What a node makes of what it hears of a member: suspicion, death, and refutation (ML state.go suspectNode, deadNode, aliveNode).

What is new to it, it sends on. Its queue has one message about a member at most, the latest (ML broadcast.go Invalidates), so that says what it believes.
"""

from __future__ import annotations

import math

import numpy as np

from netsim.core.arrays import Ints
from netsim.simulation.controlplane.gossip.broadcasts import count_sent, enqueue, fill, postpone
from netsim.simulation.controlplane.gossip.views import (
    ALIVE,
    BURIED,
    DEAD,
    FAR,
    SUSPECT,
    UNBURIED,
    belief,
    enrol,
)

#: `Belief.accusers` has the last three, each in so many bits, the latest lowest: no more are needed before a suspicion is as short as it gets.
ACCUSER_BITS = 20
ACCUSER, TWO_ACCUSERS = (1 << ACCUSER_BITS) - 1, (1 << 2 * ACCUSER_BITS) - 1


def suspicion_ps(table_min: int, most: int, members: int, probe_ps: int) -> tuple[int, int]:
    """Shortest and longest time from suspicion to death: multiplier x max(1, log10 n) probe intervals."""
    least = round(table_min * max(1.0, math.log10(max(1, members))) * probe_ps)
    return least, least * most


def suspicion_left(least: int, longest: int, confirmations: int, wanted: int) -> int:
    """The timeout after so many independent confirmations (memberlist suspicion.go remainingSuspicionTime)."""
    if wanted < 1:
        return least
    share = math.log(confirmations + 1.0) / math.log(wanted + 1.0)
    return max(least, round(longest - share * (longest - least)))


def suspicions(multiplier: int, most: int, members: int, probe_ps: int) -> tuple[Ints, Ints]:
    """``wanted`` and ``lasts_ps`` of `netsim.simulation.controlplane.gossip.views.Gossip`, for up to so many members."""
    enough = multiplier - 2
    wanted = [enough * (size - 2 >= enough) for size in range(members + 1)]
    lasts = [
        [
            suspicion_left(*suspicion_ps(multiplier, most, size, probe_ps), confirmations, of)
            for confirmations in range(max(1, enough + 1))
        ]
        for size, of in enumerate(wanted)
    ]
    return np.array(wanted), np.array(lasts)


def spread(gossip, node, member):
    """A node begins to tell others what it now believes of a member."""
    enqueue(
        gossip.queues,
        node,
        gossip.slot[member],
        gossip.transmissions[gossip.members[node].cluster_size],
    )


def has_accused(held, accuser):
    """Whether a suspicion has been confirmed by that one already, or began with it."""
    for k in range(min(3, held.confirmations + 1)):  # noqa: SIM110
        if held.accusers >> (ACCUSER_BITS * k) & ACCUSER == accuser:
            return True
    return False


def suspect(gossip, node, member, incarnation, accuser, since_ps):
    """A node suspects a member from then on, or the sooner holds it for dead the more others do."""
    held, own = gossip.beliefs[enrol(gossip, member), node], gossip.members[node]
    if incarnation < held.incarnation or held.state == DEAD:
        return
    if held.state == ALIVE:
        held.state, held.incarnation, held.suspected_ps, held.confirmations = (
            SUSPECT,
            incarnation,
            since_ps,
            0,
        )
    elif held.confirmations < gossip.wanted[own.cluster_size] and not has_accused(held, accuser):
        held.confirmations += 1
    else:
        return
    held.accusers = (held.accusers & TWO_ACCUSERS) << ACCUSER_BITS | accuser
    held.dies_ps = held.suspected_ps + gossip.lasts_ps[own.cluster_size, held.confirmations]
    own.buries_ps = min(own.buries_ps, held.dies_ps)
    spread(gossip, node, member)


def bury(gossip, node, member, incarnation, now):
    """A node holds a member for dead, unless it has heard of a later incarnation."""
    held = belief(gossip, node, member)
    if held.state == DEAD or incarnation < held.incarnation:
        return
    held.state, held.incarnation, held.dies_ps, held.news = DEAD, incarnation, now, BURIED
    gossip.changed[gossip.slot[member]] = True
    gossip.members[node].cluster_size -= 1
    spread(gossip, node, member)


def revive(gossip, node, member, incarnation):
    """A node holds a member for alive, if that is a later incarnation."""
    held = belief(gossip, node, member)
    if incarnation <= held.incarnation or gossip.members[member].leaving:
        return
    if held.state == DEAD:
        held.news |= UNBURIED
        gossip.changed[gossip.slot[member]] = True
        gossip.members[node].cluster_size += 1
    held.state, held.incarnation = ALIVE, incarnation
    spread(gossip, node, member)


def refute(gossip, node, incarnation):
    """A node hears that it is suspected or dead, and says otherwise with a higher incarnation."""
    held, own = belief(gossip, node, node), gossip.members[node]
    if incarnation >= held.incarnation and not own.leaving:
        held.incarnation = incarnation + 1
        own.score = min(gossip.rules.awareness_most - 1, own.score + 1)
        spread(gossip, node, node)


def hear(gossip, node, slot, state, incarnation, accuser, now):
    """A message about a member gets to a node."""
    member = gossip.subject[slot]
    if member == node:
        if state != ALIVE:
            refute(gossip, node, incarnation)
    elif state == ALIVE:
        revive(gossip, node, member, incarnation)
    elif state == SUSPECT:
        suspect(gossip, node, member, incarnation, accuser, now)
    else:
        bury(gossip, node, member, incarnation, now)


def tell(gossip, sender, node, slot, takes_ps, now):
    """What a sender believes of a member gets to a node: within this step, or later."""
    held = gossip.beliefs[slot, sender]
    if takes_ps <= gossip.rules.gossip_step_ps:
        hear(gossip, node, slot, held.state, held.incarnation, held.accusers & ACCUSER, now)
    else:
        delayed = postpone(gossip.queues, now + takes_ps, node, slot, held.incarnation)
        delayed.state, delayed.accuser = held.state, held.accusers & ACCUSER


def send(gossip, sender, node, header_bytes, takes_ps, now):
    """A packet with what a sender spreads is at a node so much later; `FAR`: never."""
    size = fill(gossip.queues, sender)
    if size > 0:
        count_sent(gossip.queues, sender, header_bytes, size)
    for place in range(size if takes_ps < FAR else 0):
        tell(gossip, sender, node, gossip.queues.packet[place], takes_ps, now)


def end_suspicions(gossip, node, now):
    """Those of a node that have run out: the member is dead."""
    own = gossip.members[node]
    own.buries_ps = FAR
    for slot in range(1, gossip.queues.counts.messages):
        held = gossip.beliefs[slot, node]
        if held.state == SUSPECT and held.dies_ps <= now:
            bury(gossip, node, gossip.subject[slot], held.incarnation, now)
        elif held.state == SUSPECT:
            own.buries_ps = min(own.buries_ps, held.dies_ps)
