"""Tests of the cheapest points and the chart data of a sweep."""

from __future__ import annotations

import pytest

from netsim.analysis.sweep.result import SweepData
from netsim.analysis.sweep.sizing import find_cheapest_passing_point_per_load
from netsim.analysis.sweep.summaries import (
    build_heatmaps,
    build_load_curves,
    build_pareto_front,
    find_values_shared_by_failures,
    get_metric_unit,
)
from tests.analysis.sample_results import SWEEP_THRESHOLD, make_sweep


def list_cheapest_node_counts(sweep: SweepData) -> list[str | None]:
    return [
        point and point.values["nodes.node.count"]
        for point in find_cheapest_passing_point_per_load(sweep)
    ]


@pytest.mark.parametrize("with_prices", [True, False])
def test_cheapest_point_is_the_smallest_passing_cluster(*, with_prices: bool) -> None:
    """4.6 / (150 n - load) < 25 ms requires 184 req/s of spare capacity."""
    assert list_cheapest_node_counts(make_sweep(with_prices=with_prices)) == ["2", "3", "4"]


def test_two_choices_without_prices_cannot_be_ranked() -> None:
    sweep = make_sweep(with_prices=False)
    extra = {"services.web.replicas": "2"}
    points = [point.model_copy(update={"values": point.values | extra}) for point in sweep.points]

    sweep = sweep.model_copy(update={"points": points, "varied": (*sweep.varied, *extra)})

    assert find_cheapest_passing_point_per_load(sweep) == []


def test_only_passing_points_can_be_the_cheapest() -> None:
    sweep = make_sweep()
    for index, status in {1: "inconclusive", 8: "fail"}.items():
        sweep.points[index].thresholds[SWEEP_THRESHOLD] = status

    assert list_cheapest_node_counts(sweep) == ["2", "3", None]


def test_sweep_without_simulated_points_has_no_chart_data() -> None:
    sweep = make_sweep().model_copy(update={"points": make_sweep().points[-1:]})

    assert build_load_curves(sweep) == []
    assert build_heatmaps(sweep) == []
    assert build_pareto_front(sweep) is None


def test_knee_maximizes_throughput_over_latency() -> None:
    """For M/M/1 the knee is at half the capacity, which is inside the range only for 3 nodes."""
    curves = build_load_curves(make_sweep())

    assert [curve.fixed for curve in curves] == [{"nodes.node.count": n} for n in "234"]
    assert [curve.knee_index for curve in curves] == [None, 1, None]
    assert curves[1].loads == [100, 200, 300]
    assert curves[1].p99_s[1] == pytest.approx(4.6 / 250)


def test_third_parameter_splits_the_heatmap_instead_of_being_averaged() -> None:
    sweep = make_sweep()
    points = [
        p.model_copy(
            update={
                "values": p.values | {"variant": name},
                "metrics": {"users.latency.p99": factor * (p.get_number("users.latency.p99") or 0)},
            }
        )
        for name, factor in (("a", 1), ("b", 10))
        for p in sweep.simulated_points
    ]

    heatmaps = build_heatmaps(
        sweep.model_copy(update={"points": points, "varied": (*sweep.varied, "variant")})
    )

    assert [each.fixed for each in heatmaps] == [{"variant": "a"}, {"variant": "b"}]
    assert [each.rows[0][0] for each in heatmaps] == pytest.approx([4.6 / 200, 46 / 200])


@pytest.mark.parametrize(
    ("failed", "shared"),
    [((0, 1, 2), {"nodes.node.count": "2"}), ((1, 2), {}), ((2, 4), {}), ((), {})],
)
def test_values_are_blamed_only_if_they_separate_the_failures(
    failed: tuple[int, ...], shared: dict[str, str]
) -> None:
    sweep = make_sweep().model_copy(update={"points": make_sweep().simulated_points})
    for point in sweep.points:
        point.thresholds[SWEEP_THRESHOLD] = "fail" if point.point in failed else "pass"

    assert find_values_shared_by_failures(sweep) == shared


def test_heatmap_has_a_cell_for_each_pair_of_values() -> None:
    (heatmap,) = build_heatmaps(make_sweep())

    assert heatmap.x_values == ["2", "3", "4"]
    assert heatmap.y_values == ["100/s", "200/s", "300/s"]
    assert heatmap.rows[0] == pytest.approx([4.6 / 200, 4.6 / 350, 4.6 / 500])


@pytest.mark.parametrize(
    ("with_prices", "x_metric", "optimal"),
    [(True, "price_per_h", [0, 3, 6]), (False, "users.throughput", [6, 7, 8])],
)
def test_pareto_front_has_the_undominated_points(
    *, with_prices: bool, x_metric: str, optimal: list[int]
) -> None:
    front = build_pareto_front(make_sweep(with_prices=with_prices))

    assert front is not None
    assert front.x_metric == x_metric
    assert [item.point.point for item in front.candidates if item.is_optimal] == optimal


@pytest.mark.parametrize(
    ("metric", "unit"),
    [
        ("users.latency.p99", "s"),
        ("users.errors", "share"),
        ("users.throughput", "/s"),
        ("failover.1.node_down", "s"),
        ("failover.1.node_down.reached", "share"),
        ("price_per_h", ""),
    ],
)
def test_metric_unit_follows_from_its_path(metric: str, unit: str) -> None:
    assert get_metric_unit(metric) == unit


def test_nothing_is_the_cheapest_if_only_the_load_varies() -> None:
    sweep = make_sweep()

    sweep = sweep.model_copy(update={"points": sweep.points[:3], "varied": ("load.users.rate",)})

    assert find_cheapest_passing_point_per_load(sweep) == []
