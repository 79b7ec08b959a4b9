"""Each value of `retry_on` retries the failures that the scenario reference lists for it."""

from __future__ import annotations

import pytest

from tests.helpers import simulate_with_log
from tests.simulation.dataplane.test_abandoned_calls import count_requests, make_scenario

ERROR_RESPONSES = [{"at": "-1s", "degrade_task": "db.1", "errors": "100%"}]


@pytest.mark.parametrize(
    ("retry_on", "failure", "attempts"),
    [
        ("any", "error response", 2),
        ("no-response", "error response", 1),
        ("connection-error", "error response", 1),
        ("no-response", "timeout", 2),
        ("connection-error", "timeout", 1),
        ("no-connection", "timeout", 1),
    ],
)
def test_failure_is_retried_only_if_the_condition_covers_it(
    retry_on: str, failure: str, attempts: int
) -> None:
    call = {"to": "db", "timeout": "10ms", "retries": {"max": 1, "retry_on": retry_on}}
    services = {"web": {"calls": [call]}, "db": {"work": {"io_wait": "20ms"}}}
    faults = ERROR_RESPONSES if failure == "error response" else []

    record = simulate_with_log(make_scenario(services, {}, faults=faults, warmup="1s"))

    assert count_requests(record, "db") == attempts * count_requests(record, "web") > 0
