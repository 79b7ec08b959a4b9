"""Tests of published ports that are called at a node's address (`to: node-2:80`)."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_reply_packet_path, build_request_packet_path
from netsim.scenario import ScenarioError
from netsim.scenario.schema.targets import Target
from netsim.scenario.target_names import parse_target
from tests.helpers import load_scenario_text, simulate_with_log
from tests.network.limits.edges import build, managers

SCENARIO = """netsim: 1
duration: 200ms
warmup: 0s
nodes: {vm: {role: manager, count: 3, cores: 4}}
networks: {lan: {attachable: true}}
services:
  web: {networks: [lan], ports: ["8080:80"], placement: {constraints: [node.hostname == vm-2]}}
containers:
  a: {node: vm-1, networks: [lan]}
  b: {node: vm-2, networks: [lan], ports: ["81:80"]}
"""
NAT_AND_TUNNEL_STAGES = (
    "nat.snat",
    "nat.dnat",
    "ipvs.new",
    "vxlan.encap",
    "vxlan.decap",
    "nat.redirect",
)
ENTRY_NODE_STAGES = "nat.dnat ipvs.new nat.snat vxlan.encap"
TASK_NODE_STAGES = "vxlan.decap nat.redirect"


@pytest.mark.parametrize(
    ("src", "target", "backend", "stages_by_node"),
    [
        ("outside", "vm-3:8080", "web.1", {"vm-3": ENTRY_NODE_STAGES, "vm-2": TASK_NODE_STAGES}),
        ("outside", "vm-2:81", "b", {"vm-2": "nat.dnat"}),
        ("vm-1", "vm-3:8080", "web.1", {"vm-3": ENTRY_NODE_STAGES, "vm-2": TASK_NODE_STAGES}),
        ("vm-1", "vm-1:8080", "web.1", {"vm-1": ENTRY_NODE_STAGES, "vm-2": TASK_NODE_STAGES}),
        ("vm-1", "vm-2:81", "b", {"vm-2": "nat.dnat"}),
        ("vm-2", "vm-2:81", "b", {"vm-2": "nat.dnat"}),
        (
            "a",
            "vm-3:8080",
            "web.1",
            {"vm-1": "nat.snat", "vm-3": ENTRY_NODE_STAGES, "vm-2": TASK_NODE_STAGES},
        ),
        ("a", "vm-1:8080", "web.1", {"vm-1": ENTRY_NODE_STAGES, "vm-2": TASK_NODE_STAGES}),
        ("a", "vm-2:81", "b", {"vm-1": "nat.snat", "vm-2": "nat.dnat"}),
    ],
)
def test_node_port_reaches_its_publisher_through_that_node(
    src: str, target: str, backend: str, stages_by_node: dict[str, str], tmp_path: Path
) -> None:
    model = build_model(load_scenario_text(SCENARIO, tmp_path))
    reachability = determine_how_target_is_reached(model, src, parse_target(model.scenario, target))
    assert reachability.candidates == (backend,)
    via = reachability.entry_nodes[0] if reachability.entry_nodes else None
    actual: dict[str, list[str]] = {}
    for stage in build_request_packet_path(
        model, reachability, src, backend, via, is_new=True
    ).stages:
        if stage.stage in NAT_AND_TUNNEL_STAGES:
            actual.setdefault(stage.node, []).append(stage.stage)
    assert {node: " ".join(stages) for node, stages in actual.items()} == stages_by_node
    nodes = [
        stage.node
        for stage in build_reply_packet_path(model, reachability, src, backend, via).stages
        if stage.node in model.nodes
    ]
    client_node = (
        model.tasks[src].node.name
        if src in model.tasks
        else target.partition(":")[0]
        if src == "outside"
        else src
    )
    assert (nodes[0], nodes[-1]) == ("vm-2", client_node)


@pytest.mark.parametrize("src", ["a", "vm-1", "outside"])
def test_unpublished_node_port_is_rejected(src: str, tmp_path: Path) -> None:
    with pytest.raises(UnreachableError, match='81 is not published on node "vm-3"'):
        determine_how_target_is_reached(
            build_model(load_scenario_text(SCENARIO, tmp_path)), src, Target.parse("vm-3:81")
        )
    with pytest.raises(ScenarioError, match=r"load\.x\.to: "):
        build_model(
            load_scenario_text(
                f"{SCENARIO}load: {{x: {{from: {src}, to: 'vm-3:81', rate: 50/s}}}}\n", tmp_path
            )
        )


@pytest.mark.slow
@pytest.mark.parametrize("src", ["a", "vm-1", "outside"])
def test_requests_use_only_the_nodes_on_their_path(src: str, tmp_path: Path) -> None:
    load = f"from: {src}, rate: {{constant: 50/s}}"
    text = f"{SCENARIO}load: {{x: {{{load}, to: 'vm-3:8080'}}, y: {{{load}, to: 'vm-2:81'}}}}\n"
    record = simulate_with_log(load_scenario_text(text, tmp_path))
    for name in ("x", "y"):
        outcomes = record.workloads[name].outcome_counts_by_start_slice
        assert outcomes.sum() == outcomes[:, 0].sum() == 9
    assert record.resources["vm-3/eth0.tx"].served > 0
    assert (record.resources["vm-1/eth0.tx"].served > 0) == (src != "outside")


def scenario_with_moving_task(src: str) -> str:
    """Return a scenario that calls a host-mode port whose task is killed and rescheduled."""
    text = SCENARIO.replace('["8080:80"]', "[{published: 8080, target: 80, mode: host}]")
    text += f"load: {{x: {{from: {src}, to: 'vm-2:8080', rate: 50/s}}}}\n"
    return text + "faults: [{at: 100ms, kill_task: web.1}]\n"


def test_external_clients_can_call_the_host_port_of_a_moving_task(tmp_path: Path) -> None:
    scenario = load_scenario_text(scenario_with_moving_task("outside"), tmp_path)

    assert str(scenario.load["x"].to) == "web:8080@vm-2"


@pytest.mark.parametrize("src", ["a", "vm-1"])
def test_internal_clients_cannot_call_the_host_port_of_a_moving_task(
    src: str, tmp_path: Path
) -> None:
    with pytest.raises(ScenarioError, match=r"UNSUPPORTED load\.x\.to"):
        load_scenario_text(scenario_with_moving_task(src), tmp_path)


def test_mtu_of_the_callers_bridge_limits_its_segments_to_a_published_port() -> None:
    model = build(
        managers(2)
        + """networks: {small: {driver: bridge, mtu: 1300}, usual: {driver: bridge}}
containers:
  a: {node: m-1, networks: [small]}
  b: {node: m-1, networks: [usual]}
  server: {node: m-2, ports: ['81:80']}
"""
    )

    def get_mss_bytes(source: str) -> int:
        reach = determine_how_target_is_reached(model, source, Target("server", 81, node="m-2"))
        return build_request_packet_path(model, reach, source, "server", None).mss_bytes

    assert get_mss_bytes("b") - get_mss_bytes("a") == 1500 - 1300
