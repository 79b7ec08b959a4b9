"""Tests of the stages for every driver and pair of locations, against Docker's docs and source."""

from __future__ import annotations

import pytest
import yaml

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_reply_packet_path, build_request_packet_path
from netsim.network.stage import PacketPath, StageExecutionContext
from netsim.scenario.schema.targets import Target
from tests.packets import is_only_for_messages

SCENARIO = """
netsim: 1
nodes: {m: {role: manager, count: 3}}
fabric:
  vlans: {50: {gateway: true}, 60: {gateway: false}, 70: {}, 71: {}, 72: {}}
  reflective_relay: true
networks:
  plain: {attachable: true}
  enc: {attachable: true, encrypted: true}
  dsr: {attachable: true, options: {dsr: true}}
  gnv: {attachable: true, options: {encapsulation: geneve}}
  shut: {attachable: true, internal: true}
  br: {driver: bridge}
  noicc: {driver: bridge, icc: false}
  inbr: {driver: bridge, internal: true}
  routed: {driver: bridge, options: {com.docker.network.bridge.gateway_mode_ipv4: routed}}
  mac: {driver: macvlan, parent: eth0}
  mac50: {driver: macvlan, parent: eth0.50}
  mac60: {driver: macvlan, parent: eth0.60}
  priv: {driver: macvlan, parent: eth0, mode: private}
  vepa: {driver: macvlan, parent: eth0, mode: vepa}
  dummy: {driver: macvlan, internal: true}
  ip2: {driver: ipvlan, parent: eth0.70, mode: l2}
  ip3: {driver: ipvlan, parent: eth0.71, mode: l3}
  ip3s: {driver: ipvlan, parent: eth0.72, mode: l3s}
services:
  vip:
    replicas: 3
    networks: [plain]
    ports: [{published: 8080, target: 80}, {published: 9090, target: 90, mode: host}]
  evip: {replicas: 3, networks: [enc]}
  dvip: {replicas: 3, networks: [dsr]}
  rr: {replicas: 3, networks: [plain], endpoint_mode: dnsrr}
  onhost: {mode: global, networks: [host]}
containers:
"""
NETWORKS = [*yaml.safe_load(SCENARIO)["networks"], "host", "none", "bridge"]
PORTS = {"br-a": "'7000:80'", "routed-a": "'7001:80'"}
# Each network has the containers NETWORK-a and NETWORK-b on m-1, and NETWORK-c on m-2.
for network in NETWORKS:
    for suffix, node in (("a", "m-1"), ("b", "m-1"), ("c", "m-2")):
        ports = PORTS.get(f"{network}-{suffix}", "")
        SCENARIO += (
            f"  {network}-{suffix}: {{node: {node}, networks: [{network}], ports: [{ports}]}}\n"
        )
MODEL = build_model(loads(SCENARIO))

VETH = "veth bridge veth"
IPVS = "conntrack.hit ipvs.hit nat.snat"
TO_IPVS = f"{VETH} {IPVS}"
VXLAN = "veth bridge vxlan.encap | vxlan.decap bridge veth"
ENCRYPTED = "veth bridge vxlan.encap gso.segment esp.encrypt | esp.decrypt vxlan.decap bridge veth"
REDIRECT = "conntrack.hit nat.redirect"
MASQUERADE = "veth bridge conntrack.hit nat.snat ip.forward"
UNMASQUERADE = "conntrack.hit nat.snat ip.forward bridge veth"

#: Source, target, and the stages between the sockets for request and reply. "|" is the wire.
EXPECTED_PATHS = [
    # Bridges: no NAT between containers, masquerading outbound, and DNAT inbound.
    ("br-a", "br-b", VETH, VETH),
    ("bridge-a", "bridge-b", VETH, VETH),
    ("inbr-a", "inbr-b", VETH, VETH),
    ("br-a", "outside", f"{MASQUERADE} |", f"| {UNMASQUERADE}"),
    ("br-a", "m-2", f"{MASQUERADE} |", f"| {UNMASQUERADE}"),
    ("br-a", "m-1", "veth bridge conntrack.hit", "conntrack.hit bridge veth"),
    ("m-1", "br-a", "conntrack.hit bridge veth", "veth bridge conntrack.hit"),
    (
        "outside",
        "br-a:7000",
        "| conntrack.hit nat.dnat ip.forward bridge veth",
        "veth bridge conntrack.hit nat.dnat ip.forward |",
    ),
    (
        "m-1",
        "localhost:7000",
        "ip.recv proxy conntrack.hit bridge veth",
        "veth bridge conntrack.hit ip.recv proxy",
    ),
    # From the node itself, DNAT happens in OUTPUT and nothing is forwarded.
    (
        "m-1",
        "br-a:7000",
        "conntrack.hit nat.dnat bridge veth",
        "veth bridge conntrack.hit nat.dnat",
    ),
    (
        "m-2",
        "br-a:7000",
        "| conntrack.hit nat.dnat ip.forward bridge veth",
        "veth bridge conntrack.hit nat.dnat ip.forward |",
    ),
    ("m-1", "routed-a:7001", "conntrack.hit bridge veth", "veth bridge conntrack.hit"),
    # A host-network container is reached at its node's address.
    ("br-a", "host-c", f"{MASQUERADE} |", f"| {UNMASQUERADE}"),
    ("plain-a", "host-c", f"{MASQUERADE} |", f"| {UNMASQUERADE}"),
    ("br-a", "host-a", "veth bridge conntrack.hit", "conntrack.hit bridge veth"),
    ("mac-a", "host-c", "macvlan |", "| macvlan"),
    ("m-1", "plain-a", "conntrack.hit bridge veth", "veth bridge conntrack.hit"),
    (
        "routed-a",
        "outside",
        "veth bridge conntrack.hit ip.forward |",
        "| conntrack.hit ip.forward bridge veth",
    ),
    (
        "outside",
        "routed-a:7001",
        "| conntrack.hit ip.forward bridge veth",
        "veth bridge conntrack.hit ip.forward |",
    ),
    # Overlays: no encapsulation within a node, and egress through docker_gwbridge.
    ("plain-a", "plain-b", VETH, VETH),
    ("plain-a", "plain-c", VXLAN, VXLAN),
    (
        "gnv-a",
        "gnv-c",
        "veth bridge geneve.encap | geneve.decap bridge veth",
        "veth bridge geneve.encap | geneve.decap bridge veth",
    ),
    ("shut-a", "shut-c", VXLAN, VXLAN),
    ("plain-a", "outside", f"{MASQUERADE} |", f"| {UNMASQUERADE}"),
    # Encryption: ESP applies only between nodes and needs segmented packets.
    ("enc-a", "enc-b", VETH, VETH),
    ("enc-a", "enc-c", ENCRYPTED, ENCRYPTED),
    # VIPs: IPVS runs on the client's node, and replies return through it except with DSR.
    ("plain-a", "vip", f"{TO_IPVS} {VXLAN}", f"{VXLAN} {IPVS} {VETH}"),
    ("enc-a", "evip", f"{TO_IPVS} {ENCRYPTED}", f"{ENCRYPTED} {IPVS} {VETH}"),
    ("dsr-a", "dvip", f"{VETH} conntrack.hit ipvs.hit {VXLAN}", VXLAN),
    ("plain-a", "rr.1", VETH, VETH),
    # The routing mesh, entered at m-1.
    (
        "outside",
        "vip:8080",
        f"| conntrack.hit nat.dnat ip.forward bridge veth {IPVS} {VXLAN} {REDIRECT}",
        f"{REDIRECT} {VXLAN} {IPVS} veth bridge conntrack.hit nat.dnat ip.forward |",
    ),
    # A process on a node enters the mesh without passing the NIC.
    *(
        (
            "m-1",
            name,
            f"conntrack.hit nat.dnat bridge veth {IPVS} {VXLAN} {REDIRECT}",
            f"{REDIRECT} {VXLAN} {IPVS} veth bridge conntrack.hit nat.dnat",
        )
        for name in ("vip:8080", "localhost:8080")
    ),
    # A host-mode port.
    (
        "outside",
        "vip:9090",
        "| conntrack.hit nat.dnat ip.forward bridge veth",
        "veth bridge conntrack.hit nat.dnat ip.forward |",
    ),
    # macvlan and ipvlan bypass the node's network stack.
    ("mac-a", "mac-b", "macvlan", "macvlan"),
    ("mac-a", "mac-c", "macvlan | macvlan", "macvlan | macvlan"),
    ("priv-a", "priv-c", "macvlan | macvlan", "macvlan | macvlan"),
    ("vepa-a", "vepa-b", "macvlan | macvlan", "macvlan | macvlan"),
    ("dummy-a", "dummy-b", "macvlan", "macvlan"),
    (
        "mac50-a",
        "mac50-c",
        "macvlan vlan.tag | vlan.untag macvlan",
        "macvlan vlan.tag | vlan.untag macvlan",
    ),
    ("mac-a", "outside", "macvlan |", "| macvlan"),
    ("mac-a", "m-2", "macvlan |", "| macvlan"),
    ("m-2", "mac-a", "| macvlan", "macvlan |"),
    ("outside", "mac-a", "| macvlan", "macvlan |"),
    ("ip2-a", "ip2-b", "ipvlan", "ipvlan"),
    (
        "ip2-a",
        "ip2-c",
        "ipvlan vlan.tag | vlan.untag ipvlan",
        "ipvlan vlan.tag | vlan.untag ipvlan",
    ),
    ("ip3-a", "ip3-b", "ipvlan ipvlan.route", "ipvlan ipvlan.route"),
    ("ip3s-a", "ip3s-b", "ipvlan ipvlan.route conntrack.hit", "ipvlan ipvlan.route conntrack.hit"),
    # The host network and loopback.
    ("host-a", "host-b", "", ""),
    ("host-a", "host-c", "|", "|"),
    ("host-a", "m-1", "", ""),
    ("host-a", "outside", "|", "|"),
    ("outside", "onhost", "|", "|"),
    ("none-a", "none-a", "", ""),
    ("m-1", "m-2", "|", "|"),
]
#: Source, target, and a part of the error that identifies the reason.
UNREACHABLE_PAIRS = [
    ("br-a", "br-c", '"br" is a bridge'),
    ("br-a", "noicc-a", "no network in common"),
    ("noicc-a", "noicc-b", '"icc" set to false'),
    ("inbr-a", "outside", "only internal networks"),
    ("inbr-a", "m-1", "only internal networks"),
    ("inbr-a", "host-a", "only internal networks"),
    ("shut-a", "outside", "only internal networks"),
    ("mac-a", "m-1", 'driver "macvlan"'),
    ("m-1", "mac-a", 'driver "macvlan"'),
    ("ip3-a", "m-1", 'driver "ipvlan"'),
    ("priv-a", "priv-b", "private"),
    ("dummy-a", "dummy-c", '"dummy" is internal'),
    ("dummy-a", "outside", "only internal networks"),
    ("mac60-a", "outside", "VLAN 60"),
    ("outside", "mac60-a", "publishes no port"),
    ("none-a", "none-b", "loopback"),
    ("none-a", "outside", "loopback"),
    ("outside", "br-b", "publishes no port"),
    ("outside", "plain-a", "publishes no port"),
    ("m-1", "localhost:7777", '7777 is not published on node "m-1"'),
    ("m-2", "localhost:7000", '7000 is not published on node "m-2"'),
    ("m-2", "br-b", "publishes no port"),
    ("m-2", "br-a", "br-a:7000"),
    ("br-a", "onhost", "on 3 nodes"),
    ("shut-a", "host-c", "only internal networks"),
    ("mac-a", "host-a", 'driver "macvlan"'),
]


def summarize_stages(path: PacketPath) -> str:
    """Return the names of the stages between the sockets, with "|" for the physical network."""
    names: list[str] = []
    skipped = {"nic.xmit", "nic.tx", "switch", "wire", "irq.moderation", "nic.rx", "outside"}
    for stage in path.stages:
        if stage.stage == "tcp.ack" or is_only_for_messages(stage):
            continue
        if stage.stage in skipped:
            if names[-1:] != ["|"]:
                names.append("|")
        else:
            names.append(stage.stage)
    if names[:1] == ["tcp.send"]:
        names = names[1:]
    if names[-3:] == ["ip.recv", "core.wake", "tcp.recv"]:
        names = names[:-3]
    return " ".join(names)


def round_trip(src: str, target: str) -> tuple[PacketPath, PacketPath]:
    """Return the request and reply path, preferring a backend on another node."""
    reachability = determine_how_target_is_reached(MODEL, src, Target.parse(target))
    via = reachability.entry_nodes[0] if reachability.entry_nodes else None
    dst = next(
        (c for c in reachability.candidates if via and MODEL.tasks[c].node.name != via),
        reachability.candidates[0],
    )
    if reachability.kind == "vip":
        client_node = MODEL.nodes.get(src) or MODEL.tasks[src].node
        dst = next(c for c in reachability.candidates if MODEL.tasks[c].node is not client_node)
    return build_request_packet_path(MODEL, reachability, src, dst, via), build_reply_packet_path(
        MODEL, reachability, src, dst, via
    )


@pytest.mark.parametrize(
    ("src", "target", "request_stages", "reply_stages"),
    EXPECTED_PATHS,
    ids=lambda value: value[:24] or "-",
)
def test_path_has_dockers_stages(
    src: str, target: str, request_stages: str, reply_stages: str
) -> None:
    request, reply = round_trip(src, target)

    assert summarize_stages(request) == request_stages
    assert summarize_stages(reply) == reply_stages


@pytest.mark.parametrize(("src", "target", "reason"), UNREACHABLE_PAIRS)
def test_unreachable_target_raises_with_the_reason(src: str, target: str, reason: str) -> None:
    with pytest.raises(UnreachableError, match=reason):
        determine_how_target_is_reached(MODEL, src, Target.parse(target))


@pytest.mark.parametrize(("src", "target"), [row[:2] for row in EXPECTED_PATHS])
def test_first_packet_differs_only_by_socket_and_new_entries(src: str, target: str) -> None:
    reachability = determine_how_target_is_reached(MODEL, src, Target.parse(target))
    via = reachability.entry_nodes[0] if reachability.entry_nodes else None
    new, known = (
        build_request_packet_path(
            MODEL, reachability, src, reachability.candidates[0], via, is_new=n
        )
        for n in (True, False)
    )
    stages = [s for s in new.stages if s.stage != "tcp.socket"]
    assert (new.stages[1].stage == "tcp.socket") == (src != "outside")
    assert [s.stage.replace(".new", ".hit") for s in stages] == [s.stage for s in known.stages]
    assert [(s.node, s.context, s.resource) for s in stages] == [
        (s.node, s.context, s.resource) for s in known.stages
    ]


@pytest.mark.parametrize(
    ("src", "target", "wire_bytes", "mss_bytes"),
    [
        ("plain-a", "plain-c", 1538, 1398),
        ("enc-a", "enc-c", 1538, 1372),
        ("gnv-a", "gnv-c", 1538, 1398),
        ("mac-a", "mac-c", 1538, 1448),
        ("mac50-a", "mac50-c", 1542, 1448),
        ("host-a", "host-c", 1538, 1448),
        ("br-a", "outside", 1538, 1448),
    ],
)
def test_headers_reduce_the_payload_of_a_full_packet(
    src: str, target: str, wire_bytes: int, mss_bytes: int
) -> None:
    path, _ = round_trip(src, target)

    first_link = [stage.context for stage in path.stages].index(StageExecutionContext.LINK)
    assert path.mss_bytes == mss_bytes
    assert mss_bytes + sum(s.bytes_added for s in path.stages[: first_link + 1]) == wire_bytes


@pytest.mark.parametrize(
    ("settings", "mtu"),
    [
        # moby's maxMTU subtracts 50 for VXLAN. ESP takes 26 more and rounds down to a multiple of
        # 4.
        ("", 1450),
        ("encrypted: true", 1424),
        ("options: {com.docker.network.driver.mtu: 1430, encrypted: true}", 1352),
        ("options: {com.docker.network.driver.mtu: 9000}", 8950),
        ("mtu: 1300", 1300),
        ("options: {encrypted: true}", 1424),
    ],
)
def test_overlay_mtu_ignores_the_nic(settings: str, mtu: int) -> None:
    text = f"""netsim: 1
nodes: {{m: {{role: manager, nic: {{mtu: 9000}}}}}}
networks: {{net: {{attachable: true, {settings}}}}}
containers: {{a: {{node: m-1, networks: [net]}}, b: {{node: m-1, networks: [net]}}}}
"""
    model = build_model(loads(text))

    path = build_request_packet_path(
        model, determine_how_target_is_reached(model, "a", Target.parse("b")), "a", "b", None
    )

    assert path.mss_bytes == mtu - 52


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "nic_mtus", "mss_bytes"),
    [
        # `ss -ti` showed the first three on Linux 6.18 (validation/kernel_lab).
        ("", (1500, 1500), (1398, 1398)),
        ("", (1400, 1400), (1298, 1298)),
        ("", (1500, 1400), (1398, 1298)),
        ("", (9000, 9000), (1398, 1398)),
        ("mtu: 8950", (1500, 1500), (1398, 1398)),
        ("mtu: 8950", (9000, 1500), (8898, 1398)),
        ("encrypted: true", (1400, 1400), (1298, 1298)),
    ],
)
def test_segments_between_nodes_fit_the_senders_nic(
    settings: str, nic_mtus: tuple[int, int], mss_bytes: tuple[int, int]
) -> None:
    text = f"""netsim: 1
nodes: {{a: {{role: manager, nic: {{mtu: {nic_mtus[0]}}}}}, b: {{nic: {{mtu: {nic_mtus[1]}}}}}}}
networks: {{net: {{attachable: true, {settings}}}}}
containers:
  x: {{node: a-1, networks: [net]}}
  y: {{node: b-1, networks: [net]}}
  z: {{node: a-1, networks: [net]}}
"""
    model = build_model(loads(text), audit=True)
    plan = model.networks["net"]

    request = build_request_packet_path(
        model, determine_how_target_is_reached(model, "x", Target.parse("y")), "x", "y", None
    )
    reply = build_reply_packet_path(
        model, determine_how_target_is_reached(model, "x", Target.parse("y")), "x", "y", None
    )
    local = build_request_packet_path(
        model, determine_how_target_is_reached(model, "x", Target.parse("z")), "x", "z", None
    )

    assert (request.mss_bytes, reply.mss_bytes) == mss_bytes
    assert local.mss_bytes == plan.driver.mtu(plan.spec, nic_mtus[0]) - 52
