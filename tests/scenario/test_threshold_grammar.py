"""The grammar of thresholds and the position of syntax errors."""

from __future__ import annotations

import pytest

from netsim.scenario.goals import Goals, read_goals
from netsim.scenario.thresholds import (
    ThresholdSyntaxError,
    parse_scenario_threshold,
    parse_threshold,
)
from tests.scenario.helpers import load_services

WORKLOADS = ["users", "backup"]
NODES = ["worker-1", "manager-1"]


@pytest.mark.parametrize(
    ("text", "name", "metric", "detail", "op", "limit"),
    [
        ("users.latency.p99 < 50ms", "users", "latency", "p99", "<", 0.05),
        ("users.latency.mean<=250us", "users", "latency", "mean", "<=", 0.00025),
        ("users.errors < 0.1%", "users", "errors", "", "<", 0.001),
        ("users.outage < 10s", "users", "outage", "", "<", 10.0),
        ("users.outage.max < 1m30s", "users", "outage", "max", "<", 90.0),
        ("users.throughput > 900/s", "users", "throughput", "", ">", 900.0),
        ("backup.goodput >= 5Gbit", "backup", "goodput", "", ">=", 5e9),
        ('resources."a/eth0.tx".utilization < 80%', "a/eth0.tx", "utilization", "", "<", 0.8),
        ("resources.web.1/workers.wait < 1ms", "web.1/workers", "wait", "", "<", 0.001),
        ("nodes.worker-1.cpu < 70%", "worker-1", "cpu", "", "<", 0.7),
        ('nodes."worker-1".cpu < 70%', "worker-1", "cpu", "", "<", 0.7),
        ("bottleneck.utilization < 0.8", "", "utilization", "", "<", 0.8),
        ("bottleneck.headroom > 0.3", "", "headroom", "", ">", 0.3),
        ("failover.recovery_time < 20s", "", "recovery_time", "", "<", 20.0),
        ("failover.replaced.p50 < 20s", "", "replaced", "p50", "<", 20.0),
        ("nodes.worker-*.cpu < 80%", "worker-*", "cpu", "", "<", 0.8),
        ("*.errors < 0.1%", "*", "errors", "", "<", 0.001),
        ("users.latency.p99 < baseline + 5%", "users", "latency", "p99", "<", 0.05),
        ("users.throughput > baseline-2.5%", "users", "throughput", "", ">", -0.025),
        ("nodes.*.cpu <= baseline", "*", "cpu", "", "<=", 0.0),
        ("baseline: +5%", "", "", "", "<=", 0.05),
        ("baseline: 5%", "", "", "", "<=", 0.05),
    ],
)
def test_threshold_is_parsed_into_its_metric_and_a_limit_in_base_units(
    text: str, name: str, metric: str, detail: str, op: str, limit: float
) -> None:
    threshold = parse_threshold(text, WORKLOADS, NODES)

    assert (threshold.name, threshold.metric, threshold.detail) == (name, metric, detail)
    assert (threshold.op, threshold.limit, threshold.text) == (op, pytest.approx(limit), text)
    assert threshold.relative is ("baseline" in text)


@pytest.mark.parametrize(
    ("text", "column"),
    [
        ("users.latency.p99", 18),
        ("users.latency.p99 == 5ms", 19),
        ("users.latency.p98 < 5ms", 15),
        ("user.errors < 1%", 1),
        ("users.latency.p99 < 50", 21),
        ("users.errors < 120%", 16),
        ("nodes.worker-9.cpu < 70%", 7),
        ("users.throughput > 900", 20),
        ("", 1),
        ("  users.latency < 5s", 16),
        ("users.errors.p99 < 5%", 14),
        ('resources."a/b".wait < 5', 24),
        ("nodes.boss-*.cpu < 5%", 7),
        ("users.errors < baseline + 5ms", 27),
        ("users.errors < baseline +", 26),
        ("baseline: five", 11),
        ("bottleneck.headroom > baseline", 23),
        ("users.errors <  ", 17),
    ],
)
def test_syntax_error_points_to_the_offending_column(text: str, column: int) -> None:
    with pytest.raises(ThresholdSyntaxError) as caught:
        parse_threshold(text, WORKLOADS, NODES)

    assert caught.value.column == column


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("failure_matrix.update.failed_requests > 0", "BAD_EXPECTATION"),
        ("users.availability < 99%", "BAD_EXPECTATION"),
        ("users.availability > 99%", "MISSING"),
        ("redundancy.spines >= 1", "MISSING"),
        ("redundancy.nodes >= 1 except db", "UNKNOWN_SERVICE"),
        ("bottleneck.utilization.max < 80%", "BAD_THRESHOLD"),
    ],
)
def test_threshold_that_cannot_be_judged_is_refused(text: str, code: str) -> None:
    with pytest.raises(ThresholdSyntaxError) as caught:
        parse_scenario_threshold(load_services("web: {}"), text)

    assert caught.value.code == code


@pytest.mark.parametrize(
    ("text", "goals"),
    [
        ("failure_matrix.update.failed_requests <= 0", Goals(zero_downtime=True)),
        ("failure_matrix.update.failed_requests <= 5", None),
        ("redundancy.nodes >= 2 except web", Goals(n_plus=2, accept=("web",))),
    ],
)
def test_goals_stand_for_thresholds_on_the_failure_matrix(text: str, goals: Goals | None) -> None:
    threshold = parse_scenario_threshold(load_services("web: {}"), text)

    assert (read_goals(threshold), threshold.needs_matrix) == (goals, True)


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("redundancy.spines >= 1", "MISSING"),
        ("redundancy.spines >= 1 except web", "BAD_THRESHOLD"),
    ],
)
def test_spare_spine_needs_a_fabric_and_allows_no_exception(text: str, code: str) -> None:
    with pytest.raises(ThresholdSyntaxError) as caught:
        parse_scenario_threshold(load_services("web: {}"), text)

    assert caught.value.code == code


def test_outage_stays_accepted_only_if_the_goal_for_updates_accepts_it_too() -> None:
    threshold = parse_threshold("redundancy.nodes >= 2 except b c", WORKLOADS, NODES)

    goals = Goals(zero_downtime=True, accept=("a", "b")).include([threshold])

    assert goals == Goals(zero_downtime=True, n_plus=2, accept=("b",))
