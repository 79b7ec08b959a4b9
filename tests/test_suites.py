"""The markers put each test into the intended suite, and each long test into one job."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.helpers import REPO_ROOT
from tests.suites import (
    JOBS,
    JOBS_BY_SUITE,
    NEVER_ROTATED,
    TURNS,
    can_have_tests_of_job,
    find_job,
    list_resting_cases,
)

TESTS = """
import pytest

def test_plain(): pass

@pytest.mark.full
def test_full(): pass

@pytest.mark.slow
@pytest.mark.sample("b", every=3)
@pytest.mark.parametrize("name", "abcd")
def test_cases(name): pass

@pytest.mark.sample("x")
@pytest.mark.parametrize("name", "xy")
def test_quick_cases(name): pass
"""
MANY_RUNS = """
import pytest
import netsim
from netsim.analysis.inputs.loading import loads

@pytest.mark.parametrize("runs", [5, 6, pytest.param(7, marks=pytest.mark.slow)])
def test_runs(runs):
    netsim.run(loads("{netsim: 1, duration: 1s, nodes: {node: {}}}"), runs=runs)
"""
BUSY_CHILD = """
import subprocess, sys, time

def test_first(): pass

def test_sleep(): time.sleep(0.5)

def test_child():
    subprocess.run([sys.executable, "-c", "import time\\nwhile time.process_time() < 0.5: pass"])
"""


def run_pytest(source: str, folder: Path, *options: str) -> subprocess.CompletedProcess[str]:
    (folder / "test_example.py").write_text(source)
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-q", folder, *options]
    return subprocess.run(command, cwd=REPO_ROOT, capture_output=True, text=True)


def list_tests(process: subprocess.CompletedProcess[str]) -> list[str]:
    lines = process.stdout.splitlines()
    return [line.partition("::test_")[2].split()[0] for line in lines if "::test_" in line]


@pytest.mark.full
@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("not slow", ["plain", "quick_cases[x]"]),
        ("slow and not full", ["cases[a]", "cases[b]", "cases[d]", "quick_cases[y]"]),
        ("full", ["full", "cases[c]"]),
    ],
)
def test_expression_selects_its_suite(expression: str, expected: list[str], tmp_path: Path) -> None:
    assert list_tests(run_pytest(TESTS, tmp_path, "--collect-only", "-m", expression)) == expected


@pytest.mark.full
def test_sample_with_an_unknown_case_is_an_error(tmp_path: Path) -> None:
    process = run_pytest(TESTS.replace('"b"', '"renamed"'), tmp_path, "--collect-only")

    assert process.returncode == pytest.ExitCode.INTERRUPTED
    assert "renamed" in process.stdout


@pytest.mark.full
def test_default_test_fails_at_its_sixth_run(tmp_path: Path) -> None:
    process = run_pytest(MANY_RUNS, tmp_path, "-rf", "--tb=no")

    assert list_tests(process) == ["runs[6]"]


@pytest.mark.full
def test_resumed_job_repeats_only_the_tests_that_did_not_pass(tmp_path: Path) -> None:
    options = (f"--passed={tmp_path / 'passed'}", "-rA", "--tb=no")
    broken = "def test_good(): pass\ndef test_bad(): assert False"
    repaired = broken.replace("False", "1")

    run_pytest(broken, tmp_path, *options)
    second = run_pytest(repaired, tmp_path, *options)
    third = run_pytest(repaired, tmp_path, *options)

    assert list_tests(second) == ["bad"]
    assert (list_tests(third), third.returncode) == ([], 0)


@pytest.mark.full
def test_cpu_time_includes_children_but_not_waiting(tmp_path: Path) -> None:
    file = tmp_path / "times"

    process = run_pytest(BUSY_CHILD, tmp_path, "-v", f"--cpu-times={file}")

    lines = file.read_text().splitlines()
    cpu_s = {line.partition("::")[2]: float(line.split()[0]) for line in lines}
    assert cpu_s["test_child"] > 0.4 > cpu_s["test_sleep"]
    assert lines[0] in process.stdout


@pytest.mark.parametrize(
    ("test_id", "job"),
    [
        ("tests/a_new_folder/test_x.py::test_y", "commands"),
        ("tests/simulation/controlplane/test_x.py::test_y", "recordings"),
        ("tests/simulation/test_leaks.py::test_y", "leaks"),
        ("tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow[medium]", "large"),
        ("tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow[racks]", "benchmarks"),
    ],
)
def test_longest_match_gives_the_job_which_imports_the_file(test_id: str, job: str) -> None:
    assert find_job(test_id) == job
    assert can_have_tests_of_job(test_id.partition("::")[0], job)


def test_cases_of_a_table_take_turns_and_guards_always_run() -> None:
    large = [f"tests/test_x.py::test_large[{n}]" for n in range(41)]
    small = [f"tests/test_x.py::test_small[{n}]" for n in range(2)]
    guards = [f"{NEVER_ROTATED[0]}::test_large[{n}]" for n in range(41)]
    cases = [*large, *small, "tests/test_x.py::test_single", *guards]

    resting = [list_resting_cases(cases, turn) for turn in range(7, 7 + TURNS)]

    turns = [sum(case not in each for each in resting) for case in cases]
    assert turns == [1] * 41 + [TURNS // 2] * 2 + [TURNS] * 42
    assert [file for file in NEVER_ROTATED if not (REPO_ROOT / file).exists()] == []


def test_jobs_name_tests_that_exist() -> None:
    for start in (start for starts in JOBS.values() for start in starts):
        path, _, name = start.partition("::")
        assert (REPO_ROOT / path).exists()
        assert not name or f"def {name.partition('[')[0]}" in (REPO_ROOT / path).read_text()


@pytest.mark.parametrize(("suite", "workflow"), [("full", "tests"), ("engine", "engine")])
def test_workflows_run_every_job(suite: str, workflow: str) -> None:
    text = (REPO_ROOT / f".github/workflows/{workflow}.yml").read_text()

    matrix = yaml.safe_load(text)["jobs"][suite]["strategy"]["matrix"]

    assert matrix["job"] == list(JOBS_BY_SUITE[suite])
