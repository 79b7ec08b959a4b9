"""An outage is a window of at least 100 ms and 20 requests in which more than 1% fail."""

from __future__ import annotations

import pytest

from netsim.results.impact.history import compute_outage_s
from netsim.results.records.run_record import RequestOutcome
from tests.results.fake_results import IN_FLIGHT, MS, S, make_workload_record

BUCKET_PS = 100 * MS


def measure_outage_s(
    requests: list[int], failures: dict[int, int], outcome: int = RequestOutcome.TIMEOUT
) -> float:
    """Return the outage for the given number of requests and failures in each bucket."""
    starts_ps = []
    outcomes = []
    for bucket, count in enumerate(requests):
        failed = failures.get(bucket, 0)
        starts_ps += [bucket * BUCKET_PS + n * BUCKET_PS // count for n in range(count)]
        outcomes += [outcome] * failed + [RequestOutcome.COMPLETED] * (count - failed)
    duration_ps = len(requests) * BUCKET_PS
    record = make_workload_record(
        starts_ps, [MS] * len(starts_ps), outcomes, duration_ps=duration_ps
    )
    return compute_outage_s(record, duration_ps)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("requests", "failures", "outage_s"),
    [
        pytest.param([20] * 10, {}, 0, id="no failures"),
        pytest.param([20] * 10, {3: 1}, 0.1, id="one full bucket"),
        pytest.param([20] * 10, {3: 1, 4: 20, 9: 2}, 0.3, id="three full buckets"),
        pytest.param([100] * 3, {1: 1}, 0, id="exactly one percent"),
        pytest.param([100] * 3, {1: 2}, 0.1, id="two percent"),
        pytest.param([5] * 8, {1: 1}, 0.4, id="first four sparse buckets merged"),
        pytest.param([5] * 8, {6: 1}, 0.4, id="last four sparse buckets merged"),
        pytest.param([20, 20, 3], {2: 1}, 0.2, id="leftover joins last window"),
        pytest.param([20, 20, 0, 0], {1: 1}, 0.3, id="empty tail joins last window"),
        pytest.param([20, 20, 0, 0], {0: 1}, 0.1, id="empty tail spares first window"),
        pytest.param([3, 4], {0: 1}, 0.2, id="fewer than 20 requests in all"),
    ],
)
def test_outage_is_the_length_of_the_failing_windows(
    requests: list[int], failures: dict[int, int], outage_s: float
) -> None:
    assert measure_outage_s(requests, failures) == pytest.approx(outage_s)


def test_requests_that_never_get_a_response_are_an_outage() -> None:
    assert measure_outage_s([20] * 3, {1: 20}, outcome=IN_FLIGHT) == 0.1


def test_workload_without_requests_has_no_outage() -> None:
    assert compute_outage_s(make_workload_record([], []), 10 * S) == 0


def test_partial_last_bucket_counts_with_its_own_length() -> None:
    outcomes = [RequestOutcome.COMPLETED] * 100 + [RequestOutcome.TIMEOUT] * 40
    record = make_workload_record(
        range(0, 140 * MS, MS), [MS] * 140, outcomes, duration_ps=140 * MS
    )

    assert compute_outage_s(record, 140 * MS) == pytest.approx(0.04)
