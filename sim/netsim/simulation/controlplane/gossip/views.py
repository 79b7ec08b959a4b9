# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""What nodes believe of one another, and whom they choose by that.

Of most members all believe the same, that they are alive as they began. So beliefs are kept only of those that have been in the news: each of these has a
``slot``, which is also the number of messages about it; slot 0 stands for all others, and is never written.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import Row
from netsim.simulation.controlplane.gossip.broadcasts import Broadcasts
from netsim.simulation.controlplane.gossip.draws import below
from netsim.simulation.controlplane.reachability import Bools, Links

#: What a node thinks of another.
ALIVE, SUSPECT, DEAD = 0, 1, 2
#: What has become of that since the swarm was told last; bits.
BURIED, UNBURIED = 1, 2
FAR, NOBODY = 1 << 62, -1
#: Whom a node may choose: who is alive; or not dead for long, for memberlist's gossip; or not dead and known on the networks, for NetworkDB.
LIVING, REMEMBERED, ATTACHED = range(3)
MAX_DRAWS = 8  # of a random member, before those that fit are counted


class Belief(Row, line=False):
    """Of one node about one member."""

    state: int
    incarnation: int
    suspected_ps: int  # since when
    dies_ps: int  # when the suspicion ends, or has ended
    confirmations: int
    accusers: int  # the latest ones (`netsim.simulation.controlplane.gossip.suspicion`)
    news: int
    forgotten: int  # whether it no longer knows that the member is on the networks (`netsim.simulation.controlplane.gossip.attachments`),
    lacks_rows: int  # and whether it has lost its rows


class Probe(Row, line=False):
    """A node's probes. The order of a round is ``first``, and from there in steps of ``stride``."""

    next_ps: int
    first: int
    stride: int
    left: int  # of the round
    asked: int  # who has not answered the ping; `NOBODY`: then what follows means nothing
    answered_ps: int  # when an answer is there,
    relays_ps: int  # others are asked,
    connects_ps: int  # TCP tries next,
    connects_in_ps: int  # and how long after that again
    reached: int  # whether TCP got through
    missing_nacks: int
    decided_ps: int


class Dial(Row, line=False):
    """A node's connections for one purpose (`netsim.simulation.controlplane.gossip.push_pull`)."""

    next_ps: int  # when it begins another
    due_ps: int  # when the present one goes on; `FAR`: there is none
    peer: int
    stage: int
    until_ps: int  # when it is given up
    waited_ps: int  # since the SYN before


class Member(Row, line=False):
    """One node's memberlist."""

    cluster_size: int  # how many it does not hold for dead
    score: int  # how ill it takes itself to be (Lifeguard's awareness)
    leaving: int  # then it does not contradict that it is gone
    buries_ps: int  # none of its suspicions ends before
    synced: int  # whom it has joined again and asks for its rows now, or `NOBODY`
    probe: Probe
    join: Dial
    push: Dial


class Rules(Row, line=False):
    """Those of `netsim.network.model.swarm_constants.SwarmTable` by these names, but for the last two."""

    gossip_ps: int
    gossip_step_ps: int
    gossip_nodes: int
    gossip_to_dead_ps: int
    probe_ps: int
    probe_timeout_ps: int
    indirect_checks: int
    awareness_most: int
    redial_ps: int
    neighbour_ps: int
    reconnect_ps: int
    unreachable_ps: int
    stream_timeout_ps: int
    ping_bytes: int
    datagram_bytes: int
    push_ps: int  # between two full exchanges in a swarm of this size
    round_length: int  # a prime that is no less than the members


class Gossip(NamedTuple):
    """All that memberlist's compiled steps work on."""

    rules: Rules
    links: Links
    queues: Broadcasts
    members: Any  # rows of `Member`
    slot: Ints  # of each member
    subject: Ints  # the member of each slot
    beliefs: Any  # rows of `Belief`, by slot and by who believes
    changed: Bools  # by slot: whether any of these has news
    chosen: Ints  # what `choose` found last
    # By `Member.cluster_size`: how often a node sends a message, how many others have to confirm a suspicion before it ends soonest, and how long one
    # lasts that so many have confirmed.
    transmissions: Ints
    wanted: Ints
    lasts_ps: Ints


def belief(gossip, node, member):
    """What a node believes of a member."""
    return gossip.beliefs[gossip.slot[member], node]


@entry_point
def enrol(gossip, member):
    """A member is in the news, so that beliefs about it may differ from now on: its slot."""
    if gossip.slot[member] == 0:
        slot = gossip.queues.counts.messages
        gossip.slot[member], gossip.subject[slot] = slot, member
        gossip.queues.counts.messages += 1
    return gossip.slot[member]


@entry_point
def attached(gossip, node, member):
    """Whether a node knows a member on the networks and does not hold it for dead: only then it sends rows there, and takes that member's."""
    held = belief(gossip, node, member)
    return held.state != DEAD and held.forgotten == 0


def fits(gossip, node, member, whom, size, now):
    """Whether a node may choose a member, after so many others."""
    for place in range(size):
        if gossip.chosen[place] == member:
            return False
    if member == node:
        return False
    if whom == ATTACHED:
        return attached(gossip, node, member)
    held = belief(gossip, node, member)
    if whom == LIVING:
        return held.state == ALIVE and member != gossip.members[node].probe.asked
    return held.state != DEAD or held.dies_ps > now - gossip.rules.gossip_to_dead_ps


def any_member(gossip, draws, node, whom, size, now):
    """A random one that `fits`; `NOBODY` if there is none."""
    members = len(gossip.slot)
    for _ in range(MAX_DRAWS):
        member = below(draws, members)
        if fits(gossip, node, member, whom, size, now):
            return member
    fitting, chosen = 0, NOBODY
    for member in range(members):
        if fits(gossip, node, member, whom, size, now):
            fitting += 1
            if below(draws, fitting) == 0:
                chosen = member
    return chosen


def choose(gossip, draws, node, whom, count, now):
    """Up to so many random others, none twice, in ``chosen``: how many there are (ML util.go kRandomNodes, MB networkdb/cluster.go mRandomNodes)."""
    for size in range(count):
        gossip.chosen[size] = any_member(gossip, draws, node, whom, size, now)
        if gossip.chosen[size] == NOBODY:
            return size
    return count


def any_dead(gossip, node):
    """A random one of those whom a node holds for dead; `NOBODY` without one."""
    dead = len(gossip.slot) - gossip.members[node].cluster_size
    if dead == 0:
        return NOBODY
    left = below(gossip.queues.draws, dead)
    for slot in range(1, gossip.queues.counts.messages):
        if gossip.beliefs[slot, node].state == DEAD and gossip.subject[slot] != node:
            if left == 0:
                return gossip.subject[slot]
            left -= 1
    return NOBODY


@entry_point
def agree(gossip, present):
    """Whether those present hold one another for alive and all others for dead."""
    for member in range(len(present)):
        slot = gossip.slot[member]
        if slot == 0 and present[member]:
            continue
        for node in range(len(present)):
            if present[node] and gossip.beliefs[slot, node].state != (
                ALIVE if present[member] else DEAD
            ):
                return False
    return True
