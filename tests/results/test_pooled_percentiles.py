"""A threshold on a percentile pools the runs of a workload that has few requests."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.results.metrics.pooled_percentiles import estimate_pooled_percentile
from netsim.results.records.run_record import WorkloadRecord
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.evaluate import evaluate_thresholds
from tests.results.made_up import T3, Sent, make_metrics, make_requests, make_run


def make_rare(requests: int, latency_s: float = 0.01) -> WorkloadRecord:
    return make_requests(Sent(0, 10, requests / 10, latency_s=latency_s), duration_s=10)


def judge(*runs: WorkloadRecord) -> ThresholdResult:
    metrics = make_metrics(*map(make_run, runs), thresholds="[users.latency.p99 < 100ms]")
    (check,) = evaluate_thresholds(metrics.model.scenario, metrics)
    return check


def test_each_group_of_runs_takes_the_place_of_one_run() -> None:
    runs = [make_rare(50, latency_s) for latency_s in (0.1, 0.1, 0.11, 0.11, 0.12, 0.12)]

    estimate = estimate_pooled_percentile("p99", runs)

    deviation = np.sqrt((0.02**2 + 0.01**2) / 2)
    assert (estimate.value, estimate.high) == pytest.approx((0.12, 0.12 + T3 * deviation))


@pytest.mark.parametrize(("latency_s", "status"), [(0.01, "pass"), (0.15, "fail")])
def test_runs_that_each_lack_requests_decide_together(latency_s: float, status: str) -> None:
    check = judge(*[make_rare(60, latency_s)] * 5)
    assert (check.status, check.value) == (status, pytest.approx(latency_s))


@pytest.mark.parametrize(("counts", "more_runs"), [([20], 14), ([20] * 5, 10), ([250, 10], 1)])
def test_without_two_groups_it_names_the_runs_that_are_missing(
    counts: list[int], more_runs: int
) -> None:
    check = judge(*map(make_rare, counts))
    assert (check.status, check.value, check.more_runs) == ("inconclusive", None, more_runs)
