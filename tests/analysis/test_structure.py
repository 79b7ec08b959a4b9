"""Each decision of the analysis layer is made only in the module that owns it.

The import contracts in `pyproject.toml` say which packages may simulate and judge at all.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

import netsim

pytestmark = pytest.mark.slow

ANALYSIS = Path(netsim.__file__).parent / "analysis"
RUN_LENGTH = "a dictionary with a duration or warm-up"
DECISIONS_BY_OWNER = {
    "experiment/experiment.py": {
        RUN_LENGTH,
        "with_thresholds",
        "with_workloads",
        "scale_scenario_load",
        "hold_peak",
    },
    "experiment/runner.py": {"RunCache", "Executor", "Runner"},
    "experiment/run_store.py": {"SimulationJob", "Scheduler", "Bid"},
    "experiment/judging.py": {
        "Evidence",
        "judge",
        "build_condition_verdict",
        "evaluate_failure_matrix_threshold",
    },
}


@cache
def list_decisions(file: Path) -> set[str]:
    return set(iter_decisions(file))


def iter_decisions(file: Path) -> Iterator[str]:
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.Call):
            yield getattr(node.func, "attr", getattr(node.func, "id", ""))
        elif isinstance(node, ast.Dict):
            keys = {each.value for each in node.keys if isinstance(each, ast.Constant)}
            yield RUN_LENGTH if keys & {"duration", "warmup"} else ""


@pytest.mark.parametrize(
    ("owner", "decisions"), DECISIONS_BY_OWNER.items(), ids=list(DECISIONS_BY_OWNER)
)
def test_decisions_have_one_owner(owner: str, decisions: set[str]) -> None:
    found = {
        file.relative_to(ANALYSIS).as_posix(): made
        for file in ANALYSIS.rglob("*.py")
        if (made := decisions & list_decisions(file))
    }
    assert found == {owner: decisions}


#: Who may read or say how much work there is room for. The last two only report it.
READERS_BY_NAME = {
    "simulate_replication": {"experiment/run_store.py"},
    "budget.limits_s": {"experiment/scheduler.py"},
    "load_budget_constants": {"experiment/effort.py", "experiment/scheduler.py"},
    "scheduler.work_s": {"progress.py", "run.py"},
    "scheduler.budget_s": {"progress.py", "run.py"},
    "scheduler.expected_s": {"progress.py"},
}


@cache
def list_names(file: Path) -> set[str]:
    """Return the names that a file uses, also with the name before their dot."""
    names = set()
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.Name):
            names.add(node.id)
        elif isinstance(node, ast.Attribute):
            owner = getattr(node.value, "attr", getattr(node.value, "id", ""))
            names |= {node.attr, f"{owner.lstrip('_')}.{node.attr}"}
    return names


@pytest.mark.parametrize(("name", "readers"), READERS_BY_NAME.items(), ids=list(READERS_BY_NAME))
def test_only_the_scheduler_decides_by_the_budget(name: str, readers: set[str]) -> None:
    files = (file for file in ANALYSIS.rglob("*.py") if name in list_names(file))

    assert {file.relative_to(ANALYSIS).as_posix() for file in files} == readers
