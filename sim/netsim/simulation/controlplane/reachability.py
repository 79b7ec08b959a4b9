# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Which packets get from node to node, and how late; compiled, since it is asked for each packet of gossip."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.core.arrays import Floats, Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import Row

Bools = npt.NDArray[np.bool_]

#: Rows of what differs by direction.
SENDS, RECEIVES = 0, 1
#: Of each layer of transmitters and each node: its place there, the transmitter out of that place, and the one into it.
PLACE, OUT, INTO = range(3)


class Fabric(Row, line=False):
    """What all ways have in common."""

    switch: int  # whether it works
    base_ps: int  # one way within a rack
    racks_ps: int  # what a way between racks takes more


class Links(NamedTuple):
    """What `netsim.simulation.controlplane.underlay.Underlay` says of each node, with its rack and site, the time between sites, and the ``layers`` of
    `netsim.simulation.controlplane.link_feedback.ControlLinks`."""

    fabric: Fabric
    on: Bools
    live: Bools
    still: Bools
    sends: Bools
    receives: Bools
    group: Ints
    racks: Ints
    sites: Ints
    wan_ps: Ints
    delay_ps: Ints
    daemon_ps: Ints
    loss: Floats
    layers: Ints
    queue_ps: Ints
    full: Floats


@entry_point
def passes(links, a, b):
    """Whether packets of ``a`` get to ``b`` (loss apart); a node that has power always reaches itself."""
    if a == b:
        return links.on[a]
    if not (links.on[a] and links.on[b]) or links.still[a] or links.still[b]:
        return False
    return (
        links.fabric.switch
        and links.sends[a]
        and links.receives[b]
        and links.group[a] == links.group[b]
    )


def reaches(links, a, b):
    """Whether datagrams of one daemon get to another (loss apart)."""
    return links.live[a] and links.live[b] and passes(links, a, b)


@entry_point
def both(links, a, b):
    """Whether a connection between the daemons of ``a`` and ``b`` can live."""
    return reaches(links, a, b) and passes(links, b, a)


@entry_point
def late(links, a, b):
    """How much longer one way takes (ps) than while no link and no dockerd is slow, and nothing waits behind data; 0 to the node itself."""
    if a == b:
        return 0
    late_ps = (
        links.delay_ps[SENDS, a]
        + links.delay_ps[RECEIVES, b]
        + links.daemon_ps[a]
        + links.daemon_ps[b]
    )
    layers = links.layers
    for k in range(len(layers)):
        if layers[k, PLACE, a] != layers[k, PLACE, b]:
            late_ps += links.queue_ps[layers[k, OUT, a]] + links.queue_ps[layers[k, INTO, b]]
    return late_ps


@entry_point
def delay(links, a, b):
    """How long a datagram takes (ps); 1 to the node itself."""
    if a == b:
        return 1
    racks_ps = links.fabric.racks_ps if links.racks[a] != links.racks[b] else 0
    return (
        links.fabric.base_ps
        + racks_ps
        + links.wan_ps[links.sites[a], links.sites[b]]
        + late(links, a, b)
    )


def round_trip(links, a, b):
    """There and back again (ps)."""
    return delay(links, a, b) + delay(links, b, a)


@entry_point
def kept(links, a, b):
    """The share of packets from ``a`` to ``b`` that links do not lose, and that find room in all queues."""
    share, layers = (1 - links.loss[SENDS, a]) * (1 - links.loss[RECEIVES, b]), links.layers
    for k in range(len(layers)):
        if layers[k, PLACE, a] != layers[k, PLACE, b]:
            share *= (1 - links.full[layers[k, OUT, a]]) * (1 - links.full[layers[k, INTO, b]])
    return share
