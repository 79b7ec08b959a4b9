"""Tests of complete sweeps: the table, the cache, rejected points and parallel workers."""

from __future__ import annotations

import csv
import io
import os
import signal
from collections.abc import Callable
from functools import cache
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.analysis.sweep.result import SweepPoint
from netsim.analysis.sweep.sensitivity import Sensitivity
from netsim.analysis.sweep.worker import (
    TRAFFIC_COST_METRIC,
    PointSettings,
    flatten_estimates,
    simulate_point,
)
from netsim.cli.main import main
from netsim.core.missing_parts import MissingPart
from netsim.core.stats.intervals import Estimate
from netsim.report.text.sweep import render_sweep_text
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.summary import Capacity, MonthlyCost, Summary
from tests.report.text import sample_results as samples
from tests.report.text.sample_results import make_matrix_row
from tests.results.fake_results import SCENARIO_TEXT, make_result

WriteSweep = Callable[..., Path]
GRID = "vary: {services.web.replicas: [1, 2], load.users.rate: [100/s, 200/s, 300/s]}"
TWO_POINTS = "vary: {services.web.replicas: [1, 2]}"
#: Three workers that wait 10 ms per request can serve 300 req/s.
WORKER_POOL_SCENARIO = """netsim: 1
duration: 3s
warmup: 200ms
nodes: {m: {role: manager, cores: 8}}
services: {web: {ports: ["80:80"], work: {io_wait: 10ms, workers: 3}}}
load: {users: {from: outside, to: "web:80", rate: 150/s}}
"""
CRASH_SCENARIO = """netsim: 1
duration: 40s
warmup: 0s
nodes: {m: {role: manager, count: 3}, w: {count: 2}}
networks: {net: {}}
services: {web: {replicas: 2, networks: [net]}}
faults: [{at: 1s, crash: w-1}]
"""

make_plain_result = cache(make_result)


def count_cached(sweep: netsim.Sweep) -> int:
    return sum(point.cached for point in sweep.points)


@pytest.mark.slow
def test_frame_has_a_row_of_metrics_for_each_point(write_sweep: WriteSweep) -> None:
    frame = netsim.sweep(write_sweep(GRID)).frame

    assert list(frame["services.web.replicas"]) == [1, 1, 1, 2, 2, 2]
    assert list(frame["load.users.rate"]) == [100, 200, 300] * 2
    assert list(frame["status"]) == ["pass"] * 6
    assert (frame["users.throughput"].diff().iloc[[1, 2, 4, 5]] > 50).all()
    assert (frame["users.latency.p50_low"] <= frame["users.latency.p50"]).all()
    assert {"users.errors", "users.offered", "bottleneck.utilization"} <= set(frame.columns)


@pytest.mark.slow
def test_save_writes_tables_and_report(write_sweep: WriteSweep, tmp_path: Path) -> None:
    paths = netsim.sweep(write_sweep(TWO_POINTS)).save(tmp_path / "out", parquet=True)

    names = [Path(path).name for path in paths if Path(path).exists()]
    assert names == ["points.parquet", "points.csv", "sweep.json", "junit.xml", "report.html"]


@pytest.mark.slow
def test_saved_sweep_is_loaded_with_its_answer(write_sweep: WriteSweep, tmp_path: Path) -> None:
    sweep = netsim.sweep(write_sweep("vary: {services.web.replicas: [2, 1, -1]}"))
    sweep.save(tmp_path / "out")

    loaded = netsim.load_result(tmp_path / "out")

    assert isinstance(loaded, netsim.Sweep)
    assert loaded.to_dict() == sweep.to_dict()
    assert list(loaded.frame["status"]) == ["pass", "pass", "invalid"]
    assert list(loaded.frame["best"]) == [False, True, False]


@pytest.mark.slow
def test_one_run_confirms_a_pass_below_a_load_that_passes(write_sweep: WriteSweep) -> None:
    scenario = WORKER_POOL_SCENARIO.replace("3s", "20s")

    sweep = netsim.sweep(write_sweep("vary: {load: [60/s, 120/s]}", scenario))

    lighter, heavier = sweep.points
    assert (lighter.result, heavier.result) == ("pass", "pass")
    assert lighter.runs == 1 < heavier.runs


@pytest.mark.slow
def test_run_that_contradicts_its_neighbor_keeps_its_own_verdict(write_sweep: WriteSweep) -> None:
    """A lower limit on the throughput is met only at the higher load."""
    scenario = WORKER_POOL_SCENARIO + "thresholds: [users.throughput > 90/s]\n"

    sweep = netsim.sweep(write_sweep("vary: {load: [30/s, 150/s]}", scenario))

    assert [point.result for point in sweep.points] == ["fail", "pass"]


@pytest.mark.slow
def test_fail_fast_simulates_only_the_hardest_point(
    write_sweep: WriteSweep, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    vary = "vary: {services.web.work.io_wait: [5ms, 20ms, 10ms], load: [50/s, 250/s, 100/s]}"
    file = write_sweep(vary, WORKER_POOL_SCENARIO)
    options = ["--fail-on", "any", "--fail-fast", "--jobs", "1", "-o", str(tmp_path / "out")]

    code = main(["sweep", str(file), *options])

    sweep = netsim.load_result(tmp_path / "out")
    assert (code, sweep.interrupted) == (99, False)
    assert [point.point for point in sweep.simulated_points] == [4]
    assert capsys.readouterr().err.count("Point 4") == 1


@pytest.mark.slow
def test_points_share_their_random_numbers(write_sweep: WriteSweep) -> None:
    sweep = netsim.sweep(write_sweep("vary: {name: [a, b, c]}"))

    assert len({point.metrics["users.latency.mean"] for point in sweep.points}) == 1


@pytest.mark.slow
@pytest.mark.usefixtures("run_cache")
def test_repeated_sweep_comes_from_the_cache(write_sweep: WriteSweep) -> None:
    file = write_sweep(TWO_POINTS)

    first = netsim.sweep(file)
    second = netsim.sweep(file)

    assert (count_cached(first), count_cached(second)) == (0, 2)
    assert second.to_csv() == first.to_csv()


@pytest.mark.slow
@pytest.mark.usefixtures("run_cache")
def test_cache_is_not_used_for_another_seed_or_scenario(write_sweep: WriteSweep) -> None:
    file = write_sweep(TWO_POINTS)
    netsim.sweep(file)

    assert count_cached(netsim.sweep(file, seed=9)) == 0
    assert count_cached(netsim.sweep(file, overrides={"services.web.work.cpu": "2ms"})) == 0


@pytest.mark.slow
@pytest.mark.usefixtures("run_cache")
def test_interrupted_sweep_continues_from_the_cache(write_sweep: WriteSweep) -> None:
    file = write_sweep(TWO_POINTS)
    press_ctrl_c = netsim.ProgressCallbacks(
        on_progress=lambda _: signal.raise_signal(signal.SIGINT)
    )

    partial = netsim.sweep(file, progress=press_ctrl_c)
    complete = netsim.sweep(file)

    assert partial.interrupted
    assert [point.status for point in partial.points] == ["ok", "not run"]
    assert [point.cached for point in complete.points] == [True, False]


def test_rejected_points_have_a_status_and_a_reason(write_sweep: WriteSweep) -> None:
    file = write_sweep("vary: {services.web.replicas: [-1, 9]}")

    sweep = netsim.sweep(file, overrides={"networks.n.subnet": "10.9.0.0/29"})

    assert [point.status for point in sweep.points] == ["invalid", "limit"]
    assert all(point.reason for point in sweep.points)


@pytest.mark.slow
def test_variant_can_add_an_entry(write_sweep: WriteSweep) -> None:
    variants = "variants: {a: {}, b: {+networks.mesh: {ingress: true, subnet: 10.9.0.0/29}}}"
    overrides = {"services.web.replicas": 9}

    sweep = netsim.sweep(write_sweep(variants), overrides=overrides)
    with pytest.raises(netsim.ScenarioError) as error:
        netsim.sweep(write_sweep(variants.replace("+", "")))

    assert [point.status for point in sweep.points] == ["ok", "limit"]
    assert "+networks.mesh" in error.value.problems[0].help


def test_added_entry_cannot_name_a_file_outside_the_repository(
    write_sweep: WriteSweep, tmp_path_factory: pytest.TempPathFactory
) -> None:
    (secret := tmp_path_factory.mktemp("elsewhere") / "p.yaml").write_text("MARKER: 1")

    sweep = netsim.sweep(write_sweep(f"variants: {{a: {{+nodes.w: {{profile: '{secret}'}}}}}}"))

    assert sweep.points[0].status == "invalid"
    assert "MARKER" not in sweep.to_json()


@pytest.mark.slow
def test_output_has_the_findings_and_the_percentile_of_the_threshold(
    write_sweep: WriteSweep,
) -> None:
    file = write_sweep("vary: {services.web.ipvs.scheduler: [rr, wrr]}")

    text = render_sweep_text(netsim.sweep(file, overrides={"services.web.replicas": 2}))

    assert ("scheduler-ineffective" in text, "p50" in text, "p99" in text) == (True, True, False)


@pytest.mark.slow
def test_variants_with_other_loads_have_their_own_cheapest_point(write_sweep: WriteSweep) -> None:
    variants = "variants: {a: {load.users.rate: 150/s}, b: {load.users.rate: 400/s}}"
    vary = "vary: {services.web.work.workers: [3, 9]}, runs: 2"

    sweep = netsim.sweep(write_sweep(f"{variants}, {vary}", WORKER_POOL_SCENARIO))

    assert [each.best for each in sweep.answer.frontier] == [(0,), (3,)]


@pytest.mark.slow
def test_growing_backlog_fails_a_point_without_thresholds(write_sweep: WriteSweep) -> None:
    vary = "vary: {load.users.rate: [150/s, 400/s], services.web.work.workers: [3, 9]}, runs: 2"

    sweep = netsim.sweep(write_sweep(vary, WORKER_POOL_SCENARIO))

    assert [point.result for point in sweep.points] == ["pass", "pass", "fail", "pass"]
    assert [each.best for each in sweep.answer.frontier] == [(0,), (3,)]


@pytest.mark.slow
def test_failing_variant_names_its_unmet_threshold(write_sweep: WriteSweep) -> None:
    variants = "variants: {fast: {}, slow: {services.web.work.io_wait: 2s}}, runs: 2"

    fast, slow = netsim.sweep(write_sweep(variants)).points

    assert (fast.values, fast.unmet) == ({"variant": "fast"}, ())
    assert (slow.unmet[0].metric, slow.unmet[0].status) == ("users.latency.p50", "fail")


@pytest.mark.full
def test_max_load_column_follows_the_utilization_law(write_sweep: WriteSweep) -> None:
    vary = "vary: {services.web.work.workers: [3, 6]}, runs: 2, measure: max_load"

    sweep = netsim.sweep(write_sweep(vary, WORKER_POOL_SCENARIO))

    # The search stays a few percent below saturation.
    assert list(sweep.frame["max_load"]) == pytest.approx([300, 600], rel=0.12)
    assert "max_load.range_low" not in sweep.metric_names  # Workers, not CPUs, are the limit.


@pytest.mark.full
def test_threshold_on_the_failure_matrix_decides_a_point(write_sweep: WriteSweep) -> None:
    scenario = WORKER_POOL_SCENARIO + "thresholds: [failure_matrix.node.failed_requests < 1]\n"

    (point,) = netsim.sweep(write_sweep("variants: {one-node: {}}, runs: 2", scenario)).points

    assert point.result == "fail"
    assert point.metrics["failure_matrix.outcome"] == "not_recovered"


@pytest.mark.slow
def test_sweep_over_faults_has_failover_metrics(write_sweep: WriteSweep) -> None:
    vary = "vary: {faults: [[{at: 1s, crash: w-1}], [{at: 1s, link_down: w-2}]]}, runs: 2"

    sweep = netsim.sweep(write_sweep(vary, CRASH_SCENARIO))

    assert [point.metrics["failover.1.node_down.reached"] for point in sweep.points] == [1, 1]
    assert "failover.1.recovery_time" in sweep.metric_names


def test_failover_metric_includes_fraction_of_runs_that_reached_it() -> None:
    node_down = SampledEstimate(12.0, 11.0, 13.0, samples=(12.0, None, None, 12.0))

    metrics = flatten_estimates("f", {"at_s": 1.0, "node_down_s": node_down}, with_reached=True)

    assert metrics == {
        "f.node_down": 12.0,
        "f.node_down.low": 11.0,
        "f.node_down.high": 13.0,
        "f.node_down.reached": 0.5,
    }


def test_csv_escapes_spreadsheet_formulas_but_not_quantities() -> None:
    texts = ["=1+1", "@SUM(A1)", "-2+3+A1", "-5ms", "+3 %", "a=b"]
    points = tuple(SweepPoint(point=n, values={"name": text}) for n, text in enumerate(texts))

    text = netsim.Sweep(scenario="s", design="grid", varied=("name",), points=points).to_csv()

    cells = [row["name"] for row in csv.DictReader(io.StringIO(text))]
    assert cells == ["'=1+1", "'@SUM(A1)", "'-2+3+A1", "-5ms", "+3 %", "a=b"]


@pytest.mark.full
@pytest.mark.parametrize("jobs", [2, 3])
def test_table_does_not_depend_on_number_of_processes(write_sweep: WriteSweep, jobs: int) -> None:
    file = write_sweep(GRID)

    parallel = netsim.sweep(file, cache=False, execution=netsim.Execution(jobs=jobs))

    assert parallel.to_csv() == netsim.sweep(file, cache=False).to_csv()


@pytest.mark.full
def test_dask_cluster_that_loses_a_worker_gives_the_same_table(write_sweep: WriteSweep) -> None:
    distributed = pytest.importorskip("distributed")
    file = write_sweep(GRID.replace("[1, 2]", "[1, 2, 3, 4]") + ", runs: 6")
    killed_pids: list[int] = []
    with distributed.LocalCluster(
        n_workers=2, threads_per_worker=1, processes=True, dashboard_address=None, host="127.0.0.1"
    ) as cluster:

        def kill_one_worker(fraction_done: float) -> None:
            if fraction_done >= 0.25 and not killed_pids:
                killed_pids.append(next(iter(cluster.workers.values())).process.pid)
                os.kill(killed_pids[0], signal.SIGKILL)

        remote = netsim.sweep(
            file,
            cache=False,
            execution=netsim.Execution(dask_address=cluster.scheduler_address),
            progress=netsim.ProgressCallbacks(on_progress=kill_one_worker),
        )

    assert killed_pids
    assert len(remote.simulated_points) == 12
    assert remote.to_csv() == netsim.sweep(file, cache=False).to_csv()


@pytest.mark.slow
def test_findings_with_different_reasons_are_not_merged(write_sweep: WriteSweep) -> None:
    file = write_sweep("vary: {services.web.ipvs: [{scheduler: wrr}, {weights: cores}]}")

    text = render_sweep_text(netsim.sweep(file, overrides={"services.web.replicas": 2}))

    assert text.count("scheduler-ineffective") == 2


def test_invalid_point_names_the_next_step(write_sweep: WriteSweep) -> None:
    file = write_sweep("variants: {encrypted: {+networks.ingress.encrypted: true}}")

    (point,) = netsim.sweep(file).points

    assert "ingress: true" in point.reason.params["problem"]


@pytest.mark.slow
def test_sweep_starts_no_workers_that_do_not_fit_in_memory(
    write_sweep: Callable[..., Path], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NETSIM_JOBS", "8")
    monkeypatch.setenv("NETSIM_MEMORY", "400MiB")
    monkeypatch.delattr("netsim.simulation.runner.executor.ProcessPool")

    result = netsim.sweep(
        write_sweep("vary: {services.web.replicas: [1, 2]}"), execution=netsim.Execution()
    )

    assert [point.status for point in result.points] == ["ok", "ok"]


@pytest.fixture
def settings(monkeypatch: pytest.MonkeyPatch) -> list[PointSettings]:
    """Keep each point's settings. Its p99 is 1 ms for each req/s, and fails above 250 ms."""
    seen = []

    def simulate(
        point: SweepPoint, scenario: netsim.Scenario, own: PointSettings, _: object
    ) -> SweepPoint:
        seen.append(own)
        rps = scenario.load["users"].rate.peak_per_s
        thresholds = {"p99": "pass" if rps <= 250 else "fail"}
        metrics = {"users.throughput": 5, "users.latency.p99": rps / 1000}
        return point.model_copy(
            update={"status": "ok", "thresholds": thresholds, "metrics": metrics}
        )

    monkeypatch.setattr("netsim.analysis.sweep.run.simulate_point", simulate)
    return seen


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, PointSettings(1, 3, "fast", ("max_load",), until_decided=True)),
        ({"seed": 7, "runs": 4}, PointSettings(7, 4, "fast", ("max_load",), until_decided=False)),
    ],
)
def test_runs_of_the_file_are_a_minimum_and_those_of_the_command_are_exact(
    write_sweep: WriteSweep, settings: list[PointSettings], options: dict, expected: PointSettings
) -> None:
    netsim.sweep(
        write_sweep("variants: {a: {}}, runs: 3, measure: max_load"), engine="fast", **options
    )

    assert settings == [expected]


@pytest.mark.usefixtures("settings")
def test_sweep_that_ends_at_its_first_failure_is_saved_and_loaded(
    write_sweep: WriteSweep, tmp_path: Path
) -> None:
    file = write_sweep("vary: {load: [100/s, 400/s, 300/s]}")

    sweep = netsim.sweep(file, fail_fast=True)
    (tmp_path / "sweep.json").write_text(sweep.to_json())

    assert [point.gate_status for point in sweep.points] == ["inconclusive", "fail", "inconclusive"]
    assert (sweep.interrupted, sweep.fail_on) == (False, "any")
    assert netsim.load_result(tmp_path).points == sweep.points
    assert sweep.frame[["load", "status", "thresholds"]].values.tolist()[:2] == [
        [100, "not run", ""],
        [400, "fail", "fail"],
    ]


@pytest.mark.slow
def test_sensitivity_is_that_of_the_p99_over_the_range(
    write_sweep: WriteSweep, settings: list[PointSettings]
) -> None:
    file = write_sweep("vary: {name: [a, b], load: [100/s, 400/s]}")

    sweep = netsim.sweep(file, sensitivity=Sensitivity("morris", samples=3))

    effects = [(each.path, each.effect) for each in sweep.sensitivity.fields]
    assert effects == [("load", pytest.approx(0.3)), ("name", 0)]
    assert (sweep.design, sweep.sensitivity.samples) == ("morris", 3)
    assert {(each.runs, each.until_decided) for each in settings} == {(2, False)}


def simulate_with_summary(
    monkeypatch: pytest.MonkeyPatch, summary: Summary, measure: tuple[str, ...], extra: str = ""
) -> tuple[SweepPoint, dict[str, object]]:
    """Return a point whose result has a summary, and the options of its run."""
    run = Mock(return_value=(make_plain_result().model_copy(update={"summary": summary}), None))
    monkeypatch.setattr("netsim.analysis.sweep.worker.run_with_metrics", run)
    own = PointSettings(7, 4, "fast", measure)
    scenario = loads(SCENARIO_TEXT + extra)
    point = simulate_point(SweepPoint(point=0, values={}), scenario, own, netsim.Execution())
    return point, run.call_args.kwargs


@pytest.mark.parametrize(
    ("measure", "extra", "effort", "has_matrix"),
    [
        ((), "", "verdict", False),
        (("max_load",), "", "quick", False),
        (("failure_matrix",), "", "quick", True),
        ((), "thresholds: [failure_matrix.node.failed_requests < 5]", "quick", True),
    ],
)
def test_point_gets_only_the_analysis_that_is_asked_for(
    measure: tuple[str, ...],
    extra: str,
    effort: str,
    monkeypatch: pytest.MonkeyPatch,
    *,
    has_matrix: bool,
) -> None:
    _, options = simulate_with_summary(monkeypatch, Summary(), measure, extra)

    assert [options[key] for key in ("effort", "failure_matrix", "seed", "runs")] == [
        effort,
        has_matrix,
        7,
        4,
    ]


def test_point_has_the_max_load_the_costs_and_the_worst_single_event(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    rows = [
        make_matrix_row("all", 50, 900, kind="drain", outcome="degraded"),
        make_matrix_row("app-1", 9, 70),
        make_matrix_row("app-2", 6, 300),
    ]
    capacity = Capacity(factor=Estimate(4), rps=Estimate(400, 380, 430))
    summary = Summary(capacity=capacity, failure_matrix=rows, monthly_cost=MonthlyCost(traffic=35))

    point, _ = simulate_with_summary(monkeypatch, summary, ())

    assert point.get_estimate("max_load") == capacity.rps
    assert point.metrics[TRAFFIC_COST_METRIC] == 35
    keys = ("worst", "outcome", "errors_for", "failed_requests")
    assert [point.metrics[f"failure_matrix.{x}"] for x in keys] == [
        "node app-2",
        "degraded",
        6,
        300,
    ]


def test_point_has_each_failover_and_the_worst_time_of_each_run(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    times_s = [(18, 30, 7), (25, 12, None)]
    failovers = [
        samples.make_failover("crash worker-1", "recovered", recovered_s=samples.sampled(*each))
        for each in times_s
    ]
    check = samples.make_threshold("x < 1s", "fail", 30, metric="failover.recovery_time")
    made = samples.make_result(failovers=failovers, thresholds=[check])
    update = {"failovers": made.failovers, "thresholds": made.thresholds}
    run = Mock(return_value=(make_plain_result().model_copy(update=update), None))
    monkeypatch.setattr("netsim.analysis.sweep.worker.run_with_metrics", run)
    own = PointSettings(7, 3, "fast", ())

    point = simulate_point(
        SweepPoint(point=0, values={}), loads(SCENARIO_TEXT), own, netsim.Execution()
    )

    assert point.samples["failover.recovery_time"] == (25, 30, None)
    assert [point.samples[f"failover.{n}.recovery_time"] for n in (1, 2)] == times_s
    assert point.metrics["failover.2.recovery_time"] == 18.5
    assert point.metrics["failover.2.recovery_time.reached"] == 2 / 3
    assert (point.result, point.sustained, len(point.unmet)) == ("fail", True, 1)


@pytest.mark.parametrize(("step", "status"), [("thresholds", "error"), ("capacity", "ok")])
def test_internal_error_fails_a_point_only_if_it_affects_the_verdict(
    step: str, status: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    part = MissingPart(kind="step", name=step, error="KeyError")

    point, _ = simulate_with_summary(monkeypatch, Summary(missing_parts=[part]), ())

    assert (point.status, point.missing_parts) == (status, (part,))


@pytest.mark.usefixtures("settings")
def test_sweep_leaves_out_what_its_constraint_excludes_and_reports_each_point(
    write_sweep: WriteSweep,
) -> None:
    file = write_sweep("vary: {load: [100/s, 400/s, 200/s]}, where: load < 300/s")
    on_point = Mock()

    sweep = netsim.sweep(file, fail_fast=True, on_point=on_point)

    assert [point.values["load"] for point in sweep.points] == ["100/s", "200/s"]
    assert (on_point.call_count, sweep.interrupted, sweep.judge("any")) == (2, False, "pass")


@pytest.mark.usefixtures("settings")
def test_sensitivity_is_that_of_the_requested_metric(write_sweep: WriteSweep) -> None:
    file = write_sweep("vary: {load: [100/s, 400/s]}")

    found = netsim.sweep(file, sensitivity=Sensitivity("morris", "users.throughput", 2)).sensitivity

    assert (found.metric, found.fields[0].effect) == ("users.throughput", 0)
