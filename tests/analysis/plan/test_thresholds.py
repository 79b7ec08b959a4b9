"""The short forms of thresholds, and those that a plan refuses."""

from __future__ import annotations

import pytest

from netsim.analysis.plan.thresholds import expand_thresholds
from netsim.core.errors import EngineError
from tests.results.made_up import make_model

TWO_WORKLOADS = """{users: {from: outside, to: 'web:80', rate: 20/s},
  robots: {from: outside, to: 'web:80', rate: 5/s}}"""


@pytest.mark.parametrize(
    ("text", "workload", "expected"),
    [
        ("p99 < 50ms", None, "*.latency.p99 < 50ms"),
        ("throughput>3/s", "robots", "robots.throughput>3/s"),
        ("users.errors < 1%", "robots", "users.errors < 1%"),
        ("nodes.*.cpu < 70%", "robots", "nodes.*.cpu < 70%"),
    ],
)
def test_short_form_refers_to_the_planned_workload_or_else_to_all(
    text: str, workload: str | None, expected: str
) -> None:
    scenario = make_model(load=TWO_WORKLOADS).scenario

    assert expand_thresholds(scenario, [text], workload) == (expected,)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("p99 < baseline + 10%", "refers to a baseline"),
        ("failure_matrix.node.failed_requests < 5", "refers to the failure matrix"),
        ("p99 < fast", "at column 7"),
    ],
)
def test_threshold_that_cannot_limit_a_load_is_an_error(text: str, problem: str) -> None:
    with pytest.raises(EngineError, match=problem):
        expand_thresholds(make_model().scenario, [text], "users")
