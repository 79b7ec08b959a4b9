"""Streams of datagrams: packets of one size at a constant rate, that nobody acknowledges or sends again."""

from typing import NamedTuple

from netsim.simulation.dataplane.setup.route import Route


class Datagrams(NamedTuple):
    """One stream over a route: a datagram of ``payload_bytes`` every ``gap_ps`` until ``until_ps``."""

    name: str
    route: Route
    payload_bytes: int
    gap_ps: int
    until_ps: int
