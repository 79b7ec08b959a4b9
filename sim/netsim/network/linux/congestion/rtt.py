"""The round-trip time estimates (RFC 6298, and tcp_rtt_estimator in net/ipv4/tcp_input.c).

Linux differs from the RFC in two ways. A falling RTT hardly raises the variation, and the variation
falls only once per round trip. Its minimum of 200 ms applies to the variation, not to the timeout.
"""

from __future__ import annotations

from netsim.network.linux.congestion.window import CongestionState
from netsim.network.linux.tcp import load_tcp_constants

MIN_VARIATION_PS = load_tcp_constants().rto_min_ps


def set_first_variation(flow: CongestionState, rtt_ps: int) -> None:
    """Assume a deviation of half of a new connection's first RTT sample."""
    variation = flow.variation
    variation.mdev_ps = variation.mdev_max_ps = 2 * rtt_ps
    variation.rttvar_ps = 2 * rtt_ps if 2 * rtt_ps > MIN_VARIATION_PS else 0


def add_sample(flow: CongestionState, sent_ps: int, rtt_ps: int) -> None:
    """Update the smoothed RTT and its variation with the ACK of a packet sent at `sent_ps`."""
    if flow.srtt_ps == 0:
        flow.srtt_ps = max(rtt_ps, 1)
        set_first_variation(flow, rtt_ps)
        return
    variation = flow.variation
    error_ps = rtt_ps - flow.srtt_ps
    flow.srtt_ps = max(flow.srtt_ps + (error_ps >> 3), 1)
    change_ps = abs(error_ps) - (variation.mdev_ps >> 2)
    if error_ps < 0 < change_ps:
        change_ps >>= 3
    variation.mdev_ps += change_ps
    if variation.rttvar_ps == 0 and variation.mdev_ps <= MIN_VARIATION_PS:
        return
    variation.mdev_max_ps = max(variation.mdev_max_ps, variation.mdev_ps, MIN_VARIATION_PS)
    variation.rttvar_ps = max(variation.rttvar_ps, variation.mdev_max_ps)
    if sent_ps > variation.round_end_ps:
        variation.rttvar_ps -= (variation.rttvar_ps - variation.mdev_max_ps) >> 2
        variation.round_end_ps = flow.last_sent_ps
        variation.mdev_max_ps = 0
    if variation.rttvar_ps < MIN_VARIATION_PS + MIN_VARIATION_PS // 200:  # Within a jiffy.
        variation.rttvar_ps = 0


def get_timeout_ps(flow: CongestionState) -> int:
    """Return the retransmission timeout before any backoff."""
    return flow.srtt_ps + max(flow.variation.rttvar_ps, MIN_VARIATION_PS)
