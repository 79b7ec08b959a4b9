"""An internal error in one limit or step costs only that part, and never leaves a false pass."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock
from xml.etree import ElementTree

import pytest

import netsim
from netsim.analysis import run as analysis
from netsim.analysis.answer.max_load import MAX_LOAD
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.thresholds import THRESHOLDS
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.fix.fixer import Fixer
from netsim.core.errors import EngineError, WorkerDiedError
from netsim.core.missing_parts import collect_missing_parts, contain_errors, list_missing_parts
from netsim.importers.stack import importer, translate
from netsim.network.build import build_model
from netsim.network.limits import Limit, base, max_connections
from netsim.network.model.entities import Model
from netsim.scenario.problems import Problem, ScenarioError
from netsim.simulation.runner.executor import Executor
from tests.cli.helpers import invoke, invoke_json, set_thresholds

pytestmark = pytest.mark.usefixtures("simulator")

INVALID = ScenarioError([Problem("tiny.yaml", 1, 1, "UNREACHABLE", "load", "no route")])
STACK = "services:\n  web: {image: nginx, ports: ['80:80']}\n"


@pytest.fixture(autouse=True)
def passing_scenario(workspace: None) -> None:
    set_thresholds("users.latency.p99 < 1h")


@pytest.fixture
def broken_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(base, "LIMIT_RULES", [*base.LIMIT_RULES])

    @base.limit_rule
    def check_broken(model: Model) -> Iterator[Limit]:
        raise ZeroDivisionError

    base.LIMIT_RULES.reverse()  # The other rules must run after it.


def make_step(name: str, run: Callable[..., object]) -> Step:
    return replace(MAX_LOAD, name=name, need=Need.VERDICT, is_needed=lambda _: True, run=run)


def set_later_steps(monkeypatch: pytest.MonkeyPatch, *steps: Step) -> None:
    monkeypatch.setattr(analysis, "select_steps", lambda *_, **__: [THRESHOLDS, *steps])


def list_names(parts: list[dict[str, Any]]) -> list[str]:
    return [part["name"] for part in parts]


@pytest.mark.slow
@pytest.mark.parametrize("error", [KeyError("x"), INVALID, WorkerDiedError()], ids=repr)
def test_later_steps_go_on_and_the_verdict_stays(
    monkeypatch: pytest.MonkeyPatch, error: Exception
) -> None:
    later = Mock()
    broken = make_step("max_load", Mock(side_effect=error))
    set_later_steps(monkeypatch, broken, make_step("headroom", later))

    result = invoke("run tiny.yaml --runs 2 --format json")

    summary = json.loads(result.stdout)["summary"]
    assert (result.exit_code, summary["result"], later.call_count) == (1, "pass", 1)
    assert list_names(summary["missing_parts"]) == ["max_load"]
    assert type(error).__name__ in result.stderr
    assert "Traceback" not in result.output


@pytest.mark.slow
def test_error_in_the_test_of_a_step_ends_only_that(monkeypatch: pytest.MonkeyPatch) -> None:
    step = replace(make_step("cure", Mock()), is_needed=Mock(side_effect=KeyError))
    set_later_steps(monkeypatch, step)

    (part,) = netsim.run("tiny.yaml", runs=2).summary.missing_parts

    assert part.name == "cure"


@pytest.mark.slow
def test_invalid_option_in_a_step_is_still_a_usage_error(monkeypatch: pytest.MonkeyPatch) -> None:
    set_later_steps(monkeypatch, make_step("thresholds", Mock(side_effect=EngineError("x"))))

    assert invoke("run tiny.yaml --runs 2").exit_code == 2


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "status"), [("1h", "inconclusive"), ("1us", "fail")])
def test_missing_peaks_allow_a_failure_but_no_pass(
    monkeypatch: pytest.MonkeyPatch, limit: str, status: str
) -> None:
    def iter_verdict(runner: Runner, *arguments: Any) -> Iterator[object]:
        yield runner.decide(*arguments)
        raise KeyError

    monkeypatch.setattr(Runner, "iter_verdict", iter_verdict)
    set_thresholds(f"users.latency.p99 < {limit}")

    result = netsim.run("tiny.yaml", runs=2, effort="verdict")

    assert (result.status, result.summary.result) == (status, status)
    assert [part.name for part in result.summary.missing_parts] == ["thresholds"]


@pytest.mark.slow
@pytest.mark.usefixtures("broken_limit")
def test_every_file_says_what_is_missing() -> None:
    result = invoke("run tiny.yaml --runs 2 --effort verdict -o out --summary s.md --sarif s.json")

    assert result.exit_code == 1
    assert result.stdout.splitlines()[-1].startswith("INCOMPLETE")
    assert netsim.load_result("out").status == "inconclusive"
    assert ElementTree.parse("out/junit.xml").getroot().get("errors") == "1"
    assert "INCOMPLETE" in Path("out/report.html").read_text(encoding="utf-8")
    assert "INCOMPLETE" in Path("s.md").read_text(encoding="utf-8")
    assert "internal-error" in Path("s.json").read_text(encoding="utf-8")
    assert "Traceback" not in Path("out/result.json").read_text(encoding="utf-8")


def test_check_keeps_the_other_limits(request: pytest.FixtureRequest) -> None:
    usual = invoke_json("check tiny.yaml")["limits"]
    request.getfixturevalue("broken_limit")

    report = invoke_json("check tiny.yaml")
    result = invoke("check tiny.yaml")

    assert len(report["limits"]) == len(usual) > 0
    assert list_names(report["missing_parts"]) == ["broken"]
    assert result.exit_code == 1
    assert result.stdout.splitlines()[-1].startswith("INCOMPLETE")


@pytest.mark.usefixtures("broken_limit")
def test_debug_mode_prints_where_the_error_was_raised() -> None:
    assert "in check_broken" in invoke("--debug check tiny.yaml").stderr


@pytest.mark.usefixtures("broken_limit")
def test_model_does_not_remember_incomplete_limits() -> None:
    model = build_model(netsim.load("tiny.yaml"))
    with collect_missing_parts():
        base.check_limits(model)

    with pytest.raises(ZeroDivisionError):
        base.check_limits(model)


@pytest.mark.slow
def test_rule_is_contained_if_the_checks_call_it_directly(monkeypatch: pytest.MonkeyPatch) -> None:
    broken = Mock(side_effect=KeyError, __name__="check_max_connections")
    monkeypatch.setattr(base, "LIMIT_RULES", [])
    monkeypatch.setattr(max_connections, "check_max_connections", base.limit_rule(broken))
    base.LIMIT_RULES.clear()

    assert netsim.run("tiny.yaml", runs=2, effort="verdict").status == "inconclusive"


@pytest.mark.usefixtures("broken_limit")
def test_sweep_has_no_passing_point() -> None:
    Path("sweep.yaml").write_text("sweep: {scenario: tiny.yaml, vary: {seed: [1]}, runs: 2}")

    result = invoke("sweep sweep.yaml --jobs 1 --format json")

    (point,) = json.loads(result.stdout)["points"]
    assert (result.exit_code, point["status"]) == (1, "error")
    assert list_names(point["missing_parts"]) == ["broken"]


@pytest.mark.usefixtures("broken_limit")
def test_comparison_does_not_pass() -> None:
    result = invoke("compare tiny.yaml tiny.yaml --runs 2 --effort verdict")

    assert result.exit_code == 1
    assert result.stdout.splitlines()[-1].startswith("INCOMPLETE")


@pytest.mark.usefixtures("broken_limit")
@pytest.mark.parametrize("command", ["fix", "plan --max-load users"])
def test_search_gives_no_answer(command: str) -> None:
    result = invoke(f"{command} tiny.yaml")

    assert (result.exit_code, result.stdout) == (1, "")
    assert "ZeroDivisionError" in result.stderr


def test_invalid_variant_in_a_search_is_not_invalid_input(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Fixer, "find_patch", Mock(side_effect=INVALID))

    result = invoke("fix tiny.yaml")

    assert result.exit_code == 1
    assert "DerivedScenarioError" in result.stderr


def test_invalid_generated_key_is_not_invalid_input(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("stack.yml").write_text(STACK)
    generate = importer.join_yaml_blocks
    monkeypatch.setattr(importer, "join_yaml_blocks", lambda *x: generate(*x) + "\nbad: 1\n")

    assert invoke("check stack.yml").exit_code == 1


def test_invalid_derived_option_is_not_invalid_input(monkeypatch: pytest.MonkeyPatch) -> None:
    Path("stack.yml").write_text(STACK)
    assert invoke("check stack.yml --set services.web.software_options.bad=1").exit_code == 3
    monkeypatch.setattr(translate, "read_service_options", lambda *_: Mock(values={"bad": "1"}))

    assert invoke("check stack.yml").exit_code == 1


@pytest.mark.slow
def test_error_in_a_worker_process_is_contained() -> None:
    with Executor(jobs=2) as executor, collect_missing_parts():
        with contain_errors("step", "figures"):
            executor.map(lambda text: executor.call(int, text), ["x", "1"])
        later = executor.map(lambda text: executor.call(int, text), ["2", "3"])
        (part,) = list_missing_parts()

    assert later == [2, 3]
    assert part.error.startswith("ValueError")
