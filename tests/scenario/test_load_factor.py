"""Scaling the load changes the volume of workloads and nothing else."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario import Scenario, ScenarioError
from netsim.scenario.load_factor import scale_scenario_load

TEXT = """
netsim: 1
warmup: 3s
nodes: {m: {role: manager}}
services:
  web: {replicas: 2, ports: ["8080:80"], autoscale: {target: {requests: 50/s}, max: 9}}
  db: {image: postgres, ports: ["5432:5432"]}
load:
  steady: {from: outside, to: "web:8080", rate: {constant: 100/s}}
  ramp: {from: outside, to: web:8080, rate: {lognormal: {rate: [[0s, 10/s], [30s, 40/s]], cv: 2}}}
  people: {from: outside, to: "web:8080", users: 5, think_time: 1s, connection: {pool: 4}}
  backup: {from: outside, to: "db:5432", bulk: 10MB, flows: 4}
"""


@pytest.fixture
def scenario() -> Scenario:
    return loads(TEXT)


def test_factor_scales_rates_users_and_transfers(scenario: Scenario) -> None:
    more = scale_scenario_load(scenario, 2.5).load
    assert more["steady"].rate is not None
    assert more["steady"].rate.points == ((0, 250.0),)
    ramp = more["ramp"].rate
    before = scenario.load["ramp"].rate
    assert ramp is not None
    assert before is not None
    assert [rate for _, rate in ramp.points] == [25.0, 100.0]
    assert ([at for at, _ in ramp.points], ramp.cv) == ([at for at, _ in before.points], 2)
    assert more["people"].users == 12  # 12.5, rounded
    assert (more["backup"].bulk, more["backup"].flows) == (25_000_000, 10)


def test_small_factor_leaves_one_user_and_one_flow(scenario: Scenario) -> None:
    less = scale_scenario_load(scenario, 0.01).load
    assert (less["people"].users, less["backup"].flows, less["backup"].bulk) == (1, 1, 100_000)


def test_factor_changes_nothing_but_workload_volume(scenario: Scenario) -> None:
    more = scale_scenario_load(scenario, 3)
    assert {**dict(more), "load": None} == {**dict(scenario), "load": None}
    assert more.load["people"].connection == scenario.load["people"].connection
    assert more.get_position(("load", "ramp")) == scenario.get_position(("load", "ramp")) != (0, 0)
    scenario.ignore_limits()
    assert scale_scenario_load(scenario, 3).ignores_limits


def test_only_named_workloads_are_scaled(scenario: Scenario) -> None:
    more = scale_scenario_load(scenario, 3, {"people"}).load
    assert more["people"].users == 15
    assert {n: x for n, x in more.items() if n != "people"} == {
        n: x for n, x in scenario.load.items() if n != "people"
    }


def test_scaled_value_above_maximum_is_reported_at_its_line(scenario: Scenario) -> None:
    with pytest.raises(ScenarioError) as error:
        scale_scenario_load(scenario, 1e6)
    assert [(p.path, p.line) for p in error.value.problems] == [
        ("load.people.users", 11),
        ("load.backup.flows", 12),
    ]


@pytest.mark.parametrize("factor", [0, -1, float("nan"), float("inf")])
def test_factor_must_be_positive_and_finite(scenario: Scenario, factor: float) -> None:
    with pytest.raises(ValueError, match="positive"):
        scale_scenario_load(scenario, factor)
