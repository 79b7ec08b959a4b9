# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Random numbers for compiled gossip code, from one counter-based stream for each protocol."""

from __future__ import annotations

from netsim.core.jit.records import Row
from netsim.core.time_units import NEVER_PS
from netsim.network.traffic import LossClass
from netsim.simulation.controlplane.network.reachability import (
    can_reach_daemon,
    draw_jitter_ps,
    get_delivery_probability,
    get_one_way_delay_ps,
)
from netsim.simulation.dataplane.randomness.random_streams import uniform

#: About 40 hours. Every timeout is shorter, and the sum of a few such delays cannot overflow.
MAX_DELAY_PS = NEVER_PS >> 5


class GossipRandomGenerator(Row, line=False):
    """A counter-based random number generator: a stream key and the number of draws so far."""

    stream_key: int
    random_draw_count: int


def draw_uniform(rng):
    """Draw a number between 0 and 1."""
    rng.random_draw_count += 1
    return uniform(rng.stream_key, rng.random_draw_count)


def draw_integer_below(rng, stop):
    """Draw an integer from 0 to `stop - 1`."""
    return min(int(draw_uniform(rng) * stop), stop - 1)


def draw_one_way_delay_ps(links, rng, src, dst):
    """Draw the time that a packet takes from node `src` to node `dst`."""
    delay_ps = get_one_way_delay_ps(links, src, dst)
    if links.fabric.has_jitter and src != dst:
        rng.random_draw_count += 1
        delay_ps += draw_jitter_ps(links, src, dst, rng.stream_key, rng.random_draw_count)
    return min(delay_ps, MAX_DELAY_PS)


def draw_round_trip_ps(links, rng, src, dst):
    """Draw the time that a packet and its reply take."""
    there_ps = draw_one_way_delay_ps(links, rng, src, dst)
    return there_ps + draw_one_way_delay_ps(links, rng, dst, src)


def draw_datagram_delivery_success(links, rng, src, dst):
    """Decide at random whether a UDP packet from node `src` reaches dockerd on node `dst`."""
    if not can_reach_daemon(links, src, dst):
        return False
    probability = get_delivery_probability(links, src, dst, 0, LossClass.GOSSIP_UDP)
    return probability >= 1 or draw_uniform(rng) < probability
