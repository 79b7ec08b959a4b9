"""Replications until the precision is reached: how many, why no more, and the same bytes for any number of jobs."""

from __future__ import annotations

import json
from collections.abc import Callable
from itertools import count
from typing import Any

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.results.result import Result
from netsim.simulation.runner import run as runner
from netsim.simulation.runner import stopping
from tests.helpers import ROOT, S
from tests.results.fake_results import SCENARIO_TEXT, make_run_record


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """An engine that answers at once; the numbers of the replications that it was asked for."""
    asked: list[int] = []

    def simulate(s: Any, m: Any, seed: int, k: int, told: Any, stop: Callable[[], bool]) -> Any:
        asked.append(k)
        return make_run_record(k)

    monkeypatch.setattr(runner, "get_simulator", lambda name: simulate)
    return asked


def told(result: Result) -> dict[str, Any]:
    return dict(result.to_dict()["manifest"]["precision"])


def test_it_stops_when_every_number_is_known(engine: list[int]) -> None:
    found = netsim.run(loads(SCENARIO_TEXT), stopping=netsim.Stopping(precision=0.02))
    said = told(found)
    assert said["stopped_by"] == "precision"
    assert said["achieved"] <= 0.02
    assert said["target"] == 0.02
    assert engine == list(range(said["runs_at_checks"][-1]))
    assert said["runs_at_checks"][0] == 5
    assert len(said["runs_at_checks"]) > 1
    users = found.to_dict()["workloads"]["users"]
    for number in (
        users["throughput_per_s"],
        users["latency_s"]["mean"],
        users["latency_s"]["p99"],
    ):
        assert (number["high"] - number["low"]) / 2 <= 0.02 * number["value"] * (1 + 1e-9)
    same = netsim.run(loads(SCENARIO_TEXT), runs=said["runs_at_checks"][-1])
    assert same.to_dict()["workloads"] == found.to_dict()["workloads"]


def test_words_of_the_scenario_and_a_fixed_number(engine: list[int]) -> None:
    text = SCENARIO_TEXT + "precision: 0.1%\nmax_replications: 12\n"
    found = netsim.run(loads(text))
    assert (told(found)["stopped_by"], told(found)["runs_at_checks"]) == (
        "max_replications",
        [5, 12],
    )
    exactly = netsim.run(loads(text), runs=3)
    assert exactly.to_dict()["manifest"]["runs"] == 3
    assert exactly.manifest.precision is None


def test_the_budget_of_time(engine: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    clock = count()
    monkeypatch.setattr(stopping.time, "perf_counter", lambda: float(next(clock)))
    found = netsim.run(
        loads(SCENARIO_TEXT), stopping=netsim.Stopping(precision=0.0001, max_time_s=8.0)
    )
    said = told(found)
    assert said["stopped_by"] == "max_time"
    assert not found.interrupted
    assert 5 <= found.to_dict()["manifest"]["runs"] == said["runs_at_checks"][-1] < 20


def test_nothing_to_measure(engine: list[int]) -> None:
    found = netsim.run(
        loads(SCENARIO_TEXT.split("load:")[0]), stopping=netsim.Stopping(precision=0.05)
    )
    assert told(found)["stopped_by"] == "nothing to measure"
    assert told(found)["achieved"] is None


@pytest.mark.parametrize("bad", [0.0, 1.0, -0.1])
def test_no_precision(bad: float) -> None:
    with pytest.raises(ValueError, match="a precision between 0 and 1"):
        netsim.run(loads(SCENARIO_TEXT), stopping=netsim.Stopping(precision=bad))


def test_any_number_of_jobs_gives_the_same_bytes() -> None:
    scenario = netsim.load(ROOT / "scenarios" / "single-host-bridge.yaml")
    scenario = scenario.model_copy(update={"duration": S // 2, "warmup": S // 10})

    def numbers(jobs: int) -> str:
        data = netsim.run(
            scenario,
            stopping=netsim.Stopping(precision=0.003, max_runs=12),
            execution=netsim.Execution(jobs=jobs),
        ).to_dict()
        data["manifest"].pop("wall_s")
        assert len(data["manifest"]["precision"]["runs_at_checks"]) > 1
        return json.dumps(data)

    assert numbers(1) == numbers(2)
