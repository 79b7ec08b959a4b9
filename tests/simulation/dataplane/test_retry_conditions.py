"""The failures that each value of `retry_on` retries, and the waits between the attempts."""

from __future__ import annotations

import numpy as np
import pytest

from tests.simulation.dataplane.scripts import MS_PS, degrade, list_endings, run_script

#: Each makes only the first attempt fail. It starts at 100 ms and would take 50 ms.
FAILURES = {
    "error response": degrade(until_ms=200, errors=1),
    "timeout": degrade(until_ms=200, delay_ms=500),
    "refusal": degrade(until_ms=200, refuses=True),
    "reset": degrade(since_ms=120, until_ms=200, refuses=True),
}


@pytest.mark.parametrize(
    ("retry_on", "failure", "is_retried"),
    [
        ("any", "error response", True),
        ("no-response", "error response", False),
        ("no-response", "timeout", True),
        ("connection-error", "error response", False),
        ("connection-error", "timeout", False),
        ("connection-error", "reset", True),
        ("no-connection", "timeout", False),
        ("no-connection", "reset", False),
        ("no-connection", "refusal", True),
    ],
)
def test_failure_is_retried_only_if_the_condition_covers_it(
    retry_on: str, failure: str, *, is_retried: bool
) -> None:
    call = f"{{to: api, timeout: 90ms, retries: {{max: 1, backoff: 200ms, retry_on: {retry_on}}}}}"

    record = run_script(call, "work: {io_wait: 50ms}", [100], FAILURES[failure])

    assert (record.workloads["users"].log.outcome == 0).tolist() == [is_retried]


@pytest.mark.parametrize(
    ("keys", "total_ms"),
    [
        ("", 4 * 60 + 100 + 200 + 400),
        ("max_backoff: 250ms", 4 * 60 + 100 + 200 + 250),
        ("exponential: false", 3 * 100 + 60),
    ],
)
def test_time_until_the_last_retry_has_failed(keys: str, total_ms: int) -> None:
    call = f"{{to: api, timeout: 60ms, retries: {{max: 3, backoff: 100ms, {keys}}}}}"

    record = run_script(call, "work: {io_wait: 1s}", [100])

    assert list_endings(record) == [("timeout", total_ms)]


def test_jitter_shortens_the_backoff_by_up_to_its_fraction() -> None:
    call = "{to: api, retries: {max: 1, backoff: 500ms, jitter: 40%}}"

    log = run_script(call, "", range(10, 1001, 10), degrade(errors=1)).workloads["users"].log

    # None of 100 uniform draws is in the outer twentieth of their range once in 170 runs.
    waits_ms = (log.finish_ps - log.start_ps) / MS_PS
    assert np.percentile(waits_ms, [0, 100]) == pytest.approx([305, 495], abs=6)
