"""Tests of the paths of virtual machines that share their hypervisor's NIC."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.host_profile import load_profile
from netsim.network.model.entities import Model
from netsim.network.path.reachability import determine_how_target_is_reached
from netsim.network.path.routes import build_link_specs_by_resource_name, build_request_packet_path
from netsim.network.stage import PacketPath, StageExecutionContext
from netsim.scenario.schema.targets import Target
from tests.helpers import load_scenario_text

SCENARIO = """netsim: 1
duration: 2s
warmup: 0s
runs: 1
nodes:
  m: {role: manager, count: 4, cores: 2}
hypervisors:
  a: {cores: 4, nodes: [m-1, m-2], nic: {rate: 1Gbit}}
  b: {cores: 4, nodes: [m-3], nic: {rate: 1Gbit}}
outside: {rtt: 1ms, load_balancer: {nodes: [m-1]}}
networks: {net: {attachable: true}}
services: {web: {replicas: 4, networks: [net], ports: ["8080:80"], work: {cpu: 10us}}}
containers: {box: {node: m-1, networks: [net]}}
load:
  down: {from: outside, to: "web:8080", rate: {constant: 100/s}, response_size: 64KiB}
"""


@pytest.fixture(scope="module")
def model() -> Model:
    return build_model(loads(SCENARIO))


def path_to_node(model: Model, node: str) -> PacketPath:
    """Return the path from the container on m-1 to the task of web on a node."""
    (task,) = (task for task in model.services["web"] if task.node.name == node)
    return build_request_packet_path(
        model,
        determine_how_target_is_reached(model, "box", Target.parse("web")),
        "box",
        task.name,
        None,
    )


@pytest.mark.parametrize(
    ("node", "expected"),
    [
        ("m-2", ["m-1/eth0.tx", "switch/m-2"]),  # The same hypervisor.
        ("m-3", ["m-1/eth0.tx", "a/eth0.tx", "switch/b", "switch/m-3"]),  # Another hypervisor.
        ("m-4", ["m-1/eth0.tx", "a/eth0.tx", "switch/m-4"]),  # A physical machine.
    ],
)
def test_only_packets_that_leave_a_hypervisor_pass_its_nic(
    model: Model, node: str, expected: list[str]
) -> None:
    stages = path_to_node(model, node).stages

    assert [
        stage.resource for stage in stages if stage.context == StageExecutionContext.LINK
    ] == expected
    assert set(expected) <= set(build_link_specs_by_resource_name(model))


@pytest.mark.parametrize(("node", "count"), [("m-2", 2), ("m-3", 2), ("m-4", 1), ("m-1", 0)])
def test_vhost_runs_once_for_each_guest_nic(model: Model, node: str, count: int) -> None:
    stages = [stage for stage in path_to_node(model, node).stages if stage.stage == "vhost"]

    # The cost is per packet where the guest's kernel had to segment the tunneled skb.
    cost_ps = load_profile("stock").cost("vhost").fixed_ps
    assert [stage.fixed_ps + stage.per_packet_ps for stage in stages] == [cost_ps] * count


@pytest.mark.slow
def test_guests_share_the_bandwidth_of_the_hypervisor_nic(tmp_path: Path) -> None:
    """Hypervisor a sends all responses to the clients and receives half from m-3 and m-4."""
    result = netsim.run(load_scenario_text(SCENARIO, tmp_path))
    response_bits = 65_536 * 1538 / 1448 * 8  # Bits per response, without an overlay.
    outbound = result.all_resources["a/eth0.tx"].utilization.value
    assert (
        100 * response_bits / 1e9 < outbound < 100 * response_bits / 1e9 * 1.03
    )  # Half of the requests go on to m-3 and m-4, each with up to 20 ACKs of 140 B.
    inbound = result.all_resources["switch/a"].utilization.value
    assert 0.9 < inbound / (100 * 65_536 * 1538 / 1398 * 8 / 2 / 1e9) < 1.15
    rows = {row["name"]: row for row in result.to_dict()["failure_domains"]}
    assert rows["a"]["nodes"] == ["m-1", "m-2"]
    assert rows["a"]["tasks"] == 3
    assert rows["b"]["tasks"] == 1
    assert rows["a"]["link"] == "a/eth0.tx"
    assert rows["a"]["link_utilization"]["value"] == outbound
