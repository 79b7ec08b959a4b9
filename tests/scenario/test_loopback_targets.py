"""Tests of the hint for a workload that sends to a loopback address."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.problems import ScenarioError

SCENARIO = """\
netsim: 1
nodes: {box: {role: manager}}
services: {web: {ports: ["8080:80"]}, client: {}}
load: {users: {from: %s, to: "%s", rate: 2/s}}
"""


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("source", "target", "spelling"),
    [
        ("outside", "localhost:8080", "web:8080"),
        ("outside", "127.0.0.1:8080", "web:8080"),
        ("outside", "0.0.0.0:8080", "web:8080"),
        ("client", "localhost:8080", "web"),
    ],
)
def test_hint_names_a_target_that_loads(source: str, target: str, spelling: str) -> None:
    with pytest.raises(ScenarioError) as raised:
        loads(SCENARIO % (source, target))

    (problem,) = raised.value.problems
    assert problem.help.split()[-1].strip('"') == spelling
    assert str(loads(SCENARIO % (source, spelling)).load["users"].to) == spelling


def test_node_reaches_a_published_port_at_its_loopback_address() -> None:
    by_number, by_name = (
        loads(SCENARIO % ("box-1", f"{x}:8080")) for x in ("127.0.0.1", "localhost")
    )

    assert by_number.load["users"].to == by_name.load["users"].to
