"""Tests of packet paths over a VPN, against measurements on Linux 6.12 and 7.3."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.path.reachability import determine_how_target_is_reached
from netsim.network.path.routes import build_reply_packet_path, build_request_packet_path
from netsim.network.stage import PacketPath
from netsim.scenario.schema.targets import Target
from tests.network.path.test_paths import wire_bytes

SCENARIO = """
netsim: 1
underlay: %s
nodes: {a: {role: manager}, b: {}}
outside: {load_balancer: {nodes: [a-1]}}
networks: {plain: {attachable: true}, secret: {encrypted: true, attachable: true}}
services:
  web: {networks: [plain], ports: ["80:80"], placement: {constraints: [node.role == worker]}}
  vault: {networks: [secret], placement: {constraints: [node.role == worker]}}
containers:
  client: {node: a-1, networks: [plain, secret]}
"""
WIREGUARD = "{vpn: wireguard}"


def round_trip(underlay: str, source: str, target: str) -> tuple[PacketPath, PacketPath]:
    model = build_model(loads(SCENARIO % underlay))
    reach = determine_how_target_is_reached(model, source, Target.parse(target))
    ends = (model, reach, source, reach.candidates[0], next(iter(reach.entry_nodes), None))
    return build_request_packet_path(*ends), build_reply_packet_path(*ends)


@pytest.mark.parametrize(
    ("underlay", "source", "target", "mss_bytes", "fragments"),
    [
        ("{}", "client", "web", 1398, 1),
        ("{}", "client", "vault", 1372, 1),
        (WIREGUARD, "client", "web.1", 1318, 1),
        (WIREGUARD, "client", "web", 1318, 1),
        (WIREGUARD, "outside", "web:80", 1318, 1),
        (WIREGUARD, "client", "vault", 1318, 2),
        ("{mtu: 1420}", "client", "vault", 1318, 2),
        ("{vpn: wireguard-go, mtu: 1280}", "client", "web", 1178, 1),
        ("{vpn: tailscale}", "outside", "web:80", 1178, 1),
        ("{vpn: tinc}", "client", "web", 1398, 2),
        (WIREGUARD, "a-1", "b-1", 1368, 1),
    ],
)
def test_segment_size_is_that_of_the_real_kernel(
    underlay: str, source: str, target: str, mss_bytes: int, fragments: int
) -> None:
    for path in round_trip(underlay, source, target):
        assert path.mss_bytes == mss_bytes
        assert max(stage.fragments for stage in path.stages) == fragments


def test_only_the_links_between_nodes_carry_vpn_headers() -> None:
    request, reply = round_trip(WIREGUARD, "outside", "web:80")

    public_bytes = 1370 + 38
    private_bytes = 1420 + 60 + 38
    assert [size for _, size in wire_bytes(request)] == [public_bytes, *[private_bytes] * 2]
    assert [size for _, size in wire_bytes(reply)] == [*[private_bytes] * 2, *[public_bytes] * 2]


def test_container_reaches_external_hosts_with_the_mtu_of_the_nic() -> None:
    request, _ = round_trip(WIREGUARD, "client", "outside")

    assert request.mss_bytes == 1448
    assert "vpn" not in [stage.stage for stage in request.stages]


@pytest.mark.parametrize(("underlay", "is_noted"), [("{}", True), (WIREGUARD, False)])
def test_encrypted_overlay_outside_a_vpn_gets_a_note_about_esp(
    underlay: str, *, is_noted: bool
) -> None:
    findings = netsim.check(loads(SCENARIO % underlay)).findings

    assert ("needs-esp" in [finding.code for finding in findings]) == is_noted


def test_check_lists_what_firewalls_must_allow() -> None:
    report = netsim.check(loads(SCENARIO % WIREGUARD + "swarm: {data_path_port: 7789}"))

    assert [(port.protocols, port.port, port.networks) for port in report.required_ports] == [
        (("udp",), 51820, ()),
        (("tcp",), 2377, ()),
        (("tcp", "udp"), 7946, ()),
        (("udp",), 7789, ("ingress", "plain", "secret")),
        (("esp",), None, ("secret",)),
        (("icmp",), None, ("ingress",)),
    ]


@pytest.mark.parametrize(
    ("underlay", "depends_on_icmp"), [(WIREGUARD, True), ("{vpn: tinc}", False), ("{}", False)]
)
def test_check_warns_if_the_routing_mesh_depends_on_icmp(
    underlay: str, *, depends_on_icmp: bool
) -> None:
    report = netsim.check(loads(SCENARIO % underlay))

    assert ("path-mtu" in [finding.code for finding in report.findings]) == depends_on_icmp
