"""The cause of an outage follows from what a fault hit, not from how the fault is written."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

SCENARIO = """\
# `data-1`, `tier=web` and `disk=ssd` select the same node. It runs only db.
netsim: 1
duration: 60s
runs: 3
nodes:
  manager: {role: manager}
  data: {count: 1, labels: {tier: web, disk: ssd}}
  spare: {count: 1}
outside:
  load_balancer: {nodes: [manager-1]}
services:
  web:
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    calls: [{to: db, timeout: 500ms}]
  db:
    placement: {constraints: [node.role == worker]}
load:
  users: {from: outside, to: "web:80", rate: 20/s, timeout: 2s}
faults: [{at: 10s, crash: data-1}]
"""


@pytest.mark.full
@pytest.mark.parametrize("target", ["data-1", "tier=web", "disk=ssd", "random(data)"])
@pytest.mark.usefixtures("only_thresholds")
def test_each_name_of_a_node_gives_the_same_cause(target: str) -> None:
    result = netsim.run(loads(SCENARIO, overrides={"faults[0].crash": target}), effort="quick")

    (event,) = result.failovers
    assert (event.kind, event.nodes, event.services) == ("crash", ("data-1",), ("db",))
    assert (event.cause.code, event.cause.where) == ("single_replica", "db")
    assert "web" not in {each.where for each in event.causes}
