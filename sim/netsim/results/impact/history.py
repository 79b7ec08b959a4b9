"""Counts the demand and the unserved work of a place over time, and finds its outages.

An *outage* is a time in which the unserved share of the demand exceeds the usual one by over 1%.

A request is *unserved* if it fails or never gets a response. Without a timeout, a response that a
run would not have waited for at its end does not count either, or the result would depend on the
length of the run. In a closed loop, a user who waits for a stalled request sends no further ones,
so the requests that were not sent are unserved too.
"""

from __future__ import annotations

import math
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.criteria import MAX_ERROR_RATE, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.time_units import PS_PER_S
from netsim.results.records.accounts import Account, CallHistory
from netsim.results.records.run_record import (
    LATE_COLUMN,
    NEVER_FINISHED_COLUMN,
    STALLED_CHANGE_COLUMN,
    STALLED_REQUEST_AGE_PS,
    RequestOutcome,
    WorkloadRecord,
)
from netsim.scenario.time_scales import MIN_RESPONSE_DEADLINE_PS

#: An error rate is only computed for a window with at least this many requests.
MIN_REQUESTS_PER_ERROR_RATE_WINDOW = 20
#: A request is slow rather than stalled unless it waits this many times the usual latency.
MIN_STALL_TO_LATENCY_RATIO = 10
#: If every unfinished request has waited this many times the usual latency, all of them hang.
MIN_HANG_TO_LATENCY_RATIO = 2
#: Up to this many asynchronous calls can be in progress at the end of a run by chance.
MIN_HUNG_CALLS = 50
#: The buckets of an account are as long as those of a workload, and no more numerous.
MIN_BUCKET_PS = PS_PER_S // 10
MAX_BUCKETS = 1 << 16


class History(NamedTuple):
    """The requests, calls or jobs of one place, and those that were not served, over time.

    The arrays have an item for each time bucket, and count requests and calls by their start.
    Those from an account count by their end.

    Attributes:
        bucket_ps: The length of a bucket: 100 ms, or more in runs longer than 1.8 hours.
        usual_latency_ps: The mean latency in the best part of the run. None if nothing succeeded.
        demand: The requests that clients sent, or would have sent if they had not been blocked.
        unserved: The part of the demand that failed, got no response or was not sent.
    """

    bucket_ps: int
    usual_latency_ps: float | None
    demand: Float64Array
    unserved: Float64Array

    @classmethod
    def from_record(cls, record: WorkloadRecord) -> History:
        """Count a workload's wanted and unserved requests per time bucket from a run's record."""
        started, failed = record.started_and_failed_by_outage_bucket.T.astype(np.float64)
        usual_latency_ps = min(list_mean_latency_per_interval_ps(record), default=None)
        hung = _count_hung_requests(record, usual_latency_ps)
        late = _count_late_responses(record, usual_latency_ps)
        unsent = _estimate_unsent_requests(record, started, hung, usual_latency_ps)
        return cls(
            bucket_ps=record.outage_bucket_duration_ps,
            usual_latency_ps=usual_latency_ps,
            demand=started + unsent,
            unserved=failed + hung + late + unsent,
        )

    @classmethod
    def from_calls(cls, calls: CallHistory) -> History:
        """Return the history of the calls to one service."""
        ended, failed = (each.astype(np.float64) for each in (calls.ended, calls.failed))
        return cls(calls.bucket_ps, usual_latency_ps=None, demand=ended, unserved=failed)

    @classmethod
    def from_account(cls, account: Account, max_in_progress: float = math.inf) -> History:
        """Spread the work that ended between two readings of an account over its buckets.

        Work without a timeout hangs instead of failing. That beyond `max_in_progress` counts as
        unserved if it stays to the end of the run, and is too much to be chance.
        """
        end_ps = max(1, int(account.times_ps[-1]))
        bucket_ps = max(MIN_BUCKET_PS, end_ps // MAX_BUCKETS)
        edges_ps = bucket_ps * np.arange(math.ceil(end_ps / bucket_ps) + 1)
        hung = _count_hung_work(account, max_in_progress)
        served = np.diff(np.interp(edges_ps, account.times_ps, account.completed))
        unserved = np.diff(np.interp(edges_ps, account.times_ps, account.failed + hung))
        return cls(bucket_ps, usual_latency_ps=None, demand=served + unserved, unserved=unserved)

    def select_buckets(self, since_ps: int, until_ps: int | None) -> slice:
        """Return the buckets of a period. If `until_ps` is None, it lasts to the end of the run."""
        first = max(0, since_ps) // self.bucket_ps
        if until_ps is None:
            return slice(first, None)
        return slice(first, max(0, until_ps) // self.bucket_ps)

    def count_demand_and_unserved(self, since_ps: int, until_ps: int | None) -> tuple[float, float]:
        """Return how many requests clients wanted to send in a period, and how many went unserved.

        If `until_ps` is None, the period lasts until the end of the run.
        """
        period = self.select_buckets(since_ps, until_ps)
        return float(self.demand[period].sum()), float(self.unserved[period].sum())

    def list_outages_ps(
        self, since_ps: int, until_ps: int, usual_error_rate: float = 0.0
    ) -> list[tuple[int, int]]:
        """Return the start and end of each outage within a period, in time order.

        Consecutive buckets are merged into windows of at least 20 requests. A window is an outage
        if its error rate exceeds `usual_error_rate` and its sampling noise by more than 1%.
        """
        edges = np.array(_list_error_rate_window_edges(self.demand.tolist()))
        demand = np.add.reduceat(self.demand, edges[:-1])
        unserved = np.add.reduceat(self.unserved, edges[:-1])

        # The usual errors of a window are a binomial count.
        expected = usual_error_rate * demand
        standard_deviation = np.sqrt(expected * (1 - usual_error_rate))
        excess = unserved - expected - MIN_SIGNIFICANT_Z_SCORE * standard_deviation
        is_outage = excess > MAX_ERROR_RATE * demand

        # With a good window added at both ends, the changes alternate between a start and an end.
        is_change = np.diff(is_outage, prepend=False, append=False)
        changes_ps = edges[np.flatnonzero(is_change)] * self.bucket_ps
        periods_ps = np.clip(changes_ps, since_ps, until_ps).reshape(-1, 2).tolist()
        return [(start_ps, end_ps) for start_ps, end_ps in periods_ps if start_ps < end_ps]


def compute_outage_s(record: WorkloadRecord, duration_ps: int) -> float:
    """Return for how many seconds a workload had an outage between time 0 and `duration_ps`.

    An outage is a period in which more than about 1% of the requests were not served.
    """
    failed = record.started_and_failed_by_outage_bucket[:, 1]
    if not failed.any() and not record.stalls_by_outage_bucket.any():
        return 0.0
    outages = History.from_record(record).list_outages_ps(0, duration_ps)
    return sum(end_ps - start_ps for start_ps, end_ps in outages) / PS_PER_S


def ends_in_outage(record: WorkloadRecord, duration_ps: int) -> bool:
    """Return whether a workload still had an outage in the last bucket before `duration_ps`."""
    history = History.from_record(record)
    return bool(history.list_outages_ps(duration_ps - history.bucket_ps, duration_ps))


def list_mean_latency_per_interval_ps(record: WorkloadRecord) -> list[float]:
    """Return the mean latency of each time slice that has enough successful requests."""
    counts = record.outcome_counts_by_start_slice[:, RequestOutcome.COMPLETED]
    seconds, remainders_ps, _ = record.latency_sum_and_max_by_start_slice.T
    # If no slice has enough requests, the fullest ones are used.
    min_count = np.clip(counts.max(), 1, MIN_REQUESTS_PER_ERROR_RATE_WINDOW)
    is_used = counts >= min_count
    sums_ps = seconds * float(PS_PER_S) + remainders_ps
    return list(sums_ps[is_used] / counts[is_used])


def _compute_min_stall_ps(usual_latency_ps: float | None) -> float:
    """Return how long a request must wait to count as stalled rather than slow."""
    if usual_latency_ps is None:
        # Without any response, a stalled request looks like a long transfer.
        return math.inf
    return MIN_STALL_TO_LATENCY_RATIO * usual_latency_ps


def _count_hung_requests(record: WorkloadRecord, usual_latency_ps: float | None) -> Float64Array:
    """Count by bucket the requests that never finished, and waited too long to be merely slow."""
    unfinished = record.stalls_by_outage_bucket[:, NEVER_FINISHED_COLUMN].astype(np.float64)
    waits_ps = record.unserved_ages_ps
    long_wait_ps = MIN_HANG_TO_LATENCY_RATIO * (usual_latency_ps or math.inf)
    if len(waits_ps) > 0 and waits_ps.min() >= max(long_wait_ps, MIN_RESPONSE_DEADLINE_PS):
        return unfinished
    # After its last bucket, a run waits at least `STALLED_REQUEST_AGE_PS` for requests in flight.
    buckets_left = np.arange(len(unfinished))[::-1]
    ages_ps = buckets_left * float(record.outage_bucket_duration_ps) + STALLED_REQUEST_AGE_PS
    return np.where(ages_ps >= _compute_min_stall_ps(usual_latency_ps), unfinished, 0.0)


def _count_late_responses(record: WorkloadRecord, usual_latency_ps: float | None) -> Float64Array:
    """Count by bucket the responses that missed the deadline, unless the work is that slow."""
    late = record.stalls_by_outage_bucket[:, LATE_COLUMN].astype(np.float64)
    if _compute_min_stall_ps(usual_latency_ps) <= MIN_RESPONSE_DEADLINE_PS:
        return late
    return np.zeros(len(late))


def _estimate_unsent_requests(
    record: WorkloadRecord,
    started: Float64Array,
    hung: Float64Array,
    usual_latency_ps: float | None,
) -> Float64Array:
    """Estimate by bucket what the blocked users of a closed loop would have sent.

    A blocked user is assumed to want as many requests as the average active user sent.
    """
    if not record.users or not started.any():
        return np.zeros(len(started))
    # A hung request blocks its user for good, and a stalled one until its response arrives.
    blocked_changes = hung
    if _compute_min_stall_ps(usual_latency_ps) <= STALLED_REQUEST_AGE_PS:
        blocked_changes = hung + record.stalls_by_outage_bucket[:, STALLED_CHANGE_COLUMN]
    blocked_users = np.cumsum(blocked_changes)
    first_bucket = np.flatnonzero(started)[0]
    active_users = record.users - blocked_users[first_bucket:]
    # The ratio is the number of requests that one active user sends in one bucket.
    unsent: Float64Array = blocked_users * started.sum() / max(1, active_users.sum())
    return unsent


def _count_hung_work(account: Account, max_in_progress: float) -> Float64Array:
    """Return the running total of the work beyond `max_in_progress` that never ends."""
    # The lowest level from a reading onward is the work that stays to the end of the run.
    staying = np.minimum.accumulate(account.in_progress[::-1])[::-1]
    hung: Float64Array = np.maximum(0.0, staying - max_in_progress)
    if hung[-1] > max(MIN_HUNG_CALLS, MAX_ERROR_RATE * account.started[-1]):
        return hung
    return np.zeros(len(hung))


def _list_error_rate_window_edges(demand: list[float]) -> list[int]:
    """Merge consecutive time buckets into windows with enough requests for an error rate.

    Return the first bucket of each window, and the end. Leftover buckets join the last window.
    """
    ends = []
    requests = 0.0
    for bucket, count in enumerate(demand):
        requests += count
        if requests >= MIN_REQUESTS_PER_ERROR_RATE_WINDOW:
            ends.append(bucket + 1)
            requests = 0.0
    return [0, *ends[:-1], len(demand)]
