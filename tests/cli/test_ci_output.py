"""Tests of what the commands write for CI services: JUnit, summaries, annotations and SARIF."""

from __future__ import annotations

import json
from pathlib import Path
from xml.etree import ElementTree

import pytest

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

    assert "::error file=bad.yaml,line=2,col=28,title=UNKNOWN_KEY::" in result.stderr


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
