"""Real names of machines: who orders something of a node by its hostname gets what its own name gives."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario.problems import ScenarioError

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


def test_a_hostname_means_its_node() -> None:
    """Own names come first: m-1 is the first one, whatever another machine is called."""
    found = loads(TEXT)
    assert [one.crash or one.kill_task or one.cut for one in found.faults[:3]] == [
        "m-1",
        "web",
        "m-1",
    ]
    assert found.faults[3].partition == (("m-1", "w-2"), ("m-2",))
    assert found.operations[0].drain == "w-1"
    assert found.containers["box"].node == "m-2"
    assert found.hypervisors["host"].nodes == ("m-1", "w-*")
    assert found.outside.load_balancer.nodes == (
        "m-1",
        "m-2",
    )


def test_a_name_that_nobody_has_is_told() -> None:
    with pytest.raises(ScenarioError, match="UNKNOWN_NODE.*got cow"):
        loads(TEXT.replace("crash: ant", "crash: cow"))
