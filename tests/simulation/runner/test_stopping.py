"""Adding replications until a target precision or a budget is reached."""

from __future__ import annotations

import json
import time
from itertools import count

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner import run as runner
from tests.helpers import SECOND_PS
from tests.results.fake_results import SCENARIO_TEXT, make_run_record
from tools.examples import EXAMPLE_FILES


@pytest.fixture
def simulated_indices(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Replace the engine with an instant one, and collect the replications that it is asked for."""
    indices: list[int] = []

    def simulate(scenario: object, model: object, seed: int, index: int, *_: object) -> RunRecord:
        indices.append(index)
        return make_run_record(index)

    monkeypatch.setattr(runner, "get_simulator", lambda *_, **__: simulate)
    return indices


@pytest.mark.slow
def test_runs_stop_when_all_metrics_reach_precision(simulated_indices: list[int]) -> None:
    result = netsim.run(loads(SCENARIO_TEXT), stopping=netsim.Stopping(precision=0.02))
    report = result.manifest.precision
    assert report.stopped_by == "precision"
    assert report.achieved <= report.target == 0.02
    assert report.runs_at_checks[0] == 5
    assert len(report.runs_at_checks) > 1
    assert simulated_indices == list(range(report.runs_at_checks[-1]))
    users = result.workload_metrics["users"]
    for metric in (users.throughput_per_s, users.latency_s["mean"], users.latency_s["p99"]):
        assert (metric.high - metric.low) / 2 <= 0.02 * metric.value * (1 + 1e-9)
    fixed = netsim.run(loads(SCENARIO_TEXT), runs=result.manifest.runs)
    assert fixed.workload_metrics == result.workload_metrics


@pytest.mark.slow
@pytest.mark.usefixtures("simulated_indices")
def test_scenario_sets_precision_and_max_runs() -> None:
    report = netsim.run(loads(SCENARIO_TEXT + "precision: 0.1%\nmax_runs: 12\n")).manifest.precision
    assert report.stopped_by == "max_runs"
    assert list(report.runs_at_checks) == [5, 12]


@pytest.mark.slow
@pytest.mark.usefixtures("simulated_indices")
def test_explicit_runs_override_scenario_precision() -> None:
    manifest = netsim.run(loads(SCENARIO_TEXT + "precision: 0.1%\n"), runs=3).manifest
    assert manifest.runs == 3
    assert manifest.precision is None


@pytest.mark.usefixtures("simulated_indices")
def test_time_budget_stops_runs_mid_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = count()
    monkeypatch.setattr(time, "perf_counter", lambda: float(next(clock)))
    result = netsim.run(
        loads(SCENARIO_TEXT), stopping=netsim.Stopping(precision=0.0001, max_time_s=8.0)
    )
    report = result.manifest.precision
    assert report.stopped_by == "max_time"
    assert not result.interrupted
    assert 5 <= result.manifest.runs == report.runs_at_checks[-1] < 20


@pytest.mark.usefixtures("simulated_indices")
def test_scenario_without_load_stops_for_lack_of_data() -> None:
    result = netsim.run(
        loads(SCENARIO_TEXT.split("load:")[0]), stopping=netsim.Stopping(precision=0.05)
    )
    assert result.manifest.precision.stopped_by == "no_data"
    assert result.manifest.precision.achieved is None


@pytest.mark.parametrize("precision", [0.0, 1.0, -0.1])
def test_precision_out_of_range_is_rejected(precision: float) -> None:
    with pytest.raises(netsim.EngineError, match="precision"):
        netsim.run(loads(SCENARIO_TEXT), stopping=netsim.Stopping(precision=precision))


@pytest.mark.slow
def test_sequential_stopping_does_not_depend_on_number_of_jobs() -> None:
    scenario = netsim.load(EXAMPLE_FILES["single-host-bridge"])
    scenario = scenario.model_copy(update={"duration": SECOND_PS // 2, "warmup": SECOND_PS // 10})

    def simulate_to_json(jobs: int) -> str:
        data = netsim.run(
            scenario,
            stopping=netsim.Stopping(precision=0.003, max_runs=12),
            execution=netsim.Execution(jobs=jobs),
        ).to_dict()
        data["manifest"].pop("wall_s")
        assert len(data["manifest"]["precision"]["runs_at_checks"]) > 1
        return json.dumps(data)

    assert simulate_to_json(1) == simulate_to_json(2)
