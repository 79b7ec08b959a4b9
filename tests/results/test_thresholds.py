"""Thresholds evaluated against a result, with patterns and baselines."""

from __future__ import annotations

import pytest

from netsim import Result, ScenarioError
from netsim.network.build import build_model
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.evaluate import check_threshold_resources
from tests.results.fake_results import (
    make_result,
    make_result_from,
    make_run_record,
    make_scenario,
)


def evaluate_against(threshold: str, baseline: Result, errors: int = 0) -> ThresholdResult:
    """Evaluate a threshold of the fake result, with `errors` timeouts per run."""
    records = [make_run_record(run, errors) for run in range(3)]
    return make_result_from(records, threshold, baseline=baseline).thresholds[0]


def make_baseline(slowdown: float = 1.0) -> Result:
    """Return a baseline compared to which the fake result's latency is `slowdown` times higher."""
    result = make_result()
    samples = {
        path: [value / slowdown for value in values] if "latency" in path else values
        for path, values in result.samples.items()
    }
    return result.model_copy(update={"samples": samples})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("threshold", "status", "unit"),
    [
        ("users.latency.p99 < 1s", "pass", "s"),
        ("users.errors < 0.1%", "pass", "share"),
        ("users.outage < 5s", "pass", "s"),
        ("users.throughput > 10/s", "pass", "/s"),
        ("users.goodput > 1Gbit", "fail", "bit/s"),
        ("users.completed >= 1000", "pass", ""),
        ("users.jitter < 1ms", "inconclusive", "s"),
        ('resources."worker-1/cpu".utilization > 90%', "fail", "share"),
        ("resources.worker-1/eth0.tx.drops < 1", "fail", ""),
        ("resources.web.1/workers.wait < 2ms", "pass", "s"),
        ("nodes.worker-1.cpu < 70%", "pass", "share"),
        ("bottleneck.utilization < 0.8", "pass", "share"),
        ("bottleneck.headroom > 0.1", "pass", ""),
        ("failover.recovery_time < 20s", "inconclusive", "s"),
    ],
)
def test_each_kind_of_metric_gets_a_status_and_a_unit(
    threshold: str, status: str, unit: str
) -> None:
    (verdict,) = make_result(threshold).thresholds

    assert (verdict.text, verdict.status, verdict.unit) == (threshold, status, unit)


@pytest.mark.slow
def test_result_fails_if_any_threshold_fails() -> None:
    assert make_result("users.errors < 1%", "users.errors > 1%").status == "fail"


@pytest.mark.slow
def test_result_without_thresholds_passes() -> None:
    assert make_result().status == "pass"


def test_outage_is_a_quantile_across_runs() -> None:
    records = [make_run_record(run, errors) for run, errors in enumerate([0, 0, 400])]
    thresholds = "users.outage < 3s", "users.outage.p50 < 3s", "users.outage.max < 3s"

    p95, p50, worst = make_result_from(records, *thresholds).thresholds[:3]

    assert (p95.run_quantile, p50.run_quantile, worst.run_quantile) == (0.95, 0.5, 1.0)
    assert p95.value == worst.value > 3
    assert p50.value == 0
    assert (p95.status, worst.status) == ("inconclusive", "fail")


@pytest.mark.slow
def test_outage_of_a_single_run_is_inconclusive() -> None:
    (verdict,) = make_result("users.outage < 10s", replications=1).thresholds

    assert (verdict.value, verdict.status) == (0.0, "inconclusive")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("threshold", "status", "worst_match"),
    [
        ("nodes.worker-1*.cpu < 50%", "inconclusive", "worker-1"),
        ("resources.worker-1/cpu*.utilization < 60%", "fail", "worker-1/cpu0"),
        ("resources.worker-1/cpu?.utilization > 10%", "pass", "worker-1/cpu1"),
        ("*.errors < 1%", "pass", "users"),
    ],
)
def test_pattern_reports_the_worst_match(threshold: str, status: str, worst_match: str) -> None:
    (verdict,) = make_result(threshold).thresholds

    assert (verdict.status, verdict.worst_match) == (status, worst_match)


@pytest.mark.slow
def test_limit_inside_the_interval_suggests_more_runs() -> None:
    (verdict,) = make_result("nodes.worker-1.cpu < 50%").thresholds

    assert verdict.reason.code == "threshold_reason.limit_in_interval"
    assert verdict.more_runs > 0


@pytest.mark.slow
def test_verdicts_have_the_line_and_column_of_their_threshold() -> None:
    verdicts = make_result("users.errors < 1%", "users.outage < 5s").thresholds

    assert [(verdict.line, verdict.column) for verdict in verdicts] == [(19, 5), (20, 5)]


def test_unknown_resource_is_a_scenario_error_with_a_suggestion() -> None:
    model = build_model(make_scenario('resources."worker-1/eth1.tx".utilization < 80%'))

    with pytest.raises(ScenarioError) as caught:
        check_threshold_resources(model)

    (problem,) = caught.value.problems
    assert (problem.code, problem.path, problem.line) == ("UNKNOWN_RESOURCE", "thresholds[0]", 19)
    assert "worker-1/eth0.tx" in problem.help


@pytest.mark.slow
def test_relative_threshold_reports_the_change_as_a_fraction() -> None:
    verdict = evaluate_against("users.latency.p99 < baseline + 5%", make_baseline(1.02))

    assert verdict.value == pytest.approx(0.02, abs=1e-6)
    assert (verdict.status, verdict.limit, verdict.unit) == ("pass", 0.05, "share")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("threshold", "slowdown", "status"),
    [
        ("users.latency.p99 < baseline + 5%", 1.08, "fail"),
        ("users.throughput > baseline - 5%", 1.0, "pass"),
        ("nodes.worker-*.cpu <= baseline", 1.0, "inconclusive"),  # worker-2 has no samples.
        ("baseline: +5%", 1.02, "pass"),
        ("baseline: +5%", 1.08, "fail"),
        ("baseline: +5%", 0.5, "pass"),
    ],
)
def test_relative_threshold_limits_the_change(threshold: str, slowdown: float, status: str) -> None:
    assert evaluate_against(threshold, make_baseline(slowdown)).status == status


def test_errors_fail_against_a_baseline_without_errors() -> None:
    verdict = evaluate_against("baseline: +5%", make_baseline(), errors=30)

    assert (verdict.status, verdict.worst_match) == ("fail", "users.errors")


@pytest.mark.slow
@pytest.mark.parametrize("threshold", ["baseline: +5%", "users.latency.p99 < baseline + 5%"])
def test_relative_threshold_without_a_baseline_is_inconclusive(threshold: str) -> None:
    (verdict,) = make_result(threshold).thresholds

    assert (verdict.status, verdict.reason.code) == ("inconclusive", "threshold_reason.no_baseline")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("threshold", "code"),
    [("baseline: +5%", "no_common_metric"), ("users.errors <= baseline", "no_samples")],
)
def test_baseline_of_another_workload_is_inconclusive(threshold: str, code: str) -> None:
    samples = {"workloads.shop.latency_s.p99": [1.0, 1.0, 1.0]}

    verdict = evaluate_against(threshold, make_result().model_copy(update={"samples": samples}))

    assert (verdict.status, verdict.reason.code) == ("inconclusive", f"threshold_reason.{code}")
