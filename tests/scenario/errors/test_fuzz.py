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
from tools.fuzz import judging
from tools.fuzz.judging import Verdict, impossible, judge
from tools.fuzz.shrinking import shrunk

ROOT = Path(__file__).parents[3]


def run_planted_failure(text: str, folder: Path) -> Verdict:
    found = json.loads(text)
    if found.get("dies"):
        os._exit(7)
    return Verdict("answered", str(10 / found["by"]))


def test_exception_and_process_exit_are_named_faults(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(judging, "KINDS", {"planted": run_planted_failure})
    assert judge("planted", '{"by": 5}', ROOT) == Verdict("answered", "2.0")
    assert judge("planted", '{"by": 0}', ROOT).what.startswith("ZeroDivisionError in ")
    assert judge("planted", '{"dies": true}', ROOT) == Verdict("fault", "died with 7")


def test_endless_loop_is_a_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    def endless(text: str, folder: Path) -> Verdict:
        while True:
            pass

    monkeypatch.setattr(judging, "KINDS", {"endless": endless})
    monkeypatch.setattr(judging, "MAX_S", 1)
    assert judge("endless", "", ROOT).detail == "no end after 1 s of processor time"


def test_blocked_process_is_a_fault(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(judging, "KINDS", {"asleep": lambda text, folder: time.sleep(60)})
    monkeypatch.setattr(judging, "MAX_WAITING_S", 0.3)
    assert judge("asleep", "", ROOT) == Verdict("fault", "hang", "no end after 0.3 s")


@pytest.mark.parametrize(
    ("path", "value", "reason"),
    [
        (("workloads", "users", "sent"), 1, "more requests ended"),
        (("workloads", "users", "failed"), 3, "causes of errors"),
        (("workloads", "users", "latency_s", "p50", "value"), 1e9, "quantiles are out of order"),
        (
            ("workloads", "users", "latency_s", "mean", "value"),
            float("nan"),
            "a number that is none",
        ),
        (("workloads", "users", "error_rate", "value"), 1.5, "a share of errors"),
    ],
)
def test_impossible_result_is_detected(path: tuple[str, ...], value: Any, reason: str) -> None:
    result = make_result().to_dict()
    assert not list(impossible(result))
    broken = copy.deepcopy(result)
    place = broken
    for key in path[:-1]:
        place = place[key]
    place[path[-1]] = value
    assert any(one.startswith(reason) for one in impossible(broken))


def test_shrinking_removes_irrelevant_input() -> None:
    tree = {"a": [1, {"x": 0, "y": [2, 3]}], "b": {"c": 4}, "d": 5}
    assert shrunk(tree, lambda one: "x" in json.dumps(one)) == {"a": [{"x": 0}]}


@pytest.mark.slow
def test_first_150_mutations_find_no_fault(tmp_path: Path) -> None:
    (tmp_path / "result.json").write_text(make_result().to_json())
    stacks = sorted((ROOT / "tests/data/stack/files").glob("*.yml"))
    files = [
        *sorted((ROOT / "scenarios").glob("*.yaml")),
        *stacks,
        tmp_path / "result.json",
    ]
    command = [
        sys.executable,
        "-m",
        "tools.fuzz",
        *map(str, files),
        "--most",
        "150",
        "--seconds",
        "3600",
        "--seed",
        "5",
    ]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=ROOT)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-2000:]


def test_result_without_samples_is_rendered() -> None:
    text = netsim.run(ROOT / "scenarios/failover-only.yaml", runs=2).to_json()
    found = json.loads(text)
    for row in found["failovers"]:
        for number in row.values():
            if isinstance(number, dict):
                number.pop("samples", None)
    assert judge("result", json.dumps(found), ROOT).end == "answered"


def test_result_with_incomplete_job_is_rejected() -> None:
    found = netsim.run(ROOT / "scenarios/batch-job.yaml", runs=1).to_dict()
    assert judge("result", json.dumps(found), ROOT).end == "answered"
    del found["services"]["job"]["failed"]
    assert judge("result", json.dumps(found), ROOT).end == "refused"
