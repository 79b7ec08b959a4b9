"""Tests of what the commands write for CI services: JUnit, summaries, annotations and SARIF."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import Mock
from xml.etree import ElementTree

import pytest

from netsim.api import run as api_run
from netsim.core.errors import RunawayError, TimeLimitError
from tests.cli.helpers import FakeSimulator, invoke, set_thresholds
from tests.results.fake_results import SCENARIO_TEXT

RUN = "run 'sub dir/tiny.yaml' --quiet"
FIRST_THRESHOLD_LINE = SCENARIO_TEXT.count("\n") + 2


@pytest.fixture(autouse=True)
def scenario_file(workspace: None, simulator: FakeSimulator) -> None:
    """Write a scenario with a failing, a passing and an inconclusive threshold."""
    Path("sub dir").mkdir()
    thresholds = "users.latency.p99 < 1ms", "users.errors < 1%", "nodes.worker-1.cpu < 50.5%"
    set_thresholds(*thresholds, file="sub dir/tiny.yaml")


@pytest.mark.slow
def test_junit_cases_point_to_the_lines_of_the_thresholds() -> None:
    invoke(f"{RUN} -o out")

    cases = ElementTree.parse("out/junit.xml").findall("testcase")
    assert [case.get("line") for case in cases] == [str(FIRST_THRESHOLD_LINE + n) for n in range(3)]
    assert {case.get("file") for case in cases} == {"sub dir/tiny.yaml"}
    assert [case.find("failure") is not None for case in cases] == [True, False, False]
    assert [case.find("skipped") is not None for case in cases] == [False, False, True]


@pytest.mark.sample("run")
@pytest.mark.parametrize(
    "command", [RUN, "compare tiny.yaml tiny.yaml --quiet"], ids=["run", "compare"]
)
def test_summary_is_written_to_the_file_and_appended_to_the_job_summary(
    monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    Path("job.md").write_text("earlier step\n")
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "job.md")

    result = invoke(f"{command} --summary summary.md")

    assert result.stdout == ""
    assert (
        Path("job.md").read_text("utf-8")
        == f"earlier step\n{Path('summary.md').read_text('utf-8')}\n"
    )


@pytest.mark.slow
def test_unwritable_job_summary_is_only_a_warning(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "missing/job.md")

    result = invoke(RUN)

    assert result.exit_code == 99
    assert result.stderr.startswith("warning:")


@pytest.mark.slow
def test_unwritable_summary_file_exits_2() -> None:
    assert invoke(f"{RUN} --summary missing/summary.md").exit_code == 2


@pytest.mark.slow
def test_no_annotations_are_printed_outside_github() -> None:
    assert "::" not in invoke(RUN).output


def test_annotations_go_to_standard_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GITHUB_ACTIONS", "true")

    result = invoke(f"{RUN} --sarif out.sarif")

    assert json.loads(Path("out.sarif").read_text(encoding="utf-8"))["runs"]
    annotations = result.stderr.splitlines()
    assert result.stdout == ""
    assert [line.split()[0] for line in annotations[:2]] == ["::error", "::warning"]
    assert f"file=sub dir/tiny.yaml,line={FIRST_THRESHOLD_LINE},col=5," in annotations[0]


def test_scenario_problems_become_annotations(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    Path("bad.yaml").write_text("netsim: 1\nnodes: {m: {role: manager, cors: 2}}\n")

    result = invoke("run bad.yaml")

    assert (
        "::error file=bad.yaml,line=2,col=28,title=netsim invalid-input::UNKNOWN_KEY"
        in result.stderr
    )


@pytest.mark.slow
def test_sarif_results_have_rules_and_locations() -> None:
    """GitHub code scanning reads these parts of SARIF 2.1.0 (sections 3.13 to 3.30)."""
    invoke(f"{RUN} --sarif out.sarif")

    log = json.loads(Path("out.sarif").read_text(encoding="utf-8"))
    (run,) = log["runs"]
    rules = run["tool"]["driver"]["rules"]
    first = run["results"][0]
    location = first["locations"][0]["physicalLocation"]
    assert log["version"] == "2.1.0"
    assert [result["level"] for result in run["results"][:2]] == ["error", "warning"]
    assert all(rules[result["ruleIndex"]]["id"] == result["ruleId"] for result in run["results"])
    assert location["artifactLocation"] == {"uri": "sub%20dir/tiny.yaml"}
    assert location["region"]["startLine"] == FIRST_THRESHOLD_LINE


OUTPUTS = "-o out --sarif out/n.sarif --summary out/s.md"
EARLIER_FILES = {
    "junit.xml": '<?xml?><testcase classname="netsim.earlier"/>',
    "result.json": '{"schema": 2, "earlier": 1}',
    "s.md": "## netsim: earlier",
    "n.sarif": '{"$schema": "earlier/sarif", "name": "netsim"}',
}
FULL_SUBNET = "--set services.web.replicas=400"


def leave_earlier_files() -> None:
    Path("out").mkdir()
    for name, text in EARLIER_FILES.items():
        Path("out", name).write_text(text)


@pytest.mark.parametrize(
    ("options", "exception", "exit_code", "rule", "element"),
    [
        ("--no-such-option", None, 2, "command-error", "error"),
        ("--runs 0", None, 2, "command-error", "error"),
        ("--max-runs 3", None, 2, "command-error", "error"),
        ("--set nodez=1", None, 3, "invalid-input", "error"),
        (FULL_SUBNET, None, 4, "addresses", "failure"),
        ("", TimeLimitError(), 98, "unfinished", "skipped"),
        ("", RunawayError(), 1, "internal-error", "error"),
        ("", KeyboardInterrupt(), 130, "unfinished", "error"),
    ],
)
def test_ending_without_a_result_reaches_every_output(
    monkeypatch: pytest.MonkeyPatch,
    options: str,
    exception: BaseException | None,
    exit_code: int,
    rule: str,
    element: str,
) -> None:
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "job.md")
    monkeypatch.setattr(api_run, "run", Mock(side_effect=exception))
    leave_earlier_files()

    result = invoke(f"{RUN} {options} {OUTPUTS}")

    assert result.exit_code == exit_code
    assert {each.name for each in Path("out").iterdir()} == {
        "junit.xml",
        "n.sarif",
        "s.md",
        *(f"{name}.previous" for name in EARLIER_FILES),
    }
    assert ElementTree.parse("out/junit.xml").find(f"testcase/{element}") is not None
    (run,) = json.loads(Path("out/n.sarif").read_text("utf-8"))["runs"]
    assert {each["ruleId"] for each in run["results"]} == {rule}
    assert all(each["locations"][0]["physicalLocation"]["region"] for each in run["results"])
    assert f"exit code {exit_code}." in Path("out/s.md").read_text("utf-8")
    assert Path("job.md").read_text("utf-8").strip() == Path("out/s.md").read_text("utf-8").strip()
    assert f"title=netsim {rule}::" in result.stderr


@pytest.mark.parametrize("command", ["sweep missing.yaml", "compare missing.yaml tiny.yaml"])
def test_other_gates_replace_their_summary(command: str) -> None:
    leave_earlier_files()

    assert invoke(f"{command} -o out --summary out/s.md").exit_code == 3
    assert "exit code 3" in Path("out/s.md").read_text("utf-8")
    assert ("earlier" in Path("out/junit.xml").read_text()) == command.startswith("compare")


def test_error_spares_the_baseline_and_a_file_named_by_mistake() -> None:
    leave_earlier_files()

    assert invoke("run -o out --baseline out --summary tiny.yaml").exit_code == 2
    assert Path("out/result.json").exists()
    assert Path("tiny.yaml").read_text() == SCENARIO_TEXT


@pytest.mark.slow
def test_interrupted_run_is_not_green(simulator: FakeSimulator) -> None:
    set_thresholds("users.errors < 50%")
    simulator.interrupt_at = 2

    assert invoke(f"run tiny.yaml --runs 5 --jobs 1 {OUTPUTS}").exit_code == 130
    assert ElementTree.parse("out/junit.xml").find("testcase/error") is not None
    assert '"ruleId": "unfinished"' in Path("out/n.sarif").read_text("utf-8")


def test_paths_start_at_the_root_of_the_repository(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    Path(".git").mkdir()
    monkeypatch.chdir("sub dir")
    Path("bad.yaml").write_text("netsim: 1\nnodez: 1\n")

    result = invoke("run bad.yaml --sarif n.sarif")

    assert "file=sub dir/bad.yaml,line=2" in result.stderr
    assert '"uri": "sub%20dir/bad.yaml"' in Path("n.sarif").read_text("utf-8")
