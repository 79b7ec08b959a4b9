"""The DataFrames of a result have one observation per row, and agree with its typed sections."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.plan.result import PlanCandidate
from tests.analysis.sample_results import make_plan
from tests.report.simulated_results import simulate
from tests.report.text.sample_results import make_near_capacity

SHOP = """
netsim: 1
duration: 2s
warmup: 200ms
runs: 2
nodes: {node: {role: manager, cores: 4}}
queues: {jobs: {at: broker}}
services:
  broker: {}
  worker: {consume: jobs}
  web:
    ports: ["80:80"]
    routes:
      /: {work: {cpu: 1ms}}
      /buy: {work: {cpu: 20ms}, calls: [{publish: jobs}]}
load:
  readers: {from: outside, to: "web:80/", rate: 40/s}
  buyers: {from: outside, to: "web:80/buy", rate: 10/s}
  hasty: {from: outside, to: "web:80/buy", rate: 5/s, timeout: 10ms}
thresholds: [buyers.latency.p50 < 5ms]
"""


@pytest.fixture(scope="module")
def result() -> netsim.Result:
    return netsim.run(loads(SHOP), effort="verdict")


@pytest.mark.parametrize(
    "name", ["routes", "latency_breakdown", "services", "queues", "thresholds", "backends"]
)
def test_table_has_only_scalar_cells(result: netsim.Result, name: str) -> None:
    cells = result.table(name).to_numpy().ravel()

    assert len(cells) > 0
    assert all(isinstance(cell, str | int | float | None) for cell in cells.tolist())


def test_routes_are_rows_instead_of_columns(result: netsim.Result) -> None:
    routes = result.table("routes").set_index(["workload", "route"])

    assert not [column for column in result.workloads if "buy" in column]
    assert routes.loc[("buyers", "/buy"), "sent"] == result.workloads.loc["buyers", "sent"]


def test_error_that_only_another_workload_has_counts_as_zero(result: netsim.Result) -> None:
    timeouts = result.workloads["errors_timeout"]

    assert (timeouts["readers"], timeouts["hasty"]) == (0, result.workloads.loc["hasty", "sent"])


def test_latency_stages_add_up_to_the_percentile(result: netsim.Result) -> None:
    stages = result.table("latency_breakdown").query("workload == 'buyers' & percentile == 'p50'")

    p50_s = result.workloads.loc["buyers", "latency_s_p50"]
    assert stages["time_s"].sum() == pytest.approx(p50_s, rel=0.02)  # A bin is 0.8% wide.


def test_thresholds_include_the_default_ones(result: netsim.Result) -> None:
    thresholds = result.table("thresholds")

    assert thresholds.query("not is_default")["status"].tolist() == ["fail"]
    assert len(thresholds) == len(result.thresholds) > 1


def test_table_without_data_has_its_key_columns(result: netsim.Result) -> None:
    assert result.table("failure_matrix").to_dict() == {"kind": {}, "target": {}}


def test_unknown_table_is_refused_with_the_valid_names(result: netsim.Result) -> None:
    with pytest.raises(ValueError, match="failure_matrix"):
        result.table("matrix")


@pytest.mark.full
def test_failure_matrix_has_a_row_for_each_case() -> None:
    result = netsim.Result.wrap(simulate("steady"))

    table = result.table("failure_matrix")

    rows = result.summary.failure_matrix
    assert table["target"].tolist() == [row.target for row in rows]
    assert table.loc[0, "failed_requests"] == rows[0].failed_requests.value
    assert table.loc[0, "cause"] == rows[0].cause.code


def test_plan_has_a_row_for_each_point() -> None:
    plan = netsim.Plan.wrap(make_plan())

    assert plan.frame[["at", "status"]].values.tolist() == [[p.at, p.status] for p in plan.points]


def test_row_of_the_failure_matrix_has_its_figures_and_cause() -> None:
    row = netsim.Result.wrap(make_near_capacity()).table("failure_matrix").loc[0]

    assert row[["kind", "target", "equivalent"]].tolist() == ["node", "worker-3", "worker-4"]
    assert row[["outcome", "is_ongoing", "cause"]].tolist() == [
        "recovered",
        False,
        "dead_connection",
    ]
    figures = ["failed_requests", "errors_for_s", "errors_for_s_low", "errors_for_s_high"]
    assert row[figures].tolist() == [5129, 35, 28, 42]


def test_plan_for_machines_has_a_row_for_each_candidate() -> None:
    plan = make_plan()
    candidate = PlanCandidate(**dict(plan.points[0]), machine="small", count=3, monthly_cost=21)

    (row,) = plan.model_copy(update={"candidates": (candidate,)}).frame.to_dict("records")

    keys = "machine", "count", "monthly_cost", "threshold_limit", "threshold_value"
    assert [row[key] for key in keys] == ["small", 3, 21, 0.05, 4.6 / 200]
