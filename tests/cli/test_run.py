"""Tests of `netsim run` and `netsim report` with a fake simulation engine."""

from __future__ import annotations

import json
import os
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim.cli.options import parse_overrides
from tests.cli.helpers import FakeSimulator, invoke, invoke_json, set_thresholds

pytestmark = pytest.mark.usefixtures("simulator")

PASSES, FAILS = "users.latency.p99 < 1s", "users.latency.p99 < 1ms"
INCONCLUSIVE = "nodes.worker-1.cpu < 50.5%"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("thresholds", "exit_code", "verdict"),
    [
        ([PASSES], 0, "PASS"),
        ([PASSES, INCONCLUSIVE], 98, "INCONCLUSIVE"),
        ([FAILS, INCONCLUSIVE], 99, "FAIL"),
    ],
)
def test_exit_code_and_last_line_follow_the_worst_threshold(
    thresholds: list[str], exit_code: int, verdict: str
) -> None:
    set_thresholds(*thresholds)

    result = invoke("run tiny.yaml")

    assert result.exit_code == exit_code
    assert result.stdout.splitlines()[-1].split()[0] == verdict


@pytest.mark.slow
def test_quiet_run_without_thresholds_prints_nothing_and_passes() -> None:
    result = invoke("run tiny.yaml --quiet")

    assert (result.exit_code, result.output) == (0, "")


@pytest.mark.slow
def test_out_directory_gets_all_files_and_json_output_equals_result_file() -> None:
    set_thresholds(PASSES)

    result = invoke("run tiny.yaml -o out --format json --quiet")

    files = {"result.json", "timeseries.csv", "resources.csv", "junit.xml", "report.html"}
    assert set(os.listdir("out")) == files
    assert result.stdout == Path("out/result.json").read_text(encoding="utf-8")


@pytest.mark.slow
def test_options_reach_the_engine(simulator: FakeSimulator) -> None:
    invoke("run tiny.yaml --seed 9 --runs 2 --set services.web.replicas=1 --load 2x")

    scenario = simulator.calls[0][0]
    assert [(seed, run) for _, seed, run in simulator.calls] == [(9, 0), (9, 1)]
    assert scenario.services["web"].replicas == 1
    assert scenario.load["users"].rate.points == ((0, 200.0),)


def test_override_value_may_contain_an_equals_sign() -> None:
    assert parse_overrides(["a.b=c=d", "e="]).set == {"a.b": "c=d", "e": ""}


@pytest.mark.slow
def test_command_in_the_result_reproduces_the_run() -> None:
    invoke("run tiny.yaml --add 'networks.more={subnet: 10.9.0.0/24}' --load 2x -o out")
    first = json.loads(Path("out/result.json").read_text())
    command_line = netsim.load_result("out").manifest.command.format_for_shell()

    second = invoke_json(command_line.removeprefix("netsim "))

    assert second["manifest"]["command"] == first["manifest"]["command"]
    assert second["scenario"] == first["scenario"]


@pytest.mark.slow
def test_ctrl_c_saves_the_completed_runs(simulator: FakeSimulator) -> None:
    simulator.interrupt_at = 2

    result = invoke("run tiny.yaml -o out")

    manifest = netsim.load_result("out").manifest
    assert result.exit_code == 130
    assert (manifest.interrupted, manifest.runs) == (True, 2)


def test_ctrl_c_during_the_first_run_saves_no_result(simulator: FakeSimulator) -> None:
    simulator.interrupt_at = 0

    assert invoke("run tiny.yaml -o out").exit_code == 130
    assert os.listdir("out") == ["junit.xml"]


@pytest.mark.slow
@pytest.mark.parametrize("has_browser", [True, False])
def test_report_regenerates_and_opens_the_page(
    monkeypatch: pytest.MonkeyPatch, *, has_browser: bool
) -> None:
    Path("result.json").write_bytes(invoke("run tiny.yaml --format json").stdout_bytes)
    open_browser = Mock(return_value=has_browser)
    monkeypatch.setattr("webbrowser.open", open_browser)

    result = invoke("report . --open -o new")

    page = Path("new/report.html").resolve()
    assert result.exit_code == 0
    assert page.exists()
    assert bool(result.stderr) is not has_browser
    open_browser.assert_called_once_with(page.as_uri())


@pytest.mark.slow
def test_report_of_a_damaged_result_exits_3() -> None:
    document = invoke_json("run tiny.yaml")
    del document["workloads"]["users"]["latency_s"]
    Path("result.json").write_text(json.dumps(document))

    assert invoke("report .").exit_code == 3
