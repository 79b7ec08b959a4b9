"""Delay of the messages that daemons exchange over established TCP connections."""

from __future__ import annotations

from itertools import pairwise

from netsim.network.linux.tcp import load_tcp_constants
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams
from netsim.simulation.controlplane.underlay import Underlay

#: Longer retransmission timeouts (12.8 s) are not simulated: by then the sender has given up.
MAX_RTO_PS = 128 * 10**11


class TcpDelayModel:
    """Draws the delay that congestion and packet loss add to a message sent over TCP.

    The `purpose` argument of the methods selects the random stream.
    """

    def __init__(self, underlay: Underlay, rng: SwarmRandomStreams) -> None:
        self.underlay = underlay
        self.rng = rng
        self.min_rto_ps = load_tcp_constants().rto_min_ps

    def draw_congestion_and_loss_delay_ps(self, purpose: str, *path: int) -> int:
        """Draw how much longer a TCP message takes than it would on an idle, healthy network.

        `path` lists the nodes that the message passes, from sender to receiver. `purpose` selects
        the random stream.
        """
        return sum(
            self.underlay.get_extra_delay_ps(src, dst)
            + self.draw_retransmission_delay_ps(purpose, src, dst)
            for src, dst in pairwise(path)
            if src != dst
        )

    def draw_round_trip_ps(self, purpose: str, src: int, dst: int) -> int:
        """Draw the total time of a request and its response, including retransmissions.

        `src` and `dst` are node indices, and `purpose` selects the random stream.
        """
        return (
            self.underlay.get_delay_ps(src, dst)
            + self.draw_retransmission_delay_ps(purpose, src, dst)
            + self.underlay.get_delay_ps(dst, src)
            + self.draw_retransmission_delay_ps(purpose, dst, src)
        )

    def draw_retransmission_delay_ps(self, purpose: str, src: int, dst: int) -> int:
        """Draw the delay that packet loss adds to a TCP message from node `src` to node `dst`.

        Each loss costs a retransmission timeout, which doubles each time. `purpose` selects the
        random stream.
        """
        underlay = self.underlay
        loss_rate = underlay.get_loss_rate(src, dst)
        if not loss_rate or src == dst:
            return 0
        extra_rtt_ps = underlay.get_extra_delay_ps(src, dst) + underlay.get_extra_delay_ps(dst, src)
        delay_ps, rto_ps = 0, self.min_rto_ps + extra_rtt_ps
        while (
            rto_ps < MAX_RTO_PS
            and self.rng.uniform(underlay.names[src], f"{purpose} loss") < loss_rate
        ):
            delay_ps, rto_ps = delay_ps + rto_ps, 2 * rto_ps
        return delay_ps
