"""Comparisons, sweeps and fits on made-up runs, against the arithmetic of `ideal_swarm`."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.compare.run import _load_inputs
from netsim.analysis.compare.side import Side
from netsim.analysis.inputs.loading import load_as_written
from netsim.analysis.inputs.measured_fit import fit_to_measurements
from netsim.analysis.run import open_run
from netsim.core.stats.intervals import Estimate
from tests.results.made_up import S, get_ends, near


@pytest.mark.slow
@pytest.mark.parametrize(
    ("cpu_ms", "verdict"), [(12, "worse"), (8, "better"), (10.05, "same")], ids=str
)
def test_cpu_time_changes_the_capacity_and_the_latency(
    ideal_shop: Path, cpu_ms: float, verdict: str
) -> None:
    overrides = {"services.web.work.cpu": f"{cpu_ms}ms"}

    comparison = netsim.compare(ideal_shop, ideal_shop, overrides=overrides)

    changes = {each.metric: each for each in comparison.differences}
    capacity = changes["capacity.calculated"]
    latency = changes["users.latency.mean"]
    assert (capacity.a, capacity.b) == pytest.approx((400, 4000 / cpu_ms))
    assert latency.b == pytest.approx(cpu_ms / 1000 / (1 - cpu_ms / 40), rel=1e-4)
    assert (capacity.verdict, comparison.regression) == (verdict, verdict == "worse")
    assert changes["users.throughput"].verdict == "same"


def test_shared_load_seed_and_runs_apply_to_both_sides(ideal_shop: Path) -> None:
    comparison = netsim.compare(
        ideal_shop,
        ideal_shop,
        overrides={"nodes.app.count": 4},
        shared_overrides=netsim.Overrides(load=2),
        seed=7,
        runs=2,
    )

    changes = {each.metric: (each.a, each.b) for each in comparison.differences}
    assert {(x.manifest.seed, x.manifest.runs) for x in comparison.results} == {(7, 2)}
    assert changes["users.throughput"] == (200, 200)
    assert changes["users.latency.mean"] == pytest.approx((0.01 / 0.5, 0.01 / 0.75), rel=1e-4)


def test_scenario_gets_the_seed_and_runs_of_a_saved_result(ideal_shop: Path) -> None:
    saved = netsim.run(ideal_shop, seed=9, runs=2)

    comparison = netsim.compare(saved, ideal_shop, overrides={"nodes.app.cores": 1})

    notes = {note.code for note in comparison.notes}
    assert notes.isdisjoint({"analysis.seeds_differ", "analysis.run_counts_differ"})
    assert comparison.regression


def test_both_files_get_the_options_of_an_earlier_run(ideal_shop: Path) -> None:
    like = netsim.run(netsim.load(ideal_shop, netsim.Overrides(load=2)), seed=9, runs=2)
    folder = ideal_shop.with_name("earlier")
    folder.mkdir()
    (folder / "result.json").write_text(like.to_json())

    comparison = netsim.compare(ideal_shop, ideal_shop, like=folder)
    saved = _load_inputs(folder, folder / "result.json", *[netsim.Overrides()] * 2, None)

    assert [note.code for note in comparison.notes] == ["analysis.same_system"]
    for result in (*comparison.results, *saved):
        assert (result.manifest.seed, result.manifest.runs, result.summary.load_rps) == (9, 2, 200)


@pytest.mark.slow
@pytest.mark.usefixtures("only_max_load")
def test_side_narrows_its_max_load_and_adds_runs(ideal_shop: Path) -> None:
    """The max load is 320 req/s."""
    with open_run(netsim.load(ideal_shop), effort="quick", failure_matrix=False) as run:
        capacity = run.run_steps().summary.capacity
        run.answer.update(capacity=capacity.model_copy(update={"rps": Estimate(270, 200, 450)}))
        side = Side(run.build(), run)

        side.test_load(290)
        side.test_load(350)
        side.add_own_runs(5)

    capacity = side.result.summary.capacity
    assert get_ends(capacity.rps) == near((290, 290, 350))
    assert get_ends(capacity.factor) == near((2.9, 2.9, 3.5))
    assert side.result.manifest.runs == 5


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("values", "metric", "cpus"),
    [
        ({"services.web.resources.limits.cpus": "0.5"}, "services.web.cpus", (4, 1)),
        ({"nodes.app.count": "1"}, "services.web.cpus", (4, 2)),
    ],
)
def test_without_cpu_times_the_usable_cpus_are_compared(
    ideal_shop: Path, values: dict[str, str], metric: str, cpus: tuple[int, int]
) -> None:
    guess = "assumed: {services.web.work.cpu: {value: 10ms, range: [1ms, 20ms]}}\n"
    text = ideal_shop.read_text().replace("role: manager,", "role: manager, cores: 1,")
    ideal_shop.write_text(text + guess)

    comparison = netsim.compare(ideal_shop, ideal_shop, overrides=values)

    (change,) = (each for each in comparison.differences if each.metric == metric)
    assert (change.a, change.b, change.verdict) == (*cpus, "worse")
    assert comparison.regression


def test_sweep_finds_the_cheapest_size_for_each_load(ideal_shop: Path) -> None:
    file = ideal_shop.with_name("sweep.yaml")
    vary = "{nodes.app.count: [1, 2], load: [100/s, 300/s]}"
    file.write_text(f"sweep: {{scenario: shop.yaml, vary: {vary}}}")

    sweep = netsim.sweep(file)

    points = {tuple(point.values.values()): point for point in sweep.points}
    failed = [values for values, point in points.items() if point.result == "fail"]
    best = [sweep.points[each.best[0]].values["nodes.app.count"] for each in sweep.answer.frontier]
    assert failed == [("1", "300/s")]
    assert (best, sweep.answer.criterion) == (["1", "2"], "price")
    assert sweep.answer.best == (points["2", "300/s"].point,)
    metrics = points["2", "300/s"].metrics
    assert metrics["users.latency.mean"] == pytest.approx(0.04, rel=1e-4)
    assert (metrics["bottleneck.utilization"], metrics["price_per_h"]) == pytest.approx((0.75, 0.6))


@pytest.mark.parametrize(
    ("measured", "contradicts"),
    [
        ("rate: 200/s, p50: 20ms", False),
        ("rate: 200/s, p50: 90ms", True),
        ("rate: 200/s, p50: 5ms", True),
        ("rate: 200/s, capacity: 420/s", False),
        ("rate: 200/s, capacity: 1500/s", True),
        ("rate: 200/s, capacity: 100/s", True),
    ],
)
def test_measurement_is_checked_at_its_own_load(
    ideal_shop: Path, measured: str, *, contradicts: bool
) -> None:
    scenario = load_as_written(ideal_shop, {"load.users.measured": f"{{{measured}}}"})

    assert bool(fit_to_measurements(scenario).contradictions) == contradicts


@pytest.mark.slow
def test_open_wait_gets_the_time_that_the_cpu_does_not_explain(ideal_shop: Path) -> None:
    """The CPUs are half busy at 200 req/s, so 60 ms are twice the CPU time and the wait."""
    text = ideal_shop.read_text().replace("cpu: 10ms,", "cpu: 10ms, io_wait: 0s,")
    ideal_shop.write_text(text + "assumed: {services.web.work.io_wait: {value: 0s}}\n")
    measured = "{rate: 200/s, p50: 60ms, p90: 61ms}"
    scenario = load_as_written(ideal_shop, {"load.users.measured": measured})

    fit = fit_to_measurements(scenario)

    assert fit.values["services", "web", "work", "io_wait"].mean / S == pytest.approx(
        0.02, rel=0.06
    )
    assert not fit.contradictions
