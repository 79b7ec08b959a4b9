"""Tests of the chart data of a sweep."""

from __future__ import annotations

import pytest

from netsim.analysis.sweep.summaries import build_load_curves, build_pareto_front, get_metric_unit
from tests.analysis.sample_results import SWEEP_THRESHOLD, change_sweep, make_sweep


def test_sweep_without_simulated_points_has_no_chart_data() -> None:
    sweep = change_sweep(make_sweep(), points=make_sweep().points[-1:])

    assert build_load_curves(sweep, "load.users.rate") == []
    assert build_pareto_front(sweep) is None


def test_knee_maximizes_throughput_over_latency() -> None:
    """For M/M/1 the knee is at half the capacity, which is inside the range only for 3 nodes."""
    curves = build_load_curves(make_sweep(), "load.users.rate")

    assert [curve.fixed for curve in curves] == [{"nodes.node.count": n} for n in "234"]
    assert [curve.find_knee("users") for curve in curves] == [None, 200, None]
    assert curves[1].loads == [100, 200, 300]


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


def test_failing_point_is_not_on_the_pareto_front() -> None:
    sweep = make_sweep()
    sweep.points[3].thresholds[SWEEP_THRESHOLD] = "fail"

    front = build_pareto_front(sweep)

    # Three nodes at 200 req/s take its place: they have more spare capacity than two at 100 req/s.
    assert [item.point.point for item in front.candidates if item.is_optimal] == [0, 4, 6]


def test_prices_in_different_currencies_have_no_pareto_front() -> None:
    sweep = make_sweep()
    for point in sweep.simulated_points:
        point.metrics["currency"] = "EUR" if point.point else "USD"

    assert build_pareto_front(sweep).x_metric == "users.throughput"
