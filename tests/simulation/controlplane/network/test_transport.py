"""TCP between daemons (RFC 6298), and the faults that lose or delay only some packets."""

import numpy as np
import pytest

from netsim.network.traffic import TrafficKind
from netsim.simulation.controlplane.network.transport import Connection
from tests.simulation.controlplane.exact_swarms import ExactSwarm, faults, near, ps

LOSSY = faults("at: 0s, link: worker-1, loss: 1%")
TWO_SITES = """nodes:
  manager: {count: 1, role: manager, labels: {site: east}}
  worker: {count: 2, labels: {site: [east, west]}}
fabric: {wan: {latency: 10ms, jitter: %s}}"""


def send_at(lab: ExactSwarm, *times_s: float) -> list[float]:
    """Send messages from worker-1 to worker-2 over one connection, and return their arrivals."""
    connection = Connection(lab.swarm.context.transport, 1, 2)
    arrivals_s: list[float] = []
    for at_s in times_s:
        lab.run(at_s)
        connection.request(lambda: arrivals_s.append(round(lab.env.now, 2)))
    lab.run(2.4)  # Before the first heartbeat.
    return arrivals_s


@pytest.mark.parametrize(("losses", "delay_s"), [(0, 0), (1, 0.2), (3, 1.4)])
def test_each_loss_doubles_the_retransmission_timeout(losses, delay_s) -> None:
    lab = ExactSwarm(LOSSY, draws={"data loss": [0] * losses})
    assert send_at(lab, 0.1) == near(0.1 + delay_s)


def test_lost_segment_holds_up_the_messages_behind_it() -> None:
    lab = ExactSwarm(LOSSY, draws={"data loss": [0] * 3})
    assert send_at(lab, 0.1, 0.2, 1, 2) == [1.5, 1.5, 1.5, 2]


def test_lost_acks_hold_up_later_messages_only_after_a_timeout() -> None:
    assert send_at(ExactSwarm(LOSSY, draws={"ack loss": [0] * 3}), 0.1, 0.2) == [0.1, 0.2]
    assert send_at(ExactSwarm(LOSSY, draws={"ack loss": [0] * 3}), 0.1, 0.8) == [0.1, 1.5]


def test_timeout_includes_the_round_trip_and_a_syn_waits_1_s() -> None:
    link = faults("at: 0s, link: worker-1, loss: 30%, delay: 100ms")
    lab = ExactSwarm(link, draws={"data loss": [0], "syn loss": [0, 0]})
    assert send_at(lab, 0.1) == near(0.1 + 0.4 + 0.1)
    connection = Connection(lab.swarm.context.transport, 1, 2)
    assert lab.time_s(connection.connect(ps(5))) == near(1 + 2 + 0.2)


def test_connection_on_a_dead_path_is_redialed_from_another_port() -> None:
    lab = ExactSwarm(LOSSY).run(0.1)
    connection = Connection(lab.swarm.context.transport, 1, 2)
    dead = connection.port
    lab.swarm.underlay.get_loss_rate = lambda src, dst, port, traffic: float(port == dead)
    arrivals_s = []
    connection.request(lambda: arrivals_s.append(lab.env.now))
    assert connection.is_broken
    lab.run(20)
    assert arrivals_s == pytest.approx([0.1 + 12.6], abs=0.01)


@pytest.mark.parametrize(
    ("traffic", "rates"),
    [("vxlan", [0.3, 0.3, 0, 0]), ("gossip", [0, 0, 0.3, 0]), ("gossip_udp", [0, 0, 0, 0])],
)
@pytest.mark.parametrize("target", ["worker-2", "west/wan"])
def test_loss_of_one_kind_of_traffic_spares_the_connections_of_others(
    target, traffic, rates
) -> None:
    fault = faults(f"at: 0s, link: {target}, loss: 30%, traffic: {traffic}")
    underlay = ExactSwarm(TWO_SITES % "0s", fault).run(1).swarm.underlay
    kinds = TrafficKind.VXLAN, TrafficKind.ESP, TrafficKind.GOSSIP, TrafficKind.CONTROL
    assert [underlay.get_loss_rate(0, 2, traffic=kind) for kind in kinds] == pytest.approx(rates)


@pytest.mark.parametrize(
    "fault",
    ["link: worker-1, loss: 100%", "link_down: worker-1", "block: worker-1, traffic: control"],
)
@pytest.mark.parametrize(("one_way", "passes"), [("in", [True, False]), ("true", [False, True])])
def test_one_way_fault_affects_only_its_direction(fault, one_way, passes) -> None:
    underlay = ExactSwarm(faults(f"at: 0s, {fault}, one_way: {one_way}")).run(1).swarm.underlay
    assert [underlay.can_deliver(1, 0), underlay.can_deliver(0, 1)] == passes


@pytest.mark.parametrize(("traffic", "is_dropped"), [("gossip", True), ("gossip_udp", False)])
def test_tcp_pings_keep_a_node_in_the_cluster_whose_udp_is_blocked(traffic, is_dropped) -> None:
    lab = ExactSwarm(faults(f"at: 1s, block: worker-1, traffic: {traffic}"), gossip=True).run(15)
    assert lab.swarm.members.find_nodes_considering_dead(np.array([1]))[0] == is_dropped


@pytest.mark.parametrize(
    ("jitter", "fault", "limits_ms"),
    [
        ("4ms", "link: worker-1, loss: 0%", (6, 14)),
        ("0s", "link: west/wan, jitter: 15ms", (0, 25)),
        ("0s", "link: worker-2, delay: 2ms, jitter: 5ms", (10, 17)),
    ],
)
def test_jitter_is_uniform_and_no_link_takes_negative_time(jitter, fault, limits_ms) -> None:
    transport = (
        ExactSwarm(TWO_SITES % jitter, faults(f"at: 0s, {fault}")).run(1).swarm.context.transport
    )
    delays_ms = [transport.draw_delay_ps(0, 2) / ps(0.001) for _ in range(500)]
    assert (min(delays_ms), max(delays_ms)) == pytest.approx(limits_ms, abs=0.3)
    assert len({transport.draw_delay_ps(0, 1) for _ in range(5)}) == 1
