"""Classes of events, and the parts of long ones against arithmetic and plain runs."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.answer.plan import simulate_matrix
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.part import plan_batches
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.extent import choose_part, list_unrelated_workloads
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.runs import plan_final_state
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.loading import loads
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.scenario.thresholds import parse_threshold

pytestmark = pytest.mark.slow

SWARM = """
netsim: 1
duration: 2s
warmup: 1s
nodes:
  manager: {role: manager, count: 3}
  app: {count: 10}
networks: {shop: {}}
services:
  web:
    <<: &app {networks: [shop], placement: {constraints: [node.role == worker]}}
    replicas: 60
    ports: ["80:80"]
    image: {startup_time: 4s, shutdown_time: 1s}
    calls: [{to: api, timeout: 500ms}]
  api: {<<: *app, replicas: 10, work: {io_wait: 50ms}}
load:
  users: {from: outside, to: "web:80", rate: 400/s, connection: new, timeout: 1s}
"""
RARE = """
netsim: 1
duration: 5m
runs: 1
nodes: {node: {role: manager, count: 2}}
services: {app: {ports: ["80:80"]}}
load: {users: {from: outside, to: "app:80", rate: {constant: 0.2/m}, timeout: 5s}}
"""


def screen(text: str = SWARM, seed: int = 1, **values: str) -> FailureMatrix:
    runner = Runner(seed=seed)
    base = Experiment(loads(text, overrides=values))
    return FailureMatrix(runner, base, runner.decide(base))


def estimate(matrix: FailureMatrix, label: str) -> CaseSeries:
    series = next(each for each in matrix.series if each.case.label.startswith(label))
    series.add(matrix.runner.decide(series.peak.during(series.case, choose_part(series))))
    return series


@pytest.mark.full
@pytest.mark.parametrize("label", ["update web", "drain"])
def test_part_fails_fewer_requests_than_a_plain_run_and_equals_its_chart(label: str) -> None:
    matrix = screen()
    series = estimate(matrix, label)
    row = series.row
    series.add(matrix.runner.decide(series.peak.during(series.case)))
    full = series.row
    assert (row.method, row.result, row.has_interval) == ("partial", full.result, False)
    assert 0 < row.failed.value < full.failed.value
    chart = row.errors_by_cause
    assert chart.step_s * np.sum(chart.failed_per_s) == pytest.approx(row.failed.value)


@pytest.mark.full
def test_part_can_fail_a_threshold_but_not_pass_it() -> None:
    row = estimate(screen(), "update web").row
    limits = (
        parse_threshold(f"failure_matrix.*.failed_requests < {x}", [], []) for x in (9, 99999)
    )

    verdicts = [evaluate_failure_matrix_threshold(x, Summary(failure_matrix=[row])) for x in limits]

    # Each task refuses its share of the requests for nearly 4 s.
    assert row.failed.value == pytest.approx(4 * 400 * row.simulated_fraction, rel=0.4)
    assert [each.status for each in verdicts] == ["fail", "inconclusive"]


def test_similar_nodes_share_a_row_unless_one_has_a_whole_service() -> None:
    sidecars = "".join(f"  sidecar{index}: *app\n" for index in range(10))
    database = "  db: {networks: [shop], placement: {constraints: [node.hostname == app-3]}}\n"
    text = SWARM.replace("load:", f"{sidecars}{database}load:")

    matrix = screen(text, **{"services.api.calls": "[{to: db, timeout: 1s}]"})

    crashes = [each for each in matrix.series if each.case.label.startswith("crash app")]
    assert [(len(x.case.members), x.occurrences) for x in crashes] == [(1, 1), (9, 9)]
    assert crashes[0].case.members == ("app-3",)


@pytest.mark.full
def test_rare_requests_hide_no_outage_and_prove_nothing() -> None:
    runner = Runner()
    rows = simulate_matrix(runner, runner.decide(Experiment(loads(RARE)))).failure_matrix

    assert {row.result for row in rows if row.kind == "node" and row.services} == {
        Outcome.NO_RECOVERY
    }
    assert all(row.outcome != "unaffected" for row in rows)


def test_part_of_an_update_spans_the_beat_of_its_batches_and_a_polling_proxy() -> None:
    """Batches of 31 s meet a list that is polled every 15 s at nearly the same age."""
    api = {
        "replicas": "200",
        "healthcheck": "{interval: 30s}",
        "update_config": "{parallelism: 5, order: start-first}",
    }
    values = {f"services.api.{key}": value for key, value in api.items()}
    values |= {"networks.shop.subnet": "10.9.0.0/20", "services.web.replicas": "2"}
    matrix = screen(**values, **{"services.web.calls": "[{to: tasks.api, discovery: 15s}]"})
    series = next(each for each in matrix.series if each.case.label == "update api")

    assert plan_batches(series.screener.model, "api", choose_part(series)).simulated >= 15


@pytest.mark.full
def test_part_of_a_drain_is_judged_with_the_placement_that_the_whole_leaves() -> None:
    matrix = screen(thresholds="[users.latency.p99 < 1s]")
    series = estimate(matrix, "drain")
    plan_final_state(matrix.runner, series).simulate()
    placement = series.final_state.metrics.model.placement
    [empty] = series.row.imbalance.emptied_nodes
    assert empty not in {*placement["web"], *placement["api"]}
    assert [x.status for x in series.row.thresholds if x.kind == "latency"] == ["pass"]


@pytest.mark.parametrize(("calls", "left_out"), [("[]", ("staff",)), ("[{to: api}]", ())])
def test_update_leaves_out_only_workloads_that_share_no_service(
    calls: str, left_out: tuple[str, ...]
) -> None:
    admin = f"{{networks: [shop], ports: ['81:80'], calls: {calls}}}"
    staff = "{from: outside, to: 'admin:81', rate: 5/s, timeout: 1s}"
    matrix = screen(SWARM.replace("load:", f"  admin: {admin}\nload:\n  staff: {staff}"))
    series = next(each for each in matrix.series if each.case.label == "update web")
    assert list_unrelated_workloads(series) == left_out
