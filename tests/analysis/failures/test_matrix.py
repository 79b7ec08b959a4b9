"""The rows of the failure matrix, its fixes, its budget and thresholds on it."""

from __future__ import annotations

import sys
from functools import cache
from itertools import count

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.results.figures.failures import list_senders_on_lost_nodes
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.failure_matrix import evaluate_failure_matrix_threshold
from netsim.scenario.problems import ScenarioError
from netsim.scenario.thresholds import parse_threshold
from tests.analysis.experiments import set_allowances
from tests.analysis.failures.scenarios import PINNED_DB, RPS, SHOP, simulate_matrix
from tests.answers import get_default_answer
from tests.helpers import REPO_ROOT
from tools.consistency.failure_matrix import simulate_explicit
from tools.examples import EXAMPLE_FILES


@pytest.fixture(autouse=True)
def skip_further_runs(monkeypatch: pytest.MonkeyPatch) -> None:
    set_allowances(monkeypatch, cheap_step_s=0)


@cache
def simulate_pinned_db() -> Summary:
    return simulate_matrix(PINNED_DB)


def get_row(summary: Summary, target: str) -> FailureImpact:
    (row,) = (row for row in summary.failure_matrix if row.target == target)
    return row


def judge(text: str, summary: Summary) -> str:
    return evaluate_failure_matrix_threshold(parse_threshold(text, [], []), summary).status


@pytest.mark.full
def test_pinned_service_never_recovers_and_is_the_worst_row() -> None:
    row = simulate_pinned_db().failure_matrix[0]

    assert (row.target, row.outcome, row.is_ongoing) == ("worker-1", "not_recovered", True)
    assert (row.cause.code, row.cause.where) == ("no_suitable_node", "db")
    assert 60 <= row.observed_s < 61
    assert row.failed_requests.value == pytest.approx(60 * RPS, rel=0.1)  # 3.5 standard deviations
    assert min(row.error_rates) == 1


@pytest.mark.slow
def test_row_that_recovers_has_intervals_and_ends_without_errors() -> None:
    row = get_row(simulate_pinned_db(), "worker-2")

    assert (row.outcome, row.is_ongoing, row.cause.code) == ("recovered", False, "undetected_node")
    assert 0 < row.errors_for_s.low < row.errors_for_s.value < row.errors_for_s.high
    assert row.failed_requests.low < row.failed_requests.value < row.failed_requests.high
    assert row.observed_s < 45
    assert row.error_rates[-1] == 0


@pytest.mark.slow
def test_fix_is_tested_against_the_node_that_runs_the_task() -> None:
    """Without its constraint, db is still down for 15 s or more when its node crashes."""
    fix = simulate_pinned_db().recommendations[0]

    assert (fix.set, fix.failure_matrix_index) == ({"services.db.placement.constraints": "[]"}, 0)
    assert (fix.before.outcome, fix.after.outcome) == ("not_recovered", "recovered")
    assert fix.after.failed_requests > 10 * RPS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "status"),
    [
        ("failure_matrix.node.errors_for < 1h", "fail"),
        ("failure_matrix.*.failed_requests < 1000000", "fail"),
        ("failure_matrix.node.worker-3.errors_for < 2m", "pass"),
        ("failure_matrix.node.worker-3.errors_for < 100ms", "fail"),
        ("failure_matrix.update.failed_requests < 1000", "pass"),
    ],
)
def test_threshold_judges_the_worst_row_that_it_covers(text: str, status: str) -> None:
    assert judge(text, simulate_pinned_db()) == status


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [{"effort": "verdict"}, {"effort": "quick", "failure_matrix": False}]
)
def test_threshold_on_a_matrix_that_is_off_is_inconclusive(options: dict[str, object]) -> None:
    overrides = {"thresholds": "['failure_matrix.node.errors_for < 1h']", "load": "{}"}

    result = netsim.run(loads(SHOP, overrides=overrides), **options)

    assert (result.summary.failure_matrix, result.status) == ((), "inconclusive")


@pytest.mark.parametrize(
    "metric",
    ["errors_for", "nodes.errors_for", "node", "node.web.errors_for", "update.wbe.errors_for"],
)
def test_threshold_on_an_unknown_case_or_metric_is_rejected(metric: str) -> None:
    with pytest.raises(ScenarioError):
        netsim.run(loads(SHOP, overrides={"thresholds": f"['failure_matrix.{metric} < 1s']"}))


@pytest.mark.slow
def test_interrupted_matrix_says_so() -> None:
    polls = count()

    summary = simulate_matrix(stop=lambda: next(polls) > 20)

    assert summary.failure_matrix_note.code == "matrix.interrupted"
    assert summary.failure_matrix_skipped


@pytest.mark.slow
def test_matrix_is_not_simulated_if_the_swarm_already_fails() -> None:
    summary = simulate_matrix({"services.db.work.cpu": "2s"})

    assert summary.failure_matrix == ()
    assert summary.failure_matrix_note.code == "matrix.already_failing"


@pytest.mark.full
def test_no_row_recovers_in_a_swarm_that_collapses_if_its_load_lasts() -> None:
    """Runs of a minute pass. Within 15 minutes, Swarm kills busy tasks even with no event."""
    result = netsim.run(REPO_ROOT / "tests/data/late-collapse.yaml", failure_matrix=True)

    assert result.workload_metrics["users"].failed == 0
    assert result.status == "fail"
    assert result.summary.failure_matrix == ()
    assert result.summary.failure_matrix_note.code == "matrix.already_failing"


@pytest.mark.full
def test_single_replica_recovers_later_if_its_node_is_the_leader() -> None:
    """Swarm needs 15 to 21 s to replace a task, and 10 s or more to elect a leader first."""
    anywhere = {f"services.{name}.placement.constraints": "[]" for name in ("web", "db")}

    summary = simulate_matrix(anywhere | {"nodes": "{manager: {role: manager, count: 3}}"})

    leader, follower = summary.failure_matrix[:2]
    assert (leader.target, leader.equivalent) == ("leader", (follower.target,))
    assert (leader.outcome, follower.outcome) == ("recovered", "recovered")
    assert follower.cause.code == "single_replica"
    assert 15 <= follower.errors_for_s.value <= 23
    assert leader.errors_for_s.value > 30


#: A task that is killed could fail requests by chance, so its update would get more runs.
GRACEFUL_WEB = {"services.web.image.shutdown_time": "500ms"}


@pytest.mark.full
def test_further_runs_go_to_the_rows_that_matter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()  # Use the real budget.
    threshold = {"thresholds": "['failure_matrix.update.failed_requests <= 0 except db']"}

    quick, gated = (simulate_matrix(PINNED_DB | GRACEFUL_WEB | each) for each in ({}, threshold))

    # Only the update of web fails no request.
    runs = {row.target: len(row.failed_requests.samples) for row in quick.failure_matrix}
    assert runs.pop("web") == 1
    assert runs == dict.fromkeys(["worker-1", "worker-2", "leader", "manager-1", "db", "all"], 3)
    # Eight clean runs find a loss in a third of all runs 96% of the time.
    assert list(get_row(gated, "web").failed_requests.samples) == [0] * 8


@pytest.mark.full
def test_each_class_of_leader_crash_is_listed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()  # Use the real budget.
    # Only the crash of manager-1 takes the database down, so the managers are not equivalent.
    on_manager = {"services.db.placement.constraints": "[node.hostname == manager-1]"}

    summary = simulate_matrix(on_manager | GRACEFUL_WEB)

    worst, other = (row for row in summary.failure_matrix if row.target == "leader")
    assert (worst.equivalent, other.equivalent) == (("manager-1",), ("manager-2", "manager-3"))
    assert worst.failed.value > other.failed.value


@pytest.mark.slow
def test_only_node_takes_everything_down() -> None:
    anywhere = {f"services.{name}.placement.constraints": "[]" for name in ("web", "db")}

    summary = simulate_matrix(anywhere | {"nodes": "{only: {role: manager}}"})

    row = summary.failure_matrix[0]
    assert (row.target, row.outcome, row.is_ongoing) == ("leader", "not_recovered", True)
    assert len(summary.failure_matrix) == 3


@pytest.mark.full
def test_faults_of_the_scenario_are_no_part_of_the_matrix() -> None:
    faulty = simulate_matrix(PINNED_DB | {"faults": "[{at: 1s, crash: worker-2}]"})

    for row, expected in zip(
        faulty.failure_matrix, simulate_pinned_db().failure_matrix, strict=True
    ):
        # The command that reproduces a row must also remove the scenario's faults.
        assert row.model_copy(update={"typical_run": expected.typical_run}) == expected


@pytest.mark.full
def test_too_few_remaining_tasks_are_named_as_overload() -> None:
    """Each web task serves 8.3 req/s, so two cannot serve 20 req/s."""
    slow = {"services.web.work": "{io_wait: 120ms, workers: 1}", "load.users.timeout": "2s"}
    starting = {
        "services.web.image.startup_time": "20s",
        "services.web.healthcheck": "{interval: 5s, start_period: 1m}",
    }

    summary = simulate_matrix(slow | starting)

    assert get_row(summary, "web").cause.code == "overload"
    assert summary.recommendations[0].failure_matrix_index == 0


@pytest.mark.slow
def test_users_who_wait_forever_have_not_recovered() -> None:
    # Ten users without a timeout. About four of them have a connection to the node that crashes.
    users = {"users": 10, "think_time": "500ms", "connection": {"pool": 20}}
    scenario = {
        "netsim": 1,
        "nodes": {"manager": {"count": 3, "role": "manager"}, "worker": {"count": 2}},
        "services": {"web": {"ports": ["80:80"], "work": {"cpu": "10ms"}}},
        "load": {"users": {"from": "outside", "to": "web:80", **users}},
    }

    result = simulate_explicit(scenario, "node", "worker-2")

    assert (result.outcome, result.is_ongoing) == ("not_recovered", True)


@pytest.mark.full
def test_result_does_not_depend_on_the_number_of_threads() -> None:
    scenario = loads(SHOP, overrides={"thresholds": "['failure_matrix.update.errors_for < 1h']"})

    one, two = (
        netsim.run(scenario, runs=2, effort="quick", execution=netsim.Execution(jobs=jobs))
        for jobs in (1, 4)
    )

    assert one.summary == two.summary
    assert (one.thresholds[0].status, one.summary.result) == ("pass", "pass")


@pytest.mark.full
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can fork safely")
@pytest.mark.parametrize(
    "workload",
    ["", "  lost: {from: outside, to: 'web:80', rate: 5/s, timeout: 1us}"],
    ids=["healthy", "with-a-failing-workload"],
)
def test_result_does_not_depend_on_the_number_of_jobs(workload: str) -> None:
    scenario = loads(SHOP + workload)

    threaded, serial = (
        netsim.run(scenario, effort="quick", execution=netsim.Execution(jobs=jobs))
        for jobs in (3, 1)
    )

    assert threaded.summary.failure_matrix
    assert bool(threaded.summary.failing_workloads) == bool(workload)
    assert serial.summary == threaded.summary


@pytest.mark.full
def test_quickstart_row_agrees_with_an_explicit_crash(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()  # Use the real budget.
    file = REPO_ROOT / "scenarios" / "quickstart.yaml"
    crash = {"duration": "60s", "faults": "[{at: 5s, crash: worker-1}]"}

    row = get_row(get_default_answer("quickstart").summary, "worker-1")
    (explicit,) = netsim.run(netsim.load(file, crash), seed=2, effort="verdict").failovers

    assert row.outcome == explicit.outcome == "recovered"
    assert row.failed_requests.low < explicit.failed_requests < row.failed_requests.high


@pytest.mark.full
def test_report_names_clients_that_are_lost_with_their_node() -> None:
    scenario = netsim.load(EXAMPLE_FILES["single-host-bridge"], {"duration": "2s"})

    result = netsim.run(scenario, runs=2, effort="quick")

    assert list_senders_on_lost_nodes(result) == ["client"]


@pytest.mark.slow
def test_proxy_that_several_workloads_share_is_no_sender() -> None:
    scenario = loads("""
        netsim: 1
        duration: 2s
        runs: 1
        nodes: {manager: {role: manager}}
        services:
          proxy: {ports: ["80:80"], routes: {/a: {calls: [{to: a}]}, /b: {calls: [{to: b}]}}}
          a: {}
          b: {}
        load:
          first: {from: outside, to: "proxy:80/a", rate: 5/s, timeout: 1s}
          second: {from: outside, to: "proxy:80/b", rate: 5/s, timeout: 1s}""")

    result = netsim.run(scenario, effort="quick")

    assert "proxy" in result.summary.failure_matrix[0].services
    assert list_senders_on_lost_nodes(result) == []
