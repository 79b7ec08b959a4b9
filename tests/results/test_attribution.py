"""The split of a latency percentile into stages."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.results.metrics.attribution import compute_latency_breakdown_s
from netsim.results.records.latency import compute_latency_quantile_ps
from netsim.results.records.run_record import RequestOutcome
from tests.results.fake_results import IN_FLIGHT, MS, S, make_result, make_workload_record


@pytest.mark.slow
@pytest.mark.parametrize("quantile", [0.5, 0.9, 0.99, 1.0])
def test_stages_add_up_to_the_quantile(quantile: float) -> None:
    latencies_ps = (np.random.default_rng(3).lognormal(3, 1, 2000) * MS).astype(np.int64)
    record = make_workload_record(range(2000), latencies_ps.tolist())
    exact_ps = np.quantile(latencies_ps, quantile, method="inverted_cdf")

    split_s = compute_latency_breakdown_s(record, quantile)

    total_s = sum(split_s.values())
    assert total_s == pytest.approx(compute_latency_quantile_ps(record, quantile) / S, rel=1e-12)
    assert total_s == pytest.approx(exact_ps / S, rel=0.016)
    assert split_s["queue:cpu"] / total_s == pytest.approx(0.25, abs=1e-6)


def test_split_uses_only_requests_in_the_bucket_of_the_quantile() -> None:
    latencies_ps = [10 * MS] * 98 + [100 * MS, 110 * MS]
    splits = {98: {"wire": 50 * MS, "queue:cpu": 50 * MS}}
    record = make_workload_record(range(100), latencies_ps, splits=splits)

    assert compute_latency_breakdown_s(record, 0.99) == pytest.approx(
        {"queue:cpu": 0.05, "wire": 0.05}
    )
    assert compute_latency_breakdown_s(record, 0.5) == pytest.approx({"app.work": 0.01})


def test_split_ignores_failed_and_unfinished_requests() -> None:
    outcomes = [RequestOutcome.COMPLETED, RequestOutcome.TIMEOUT, IN_FLIGHT]
    record = make_workload_record([0, 1, 2], [MS, 5 * S, MS], outcomes)

    split_s = compute_latency_breakdown_s(record, 0.99)

    assert split_s == pytest.approx({"app.work": 0.00075, "queue:cpu": 0.00025})


def test_no_split_without_a_completed_request() -> None:
    record = make_workload_record([0], [MS], [RequestOutcome.TIMEOUT])

    assert compute_latency_breakdown_s(record, 0.5) is None


def test_latency_without_components_is_reported_as_other() -> None:
    record = make_workload_record([0], [MS], splits={0: {}})

    assert compute_latency_breakdown_s(record, 0.5) == {"other": pytest.approx(0.001, rel=0.008)}


@pytest.mark.slow
@pytest.mark.parametrize("runs", [1, 3, 5])
@pytest.mark.parametrize("percentile", ["p50", "p99"])
def test_stages_averaged_over_runs_add_up_to_the_percentile(runs: int, percentile: str) -> None:
    users = make_result(replications=runs).workload_metrics["users"]

    total_s = sum(stage.value for stage in users.attribution[percentile].values())

    assert total_s == pytest.approx(users.latency_s[percentile].value, rel=1e-9)
