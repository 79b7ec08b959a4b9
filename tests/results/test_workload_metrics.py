"""A workload's metrics, compared with the requests that they are computed from."""

from __future__ import annotations

from dataclasses import astuple

import numpy as np
import pytest

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.results.metrics.timeseries import compute_timeseries
from tests.results.fake_results import S, make_result, make_result_from, make_run_record


def get_latencies_s(replication: int) -> np.ndarray:
    """Return the sorted latencies of the requests in a fake run."""
    log = make_run_record(replication).workloads["users"].log
    return np.sort(log.finish_ps - log.start_ps) / S


@pytest.mark.slow
def test_counts_are_summed_and_rates_averaged_over_runs() -> None:
    users = make_result(errors=30).workload_metrics["users"]

    assert (users.sent, users.completed, users.failed) == (3000, 2910, 90)
    assert users.errors == {"timeout": 90}
    assert users.offered_per_s == Estimate(100.0, 100.0, 100.0)
    assert users.throughput_per_s.value == pytest.approx(97.0)
    assert users.goodput_bps.value == pytest.approx(97.0 * 8000)
    assert users.error_rate.value == pytest.approx(0.03)


@pytest.mark.slow
def test_p99_is_within_one_percent_of_the_exact_value() -> None:
    exact_s = np.sort(np.concatenate([get_latencies_s(run) for run in range(3)]))[2969]

    p99 = make_result().workload_metrics["users"].latency_s["p99"]

    assert p99.value == pytest.approx(exact_s, rel=0.01)


@pytest.mark.slow
def test_mean_latency_has_a_t_interval_across_runs() -> None:
    expected = estimate_mean(get_latencies_s(run).mean() for run in range(3))

    mean = make_result().workload_metrics["users"].latency_s["mean"]

    assert astuple(mean)[:3] == pytest.approx(astuple(expected)[:3], rel=1e-9)


@pytest.mark.slow
def test_single_run_has_intervals_only_where_it_has_enough_requests() -> None:
    latency_s = make_result(replications=1).workload_metrics["users"].latency_s

    assert latency_s["mean"].low < latency_s["mean"].value < latency_s["mean"].high
    assert latency_s["p50"].low is not None
    assert latency_s["p99"] == Estimate(latency_s["p99"].value)
    assert latency_s["max"].low is None


@pytest.mark.slow
@pytest.mark.parametrize("runs", [1, 5])
def test_p999_of_200_requests_is_null_with_a_reason(runs: int) -> None:
    result = make_result_from([make_run_record(run, count=200) for run in range(runs)])

    latency_s = result.workload_metrics["users"].latency_s
    assert latency_s["p999"] == Estimate()
    assert latency_s["p99"].value is not None
    explanation = result.null_reasons["workloads.users.latency_s.p999"]
    assert explanation.code == "estimate.no_value"
    reason = explanation.params["reason"]
    assert reason.params == {"percentile": "p999", "needed": 1000, "completed": 200}
    assert result.samples["workloads.users.latency_s.p999"] == [None] * runs


@pytest.mark.slow
def test_unknown_percentile_has_no_attribution() -> None:
    result = make_result_from([make_run_record(run, count=99) for run in range(3)])

    users = result.workload_metrics["users"]
    assert users.latency_s["p99"].value is None
    assert users.attribution["p99"] == {}
    assert users.attribution["p50"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("metric", "code"),
    [("latency_s.p99", "estimate.few_independent"), ("outage_s", "estimate.single_run")],
)
def test_missing_interval_of_a_single_run_has_a_reason(metric: str, code: str) -> None:
    explanation = make_result(replications=1).null_reasons[f"workloads.users.{metric}"]

    assert explanation.code == "estimate.no_interval"
    assert explanation.params["reason"].code == code


@pytest.mark.slow
def test_result_with_enough_data_has_no_null_reasons() -> None:
    result = make_result_from([make_run_record(run, count=2000) for run in range(3)])

    assert result.null_reasons == {}


def test_timeseries_averages_each_slice_over_runs() -> None:
    rows = compute_timeseries([make_run_record(0, errors=30), make_run_record(1, errors=30)])

    assert [row.t_s for row in rows] == pytest.approx([0.2 * index for index in range(50)])
    assert sum(row.started_per_s for row in rows) * 0.2 == pytest.approx(1000)
    assert sum(row.failed_per_s for row in rows) * 0.2 == pytest.approx(30)


def test_timeseries_row_describes_the_requests_that_started_in_its_slice() -> None:
    log = make_run_record().workloads["users"].log
    in_slice = (log.start_ps >= 3 * S) & (log.start_ps < 3.2 * S)
    median_ps = np.quantile((log.finish_ps - log.start_ps)[in_slice], 0.5, method="inverted_cdf")

    row = compute_timeseries([make_run_record()])[15]

    assert row.started_per_s * 0.2 == pytest.approx(in_slice.sum())
    assert row.p50_s == pytest.approx(median_ps / S, rel=0.008)
