"""Matrix rows and N+1 plans against arithmetic and against runs with an explicit crash."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.report.presentation.failure_matrix import describe_failure_matrix
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.simulation.run import simulate
from tests.analysis.failures.scenarios import (
    RPS,
    SHOP,
    run_without_recommendations,
    simulate_matrix,
)
from tests.analysis.failures.test_steady_state import observe

EXAMPLES = Path(__file__).parent / "examples"
pytestmark = pytest.mark.usefixtures("only_until_matrix")

SLOW = pytest.mark.slow


def simulate_rows(name: str) -> dict[str, FailureImpact]:
    result = netsim.run(EXAMPLES / f"{name}.yaml", effort="quick")
    return {row.target: row for row in result.summary.failure_matrix}


@pytest.mark.full
@SLOW
def test_row_is_degraded_if_the_remaining_node_is_too_slow() -> None:
    """One core at 84% has a p99 of at least 20 ms x ln(100) / 0.16 = 576 ms."""
    rows = simulate_rows("matrix-latency")

    assert (rows["worker-1"].outcome, rows["worker-1"].outcome_cause.code) == (
        "degraded",
        "threshold",
    )
    assert rows["worker-1"].thresholds[0].value > 0.5
    assert rows["manager-1"].outcome == "recovered"


@pytest.mark.full
@SLOW
@pytest.mark.parametrize(("rps", "status"), [(104, "fail"), (80, "pass")])
def test_gate_fails_if_a_crash_leaves_a_slight_overload(rps: int, status: str) -> None:
    """Two of three cores serve 100 req/s. At 104, timeouts begin only after four minutes."""
    scenario = netsim.load(EXAMPLES / "matrix-overload.yaml", {"load.users.rate": f"{rps}/s"})

    result = netsim.run(scenario, effort="verdict", failure_matrix=True)

    assert [each.status for each in result.thresholds if not each.implicit] == [status] * 2
    assert result.summary.failure_matrix[0].is_ongoing == (status == "fail")


@pytest.mark.slow
def test_healthy_nodes_that_are_briefly_down_are_no_lasting_overload() -> None:
    """In this run, a worker's agent keeps choosing the dead manager until the run ends."""
    changes = {
        "faults": "[{at: 3s, crash: manager-1}]",
        "duration": "65s",
        "load.users.rate": "60/s",
        "thresholds": "[users.latency.p50 < 1s]",
    }
    scenario = netsim.load(EXAMPLES / "matrix-overload.yaml", changes)

    record = simulate(scenario, build_model(scenario), 1, 32)

    assert "worker-1" in {x["who"] for x in record.timeline if x["what"] == "node down"}
    assert not record.final_services


@pytest.mark.full
@SLOW
def test_gate_fails_if_a_crash_leaves_too_few_pooled_connections() -> None:
    """Two pools of two connections serve 40 of 41 queries of 100 ms per second."""
    db = {"work": {"io_wait": "100ms"}, "placement": {"constraints": ["node.role == manager"]}}
    changes = {
        "services.app.work": "{cpu: 1ms, workers: 1000}",
        "services.app.calls": "[{to: db, connection: {pool: 2}}]",
        "load.users.rate": "41/s",
        "thresholds": "[failure_matrix.node.worker-1.errors_for < 30s]",
    }
    overrides = netsim.Overrides(set=changes, add={"services.db": db})
    scenario = netsim.load(EXAMPLES / "matrix-overload.yaml", overrides)

    result = netsim.run(scenario, effort="verdict", failure_matrix=True)

    (row,) = (each for each in result.summary.failure_matrix if each.target == "worker-1")
    assert (result.status, row.is_ongoing) == ("fail", True)
    assert row.screening.busiest_resource == "app/pool"
    assert row.screening.utilization == pytest.approx(41 / 40, rel=0.02)


@pytest.mark.full
@SLOW
def test_crash_that_leaves_too_few_consumers_misses_the_thresholds() -> None:
    """Two tasks with four workers of 200 ms process 40 of 42 jobs per second."""
    row = simulate_rows("matrix-consumers")["worker-1"]

    assert "capacity" in [each.metric for each in row.thresholds if each.status == "fail"]
    assert (row.is_ongoing, row.may_be_overloaded) == (False, False)  # No request waits for a job.


@pytest.mark.full
@SLOW
def test_crash_hits_the_only_channel_in_some_runs() -> None:
    """The channel goes to any of four tasks. Its loss fails 30 req/s until Swarm detects it."""
    result = netsim.run(EXAMPLES / "matrix-channel.yaml", effort="quick")
    rows, shown = result.summary.failure_matrix, describe_failure_matrix(result).rows
    crashes = [row for row in rows if row.kind == "node" and "api" in row.services]

    failed = [count for row in crashes for count in row.failed_requests.samples]
    assert sum(1 + len(row.equivalent) for row in crashes) == 4
    assert crashes[0].outcome == "recovered"
    assert min(failed) == 0 < 30 * 3 < max(failed)
    worst_run = round(max(crashes[0].failed_requests.samples))
    assert any(f" {worst_run} " in row.other_effects for row in shown)


@pytest.mark.full
@SLOW
def test_crash_that_can_hang_asynchronous_calls_is_no_recovery() -> None:
    """The only connection goes to one of three tasks, and no user waits for its calls."""
    changes = {
        "services.web.replicas": 1,
        "services.web.calls": "[{to: db, client: nats, wait: false}]",
        "services.web.placement.constraints": "[node.role == manager]",
        "services.db.replicas": 3,
        "services.db.endpoint_mode": "dnsrr",
        "outside.load_balancer.nodes": "[manager-1]",
        "duration": "20s",
    }

    result = netsim.run(loads(SHOP, overrides=changes), effort="verdict", failure_matrix=True)

    crashes = (x for x in result.summary.failure_matrix if x.kind == "node" and "db" in x.services)
    assert {row.outcome for row in crashes} == {"not_recovered"}


@pytest.mark.full
@SLOW
def test_update_that_fails_asynchronous_calls_has_an_impact() -> None:
    """The only task of db is away for at least its startup of 3 s."""
    changes = {"services.web.calls[0].wait": False, "services.db.image.startup_time": "3s"}

    rows = {row.target: row for row in simulate_matrix(changes).failure_matrix}

    assert (rows["db"].outcome, rows["db"].failed_requests.value) == ("recovered", 0)
    assert 0.7 * 3 * RPS < rows["db"].failed_async_calls < 8 * RPS


@pytest.mark.full
def test_kills_during_the_outage_do_not_count_against_the_time_after_it() -> None:
    """The checks of web wait behind calls to the lost db, but only until that is replaced."""
    changes = {
        "services.web.work.workers": 1,
        "services.web.calls[0].timeout": "5s",
        "services.web.healthcheck": "{interval: 1s, timeout: 1s, retries: 2}",
    }
    before = run_without_recommendations(changes)
    run = observe(before.model.tasks["db.1"].node.name, changes)

    (peak,) = Runner().list_peaks(Experiment(before.scenario))
    (after,) = Runner().decide(peak.after(run)).records

    assert list_unhealthy_services([run.record]) == ["web"]
    assert list_unhealthy_services([after]) == []


@pytest.mark.full
@SLOW
def test_crash_loses_the_jobs_of_the_steady_state() -> None:
    """By Little's law, a task has 0.25/s x 90 s jobs. The mean of three runs varies by 2.7."""
    assert simulate_rows("matrix-long-jobs")["worker-1"].jobs.lost == pytest.approx(22.5, abs=7)


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "status"),
    [
        ("n-plus-room", "fail"),  # No other node has the memory for db.
        pytest.param("n-plus-placement", "fail", marks=SLOW),  # web and db need 2.8 CPUs.
        pytest.param("n-plus-dns", "fail", marks=SLOW),  # The dead node keeps its traffic.
        pytest.param("n-plus-replica-set", "pass", marks=SLOW),  # Another member takes over.
        pytest.param("matrix-latency", "fail", marks=SLOW),
    ],
)
def test_plan_agrees_with_an_explicit_crash(name: str, status: str) -> None:
    file = EXAMPLES / f"{name}.yaml"

    plan = netsim.plan(file, n_plus=1)
    (node,) = plan.limited_by.nodes_down
    crash = {"duration": "100s", "faults": [{"at": "5s", "crash": node}]}

    assert plan.status == netsim.run(netsim.load(file, crash), effort="verdict").status == status


@pytest.mark.full
@SLOW
def test_replica_set_of_three_does_not_survive_two_crashes() -> None:
    managers = {"nodes.manager.count": 5}

    plan = netsim.plan(EXAMPLES / "n-plus-replica-set.yaml", n_plus=2, overrides=managers)

    assert plan.status == "fail"
    assert [node[:4] for node in plan.limited_by.nodes_down] == ["data", "data"]


@pytest.mark.full
@SLOW
def test_max_load_is_that_of_the_remaining_node() -> None:
    """One core with processor sharing has a mean latency of 20 ms / (1 - rate x 20 ms)."""
    plan = netsim.plan(
        EXAMPLES / "matrix-latency.yaml",
        max_load="users",
        n_plus=1,
        thresholds=["mean < 50ms"],
        overrides={"outside.rtt": "1us"},
        search=netsim.SearchOptions(tolerance=0.2, max_runs=4),
    )

    assert 20 < plan.summary.low < 30 < plan.summary.high < 45


@pytest.mark.full
def test_cheapest_machine_has_the_cpus_of_the_limit() -> None:
    """Docker rejects a task whose limit exceeds the CPUs of its node (moby#40303)."""
    plan = netsim.plan(EXAMPLES / "cpu-limit.yaml", cheapest="worker")

    assert (plan.count, plan.machine) == (1, "hetzner/cpx32")
