# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Which datagrams get from node to node, compiled: it is asked for each packet of gossip."""

from __future__ import annotations

from typing import NamedTuple

from netsim.controlplane.gossip.queues import Bools, Ints
from netsim.runtime.compiled import entry


class Links(NamedTuple):
    """What `netsim.controlplane.underlay.Underlay` says of each node."""

    on: Bools
    daemon: Bools
    joined: Bools
    still: Bools
    sends: Bools
    receives: Bools
    group: Ints


def lives(links, node):
    """Whether a node's dockerd runs and takes part in the swarm."""
    return links.on[node] and links.daemon[node] and links.joined[node] and not links.still[node]


@entry
def reach(links, switch, a, b, there):
    """Which of the datagrams ``a[k]`` -> ``b[k]`` (-1: nobody) get there, losses apart."""
    for k in range(len(a)):
        i, j = a[k], b[k]
        there[k] = (
            j >= 0
            and lives(links, i)
            and lives(links, j)
            and links.sends[i]
            and links.receives[j]
            and links.group[i] == links.group[j]
            and (switch or i == j)
        )


def passes(links, switch, a, b):
    """Whether packets of ``a`` get to ``b`` (loss apart); a node that has power always reaches itself."""
    if a == b:
        return links.on[a]
    here, there = links.on[a] and not links.still[a], links.on[b] and not links.still[b]
    return (
        switch
        and here
        and there
        and links.sends[a]
        and links.receives[b]
        and links.group[a] == links.group[b]
    )


@entry
def one_way(links, switch, a, b):
    """The same for Python."""
    return passes(links, switch, a, b) != 0


@entry
def both(links, switch, a, b):
    """Whether a connection between the daemons of ``a`` and ``b`` can live."""
    return lives(links, a) and lives(links, b) and passes(links, switch, a, b) and passes(links, switch, b, a)


class Distances(NamedTuple):
    """What makes one way longer than another: each node's rack and site, the time between sites, and of each node what its link adds (rows: as it sends and as it
    receives) and what a message waits for its dockerd (ps)."""

    racks: Ints
    sites: Ints
    wan_ps: Ints
    delay_ps: Ints
    daemon_ps: Ints


@entry
def late(far, a, b):
    """How much longer one way takes than it does while no link and no dockerd is slow; 0 to the node itself."""
    return 0 if a == b else far.delay_ps[0, a] + far.delay_ps[1, b] + far.daemon_ps[a] + far.daemon_ps[b]


@entry
def delay(far, base_ps, racks_ps, a, b):
    """How long a datagram takes on an idle network; 1 to the node itself."""
    if a == b:
        return 1
    between = far.wan_ps[far.sites[a], far.sites[b]] + racks_ps * (far.racks[a] != far.racks[b])
    return base_ps + between + late(far, a, b)


@entry
def delays(far, base_ps, racks_ps, a, b, found):
    """The same of datagrams ``a[k]`` -> ``b[k]``."""
    for k in range(len(a)):
        found[k] = delay(far, base_ps, racks_ps, a[k], b[k])


@entry
def round_trips(far, base_ps, racks_ps, a, b, found):
    """There and back again."""
    for k in range(len(a)):
        found[k] = delay(far, base_ps, racks_ps, a[k], b[k]) + delay(far, base_ps, racks_ps, b[k], a[k])


@entry
def kept(loss, a, b):
    """The share of packets from ``a`` to ``b`` that links do not lose."""
    return (1 - loss[0, a]) * (1 - loss[1, b])
