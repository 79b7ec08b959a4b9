"""A scenario that netsim derives keeps what the events of the warm-up have set up."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.experiment.case import Case
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.schema.failure_matrix import FailureCase
from tests.analysis.experiments import decide

CONNECTED = """
netsim: 1
duration: 60s
nodes:
  box: {cores: 2}
networks:
  outer: {driver: bridge}
  inner: {driver: bridge}
containers:
  store: {node: box-1, restart: always, networks: [inner]}
  site: {node: box-1, restart: always, networks: [outer], ports: ["8080:80"], calls: [{to: store}]}
load:
  visitors: {from: outside, to: "box-1:8080", rate: 2/s}
operations:
  - {at: -3s, connect: {site: inner}}
faults:
  - {at: 5s, crash: box-1, for: 5s}
thresholds: [failover.recovery_time < 10s]
"""


def test_case_replaces_only_the_events_of_the_measured_time() -> None:
    scenario = loads(CONNECTED)
    crash = Case(FailureCase(kind="node", target="box-1"), "box-1")

    derived = crash.add_to(scenario, PS_PER_S)

    assert derived.operations == scenario.operations
    assert [fault.at for fault in derived.faults] == [PS_PER_S]


def test_judged_scenario_keeps_the_network_that_a_container_joined() -> None:
    judged = decide(loads(CONNECTED, overrides={"duration": "12s"})).scenario

    assert build_model(judged).scenario.list_container_networks("site") == ("outer", "inner")


@pytest.mark.full
def test_search_for_a_recommendation_ends_with_a_complete_answer() -> None:
    result = netsim.run(loads(CONNECTED), effort="quick")

    assert (result.status, result.summary.missing_parts) == ("fail", ())
