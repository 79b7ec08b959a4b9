"""Delay of the messages that daemons exchange over TCP connections."""

from __future__ import annotations

import math
from collections import Counter
from itertools import pairwise

from netsim.core.time_units import NEVER_PS
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.network.underlay import Underlay
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams
from netsim.simulation.environment import PicosecondEnvironment

#: Longer retransmission timeouts (12.8 s) are not simulated: by then the sender has given up.
MAX_RTO_PS = 128 * 10**11


class TcpDelayModel:
    """Draws the delay that congestion and packet loss add to a message sent over TCP.

    The `purpose` argument of the methods selects the random stream.
    """

    def __init__(
        self, env: PicosecondEnvironment, underlay: Underlay, rng: SwarmRandomStreams
    ) -> None:
        self.env = env
        self.underlay = underlay
        self.rng = rng
        self.min_rto_ps = load_tcp_constants().rto_min_ps
        #: By pair of nodes: a number for the port of their connection, and when it is given up.
        self._ports: Counter[frozenset[int]] = Counter()
        self._given_up_at_ps: dict[frozenset[int], int] = {}

    def draw_connect_ps(self, purpose: str, src: int, dst: int) -> int:
        """Draw the time to open a new connection, which may take another path than the last."""
        self._replace_connection(frozenset((src, dst)))
        delay_ps = self._draw_timeouts_ps(
            purpose, load_tcp_constants().syn_timeout_ps, src, dst, src
        )
        return (
            delay_ps + self.underlay.get_delay_ps(src, dst) + self.underlay.get_delay_ps(dst, src)
        )

    def draw_unacknowledged_ps(self, purpose: str, src: int, dst: int) -> int:
        """Draw for how long a segment without a reply is retransmitted, and blocks later ones."""
        return self._draw_timeouts_ps(purpose, self.min_rto_ps, src, dst, src)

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
        if underlay.is_lossless:
            return 0
        extra_rtt_ps = underlay.get_extra_delay_ps(src, dst) + underlay.get_extra_delay_ps(dst, src)
        return self._draw_timeouts_ps(purpose, self.min_rto_ps + extra_rtt_ps, src, dst)

    def _draw_timeouts_ps(self, purpose: str, rto_ps: int, *path: int) -> int:
        """Draw the timeouts until a packet has passed `path`, which is one way or a round trip."""
        underlay = self.underlay
        pair = frozenset(path)
        now_ps = self.env.now_ps
        if self._given_up_at_ps.get(pair, NEVER_PS) <= now_ps:
            self._replace_connection(pair)
        losses = (underlay.get_loss_rate(*hop, 1 + self._ports[pair]) for hop in pairwise(path))
        loss_rate = 1 - math.prod(1 - each for each in losses)
        delay_ps = 0
        if not loss_rate or len(pair) == 1:
            return 0
        if loss_rate == 1:
            self._given_up_at_ps.setdefault(pair, now_ps + load_swarm_constants().rpc_timeout_ps)
        while (
            rto_ps < MAX_RTO_PS
            and not now_ps < underlay.reroute_at_ps <= now_ps + delay_ps
            and self.rng.uniform(underlay.names[path[0]], f"{purpose} loss") < loss_rate
        ):
            delay_ps = delay_ps + rto_ps
            rto_ps = 2 * rto_ps
        return delay_ps

    def _replace_connection(self, pair: frozenset[int]) -> None:
        self._ports[pair] += 1
        self._given_up_at_ps.pop(pair, None)
