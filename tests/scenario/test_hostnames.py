"""A hostname can be used wherever a scenario names a node."""

from __future__ import annotations

from netsim.analysis.inputs.loading import loads
from netsim.scenario.thresholds import parse_thresholds
from tests.scenario.helpers import (
    collect_codes_and_paths,
)

TEXT = """netsim: 1
nodes:
  m: {count: 3, role: manager, hostnames: [ant, bee.example.org, m-1]}
  w: {count: 2, hostnames: [web]}
hypervisors: {host: {cores: 8, nodes: [ant, w-*]}}
outside: {load_balancer: {nodes: [ant, m-2]}}
networks: {net: {}}
services: {web: {replicas: 2, networks: [net], ports: ["80:80"]}}
containers: {box: {node: bee.example.org}}
faults:
  - {at: 1s, crash: ant}
  - {at: 2s, kill_task: web}
  - {at: 3s, link_down: m-1}
  - {at: 4s, partition: [[ant, w-2], [bee.example.org]]}
operations: [{at: 1s, drain: web}]
"""


def test_hostnames_resolve_to_node_names() -> None:
    scenario = loads(TEXT)

    assert scenario.faults[0].crash.text == "m-1"
    assert scenario.faults[3].partition == (("m-1", "w-2"), ("m-2",))
    assert scenario.operations[0].drain.text == "w-1"
    assert scenario.containers["box"].node == "m-2"
    assert scenario.hypervisors["host"].nodes == ("m-1", "w-*")
    assert scenario.outside.load_balancer.nodes == ("m-1", "m-2")


def test_node_name_takes_precedence_over_equal_hostname() -> None:
    assert loads(TEXT).faults[2].link_down.text == "m-1"


def test_task_target_is_not_read_as_hostname() -> None:
    assert loads(TEXT).faults[1].kill_task.text == "web"


def test_hostnames_work_in_clients_cuts_and_thresholds() -> None:
    text = TEXT.replace("crash: ant", "cut: [ant, bee.example.org]") + (
        "load:\n"
        "  a: {from: outside, to: 'bee.example.org:80', rate: 1/s}\n"
        "  b: {from: ant, to: 'ant:80', rate: 1/s}\n"
        "  c: {from: outside, to: 'web:80', rate: 1/s}\n"
        "thresholds: [nodes.ant.cpu < 50%, failure_matrix.node.bee.example.org.errors_for < 9s]\n"
    )
    scenario = loads(text)

    assert [load.to.node for load in scenario.load.values()] == ["m-2", "m-1", ""]
    assert scenario.load["b"].from_ == "m-1"
    assert scenario.faults[0].label == "cut m-1 and m-2"
    assert [each.name for each in parse_thresholds(scenario)] == ["m-1", "node.m-2"]


def test_hostnames_work_in_vrrp_priorities() -> None:
    balancer = loads(TEXT.replace("m-2]}", "m-2], vrrp: {priorities: {ant: 150}}}")).outside
    assert balancer.load_balancer.vrrp.priorities == {"m-1": 150}


def test_unknown_hostname_is_rejected() -> None:
    text = TEXT.replace("crash: ant", "crash: cow")

    assert collect_codes_and_paths(text) == [("UNKNOWN_NODE", "faults[0].crash")]
