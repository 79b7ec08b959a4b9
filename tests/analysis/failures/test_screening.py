"""Screened rows against arithmetic and simulation, and thresholds on them."""

from __future__ import annotations

import json
from functools import cache
from typing import Any

import pytest

import netsim
from netsim.analysis.failures.cases import list_cases, list_drains, list_zone_failures
from netsim.analysis.failures.screening import Prediction, Screener
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.limits import check_limits
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import FailureImpact, Screening
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.scenario.thresholds import parse_threshold
from tests.analysis.experiments import set_allowances
from tools.consistency.screening import compare_rows

# Zones a and b have two app nodes each, and c has one. web needs 1.8 CPUs.
ZONES = """
netsim: 1
duration: 5s
runs: 1
nodes:
  manager: {role: manager, count: 3, labels: {zone: [a, b, c]}}
  app: {count: 5, cores: 1, labels: {zone: [a, b, c, a, b]}}
networks: {shop: {}}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["80:80"]
    stop_grace_period: 1s
    placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.zone}]}
    work: {cpu: 60ms}
  ledger:
    ports: ["81:80"]
    stop_grace_period: 1s
    placement: {constraints: [node.hostname == app-1]}
    work: {cpu: 1ms}
load:
  users: {from: outside, to: "web:80", rate: 30/s, connection: new, timeout: 2s}
  clerks: {from: outside, to: "ledger:81", rate: 10/s, connection: new, timeout: 2s}
"""
SLOW_START = {"services.web.image.startup_time": "8s", "services.web.healthcheck.interval": "2s"}
NO_RUN = RunRecord(
    seed=1,
    replication=0,
    duration_ps=1,
    complete=True,
    simulated_ps=1,
    events=0,
    slice_ps=1,
    workloads={},
    resources={},
)


def predict(overrides: dict[str, Any] | None = None) -> dict[str, Prediction]:
    model = build_model(loads(ZONES, overrides=overrides or {}))
    screener = Screener(model, compute_demand(model))
    cases = list_cases(model, NO_RUN) + list_zone_failures(model) + list_drains(model)
    return {case.description.target: screener.predict(case) for case in cases}


@cache
def run_as_large_matrix() -> netsim.Result:
    with pytest.MonkeyPatch.context() as patch:
        set_allowances(patch, rows_s=0)
        return netsim.run(loads(ZONES), effort="quick")


def test_pinned_service_is_lost_with_its_node_and_its_zone() -> None:
    lost = {name: each for name, each in predict().items() if each.outcome.state == "not_recovered"}

    assert lost.keys() == {"app-1", "zone=a"}
    for each in lost.values():
        assert (each.cause.code, each.cause.where) == ("no_suitable_node", "ledger")
        assert each.is_ongoing


@pytest.mark.slow
@pytest.mark.parametrize("rate", [30, 36])
def test_smallest_zone_gets_half_of_the_load_when_another_is_lost(rate: int) -> None:
    zone = predict({"load.users.rate": f"{rate}/s"})["zone=b"]

    assert zone.screening.busiest_resource == "app-3/cpu"
    assert (zone.overload is not None) == (rate * 0.060 / 2 > 1)
    # The kernel adds about 1%.
    assert zone.screening.utilization == pytest.approx(rate * 0.060 / 2, rel=0.03)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("overrides", "code"),
    [
        ({"nodes.manager.labels.zone": "[b, b, c]"}, "no_majority"),
        (
            {"services.web.placement.max_replicas_per_node": 2, "services.web.replicas": 8},
            "no_suitable_node",
        ),
        ({"networks.shop.subnet": "10.1.0.0/28"}, "no_address"),
        (SLOW_START, "unhealthy"),
    ],
)
def test_zone_whose_tasks_cannot_be_replaced_does_not_recover(
    overrides: dict[str, Any], code: str
) -> None:
    zone = predict(overrides)["zone=b"]

    assert (zone.outcome.state, zone.is_ongoing) == ("not_recovered", False)
    assert zone.cause.code == code


@pytest.mark.slow
@pytest.mark.parametrize(("optional", "outages"), [("false", {"app-2"}), ("true", set())])
def test_loss_of_a_needed_primary_is_an_outage(optional: str, outages: set[str]) -> None:
    member = (
        "\n  db{0}: {{networks: [shop], placement: {{constraints: [node.hostname == app-{0}]}}}}"
    )
    text = ZONES.replace("services:", "services:" + member.format(2) + member.format(3))
    text += "replica_sets: {db: {members: [db2, db3], voters: [], failover: 30s}}"
    call = f"[{{to: db, timeout: 1s, optional: {optional}}}]"
    model = build_model(loads(text, overrides={"services.web.calls": call}))
    screener = Screener(model, compute_demand(model))

    found = {x.description.target: screener.predict(x) for x in list_cases(model, NO_RUN)}

    assert {x for x in ("app-2", "app-3") if "outage" in found[x].screening.doubts} == outages


def test_check_names_the_undersized_zone() -> None:
    def list_zones(overrides: dict[str, Any]) -> list[str]:
        limits = check_limits(build_model(loads(ZONES, overrides=overrides), audit=True))
        return [each.detail.params["zone"] for each in limits if each.id == "undersized-zone"]

    assert list_zones({}) == ["c"]
    assert list_zones({"nodes.app.count": 6, "nodes.app.labels.zone": "[a, b, c]"}) == []


@pytest.mark.slow
def test_check_finds_a_pinned_task_among_many_distinct_nodes() -> None:
    """The pinned task's node has the fewest tasks, and each other node has its own services."""
    services = {
        f"s{k}": {"placement": {"constraints": ["node.role == worker"]}} for k in range(120)
    }
    services["ledger"] = {"placement": {"constraints": ["node.hostname == manager-2"]}}
    nodes = {"manager": {"role": "manager", "count": 3}, "app": {"count": 60}}
    scenario = loads(json.dumps({"netsim": 1, "nodes": nodes, "services": services}))

    limits = check_limits(build_model(scenario, audit=True))

    assert [each.where for each in limits if each.id == "single-point.placement"] == ["manager-2"]


@pytest.mark.full
def test_every_node_zone_and_service_has_a_row_in_a_large_matrix() -> None:
    result = run_as_large_matrix()
    rows = result.summary.failure_matrix

    nodes = {f"manager-{k}" for k in (1, 2, 3)} | {f"app-{k}" for k in range(1, 6)}
    others = {"leader", "zone=a", "zone=b", "zone=c", "web", "ledger", "all"}
    assert {name for row in rows for name in (row.target, *row.equivalent)} == nodes | others
    assert {row.method for row in rows} <= {"simulated", "approximate"}


@pytest.mark.full
def test_screening_agrees_with_simulating_every_case() -> None:
    rows = run_as_large_matrix().summary.failure_matrix

    full = netsim.run(loads(ZONES), effort="verdict", failure_matrix=True, seed=9).summary
    observations = list(compare_rows(rows, full.failure_matrix))

    assert len(observations) >= 6
    assert [each for each in observations if not each.value] == []


def make_row(at_risk: float, high: float | None = None, **fields: Any) -> FailureImpact:
    figure = SampledEstimate(high and high / 2, high and 0, high)
    screening = Screening(
        requests_at_risk=at_risk,
        at_risk_for_s=1,
        services_down=(),
        busiest_resource=None,
        utilization=0,
        doubts=fields.pop("doubts", ()),
    )
    return FailureImpact(
        **{"kind": "node", "target": "a", "outcome": "recovered", "observed_s": 1} | fields,
        method="simulated" if high else "screened",
        screening=screening,
        errors_for_s=figure,
        failed_requests=figure,
        failed=figure,
        result="recovers",
    )


@pytest.mark.parametrize(
    ("screened", "status"),
    [
        (make_row(1), "inconclusive"),
        (make_row(50, outcome="degraded"), "inconclusive"),
        (make_row(50, outcome="not_recovered", is_ongoing=True), "fail"),
    ],
)
def test_screened_row_never_passes(screened: FailureImpact, status: str) -> None:
    """Screening once put 257 requests at risk in an update that failed 4,268."""
    summary = Summary(failure_matrix=(make_row(100, high=100), screened))
    threshold = parse_threshold("failure_matrix.*.failed_requests < 10000", [], [])
    verdict = evaluate_failure_matrix_threshold(threshold, summary)

    assert verdict.status == status
    assert verdict.reason is not None
