"""Services without networks share the `default` network, as in `docker stack deploy`."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from tests.scenario.helpers import (
    collect_codes_and_paths,
)

CALLS = """
netsim: 1
duration: 2s
nodes: {m: {count: 2, role: manager}}
services:
  web: {ports: ["80:80"], calls: [{to: api}]}
  api: {%s}
  alone: {}
load:
  users: {from: outside, to: "web:80", rate: 50/s}
"""


def test_only_caller_and_callee_join_default_network() -> None:
    scenario = loads(CALLS % "")

    assert list(scenario.networks) == ["default"]
    assert {name: service.networks for name, service in scenario.services.items()} == {
        "web": ("default",),
        "api": ("default",),
        "alone": (),
    }


@pytest.mark.slow
def test_calls_over_default_network_succeed() -> None:
    result = netsim.run(loads(CALLS % ""), effort="verdict", runs=1)

    assert result.workload_metrics["users"].failed == 0


def test_service_with_explicit_network_does_not_join_default() -> None:
    text = CALLS % "networks: [back]" + "networks: {back: {}}\n"

    assert collect_codes_and_paths(text) == [("NO_COMMON_NETWORK", "services.web.calls[0].to")]


def test_callee_on_host_network_needs_no_default_network() -> None:
    assert loads(CALLS % "networks: [host]").networks == {}


def test_workload_from_one_task_attaches_its_service() -> None:
    scenario = loads("""netsim: 1
nodes: {manager: {role: manager}}
services: {a: {replicas: 3}, b: {}}
load: {calls: {from: a.3, to: b, rate: 5/s}}
""")

    assert scenario.services["a"].networks == scenario.services["b"].networks == ("default",)
