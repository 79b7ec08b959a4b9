"""Measures outages: the time during which more than 1% of a workload's requests failed."""

from __future__ import annotations

from itertools import pairwise

from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import WorkloadRecord

#: An error rate is only computed for a window with at least this many requests.
MIN_REQUESTS_PER_ERROR_RATE_WINDOW = 20
OUTAGE_ERROR_THRESHOLD_PERCENT = 1


def compute_outage_s(
    record: WorkloadRecord, duration_ps: int, since_ps: int = 0, until_ps: int | None = None
) -> float:
    """Return the total length of the time windows in which more than 1% of the requests failed.

    The record counts requests by their start, in buckets of 100 ms (wider in runs longer than 1.8
    hours). Consecutive buckets are merged into windows of at least 20 requests. Requests that are
    still in flight at the end do not count as failed.

    Args:
        record: One run of a workload.
        duration_ps: The length of the measured period.
        since_ps: Outage before this time is not counted.
        until_ps: Outage after this time is not counted. Defaults to the end of the period.
    """
    started = record.started_and_failed_by_outage_bucket[:, 0]
    failed = record.started_and_failed_by_outage_bucket[:, 1]
    total_ps = 0
    for first, end in _merge_time_buckets_into_windows(started.tolist()):
        if (
            failed[first:end].sum() * 100
            > OUTAGE_ERROR_THRESHOLD_PERCENT * started[first:end].sum()
        ):
            end_ps = min(
                end * record.outage_bucket_duration_ps,
                duration_ps if until_ps is None else until_ps,
            )
            total_ps += max(0, end_ps - max(first * record.outage_bucket_duration_ps, since_ps))
    return total_ps / PS_PER_S


def _merge_time_buckets_into_windows(started: list[int]) -> list[tuple[int, int]]:
    """Merge consecutive time buckets into windows with enough requests for an error rate.

    Return the start and end bucket index of each window. Leftover buckets join the last window.
    """
    ends, requests = [], 0
    for bucket, count in enumerate(started):
        requests += count
        if requests >= MIN_REQUESTS_PER_ERROR_RATE_WINDOW:
            ends.append(bucket + 1)
            requests = 0
    return list(pairwise([0, *ends[:-1], len(started)]))
