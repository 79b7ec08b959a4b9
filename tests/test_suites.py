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
    can_have_tests_of_job,
    choose_gate_cases,
    find_job,
    list_names,
    read_failed_before,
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


def list_cases(name: str, count: int) -> list[str]:
    return [f"tests/test_x.py::test_{name}[{n}]" for n in range(count)]


def test_gate_has_a_tenth_of_the_cases_and_one_of_each_test() -> None:
    large = choose_gate_cases(list_cases("large", 1000), set())
    small = [choose_gate_cases(list_cases(f"small_{n}", 2), set()) for n in range(20)]

    assert 70 <= len(large) <= 130  # Three standard deviations of a binomial count.
    assert all(small)


def test_gate_keeps_its_cases_if_others_come_or_their_file_moves() -> None:
    cases = list_cases("large", 200)
    moved = [each.replace("test_x.py", "test_y.py") for each in reversed(cases)]
    chosen = choose_gate_cases(cases, set())

    assert choose_gate_cases(list_cases("large", 300), set()) & set(cases) == chosen
    assert choose_gate_cases(moved, set()) == {x.replace("test_x.py", "test_y.py") for x in chosen}


def test_job_has_the_same_cases_alone_as_with_other_jobs() -> None:
    test = "tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow"
    large, benchmarks = [f"{test}[medium]"], [f"{test}[racks]"]

    together = choose_gate_cases(large + benchmarks, set())

    assert together == choose_gate_cases(large, set()) | choose_gate_cases(benchmarks, set())


@pytest.mark.parametrize(
    ("entry", "added"),
    [
        ("tests/test_x.py::test_a[1]", slice(1, 2)),
        ("tests/test_x.py::test_a", slice(20)),
        ("tests/test_x.py", slice(40)),
    ],
)
def test_what_has_failed_before_joins_the_gate(entry: str, added: slice) -> None:
    cases = list_cases("a", 20) + list_cases("ab", 20)
    sample = choose_gate_cases(cases, set())

    assert choose_gate_cases(cases, {entry}) == sample | set(cases[added]) != sample


@pytest.mark.slow
def test_each_entry_of_failed_before_names_a_test() -> None:
    entries = read_failed_before()
    files = {entry.partition("::")[0] for entry in entries}
    command = [sys.executable, "-m", "pytest", "-n0", "-m", "", "--collect-only", "-q", *files]

    process = subprocess.run(command, cwd=REPO_ROOT, capture_output=True, text=True)

    names = {name for line in process.stdout.splitlines() for name in list_names(line)}
    assert entries - names == set(), process.stderr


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
