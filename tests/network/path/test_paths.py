"""Tests of packet paths: the order of stages, where they run, and the packet size on each link."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.host_profile import load_profile
from netsim.network.model.entities import Model
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import (
    build_link_specs_by_resource_name,
    build_reply_packet_path,
    build_request_packet_path,
)
from netsim.network.path.trace import trace
from netsim.network.stage import PacketPath, PacketStage, StageExecutionContext
from netsim.scenario.schema.targets import Target
from netsim.simulation.dataplane.setup.route import compute_stage_cost_ps
from tests.helpers import load_scenario_text
from tests.packets import is_only_for_messages

SCENARIO = """
netsim: 1
nodes: {{m: {{role: manager, count: 3, profile: {profile}}}}}
outside: {{rtt: 10ms}}
networks: {{shop: {{attachable: true}}, local: {{driver: bridge}}, shut: {{internal: true}}}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: [{{published: 8080, target: 80}}, {{published: 9090, target: 90, mode: host}}]
  db: {{networks: [shop, shut]}}
  vault: {{networks: [shut]}}
containers:
  one: {{node: m-1, networks: [local]}}
  two: {{node: m-1, networks: [local]}}
  far: {{node: m-2, networks: [local]}}
"""


def build_with_profile(profile: str = "stock") -> Model:
    return build_model(loads(SCENARIO.format(profile=profile)))


MODEL = build_with_profile()


def stage_names(path: PacketPath, context: StageExecutionContext | None = None) -> list[str]:
    stages = (s for s in path.stages if not is_only_for_messages(s))
    return [s.stage for s in stages if context is None or s.context == context]


def wire_bytes(path: PacketPath) -> list[tuple[str, int]]:
    """Return each link of a path with the size of a full packet on it."""
    total = 0
    sizes = []
    for stage in path.stages:
        total += stage.bytes_added
        if stage.context == StageExecutionContext.LINK:
            sizes.append((stage.resource or "", path.mss_bytes + total))
    return sizes


def round_trip(
    src: str, target: str, dst: str, via: str | None = None, *, is_new: bool = False
) -> tuple[PacketPath, PacketPath]:
    reachability = determine_how_target_is_reached(MODEL, src, Target.parse(target))
    return build_request_packet_path(
        MODEL, reachability, src, dst, via, is_new=is_new
    ), build_reply_packet_path(MODEL, reachability, src, dst, via)


def test_path_within_a_container_uses_only_loopback() -> None:
    request, reply = round_trip("web.1", "web.1", "web.1")
    assert (
        stage_names(request)
        == stage_names(reply)
        == ["tcp.send", "ip.recv", "core.wake", "tcp.recv"]
    )


def softirq_ns(stages: tuple[PacketStage, ...], payload_bytes: int, packets: int) -> dict[str, int]:
    """Return the softirq time of each stage in nanoseconds."""
    return {
        s.stage: compute_stage_cost_ps(s, payload_bytes, packets) // 1000
        for s in stages
        if s.context == StageExecutionContext.SOFTIRQ
    }


def test_multiple_segments_cost_an_ack_through_the_receive_stages() -> None:
    """The ACK of a single segment may be delayed (RFC 9293, 3.8.6.3), so it costs nothing."""
    stock = load_profile("stock")
    request, _ = round_trip("web.1", "web.2", "web.2")
    passed = ("tcp.ack", "nic.xmit", "vxlan.decap", "bridge", "veth")
    assert softirq_ns(request.stages, request.mss_bytes, 1)["tcp.ack"] == 0
    assert (
        softirq_ns(request.stages, 2 * request.mss_bytes, 2)["tcp.ack"]
        == sum(stock.cost(s).fixed_ps for s in passed) // 1000
    )


def test_lro_works_only_on_nodes_that_do_not_forward() -> None:
    text = """netsim: 1
nodes:
  m: {count: 2, role: manager, nic: {offloads: [tso, gso, gro, rx-checksum, tx-checksum, lro]}}
containers: {a: {node: m-1, networks: [host]}, b: {node: m-2, networks: [%s]}}
"""
    rx = {}
    for network in ("host", "bridge"):
        model = build_model(loads(text % network))
        path = build_request_packet_path(
            model,
            determine_how_target_is_reached(model, "m-1", Target.parse("m-2")),
            "m-1",
            "m-2",
            None,
        )
        rx[network] = softirq_ns(path.stages, 45 * path.mss_bytes, 45)["nic.rx"]
    assert rx["host"] < 5_000
    assert rx["bridge"] > 4 * rx["host"]


def test_bridge_path_on_one_node_uses_no_link() -> None:
    request, _ = round_trip("one", "two", "two")
    assert stage_names(request) == [
        "tcp.send",
        "veth",
        "bridge",
        "veth",
        "ip.recv",
        "core.wake",
        "tcp.recv",
    ]
    assert request.mss_bytes == 1448
    assert wire_bytes(request) == []


def test_overlay_path_between_nodes_is_encapsulated() -> None:
    request, reply = round_trip("web.1", "web.2", "web.2")
    assert stage_names(request) == [
        "tcp.send",
        "veth",
        "bridge",
        "vxlan.encap",
        "nic.xmit",
        "nic.tx",
        "switch",
        "wire",
        "irq.moderation",
        "nic.rx",
        "vxlan.decap",
        "bridge",
        "veth",
        "ip.recv",
        "tcp.ack",
        "core.wake",
        "tcp.recv",
    ]
    assert stage_names(request, StageExecutionContext.SOFTIRQ) == [
        "nic.rx",
        "vxlan.decap",
        "bridge",
        "veth",
        "ip.recv",
        "tcp.ack",
    ]
    assert wire_bytes(request) == [("m-1/eth0.tx", 1538), ("switch/m-2", 1538)]
    assert request.mss_bytes == 1398
    assert wire_bytes(reply) == [("m-2/eth0.tx", 1538), ("switch/m-1", 1538)]


def test_container_to_outside_is_masqueraded() -> None:
    request, reply = round_trip("web.1", "outside", "outside", is_new=True)
    assert stage_names(request)[:9] == [
        "tcp.send",
        "tcp.socket",
        "veth",
        "bridge",
        "conntrack.new",
        "nat.snat",
        "ip.forward",
        "nic.xmit",
        "nic.tx",
    ]
    assert request.mss_bytes == 1448
    assert wire_bytes(request) == [("m-1/eth0.tx", 1538), ("switch/outside", 1538)]
    assert wire_bytes(reply) == [("switch/m-1", 1538)]
    assert stage_names(reply)[-4:] == ["ip.recv", "tcp.ack", "core.wake", "tcp.recv"]


def test_routing_mesh_reply_returns_through_the_entry_node() -> None:
    request, reply = round_trip("outside", "web:8080", "web.2", via="m-1", is_new=True)
    assert [
        (s.node, s.stage)
        for s in request.stages
        if s.stage in ("ipvs.new", "nat.snat", "nat.dnat", "nat.redirect")
    ] == [
        ("m-1", "nat.dnat"),
        ("m-1", "ipvs.new"),
        ("m-1", "nat.snat"),
        ("m-2", "nat.redirect"),
    ]
    assert [s.stage for s in request.stages if s.selects_backend] == ["ipvs.new"]
    assert request.mss_bytes == 1398
    assert wire_bytes(request) == [
        ("switch/m-1", 1488),
        ("m-1/eth0.tx", 1538),
        ("switch/m-2", 1538),
    ]
    assert wire_bytes(reply) == [
        ("m-2/eth0.tx", 1538),
        ("switch/m-1", 1538),
        ("m-1/eth0.tx", 1488),
        ("switch/outside", 1488),
    ]
    assert "conntrack.new" not in stage_names(reply)
    assert "ipvs.new" not in stage_names(reply)


def test_stages_before_backend_selection_do_not_depend_on_the_backend() -> None:
    reachability = determine_how_target_is_reached(MODEL, "outside", Target.parse("web:8080"))
    for via in MODEL.nodes:
        before = set()
        for dst in reachability.candidates:
            stages = build_request_packet_path(
                MODEL, reachability, "outside", dst, via, is_new=True
            ).stages
            chosen = next(i for i, s in enumerate(stages) if s.selects_backend)
            before.add(stages[: chosen + 1])
        assert len(before) == 1


def test_ingress_to_a_task_on_the_entry_node_is_not_encapsulated() -> None:
    request, _ = round_trip("outside", "web:8080", "web.1", via="m-1")
    assert "vxlan.encap" not in stage_names(request)
    assert {s.node for s in request.stages} == {"outside", "m-1"}


def test_vip_is_balanced_on_the_clients_node() -> None:
    request, reply = round_trip("web.1", "db", "db.1", is_new=True)
    assert (
        next(s for s in request.stages if s.selects_backend).node == MODEL.tasks["web.1"].node.name
    )
    assert (
        next(s for s in request.stages if s.selects_backend).context == StageExecutionContext.THREAD
    )
    assert stage_names(reply).count("ipvs.hit") == 1
    assert (
        next(s for s in reply.stages if s.stage == "ipvs.hit").node
        == MODEL.tasks["web.1"].node.name
    )


def test_host_mode_port_bypasses_ipvs() -> None:
    reachability = determine_how_target_is_reached(MODEL, "outside", Target.parse("web:9090"))
    assert reachability.kind == "host"
    assert len(reachability.candidates) == 3
    request, reply = round_trip("outside", "web:9090", "web.3")
    assert {"nat.dnat", "bridge"} <= set(stage_names(request))
    assert "ipvs.hit" not in stage_names(request)
    assert {s.node for s in request.stages} == {"outside", "m-3"}
    assert wire_bytes(reply) == [("m-3/eth0.tx", 1538), ("switch/outside", 1538)]


def test_candidates_are_newest_first() -> None:
    assert determine_how_target_is_reached(
        MODEL, "outside", Target.parse("web:8080")
    ).candidates == (
        "web.3",
        "web.2",
        "web.1",
    )


@pytest.mark.parametrize(
    ("src", "target", "reason"),
    [
        ("outside", "db:5432", "publishes no port"),
        ("outside", "web:80", '"web:8080" or "web:9090"'),
        ("web.1", "vault", "no network in common"),
        ("one", "far", "different nodes"),
        ("vault.1", "outside", "internal"),
        ("web.1", "wbe", 'did you mean "web"'),
        ("wbe.1", "web", 'did you mean "web.1"'),
    ],
)
def test_unreachable_target_raises_with_the_reason(src: str, target: str, reason: str) -> None:
    with pytest.raises(UnreachableError, match=reason):
        determine_how_target_is_reached(MODEL, src, Target.parse(target))


def test_idle_one_way_latency_is_80_us_when_stock_and_8_us_when_tuned() -> None:
    """Published measurements between tuned hosts give 6.6 us.

    They have one connection, so they lack the costs per message that many connections cause.
    """
    for profile, low, high in (("stock", 75_000, 90_000), ("tuned", 6_000, 10_000)):
        model = build_with_profile(profile)
        reach = determine_how_target_is_reached(model, "m-1", Target.parse("m-2"))
        stages = build_request_packet_path(model, reach, "m-1", "m-2", None).stages
        message_ns = sum(each.message_ps for each in stages) / 1000
        ns = trace(model, "m-1", "m-2")["total_ns"] / 2 - message_ns
        assert low < ns < high


def test_every_link_of_every_path_has_a_rate() -> None:
    rates = build_link_specs_by_resource_name(MODEL)
    for src, target, dst, via in (
        ("outside", "web:8080", "web.2", "m-1"),
        ("web.1", "outside", "outside", None),
        ("web.1", "db", "db.1", None),
    ):
        for path in round_trip(src, target, dst, via):
            assert all(link in rates for link, _ in wire_bytes(path))


def test_trace_total_is_the_sum_of_its_stages() -> None:
    traced = trace(MODEL, "outside", "web:8080")
    assert traced["total_ns"] == pytest.approx(
        sum(line["ns"] for line in traced["request"] + traced["reply"])
    )
    assert traced["total_ns"] > 10e6
    assert set(traced["request"][0]) == {"stage", "node", "resource", "ns", "bytes_added"}


def test_port_is_published_on_the_network_of_the_default_route() -> None:
    """Docker 20.10.24 used the address on kk for DNAT, although mm is listed first."""
    text = """netsim: 1
nodes: {m: {role: manager}}
networks: {mm: {driver: bridge}, kk: {driver: bridge}}
containers:
  box: {node: m-1, networks: [mm, kk], ports: ["8080:80"]}
  set: {node: m-1, networks: {mm: {gw_priority: 1}, kk: }, ports: ["8081:80"]}
"""
    model = build_model(loads(text))
    assert (
        determine_how_target_is_reached(model, "outside", Target.parse("box:8080")).network == "kk"
    )
    assert (
        determine_how_target_is_reached(model, "outside", Target.parse("set:8081")).network == "mm"
    )


@pytest.mark.parametrize(
    ("qdisc", "br_netfilter", "limited"),
    [("pfifo_fast", 1, set()), ("pfifo_fast", 0, {"web.1"}), ("fq_codel", 1, {"web.1", "one"})],
)
def test_routing_and_br_netfilter_lift_tcp_small_queues_in_a_fifo(
    qdisc: str, br_netfilter: int, limited: set[str], tmp_path: Path
) -> None:
    """Both detach an skb from its socket (skb_orphan)."""
    profile = tmp_path / "host.yaml"
    profile.write_text(f"base: stock\nkernel: {{bridge-nf-call-iptables: {br_netfilter}}}")
    text = SCENARIO.format(profile=profile)
    model = build_model(load_scenario_text(text, tmp_path, {"nodes.m.nic.qdisc": qdisc}))
    for src, dst in ("web.1", "web.2"), ("one", "outside"):
        reach = determine_how_target_is_reached(model, src, Target.parse(dst))
        path = build_request_packet_path(model, reach, src, dst, None)
        assert path.tsq_limit_bytes == (1 << 20 if src in limited else 0)


@pytest.mark.parametrize(
    ("offloads", "cores", "uses_rps"),
    [("rps", 4, True), ("rps, rfs", 4, False), ("rps", 1, False), ("gro", 4, False)],
)
def test_rps_follows_gro_on_multicore_nodes_without_rfs(
    offloads: str, cores: int, *, uses_rps: bool
) -> None:
    model = build_with_profile(
        f"stock, cores: {cores}, nic: {{offloads: [rx-checksum, gro, {offloads}]}}"
    )

    path = build_request_packet_path(
        model,
        determine_how_target_is_reached(model, "outside", Target.parse("web:8080")),
        "outside",
        "web.2",
        "m-1",
    )

    assert ("rps" in stage_names(path)) == uses_rps
    for node in ("m-1", "m-2"):
        stages = [
            s for s in path.stages if s.node == node and s.context == StageExecutionContext.SOFTIRQ
        ]
        assert ([s.stage for s in stages[:3]] == ["nic.rx", "rps", "rps.backlog"]) == uses_rps
        assert [s.rps_mode for s in stages if s.rps_mode] == ([1] if uses_rps else [])
