"""How the settings of a node's NIC, kernel and CPU change the stages of a packet's path."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from netsim.network.devices.vpn import VPN_STAGE
from netsim.network.linux.cpu_speed import STAGES_WITHOUT_CPU_TIME
from netsim.network.linux.flow_hash import HashInput
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_request_packet_path
from netsim.network.stage import PacketPath, PacketStage
from netsim.scenario.target_names import parse_target
from tests.network.limits.edges import build, managers

CONTAINERS = """networks:
  ov: {attachable: true}
  esp: {attachable: true, encrypted: true}
  ip: {driver: ipvlan, parent: eth0.7}
  mac: {driver: macvlan, parent: eth0}
containers: {a: {node: m-1, networks: [%s]}, b: {node: m-2, networks: [%s]}}
"""


def build_path(node: str = "", network: str = "ov", more: str = "", to: str = "b") -> PacketPath:
    model = build(managers(2, node) + CONTAINERS % (network, network) + more)
    reach = determine_how_target_is_reached(model, "a", parse_target(model.scenario, to))
    return build_request_packet_path(model, reach, "a", reach.candidates[0], None)


def find_stage(path: PacketPath, name: str) -> PacketStage:
    return next(stage for stage in path.stages if stage.stage == name)


@pytest.mark.parametrize(
    ("policy", "network", "to", "expected"),
    [
        ("layer2", "mac", "b", "CONTAINERS"),
        ("layer2", "ip", "b", "HOSTS"),
        ("layer2+3", "ip", "b", "CONTAINERS"),
        ("layer2+3", "ov", "b", "TUNNEL_HOSTS"),
        ("layer2", "ov", "outside", "HOSTS"),
        ("layer2+3", "ov", "outside", "PORTS"),
        ("layer3+4", "ov", "b", "SOCKET"),
        ("layer3+4", "esp", "b", "TUNNEL_HOSTS"),
        ("encap3+4", "esp", "b", "SOCKET"),
    ],
)
def test_bond_hashes_the_addresses_or_ports_that_its_policy_can_see(
    policy: str, network: str, to: str, expected: str
) -> None:
    path = build_path(f"nic: {{bond: {{links: 2, xmit_hash_policy: {policy}}}}}", network, to=to)

    assert find_stage(path, "nic.tx").hash_input == getattr(HashInput, expected)


def test_receiver_without_gro_acknowledges_every_second_packet() -> None:
    merged, single = (
        find_stage(build_path(f"nic: {{offloads: [{offloads}]}}", "mac"), "tcp.ack")
        for offloads in ("gro, rx-checksum", "rx-checksum")
    )

    assert merged.fixed_ps > single.fixed_ps == 0
    assert single.per_packet_ps == merged.per_packet_ps + merged.fixed_ps // 2


def test_rps_steers_each_packet_unless_gro_has_merged_them() -> None:
    merged, single = (
        find_stage(build_path(f"nic: {{offloads: [rps, {offloads}]}}", "mac"), "rps.backlog")
        for offloads in ("gro, rx-checksum", "rx-checksum")
    )

    assert (merged.rps_mode, single.rps_mode) == (1, 2)
    assert (single.fixed_ps, single.per_packet_ps) == (0, merged.fixed_ps + merged.per_packet_ps)


def test_cpu_model_scales_the_cost_of_a_vpn_like_that_of_the_kernel() -> None:
    usual, slow = (
        build(managers(2, keys) + "underlay: {vpn: wireguard}").nodes["m-1"].profile
        for keys in ("", "cpu_model: cortex-a72")
    )

    ratio = slow.cost(VPN_STAGE).per_byte_fs / usual.cost(VPN_STAGE).per_byte_fs

    assert ratio == pytest.approx(1 / 0.32, rel=0.01)


@pytest.mark.parametrize(
    ("source", "target"), [("m-1", "localhost:80"), ("m-1", "m-1:80"), ("m-1", "web:80")]
)
def test_node_reaches_a_port_of_its_own_host_network_over_loopback(
    source: str, target: str
) -> None:
    model = build(
        managers(2) + "containers: {web: {node: m-1, networks: [host], ports: ['80:80']}}"
    )

    reach = determine_how_target_is_reached(model, source, parse_target(model.scenario, target))

    assert (reach.kind, reach.candidates) == ("loopback", ("web",))


@pytest.mark.parametrize(("gateway", "is_reachable"), [("true", True), ("false", False)])
def test_vlan_is_reachable_from_outside_only_through_its_gateway(
    gateway: str, *, is_reachable: bool
) -> None:
    fabric = f"fabric: {{vlans: {{7: {{gateway: {gateway}}}}}}}"
    model = build(managers(2) + CONTAINERS % ("ip", "ip") + fabric)

    with nullcontext() if is_reachable else pytest.raises(UnreachableError):
        determine_how_target_is_reached(model, "outside", parse_target(model.scenario, "b"))


def test_cpu_model_scales_each_cost_of_a_stage_but_no_wait() -> None:
    usual, slow = (
        build(managers(1, keys)).nodes["m-1"].profile for keys in ("", "cpu_model: cortex-a72")
    )

    for name, cost in usual.stages.items():
        factor = 1 if name in STAGES_WITHOUT_CPU_TIME else 1 / 0.32
        for field in (
            "fixed_ps",
            "per_packet_ps",
            "per_byte_fs",
            "cold_start_ps",
            "split_write_ps",
        ):
            expected = factor * getattr(cost, field)
            assert getattr(slow.cost(name), field) == pytest.approx(expected, abs=1), name
    assert "irq.moderation" in STAGES_WITHOUT_CPU_TIME


def test_vpn_takes_whole_buffers_unless_they_are_in_a_tunnel() -> None:
    plain, tunneled = (
        find_stage(build_path(network=name, more="underlay: {vpn: wireguard-go}"), VPN_STAGE)
        for name in ("host", "ov")
    )

    assert plain.fixed_ps > tunneled.fixed_ps == 0
    assert tunneled.per_packet_ps == plain.fixed_ps + plain.per_packet_ps


def test_small_mtu_of_the_callers_bridge_limits_segments_to_a_published_port() -> None:
    text = """networks: {small: {driver: bridge, mtu: 1300}}
containers: {a: {node: m-1, networks: [small]}, b: {node: m-2, ports: ['81:80']}}
"""
    model = build(managers(2) + text)
    reach = determine_how_target_is_reached(model, "a", parse_target(model.scenario, "m-2:81"))

    assert build_request_packet_path(model, reach, "a", "b", None).mss_bytes == 1300 - 52


@pytest.mark.parametrize(
    ("keys", "candidates"),
    [("networks: [ip]", ("a", "b")), ("networks: [host], ports: ['80:80']", ("a",))],
)
def test_own_address_is_reachable_on_any_node_but_a_port_only_on_entry_nodes(
    keys: str, candidates: tuple[str, ...]
) -> None:
    text = f"""networks: {{ip: {{driver: ipvlan, parent: eth0}}}}
outside: {{load_balancer: {{nodes: [m-1]}}}}
containers: {{a: {{node: m-1, {keys}}}, b: {{node: m-2, {keys}}}}}
"""
    model = build(managers(2) + text)

    found = (
        determine_how_target_is_reached(model, "outside", parse_target(model.scenario, x))
        for x in "ab"
    )

    assert sum((each.candidates for each in found), ()) == candidates
