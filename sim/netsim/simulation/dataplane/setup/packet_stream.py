"""Describes raw packet streams, which tests and benchmarks send without sockets or ACKs."""

from typing import NamedTuple

from netsim.simulation.dataplane.setup.route import PacketRoute


class PacketStream(NamedTuple):
    """A stream that sends one packet over a route every `gap_ps`, until `until_ps`."""

    name: str
    route: PacketRoute
    payload_bytes: int
    gap_ps: int
    until_ps: int
