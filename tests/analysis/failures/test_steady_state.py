"""Rows start with full connection pools and outlast the dead connections. The drain row."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.cases import list_cases, list_drains
from netsim.report.messages import render
from netsim.report.presentation import build_run_view
from tests.analysis.failures.scenarios import (
    PINNED_DB,
    RPS,
    run_without_recommendations,
    simulate_matrix,
)

pytestmark = pytest.mark.slow

POLLED_DB = {
    "nodes.manager.count": 1,
    "nodes.worker.count": 1,
    "services.web.replicas": 1,
    "services.web.calls": "[{to: tasks.db, discovery: 15s, connection: new}]",
    "services.db.stop_grace_period": "5s",
    "services.db.update_config": "{order: start-first}",
}


def observe(target: str, overrides: dict[str, Any]) -> CaseRun:
    run = run_without_recommendations(overrides)
    cases = list_cases(run.model, run.records[0]) + list_drains(run.model)
    (case,) = (each for each in cases if each.description.target == target)
    (peak,) = Runner().list_peaks(Experiment(run.scenario))
    return Runner().decide(peak.during(case)).case_runs[0]


@pytest.mark.full
@pytest.mark.parametrize("warmup", ["1s", "100s"])
def test_crash_fails_one_request_on_each_connection_through_the_node(warmup: str) -> None:
    """A sixth of the pool enters through the manager. Each connection is used every 60 s."""
    run = observe("manager-1", {"load.users.connection": "{pool: 1200}", "warmup": warmup})

    # A few replacements go to the node again before the load balancer has noticed the crash.
    assert 1200 / 6 <= run.impact.failed_requests <= 1200 / 6 + 6 * RPS / 6
    assert run.impact.outcome.state == "recovered"


def test_run_outlasts_a_quiet_gap_before_the_dead_connections_are_used() -> None:
    """With six connections and a request every 10 s, the dead one can be next in 60 s."""
    load = {"rate": "{constant: 0.1/s}", "connection": "{pool: 6}"}

    run = observe("manager-1", {f"load.users.{key}": value for key, value in load.items()})

    assert run.impact.failed_requests == 1


def test_drain_visits_each_node_with_tasks_and_leaves_the_last_one_empty() -> None:
    run = observe("all", {})

    assert [step[1:] for step in run.case.steps] == [
        (verb, f"worker-{k}") for k in (1, 2, 3) for verb in ("drain", "activate")
    ]
    assert run.impact.outcome.state == "recovered"
    nodes = [node for each in run.record.final_services.values() for node in each.nodes]
    assert (len(nodes), set(nodes)) == (4, {"worker-1", "worker-2"})


def test_pinned_service_is_down_until_its_node_is_active_again() -> None:
    run = observe("all", PINNED_DB)

    assert run.impact.outcome.state == "recovered"
    assert run.impact.failed_requests == pytest.approx(60 * RPS, rel=0.1)  # 3.5 standard deviations


def test_next_drain_waits_for_the_task_of_a_global_service() -> None:
    overrides = {"services.web.mode": "global", "services.web.replicas": None}
    starting = {"services.web.image.startup_time": "8s", "services.web.healthcheck.interval": "9s"}

    times_ps = [at_ps for at_ps, _, _ in observe("all", overrides | starting).case.steps]

    assert 9e12 < times_ps[2] - times_ps[1] < 15e12


@pytest.mark.full
def test_stack_lists_its_assumed_client(tmp_path: Path) -> None:
    (file := tmp_path / "stack.yml").write_text('services: {web: {image: nginx, ports: ["80:80"]}}')
    scenario = netsim.load(
        file, {"duration": "2s", "load.users.rate": "20/s", "nodes": "{a: {role: manager}}"}
    )

    result = netsim.run(scenario, runs=1, effort="verdict", failure_matrix=True)

    (client,) = (each for each in result.setup.assumptions if each.code == "modeling.client")
    assert (client.params["pool"], client.params["new_share"]) == (80, 0.5)
    assert scenario.load["users"].connection.max_kept_connections == 40
    guesses = [each for each in result.summary.guesses if each.kind != "stop"]
    path_note, *guess_notes, client_note = build_run_view(result).assumption_notes
    assert "users -> web" in path_note
    assert client_note == render(client)
    assert len(guess_notes) == len(guesses)
    assert result.summary.failure_matrix
    assert result.manifest.command.format_for_shell().endswith("--effort verdict --failure-matrix")


def test_start_first_update_is_observed_until_the_last_old_task_is_killed() -> None:
    """Web polls so rarely that it still calls the old task of db when that is killed."""
    calls = "[{to: tasks.db, discovery: 100s, connection: new}]"
    changes = {"services.db.stop_grace_period": "20s", "services.web.calls": calls}

    run = observe("db", POLLED_DB | changes)

    assert run.observed_s > 2 + 20
    assert run.impact.failed_requests > 0


@pytest.mark.full
def test_update_behind_a_polling_proxy_is_not_called_harmless_after_one_lucky_run() -> None:
    """The old task serves for 3 s + 5 s after it leaves a list that is polled every 15 s."""
    (row,) = (x for x in simulate_matrix(POLLED_DB).failure_matrix if x.target == "db")

    assert row.failed_requests.samples[0] == 0
    assert row.outcome == "recovered"
