"""Divides the tests between the four suites, and the long ones between jobs. See CONTRIBUTING.md.

As a command, `python -m tests.suites SUITE` prints the jobs of `engine`, or for `full` all.
"""

from __future__ import annotations

import re
import sys
import zlib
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
        ),
    },
}
JOBS = {job: starts for jobs in JOBS_BY_SUITE.values() for job, starts in jobs.items()}
#: A test with several `full` cases runs one of at most this many parts of them in a rotation.
TURNS = 10
#: These start first, so that no worker waits for one of them at the end.
LONGEST = "tests/benchmarks/test_totals.py::test_work_and_memory_do_not_grow"
#: These guard against faults that only the long suites have found, so all their cases always run.
NEVER_ROTATED = (
    "tests/analysis/experiment/test_draws.py",
    "tests/analysis/recommend/test_misconfigured_settings.py",
    "tests/analysis/recommend/test_named_causes.py",
    "tests/analysis/test_misses.py",
    "tests/cli/test_fix.py",
    "tests/report/html/test_run_page.py",
)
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


def list_resting_cases(test_ids: Sequence[str], turn: int) -> set[str]:
    """Return the cases that a turn leaves out. Each runs at least once in `TURNS` turns."""
    tables = defaultdict(list)
    for test_id in test_ids:
        tables[test_id.partition("[")[0]].append(test_id)
    resting: set[str] = set()
    for test, cases in tables.items():
        if not test.startswith(NEVER_ROTATED):
            # In their own order, every tenth case could have the same value of a parameter.
            cases.sort(key=lambda case: zlib.crc32(case.encode()))
            parts = min(TURNS, len(cases))
            resting |= set(cases) - set(cases[turn % parts :: parts])
    return resting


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
