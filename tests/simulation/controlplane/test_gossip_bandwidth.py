"""Tests for the link bandwidth that gossip uses, based on the constants in data/swarm.yaml.

Sources: moby's networkdb/cluster.go (a bulk sync with one member of a network every 30 s),
memberlist's state.go (one probe per second, push/pull every 30 s) and JoinNetwork in moby's
networkdb.go (a full copy from every member).
"""

from __future__ import annotations

import json
from itertools import pairwise
from pathlib import Path

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.devices.switch import DIRECTION_WAN, fabric_port_name
from netsim.network.model.gossip_load import steady_gossip_bps
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.gossip.traffic import build_idle_gossip_commands
from netsim.simulation.controlplane.network.transmitters import ParallelLinkGroups
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.simulation.controlplane.swarms import record_commands, scenario_yaml, swarm_from_yaml

CONSTANTS = load_swarm_constants()
SHOP_YAML = (
    "networks: {shop: {}}\nservices: {web: {replicas: 6, networks: [shop], endpoint_mode: dnsrr}}\n"
)
PROBE_BPS = 8 * (CONSTANTS.ping_bytes + CONSTANTS.ack_bytes)


def build_test_model(body: str, **options: object):  # type: ignore[no-untyped-def]
    return build_model(loads(scenario_yaml(body, **options)))  # type: ignore[arg-type]


def test_idle_gossip_rate_matches_hand_calculation() -> None:
    """Three nodes with two tasks each share one overlay and the ingress network.

    Each node sends one ping and one ack per second. Every 30 s it takes part in two push/pulls (3
    members on 2 networks) and two bulk syncs (12 task, 3 load balancer and 3 ingress entries).
    """
    model = build_test_model(SHOP_YAML, managers=1, workers=2)
    state_bytes = 3 * CONSTANTS.member_state_bytes + 6 * CONSTANTS.network_entry_bytes
    entry_bytes = 6 * CONSTANTS.table_message_bytes + (6 + 3 + 3) * CONSTANTS.peer_message_bytes
    stream_bytes = 6 * CONSTANTS.stream_bytes + 2 * (
        CONSTANTS.stream_compression * state_bytes + CONSTANTS.table_compression * entry_bytes
    )
    assert steady_gossip_bps(model, CONSTANTS) == pytest.approx(
        [PROBE_BPS + 8 * stream_bytes / 30] * 3
    )


def test_published_port_adds_two_table_entries_per_task() -> None:
    model = build_test_model(SHOP_YAML, managers=1, workers=2)
    published = build_test_model(
        SHOP_YAML.replace("replicas: 6", "replicas: 6, ports: ['8080:80']").replace(
            ", endpoint_mode: dnsrr", ""
        ),
        managers=1,
        workers=2,
    )
    extra_bps = steady_gossip_bps(published, CONSTANTS) - steady_gossip_bps(model, CONSTANTS)
    task_bytes = CONSTANTS.table_message_bytes + CONSTANTS.peer_message_bytes
    assert extra_bps == pytest.approx(
        [8 * CONSTANTS.table_compression * 2 * 6 * task_bytes / 30] * 3
    )


def test_single_node_sends_no_gossip() -> None:
    model = build_model(loads("netsim: 1\nname: one\nnodes: {m: {role: manager}}\n" + SHOP_YAML))
    assert steady_gossip_bps(model, CONSTANTS).tolist() == [0.0]


WAN_YAML = """fabric: {wan: {label: site, latency: 10ms, rate: 100Mbit}}
networks: {shop: {}}
services: {web: {replicas: 6, networks: [shop]}}
"""
TWO_SITE_NODES_YAML = """netsim: 1
name: sites
duration: 20s
warmup: 5s
nodes:
  east: {count: 3, role: manager, labels: {site: a}}
  west: {count: 5, labels: {site: b}}
"""


def test_wan_links_carry_cross_site_fraction_of_gossip() -> None:
    """Five of a node's seven peers are remote at site a, and three of seven at site b."""
    model = build_model(loads(TWO_SITE_NODES_YAML + WAN_YAML))
    groups = ParallelLinkGroups(model)
    sends = np.arange(1.0, 9.0)
    receives = (sends.sum() - sends) / 7
    rates = groups.compute_traffic_bps_by_link_group(sends, receives)
    assert rates[:8] == pytest.approx(sends)
    assert rates[8:16] == pytest.approx(receives)
    rate_by_port = {
        names[0]: rates[group]
        for group, names in enumerate(groups.resources)
        if group >= 16 and names
    }
    assert rate_by_port[fabric_port_name("a", DIRECTION_WAN)] == pytest.approx((1 + 2 + 3) * 5 / 7)
    assert rate_by_port[fabric_port_name("b", DIRECTION_WAN)] == pytest.approx(
        (4 + 5 + 6 + 7 + 8) * 3 / 7
    )


def test_idle_gossip_reduces_available_link_rate() -> None:
    """The reduction applies to NICs, switch ports and WAN links."""
    model = build_model(loads(TWO_SITE_NODES_YAML + WAN_YAML))
    groups = ParallelLinkGroups(model)
    plane = DataPlane(Topology(model.scenario, model, 1, 0))
    plane.apply(list(build_idle_gossip_commands(model, groups, plane.now_ps)))
    steady = steady_gossip_bps(model, CONSTANTS)
    rates = groups.compute_traffic_bps_by_link_group(steady, steady)
    for group, names in enumerate(groups.resources):
        for name in names:
            nominal_bps = groups.rates_bps[group] / len(names)
            assert plane.link_conditions.get_available_bps(name) == pytest.approx(
                nominal_bps - rates[group] / len(names), abs=1
            )


def list_background_rates(
    commands: list[DataPlaneCommand], subject: str, direction: str
) -> list[tuple[int, int]]:
    """Return (time in picoseconds, bit/s) for each change in a node's control traffic."""
    return [
        (change.at_ps, change.value)
        for change in commands
        if change.kind == CommandKind.BACKGROUND_TRAFFIC
        and change.subject == subject
        and change.link is not None
        and change.link.direction == direction
    ]


DAEMON_RESTART_YAML = """services:
  web: {replicas: 200, ports: ["8080:80"], placement: {constraints: [node.role == manager]}}
faults: [{at: 1s, kill_daemon: worker-2, for: 3s}]
"""


def test_restarted_daemon_copies_tables_from_all_peers() -> None:
    """The copies use at most half of the link, and the rate then returns to its idle value."""
    scenario = scenario_yaml(DAEMON_RESTART_YAML, managers=1, workers=3, duration="40s").replace(
        "cores: 2}", "cores: 64, nic: {rate: 2Mbit}}"
    )
    cluster = swarm_from_yaml(scenario)
    commands = record_commands(cluster, 40)
    rates = list_background_rates(commands, "worker-2", "receives")
    idle_bps = rates[0][1]
    assert rates[-1][1] == idle_bps
    assert max(value for _, value in rates) <= 10**6 + idle_bps + 1
    extra_bits = sum(
        (value - idle_bps) * (until - since) / PS_PER_S
        for (since, value), (until, _) in pairwise(rates)
    )
    copy_bits = 3 * cluster.traffic.tables.bits[cluster.model.ingress_network]
    assert copy_bits > 4 * 10**5
    # The margin covers datagrams and a final partial tick below 1% of the link rate.
    assert copy_bits * 0.9 < extra_bits < copy_bits * 1.3


@pytest.mark.slow
def test_lost_rack_adds_noticeable_gossip_load_only_on_slow_links() -> None:
    """The traffic consists of suspicions and the entries of forty rescheduled tasks."""
    for rate, is_noticeable in (("1Mbit", True), ("10Gbit", False)):
        body = (
            "services: {web: {replicas: 80, networks: [shop]}}\n"
            "networks: {shop: {}}\n"
            "faults: [{at: 1s, crash: rack=b}]\n"
        )
        scenario = scenario_yaml(body, managers=3, workers=6, duration="40s").replace(
            "cores: 2}", "cores: 16, NIC}"
        )
        scenario = scenario.replace(
            "role: manager, cores: 16, NIC",
            f"role: manager, cores: 16, labels: {{rack: a}}, nic: {{rate: {rate}}}",
        )
        scenario = scenario.replace("NIC", f"labels: {{rack: [a, b]}}, nic: {{rate: {rate}}}")
        cluster = swarm_from_yaml(scenario)
        commands = record_commands(cluster, 40)
        change_times_ps = [
            at for at, _ in list_background_rates(commands, "manager-1", "sends") if at > 0
        ]
        assert bool(change_times_ps) == is_noticeable
        if is_noticeable:
            assert change_times_ps[0] < 10 * PS_PER_S


MEASUREMENTS_PATH = Path(__file__).parents[2] / "data" / "swarm" / "gossip-rate.jsonl"
FRAMING_BYTES = 24  # preamble, FCS and gap of an Ethernet frame


@pytest.mark.parametrize("replicas", [20, 60])
def test_idle_gossip_rate_matches_measurement(replicas: int) -> None:
    """Five daemons on two networks; message sizes were fitted at 20 replicas, not at 60.

    Bulk sync peers are random (8 incoming syncs in 240 s, with a variance of about 6), so the mean
    of two to four nodes is accurate to 10%.
    """
    rows = [json.loads(line) for line in MEASUREMENTS_PATH.open()][1:]
    rows = [row for row in rows if row["replicas"] == replicas]
    model = build_test_model(
        SHOP_YAML.replace("replicas: 6", f"replicas: {replicas}"), managers=3, workers=2
    )
    for proto, tolerance in (("udp", 0.02), ("tcp", 0.1)):
        sent = [
            (r[f"{proto}_out_bytes"] + FRAMING_BYTES * r[f"{proto}_out_packets"]) / r["seconds"]
            for r in rows
        ]
        expected = (
            PROBE_BPS / 8
            if proto == "udp"
            else (steady_gossip_bps(model, CONSTANTS)[0] - PROBE_BPS) / 8
        )
        assert np.mean(sent) == pytest.approx(expected, rel=tolerance)
