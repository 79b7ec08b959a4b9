"""Scaling the load changes the volume of workloads and nothing else."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario import Scenario, ScenarioError
from netsim.scenario.load_factor import compute_load_factor_for_rate, scale_scenario_load
from netsim.scenario.overrides import Overrides, parse_load_option
from netsim.scenario.service_loads import compute_service_rps, resolve_service_loads
from tests.scenario.helpers import load_services, write_scenario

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


def test_factor_scales_sessions() -> None:
    scenario = load_services("web: {}", load="sessions: 40")

    assert scale_scenario_load(scenario, 2.5).workloads["users"].sessions == 100


@pytest.mark.parametrize(("pool", "scaled"), [(100, 50), (30, 20), (10, 10)])
def test_smaller_load_shrinks_a_pool_down_to_the_users(pool: int, scaled: int) -> None:
    scenario = load_services("web: {}", load=f"users: 40, connection: {{pool: {pool}}}")

    assert scale_scenario_load(scenario, 0.5).load["users"].connection.pool == scaled


def test_rate_cannot_replace_a_closed_loop(scenario: Scenario) -> None:
    with pytest.raises(ScenarioError):
        compute_load_factor_for_rate(scenario, 50)


def test_load_option_is_a_positive_factor_or_rate() -> None:
    texts = "2.5x", "3", "120/m", "0x", "0/s"

    assert list(map(parse_load_option, texts)) == [(2.5, None), (3, None), (1, 2), None, None]


def test_later_options_win_but_load_factors_multiply() -> None:
    first = Overrides({"a": 1, "b": 2}, {"c": 3}, 2, 10, "3x4", ("a",), {"web": 5, "db": 6})
    second = Overrides({"b": 4}, {"c": 5}, 3, 20, "5x2", ("b",), {"db": 7})

    merged = Overrides({"a": 1, "b": 4}, {"c": 5}, 6, 20, "5x2", ("a", "b"), {"web": 5, "db": 7})
    assert (first.merge(second), first.merge(Overrides())) == (merged, first)


def test_load_of_a_service_sets_its_workload_or_its_call_and_the_others_share_the_rest() -> None:
    text = write_scenario(
        "web: {calls: [{to: db, count: 2, share: 25%}]}",
        "db: {}",
        "a: {ports: ['81:80']}",
        "b: {ports: ['82:80']}",
        rest="  a: {from: outside, to: 'a:81', rate: 10/s}\n"
        "  b: {from: outside, to: 'b:82', rate: 30/s}",
    )
    given = Overrides(load=2, load_rps=100, service_rps={"web": 40, "db": 140})

    overrides = resolve_service_loads(lambda each: loads(text, overrides=each), given)

    rates = compute_service_rps(loads(text, overrides=overrides))
    assert rates == pytest.approx({"web": 80, "db": 280, "a": 30, "b": 90})


def compute_rates(text: str, given: Overrides) -> dict[str, float]:
    overrides = resolve_service_loads(lambda each: loads(text, overrides=each), given)
    return compute_service_rps(loads(text, overrides=overrides))


def test_loads_of_the_outermost_services_add_up_to_the_total() -> None:
    text = write_scenario(
        "web: {calls: [{to: cache}, {to: db, count: 3}]}",
        "cache: {}",
        "db: {}",
        "admin: {ports: ['81:80']}",
        rest="  staff: {from: outside, to: 'admin:81', rate: 5/s}",
    )

    rates = compute_rates(text, Overrides(service_rps={"web": 40, "admin": 7, "db": 10}))

    assert rates == pytest.approx({"web": 40, "cache": 40, "db": 10, "admin": 7})


def test_load_of_a_service_behind_a_route_sets_the_share_of_that_route() -> None:
    routes = "{/api: {share: 50%, calls: [{to: api}]}, /: {calls: [{to: site}]}}"
    text = write_scenario(f"edge: {{routes: {routes}}}", "api: {}", "site: {}")

    rates = compute_rates(text, Overrides(service_rps={"edge": 100, "api": 30}))

    assert rates == pytest.approx({"edge": 100, "api": 30, "site": 70})


def test_load_of_a_service_must_leave_some_of_the_total_to_the_other_workloads() -> None:
    other = "  staff: {from: outside, to: 'admin:81', rate: 5/s}"
    text = write_scenario("web: {}", "admin: {ports: ['81:80']}", rest=other)

    with pytest.raises(ScenarioError) as caught:
        compute_rates(text, Overrides(load_rps=40, service_rps={"web": 40}))

    assert [each.file for each in caught.value.problems] == ["--load web"]


def test_factor_cannot_raise_the_sessions_beyond_a_million() -> None:
    scenario = load_services("web: {}", load="sessions: 400000")

    with pytest.raises(ScenarioError) as caught:
        scale_scenario_load(scenario, 3)

    assert [each.path for each in caught.value.problems] == ["load.users.sessions"]


def test_load_can_be_typed_as_reports_write_it() -> None:
    assert parse_load_option("300 req/s") == (1, 300)
