"""Divides the tests between the four suites, and the long ones between jobs. See CONTRIBUTING.md.

As a command, `python -m tests.suites SUITE` prints the jobs of `engine`, or for `full` all.
"""

from __future__ import annotations

import hashlib
import re
import sys
from collections import defaultdict
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import pytest

#: The jobs of `.ci/full` and `.ci/engine`, each with the starts of the IDs of its tests. A test
#: that is marked `full` belongs to the job with the longest match.
JOBS_BY_SUITE = {
    "full": {
        "recordings": ("tests/oracles/", "tests/simulation/controlplane/"),
        "answers": ("tests/analysis/", "tests/results/"),
        "inputs": ("tests/importers/", "tests/scenario/", "tests/network/"),
        "commands": ("tests/",),
        "docs": ("tests/docs/", "tests/notebooks/", "tests/scenarios/"),
        # The README shows the answer of a benchmark case, so they share it.
        "benchmarks": ("tests/benchmarks/", "tests/docs/test_readme.py::test_sample_output"),
    },
    "engine": {
        "agreement": (
            "tests/simulation/dataplane/test_engines_agree.py",
            "tests/simulation/dataplane/test_checked.py",
            "tests/oracles/test_request_oracle.py",
        ),
        "mechanisms": (
            "tests/simulation/",
            "tests/core/jit/",
            "tests/cli/test_kill_recovery.py::test_killed_command_leaves_a_state_to_restart_from[warmup]",
            # These compare long plain runs with arithmetic, so they test only the simulator.
            "tests/analysis/capacity/test_case_predictions.py",
            "tests/scenarios/test_fabrics.py",
            "tests/scenarios/test_web_shop.py",
        ),
        "range-ends": ("tests/scenario/properties/test_range_ends.py",),
        "leaks": ("tests/simulation/test_leaks.py",),
        "large": (
            "tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow[medium]",
            "tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow[one-application]",
            "tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow[large]",
            "tests/benchmarks/test_references.py::test_default_answer_agrees_with_its_reference[medium]",
        ),
    },
}
JOBS = {job: starts for jobs in JOBS_BY_SUITE.values() for job, starts in jobs.items()}
#: The share of a test's `full` cases that `.ci/full` and `.ci/engine` run without `--all`.
SAMPLED_SHARE = 0.1
FAILED_BEFORE_FILE = Path(__file__).with_name("failed_before.txt")
#: These start first, so that no worker waits for one of them at the end.
LONGEST = "tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow"
_HELPER_PATTERN = re.compile(r"^from ((?:tests|tools)[\w.]*) import (\([^)]*|.*)", re.MULTILINE)
_LONG_MODULE_PATTERN = re.compile(r"^pytestmark = pytest\.mark\.(slow|full)$", re.MULTILINE)


def find_job(test_id: str) -> str:
    """Return the job that runs a test if it is marked `full`."""
    matches = [
        (len(start), job)
        for job, starts in JOBS.items()
        for start in starts
        if test_id.startswith(start)
    ]
    return max(matches)[1]


def can_have_tests_of_job(file: str, job: str) -> bool:
    """Return whether a job needs to import a file, whose path is relative to the repository."""
    return find_job(file) == job or any(start.startswith(file) for start in JOBS[job])


def read_failed_before() -> set[str]:
    """Return the cases, tests and files that have failed before."""
    lines = FAILED_BEFORE_FILE.read_text(encoding="utf-8").splitlines()
    return {line for line in lines if line and not line.startswith("#")}


def list_names(test_id: str) -> set[str]:
    """Return the names that select a case: its own ID, that of its test, and its file."""
    return {test_id, test_id.partition("[")[0], test_id.partition("::")[0]}


def choose_gate_cases(test_ids: Sequence[str], failed_before: set[str]) -> set[str]:
    """Return a fixed sample of each test's cases, and the cases that have failed before.

    A case's own name decides whether it is in the sample, so other cases can come and go. Only a
    test that would have no case in a job runs the one that came closest.
    """
    tables = defaultdict(list)
    for test_id in test_ids:
        tables[find_job(test_id), test_id.partition("[")[0]].append(test_id)
    sampled = {each for each in test_ids if _hash_to_fraction(each) < SAMPLED_SHARE}
    closest = {min(cases, key=_hash_to_fraction) for cases in tables.values()}
    failed = {each for each in test_ids if list_names(each) & failed_before}
    return sampled | closest | failed


def _hash_to_fraction(test_id: str) -> float:
    """Return a number from 0 to 1 that stays the same if the test moves to another file."""
    name = test_id.partition("::")[2]
    digest = hashlib.sha256(name.encode()).digest()
    return int.from_bytes(digest[:4]) / 2**32


def has_only_long_tests(file: Path) -> bool:
    """Return whether a whole module is marked `slow` or `full`, without importing it."""
    return _LONG_MODULE_PATTERN.search(file.read_text(encoding="utf-8")) is not None


def can_reuse_runs(test: pytest.Item) -> bool:
    """Return whether a test is a long one of `analysis`, and patches nothing.

    The cache's key does not see a patch, so such a test could store a run that is wrong for others.
    """
    if not (test.nodeid.startswith("tests/analysis/") and test.get_closest_marker("full")):
        return False
    return "monkeypatch" not in test.fixturenames and not _can_patch(test.path)


@cache
def _can_patch(file: Path) -> bool:
    """Return whether a module can patch without the fixture, itself or through its helpers."""
    source = file.read_text(encoding="utf-8")
    if re.search(r"\bmock\b|MonkeyPatch[.(]", source):
        return True
    helpers = []
    for module, names in _HELPER_PATTERN.findall(source):
        stem = Path(__file__).parents[1].joinpath(*module.split("."))
        helpers += stem.with_suffix(".py"), *(stem / f"{x}.py" for x in re.findall(r"\w+", names))
    return any(_can_patch(helper) for helper in helpers if helper.is_file())


def mark_suites(cases: Sequence[pytest.Function]) -> None:
    """Move a test's cases outside its `sample` to the next suite, and make `full` ones `slow`."""
    if sample := cases[0].get_closest_marker("sample"):
        slow = [case for case in cases if case.get_closest_marker("slow")]
        sampled = slow or cases
        chosen = _choose([case.callspec.id for case in sampled], *sample.args, **sample.kwargs)
        for case in sampled:
            if case.callspec.id not in chosen:
                case.add_marker("full" if slow else "slow")
    for case in cases:
        if case.get_closest_marker("full"):
            case.add_marker("slow")


def _choose(ids: Sequence[str], *named: str, every: int | None = None) -> set[str]:
    # Otherwise, a renamed case would silently leave the shorter suite.
    if unknown := [name for name in named if name not in ids]:
        raise ValueError(f"the sample names {unknown}, but the cases are {ids}")
    return {*named, *(ids[::every] if every else ())}


if __name__ == "__main__":
    print(*(JOBS if sys.argv[1] == "full" else JOBS_BY_SUITE[sys.argv[1]]))
