"""The demand and the unserved work of a place over time. More than 1% unserved is an outage.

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
from netsim.results.records.accounts import Account
from netsim.results.records.run_record import (
    STALLED_REQUEST_AGE_PS,
    RequestOutcome,
    WorkloadRecord,
)
from netsim.scenario.time_scales import MIN_RESPONSE_DEADLINE_PS

#: An error rate is only computed for a window with at least this many requests.
MIN_REQUESTS_PER_ERROR_RATE_WINDOW = 20
#: A request is slow rather than stalled unless it waits this many times the usual latency.
MIN_STALL_TO_LATENCY_RATIO = 10
#: Less is enough once a run has waited in vain for twice the time that the slowest work needs.
MIN_HANG_TO_LATENCY_RATIO = 2
#: Fewer asynchronous calls can be in progress at the end of a run by chance.
MIN_HUNG_CALLS = 50
#: The buckets of an account are as long as those of a workload, and no more numerous.
MIN_BUCKET_PS = PS_PER_S // 10
MAX_BUCKETS = 1 << 16


class History(NamedTuple):
    """The requests, calls or jobs of one place, and those that were not served, over time.

    The arrays have an item for each time bucket, and count requests by their start. Calls and jobs
    count by their end.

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
        bucket_ps = record.outage_bucket_duration_ps
        started, failed = record.started_and_failed_by_outage_bucket.T.astype(np.float64)
        usual_ps = min(list_mean_latency_per_interval_ps(record), default=None)
        # Without any response, a stalled request cannot be told from a long transfer.
        min_stall_ps = MIN_STALL_TO_LATENCY_RATIO * (math.inf if usual_ps is None else usual_ps)
        in_flight, stall_changes, late = record.stalls_by_outage_bucket.T
        # The run goes on for longer than this after its last bucket if a request is in flight.
        ages_ps = np.arange(len(started))[::-1] * float(bucket_ps) + STALLED_REQUEST_AGE_PS
        waits_ps = record.unserved_ages_ps
        long_ps = MIN_HANG_TO_LATENCY_RATIO * (usual_ps or math.inf)
        all_hang = len(waits_ps) > 0 and waits_ps.min() >= max(long_ps, MIN_RESPONSE_DEADLINE_PS)
        hung = in_flight * ((ages_ps >= min_stall_ps) | all_hang)
        unsent = np.zeros(len(started))
        if record.users and started.any():
            blocked = np.cumsum(hung + stall_changes * (min_stall_ps <= STALLED_REQUEST_AGE_PS))
            active = (record.users - blocked)[np.flatnonzero(started)[0] :]
            unsent = blocked * started.sum() / max(1, active.sum())
        late = late * (min_stall_ps <= MIN_RESPONSE_DEADLINE_PS)
        return cls(bucket_ps, usual_ps, started + unsent, failed + hung + late + unsent)

    @classmethod
    def from_account(cls, account: Account, max_in_progress: float = math.inf) -> History:
        """Spread the work that ended between two readings of an account over its buckets.

        Work without a timeout hangs instead of failing. That beyond `max_in_progress` counts as
        unserved if it stays to the end of the run, and is too much to be chance.
        """
        end_ps = max(1, int(account.times_ps[-1]))
        bucket_ps = max(MIN_BUCKET_PS, end_ps // MAX_BUCKETS)
        staying = np.minimum.accumulate(account.in_progress[::-1])[::-1]
        hung = np.maximum(0.0, staying - max_in_progress)
        hung *= hung[-1] > max(MIN_HUNG_CALLS, MAX_ERROR_RATE * account.started[-1])
        edges_ps = bucket_ps * np.arange(math.ceil(end_ps / bucket_ps) + 1)
        served, unserved = (
            np.diff(np.interp(edges_ps, account.times_ps, totals))
            for totals in (account.completed, account.failed + hung)
        )
        return cls(bucket_ps, None, served + unserved, unserved)

    def count_demand_and_unserved(self, since_ps: int, until_ps: int | None) -> tuple[float, float]:
        """Return how many requests clients wanted to send in a period, and how many went unserved.

        If `until_ps` is None, the period lasts until the end of the run.
        """
        period = slice(
            max(0, since_ps) // self.bucket_ps,
            None if until_ps is None else max(0, until_ps) // self.bucket_ps,
        )
        return float(self.demand[period].sum()), float(self.unserved[period].sum())

    def list_outages_ps(
        self, since_ps: int, until_ps: int, usual_error_rate: float = 0.0, width: float = 1.0
    ) -> list[tuple[int, int]]:
        """Return the start and end of each outage within a period, in time order.

        Consecutive buckets are merged into windows of at least 20 requests. A window is an outage
        if its error rate exceeds `usual_error_rate` and its sampling noise by more than 1%, times
        `width`.
        """
        edges = np.array(_list_error_rate_window_edges(self.demand.tolist()))
        demand, unserved = (
            np.add.reduceat(each, edges[:-1]) for each in (self.demand, self.unserved)
        )
        usual = usual_error_rate * demand
        excess = (
            unserved - usual - MIN_SIGNIFICANT_Z_SCORE * np.sqrt(usual * (1 - usual_error_rate))
        )
        is_outage = excess > width * MAX_ERROR_RATE * demand
        changes = edges[np.flatnonzero(np.diff(is_outage, prepend=False, append=False))]
        periods_ps = np.clip(changes * self.bucket_ps, since_ps, until_ps).reshape(-1, 2).tolist()
        return [(start_ps, end_ps) for start_ps, end_ps in periods_ps if start_ps < end_ps]


def compute_outage_s(record: WorkloadRecord, duration_ps: int) -> float:
    """Return for how many seconds a workload had an outage between time 0 and `duration_ps`.

    An outage is a period in which more than about 1% of the requests were not served.
    """
    outages = History.from_record(record).list_outages_ps(0, duration_ps)
    return sum(end_ps - start_ps for start_ps, end_ps in outages) / PS_PER_S


def list_mean_latency_per_interval_ps(record: WorkloadRecord) -> list[float]:
    """Return the mean latency of each time slice that has enough successful requests."""
    counts = record.outcome_counts_by_start_slice[:, RequestOutcome.COMPLETED]
    seconds, remainders_ps, _ = record.latency_sum_and_max_by_start_slice.T
    is_used = counts >= np.clip(counts.max(), 1, MIN_REQUESTS_PER_ERROR_RATE_WINDOW)
    sums_ps = seconds * float(PS_PER_S) + remainders_ps
    return list(sums_ps[is_used] / counts[is_used])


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
