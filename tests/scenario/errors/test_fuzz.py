"""The fuzzer detects planted failures and finds none in mutations of the shipped files."""

from __future__ import annotations

import copy
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest

import netsim
from tests.results.fake_results import make_result
from tools.examples import EXAMPLE_FILES
from tools.fuzz import harness
from tools.fuzz.harness import FuzzOutcome, find_invariant_violations, run_isolated
from tools.fuzz.shrinking import shrink_input

ROOT = Path(__file__).parents[3]

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs fork and resource limits")


def run_planted_failure(text: str, folder: Path) -> FuzzOutcome:
    document = json.loads(text)
    if document.get("dies"):
        os._exit(7)
    return FuzzOutcome("accepted", str(10 / document["by"]))


@pytest.mark.slow
def test_exception_and_process_exit_are_failures(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(harness, "FUZZ_TARGETS", {"planted": run_planted_failure})
    assert run_isolated("planted", '{"by": 5}', ROOT) == FuzzOutcome("accepted", "2.0")
    assert run_isolated("planted", '{"by": 0}', ROOT).signature.startswith("ZeroDivisionError in ")
    assert run_isolated("planted", '{"dies": true}', ROOT) == FuzzOutcome(
        "failure", "exited with code 7"
    )


@pytest.mark.slow
def test_endless_loop_is_a_hang(monkeypatch: pytest.MonkeyPatch) -> None:
    def endless(text: str, folder: Path) -> FuzzOutcome:
        while True:
            pass

    monkeypatch.setattr(harness, "FUZZ_TARGETS", {"endless": endless})
    monkeypatch.setattr(harness, "MAX_CPU_S", 1)
    assert run_isolated("endless", "", ROOT).signature == "hang"


@pytest.mark.slow
def test_blocked_process_is_a_hang(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(harness, "FUZZ_TARGETS", {"asleep": lambda text, folder: time.sleep(60)})
    monkeypatch.setattr(harness, "MAX_WALL_S", 0.3)
    assert run_isolated("asleep", "", ROOT).signature == "hang"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "value", "reason"),
    [
        (("workloads", "users", "sent"), 1, "more requests ended"),
        (("workloads", "users", "failed"), 3, "error counts"),
        (("workloads", "users", "latency_s", "p50", "value"), 1e9, "quantiles are out of order"),
        (
            ("workloads", "users", "latency_s", "mean", "value"),
            float("nan"),
            "non-finite number",
        ),
        (("workloads", "users", "error_rate", "value"), 1.5, "error rate"),
    ],
)
def test_impossible_result_is_detected(path: tuple[str, ...], value: Any, reason: str) -> None:
    result = make_result().to_dict()
    assert not list(find_invariant_violations(result))
    broken = copy.deepcopy(result)
    parent = broken
    for key in path[:-1]:
        parent = parent[key]
    parent[path[-1]] = value
    assert any(item.startswith(reason) for item in find_invariant_violations(broken))


def test_shrinking_removes_irrelevant_input() -> None:
    tree = {"a": [1, {"x": 0, "y": [2, 3]}], "b": {"c": 4}, "d": 5}
    assert shrink_input(tree, lambda item: "x" in json.dumps(item)) == {"a": [{"x": 0}]}


@pytest.mark.full
def test_first_150_mutations_find_no_failure(tmp_path: Path) -> None:
    (tmp_path / "result.json").write_text(make_result().to_json())
    stacks = sorted((ROOT / "tests/data/stack/files").glob("*.yml"))
    files = [
        *EXAMPLE_FILES.values(),
        *stacks,
        tmp_path / "result.json",
    ]
    command = [
        sys.executable,
        "-m",
        "tools.fuzz",
        *map(str, files),
        "--max-inputs",
        "150",
        "--seconds",
        "3600",
        "--seed",
        "5",
    ]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-2000:]


@pytest.mark.slow
def test_result_without_samples_is_rendered() -> None:
    text = netsim.run(ROOT / "scenarios/failures/failover-only.yaml", runs=2).to_json()
    document = json.loads(text)
    for row in document["failovers"]:
        for number in row.values():
            if isinstance(number, dict):
                number.pop("samples", None)
    assert run_isolated("result", json.dumps(document), ROOT).status == "accepted"


@pytest.mark.slow
def test_result_with_incomplete_job_is_rejected() -> None:
    document = netsim.run(ROOT / "scenarios/failures/batch-job.yaml", runs=1).to_dict()
    assert run_isolated("result", json.dumps(document), ROOT).status == "accepted"
    del document["services"]["job"]["failed"]
    assert run_isolated("result", json.dumps(document), ROOT).status == "rejected"
