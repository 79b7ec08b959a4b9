"""Tests for the row in which all nodes return from a power cut."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.failures.cases import list_cold_starts
from netsim.network.build import build_model
from netsim.results.schema.failure_matrix import FailureImpact
from tests.helpers import load_scenario_text

#: The name of db resolves only after its first health check, 30 s after its start.
SCENARIO_YAML = """netsim: 1
duration: 20s
nodes: {box: {role: manager, count: 3}}
services:
  api: {ports: ["80:80"], replicas: 3, image: {needs: [db], shutdown_time: 0s}}
  db: {image: {shutdown_time: 0s}, healthcheck: {interval: 30s}}
load: {users: {from: outside, to: "api:80", rate: 5/s, timeout: 2s}}
"""


def find_cold_start(rows: tuple[FailureImpact, ...]) -> FailureImpact:
    (row,) = (each for each in rows if each.kind == "cold_start")
    return row


@pytest.mark.parametrize(("needs", "count"), [("[db]", 1), ("[]", 0)])
def test_row_exists_only_with_a_need(needs: str, count: int, tmp_path: Path) -> None:
    scenario = load_scenario_text(SCENARIO_YAML, tmp_path, {"services.api.image.needs": needs})

    assert len(list_cold_starts(build_model(scenario))) == count


@pytest.mark.full
def test_start_that_gives_up_comes_first_and_gets_a_recommendation(tmp_path: Path) -> None:
    settings = {"services.api.restart_policy.max_attempts": 3}

    summary = netsim.run(
        load_scenario_text(SCENARIO_YAML, tmp_path, settings), runs=1, effort="quick"
    ).summary

    row = summary.failure_matrix[0]
    assert (row.kind, row.outcome) == ("cold_start", "not_recovered")
    assert row.causes[0].code == "missing_dependency"
    assert any(each.failure_matrix_index == 0 for each in summary.recommendations)


@pytest.mark.full
def test_start_that_recovers_comes_last_and_counts_from_the_return(tmp_path: Path) -> None:
    down_s, boot_s = 40, 20
    limit = {"thresholds": "[failure_matrix.*.errors_for < 30s]"}
    limit["nodes.box.boot_time"] = f"{boot_s}s"
    crashes = ", ".join(f"{{at: 1s, crash: box-{x}, for: {down_s}s}}" for x in (1, 2, 3))
    cut = {"nodes.box.boot_time": f"{boot_s}s", "faults": f"[{crashes}]", "duration": "150s"}

    result = netsim.run(load_scenario_text(SCENARIO_YAML, tmp_path, limit), runs=1, effort="quick")
    plain = netsim.run(load_scenario_text(SCENARIO_YAML, tmp_path, cut), runs=1, effort="verdict")

    row = find_cold_start(result.summary.failure_matrix)
    assert row is result.summary.failure_matrix[-1]
    assert row.outcome == "recovered"
    assert not row.fails_threshold
    outage_s = plain.failovers[-1].outage_s.value
    assert row.errors_for_s.value == pytest.approx(outage_s - down_s - boot_s, abs=8)


@pytest.mark.full
def test_typical_run_repeats_the_row(tmp_path: Path) -> None:
    limit = {"thresholds": "[failure_matrix.cold_start.errors_for < 10s]"}

    result = netsim.run(load_scenario_text(SCENARIO_YAML, tmp_path, limit), runs=1, effort="quick")
    row = find_cold_start(result.summary.failure_matrix)
    assert row.typical_run is not None
    scenario = load_scenario_text(SCENARIO_YAML, tmp_path, row.typical_run.set)
    again = netsim.run(scenario, runs=1, effort="verdict")

    assert row.fails_threshold
    assert again.failovers[-1].outage_s.value == pytest.approx(row.errors_for_s.value, abs=8)
