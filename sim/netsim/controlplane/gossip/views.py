# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""What nodes think of one another, and the loops over it, compiled."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.controlplane.gossip.draws import below, keep_least, random
from netsim.runtime.compiled import entry, vector_range

#: What a node thinks of another.
ALIVE, SUSPECT, DEAD = 0, 1, 2
FAR = 1 << 62


class Peers(NamedTuple):
    """Of each node (row) and each other one: what it thinks of it, whether it knows it at all, and since when it holds it for dead."""

    view: npt.NDArray[np.int8]
    known: npt.NDArray[np.bool_]
    dead_since: npt.NDArray[np.int64]


MOST_DRAWS = 8  # of random members, before those that fit are listed


def fits(peers, since, a, b):
    """Whether a node sends to another: one that it knows and does not hold for dead, or only ``since`` then."""
    return a != b and (peers.known[a, b] and peers.view[a, b] != DEAD or peers.dead_since[a, b] > since)


def misfits(peers, since, node, to, k):
    """Which of a node's others (row ``k`` of ``to``) it does not send to, or twice: a bit for each."""
    found = 0
    for place in range(to.shape[1]):
        fit = fits(peers, since, node, to[k, place])
        for before in range(place):
            fit = fit and to[k, before] != to[k, place]
        found |= (not fit) << place
    return found


@entry
def draw(luck, peers, since, of, to, ranks):
    """Random others to which each of the nodes ``of`` sends (see `fits`), none twice: rows of ``to``; -1 where there are no more."""
    members = len(peers.view)
    for k in range(len(of)):
        for place in range(to.shape[1]):
            to[k, place] = below(luck, members)
    for _ in range(MOST_DRAWS):
        again = 0
        for k in range(len(of)):
            unfit = misfits(peers, since, of[k], to, k)
            again |= unfit
            for place in range(to.shape[1]):
                if unfit >> place & 1:
                    to[k, place] = below(luck, members)
        if again == 0:
            return
    for k in range(len(of)):
        if misfits(peers, since, of[k], to, k) != 0:
            size = 0
            for other in range(members):
                rank = random(luck)
                if fits(peers, since, of[k], other):
                    size = keep_least(ranks, to, k, size, rank, other)
            for place in range(size, to.shape[1]):
                to[k, place] = -1


@entry
def agree(view, present):
    """Whether those present hold one another for alive and all others for dead."""
    for i in range(len(present)):
        if present[i]:
            for j in range(len(present)):
                if view[i, j] != (ALIVE if present[j] else DEAD):
                    return False
    return True


class Agenda(NamedTuple):
    """When each node does something of its own next (ps), and what it is at meanwhile: whom it asks for another one, whether it tries to join one."""

    next_probe: npt.NDArray[np.int64]
    asked: npt.NDArray[np.int64]
    # Of a probe whose ping was not answered (`netsim.controlplane.gossip.probes`).
    relays_at: npt.NDArray[np.int64]
    answered_at: npt.NDArray[np.int64]
    connects_at: npt.NDArray[np.int64]
    decided_at: npt.NDArray[np.int64]
    next_join: npt.NDArray[np.int64]
    joining: npt.NDArray[np.bool_]
    next_push: npt.NDArray[np.int64]


class Rounds(NamedTuple):
    """Whom each node probes in turn: ``size`` others in a row of ``order``, of which it has asked the first ``at``."""

    order: npt.NDArray[np.int32]
    at: npt.NDArray[np.int64]
    size: npt.NDArray[np.int64]


NOBODY, NOT_YET = -1, -2


@entry
def next_members(rounds, view, nodes, asked):
    """Whom nodes probe next, where that is `NOT_YET` known: those of their round whom they do not hold for dead. Of how many the round is over."""
    over = 0
    for k in range(len(nodes)):
        node = nodes[k]
        while asked[k] == NOT_YET and rounds.at[node] < rounds.size[node]:
            target = rounds.order[node, rounds.at[node]]
            rounds.at[node] += 1
            if view[node, target] != DEAD:
                asked[k] = target
        over += asked[k] == NOT_YET
    return over


@entry
def one_dead(luck, view, node):
    """Any of those whom a node holds for dead; `NOBODY` without one."""
    count = 0
    for other in vector_range(len(view)):
        count += view[node, other] == DEAD
    if count == 0:
        return NOBODY
    left, other = below(luck, count), 0
    while left > 0 or view[node, other] != DEAD:
        left -= view[node, other] == DEAD
        other += 1
    return other


GOSSIP, ASK, PROBE, JOIN, PUSH = 1, 2, 4, 8, 16


def goes_on(agenda, node, now):
    """Whether a node has something to do now for a probe that was not answered."""
    soonest = min(agenda.relays_at[node], agenda.answered_at[node], agenda.connects_at[node])
    return agenda.asked[node] >= 0 and min(soonest, agenda.decided_at[node]) <= now


@entry
def unanswered(agenda, live, now, found):
    """Whose probes that were not answered go on now: they are noted in ``found``; how many."""
    count = 0
    for node in range(len(live)):
        if live[node] and goes_on(agenda, node, now):
            found[count] = node
            count += 1
    return count


@entry
def errands(agenda, waiting, live, own, now):
    """What somebody has to do now: any one who lives for a probe that was not answered, all else those whose tick it is (``own``). ``waiting``: how many messages
    each has to send."""
    found = 0
    for node in range(len(live)):
        if live[node] and goes_on(agenda, node, now):
            found |= ASK
    for k in range(len(own)):
        node = own[k]
        if not live[node]:
            continue
        if waiting[node] > 0:
            found |= GOSSIP
        if agenda.next_probe[node] <= now:
            found |= PROBE
        if agenda.next_join[node] <= now and not agenda.joining[node]:
            found |= JOIN
        if agenda.next_push[node] <= now:
            found |= PUSH
    return found


@entry
def probes_begin(agenda, own, now, step_ps, probe_ps, due, sent):
    """Who of these nodes begins a probe, and when, since its last tick (ps): they are noted in ``due`` and ``sent``; how many. Ticks that pass while a probe takes longer are
    skipped."""
    count = 0
    for k in range(len(own)):
        node = own[k]
        begins = agenda.next_probe[node]
        if begins <= now and agenda.asked[node] < 0:
            due[count], sent[count] = node, max(begins, now - step_ps)
            agenda.next_probe[node] = begins + ((now - begins) // probe_ps + 1) * probe_ps
            count += 1
    return count


@entry
def probes_told(agenda, score, due, asked, sent, took, comes, timeout_ps, probe_ps):
    """Whose ping is answered in time (``comes``, ``took``) is well; the others have until their probe's end, which is later the worse they seem to be themselves."""
    for k in range(len(due)):
        node = due[k]
        if comes[k] and took[k] <= timeout_ps:
            score[node] = max(0, score[node] - 1)
        else:
            agenda.asked[node] = asked[k]
            agenda.answered_at[node] = sent[k] + took[k] if comes[k] else FAR
            agenda.relays_at[node] = sent[k] + timeout_ps
            agenda.decided_at[node] = sent[k] + probe_ps * (score[node] + 1)
