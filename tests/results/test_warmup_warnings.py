"""The warning about a warm-up that is too short."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.messages import message
from netsim.results.metrics.warmup_warnings import (
    find_warmup_warnings,
    measure_latency_settling_time_ps,
)
from netsim.results.records.run_record import RunRecord
from tests.results.fake_results import (
    MS,
    SCENARIO_TEXT,
    S,
    make_result_from,
    make_run_record,
    make_workload_record,
)

STARTS_PS = range(0, 10 * S, 10 * MS)


def make_runs(runs: int, extra_ms: int) -> list[RunRecord]:
    """Return runs with latencies of 20 to 25 ms, which are `extra_ms` higher in the first 2 s."""
    records = []
    for run in range(runs):
        latencies_ps = [
            (20 + extra_ms * (start_ps < 2 * S)) * MS
            + (n * 7919 + run * 104729) % 5000 * MS // 1000
            for n, start_ps in enumerate(STARTS_PS)
        ]
        users = make_workload_record(STARTS_PS, latencies_ps)
        records.append(replace(make_run_record(run), workloads={"users": users}))
    return records


@pytest.mark.parametrize("runs", [1, 3])
def test_initial_transient_gives_a_warning_with_a_longer_warmup(runs: int) -> None:
    (warning,) = make_result_from(make_runs(runs, extra_ms=10)).warnings

    assert (warning.code, warning.params["workload"]) == ("run_warning.short_warmup", "users")
    assert 2 <= warning.params["transient_s"] <= 5
    assert warning.params["suggested_s"] == pytest.approx(5 + warning.params["transient_s"])


@pytest.mark.slow
def test_steady_latency_gives_no_warning() -> None:
    assert make_result_from(make_runs(3, extra_ms=0)).warnings == []


def test_ramping_load_gives_no_warning() -> None:
    ramp = loads(SCENARIO_TEXT.replace("100/s", "[[0s, 100/s], [10s, 200/s]]"))

    assert list(find_warmup_warnings(ramp, make_runs(3, extra_ms=10))) == []


def test_latency_change_after_the_first_fault_is_not_a_transient() -> None:
    latencies_ps = [(20 if start < 4 * S else 60) * MS + start % 7 for start in STARTS_PS]
    run = make_workload_record(STARTS_PS, latencies_ps)

    assert measure_latency_settling_time_ps([run], until_ps=10 * S) >= 4 * S
    assert measure_latency_settling_time_ps([run], until_ps=4 * S) == 0


@pytest.mark.slow
def test_warnings_of_several_runs_that_differ_only_in_a_count_are_reported_once() -> None:
    resets = [message("run_warning.ipvs_backend_removed", packets=count) for count in (3, 5)]
    records = [replace(make_run_record(run), warnings=[resets[run]]) for run in range(2)]

    assert make_result_from(records).warnings == resets[:1]


def test_workloads_share_one_warning() -> None:
    scenario = loads(SCENARIO_TEXT)
    scenario = scenario.model_copy(update={"load": dict.fromkeys("ab", scenario.load["users"])})
    runs = [
        replace(run, workloads=dict.fromkeys("ab", run.workloads["users"]))
        for run in make_runs(3, extra_ms=10)
    ]

    (warning,) = find_warmup_warnings(scenario, runs)

    assert (warning.params["workload"], warning.params["others"]) == ("a", ("b",))
