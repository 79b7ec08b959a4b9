"""The delay and the loss of control messages, and the links that they share with the load."""

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_US
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams
from tests.simulation.controlplane.exact_swarms import (
    ExactSwarm,
    FixedDraws,
    faults,
    get_extra_delay_ps,
    ps,
)

#: The manager and worker-1 share a rack. worker-2 is in another one, and worker-3 at another site.
TOPOLOGY = """nodes:
  manager: {count: 1, role: manager, labels: {rack: a, site: east}}
  worker: {count: 3, labels: {rack: [a, b, c], site: [east, east, west]}}
fabric:
  latency: 5us
  leaf_spine: {spines: 2, uplink: 1Gbit}
  wan: {latency: 10ms, rate: 100Mbit}"""
#: The groups of links: NICs, switch ports, and then up and down for racks and for sites.
NIC, PORT, RACK_UP, RACK_DOWN, SITE_UP = 0, 4, 8, 11, 14


def test_delay_counts_both_hosts_and_each_switch_on_the_way() -> None:
    underlay = ExactSwarm(TOPOLOGY).swarm.underlay
    delays_us = [underlay.get_delay_ps(0, node) / PS_PER_US for node in (1, 2, 3)]
    assert delays_us == [40 + 5, 40 + 3 * 5, 40 + 4 * 5 + 10_000]
    assert underlay.get_delay_ps(2, 2) == 1


@pytest.mark.parametrize(
    ("target", "groups"),
    [
        (1, [NIC, PORT + 1]),
        (2, [NIC, PORT + 2, RACK_UP, RACK_DOWN + 1]),
        (3, [NIC, PORT + 3, RACK_UP, RACK_DOWN + 2, SITE_UP]),
    ],
)
def test_message_waits_and_is_dropped_in_each_queue_on_its_path(target, groups) -> None:
    underlay = ExactSwarm(TOPOLOGY).swarm.underlay
    idle_ps = underlay.get_delay_ps(0, target)
    delays_ps = np.array([1 << group for group in range(16)] + [0, 0])
    drops = np.array([group / 100 for group in range(1, 17)] + [0, 0])
    assert underlay.set_congestion(delays_ps, drops)
    assert not underlay.set_congestion(delays_ps, drops)
    assert underlay.get_delay_ps(0, target) - idle_ps == delays_ps[groups].sum()
    assert underlay.get_loss_rate(0, target) == pytest.approx(1 - np.prod(1 - drops[groups]))
    assert not underlay.set_congestion(0 * delays_ps, 0 * drops)
    assert underlay.is_ideal


def test_busy_daemons_at_both_ends_add_to_the_delay_of_degraded_links() -> None:
    underlay = ExactSwarm().swarm.underlay
    underlay.daemon_delay_ps[:] = 1, 2, 4
    underlay.link_delay_ps[:] = [10, 20, 40], [100, 200, 400]
    underlay.recompute_delay_and_loss_flags()
    assert [get_extra_delay_ps(underlay, 1, node) for node in range(3)] == [123, 0, 426]
    assert (underlay.is_lossless, underlay.is_ideal) == (True, False)


@pytest.mark.parametrize(("queued_s", "delay_s"), [(2, 2), (12, 2 + 10 / 10)])
def test_queue_drains_at_the_full_rate_once_its_limit_ends(queued_s, delay_s) -> None:
    lab = ExactSwarm(faults("at: 0s, link: worker-1, rate: 1Gbit, for: 3s")).run(1)
    lab.swarm.on_congestion(np.full(6, ps(queued_s)), np.zeros(6))
    assert (
        lab.swarm.underlay.queue_delay_ps.tolist() == [ps(queued_s), ps(delay_s), ps(queued_s)] * 2
    )


def test_traffic_of_a_node_is_spread_evenly_over_the_others() -> None:
    links = ExactSwarm(TOPOLOGY).swarm.underlay.transmitters
    group_bps = links.compute_traffic_bps_by_link_group(
        np.array([3.0, 0, 0, 0]), np.array([0, 0, 6.0, 0])
    )
    loaded = {
        group: bps for group, bps in enumerate(group_bps.round(9)) if bps and links.resources[group]
    }
    assert loaded == {NIC: 3, PORT + 2: 6, RACK_UP: 2, RACK_DOWN + 1: 6, SITE_UP: 1}
    assert links.rates_bps[[NIC, RACK_UP, SITE_UP]].tolist() == [10e9, 2e9, 100e6]


def test_background_traffic_goes_to_a_nodes_link_or_is_split_between_uplinks() -> None:
    build = ExactSwarm(TOPOLOGY).swarm.underlay.transmitters.build_background_traffic_commands
    commands = [each for group in (PORT - 1, PORT, RACK_UP - 1) for each in build(group, 10, 0)]
    assert [(each.subject, each.link.direction, each.value) for each in commands] == [
        ("worker-3", "sends", 10),
        ("manager-1", "receives", 10),
        ("worker-3", "receives", 10),
    ]
    assert [each.value for each in build(RACK_UP, 10, 0)] == [5, 5]


def test_streams_are_reproducible_and_independent_of_each_other() -> None:
    first, second = SwarmRandomStreams(1, 0), SwarmRandomStreams(1, 0)
    second.uniform("b", "x")
    draws = [first.uniform("a", "x") for _ in range(20)]
    assert [second.uniform("a", "x", 2, 6) for _ in range(20)] == [2 + 4 * x for x in draws]
    assert len({*draws, SwarmRandomStreams(1, 1).uniform("a", "x"), first.uniform("a", "y")}) == 22
    assert {first.randrange("a", "x", 3) for _ in range(50)} == {0, 1, 2}
    assert FixedDraws({"x": 1.0}, 1, 0).randrange("a", "x", 3) == 2


def test_distributions_have_their_mean_and_spread() -> None:
    """The tolerances are about four standard errors of 2,000 draws."""
    rng = SwarmRandomStreams(1, 0)
    lognormal = np.array([rng.lognormal("a", "x", 2, 0.5) for _ in range(2000)])
    assert (lognormal.mean(), lognormal.std()) == pytest.approx((2, 1), abs=0.1)
    # Box-Muller turns these two draws into a normal deviate of -2, and the log has variance 1.
    fixed = FixedDraws({"x": [np.exp(-2), 0.5]}, 1, 0)
    assert fixed.lognormal("a", "x", 1, np.sqrt(np.e - 1)) == pytest.approx(np.exp(-2.5))
    assert FixedDraws({"x": np.exp(-3)}, 1, 0).exponential("a", "x", 2) == pytest.approx(6)


def test_guests_of_a_hypervisor_share_its_uplink_only_toward_other_machines() -> None:
    host = "hypervisors: {host: {cores: 8, nodes: [worker-1, worker-2], nic: {rate: 1Gbit}}}"
    underlay = ExactSwarm(host).swarm.underlay
    is_shared = underlay.transmitters.rates_bps == 1e9
    underlay.set_congestion(7 * is_shared.astype(np.int64), 0 * is_shared)
    assert [get_extra_delay_ps(underlay, *pair) for pair in ((1, 0), (0, 2), (1, 2))] == [7, 7, 0]


def test_node_reaches_itself_while_it_has_power_and_others_unless_it_is_frozen() -> None:
    underlay = ExactSwarm().swarm.underlay
    assert (underlay.is_ideal, underlay.is_lossless, underlay.has_extra_delay) == (
        True,
        True,
        False,
    )
    underlay.set_node_state(1, frozen=True)
    underlay.set_node_state(2, powered=False, joined=False)
    reached = [(a, b) for a in range(3) for b in range(3) if underlay.can_deliver(a, b)]
    assert reached == [(0, 0), (1, 1)]
