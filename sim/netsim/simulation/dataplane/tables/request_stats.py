"""Aggregates finished requests into histograms and time slices, in constant memory.

Each finished request is one row of integers: the `COLUMN_*` fields, then its latency breakdown.
`RequestAggregator` counts blocks of rows in compiled code and then discards them, unless individual
requests are to be kept.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import numpy as np
import numpy.typing as npt
from numpy.typing import ArrayLike

from netsim.core.arrays import Float64Array, Int64Array, allocate_sparse_zeros
from netsim.core.jit.compiled import entry_point, hot
from netsim.core.time_units import PS_PER_S, PS_PER_US
from netsim.results.records.histogram import BUCKET_COUNT, get_bucket_index
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import (
    REQUEST_OUTCOMES,
    STALLED_REQUEST_AGE_PS,
    RequestLog,
    WorkloadRecord,
)

MAX_TIME_SLICES = 64
MIN_OUTAGE_DETECTION_BUCKET_WIDTH_PS = PS_PER_S // 10
MAX_OUTAGE_BUCKETS = 65_536
#: A cell of `RunState.call_outcomes` counts the failed calls from this bit on.
FAILED_CALL_SHIFT = 32

#: The outcome and finish time of a request that is still in flight when the run ends.
IN_FLIGHT_SENTINEL = -1
NO_DEADLINE = np.iinfo(np.int64).max
#: The columns of a finished request.
COLUMN_WORKLOAD_ID, COLUMN_REQUEST_INDEX, COLUMN_START_PS, COLUMN_FINISH_PS = range(4)
COLUMN_OUTCOME, COLUMN_ATTEMPT_COUNT, COLUMN_BYTES, COLUMN_SKIPS_BREAKDOWN = range(4, 8)
FIRST_LATENCY_COMPONENT_COLUMN = 8
REQUEST_ROW_COLUMN_COUNT = FIRST_LATENCY_COMPONENT_COLUMN + COMPONENT_COUNT
#: Requests without a breakdown get that of the sampled requests within this many latency buckets,
#: which is about 6%. The p99 then depends on as many requests as its own bucket has in all.
BREAKDOWN_ESTIMATE_RADIUS_BUCKETS = 4


def choose_time_slice_ps(duration_ps: int) -> int:
    """Choose the width of the time slices into which a run's statistics are divided.

    It is the smallest round width (1, 2 or 5 times a power of ten) that covers the duration with at
    most 64 slices.
    """
    unit = 1
    while True:
        for width in (unit, 2 * unit, 5 * unit):
            if -(-duration_ps // width) <= MAX_TIME_SLICES:
                return width
        unit *= 10


def choose_outage_bucket_ps(duration_ps: int) -> int:
    """Choose the width of the time buckets in which failures are counted to detect outages.

    The width is 100 ms. For long runs it is doubled until there are at most 65,536 buckets.
    """
    width = MIN_OUTAGE_DETECTION_BUCKET_WIDTH_PS
    while -(-duration_ps // width) > MAX_OUTAGE_BUCKETS:
        width *= 2
    return width


def build_request_rows(
    workload: ArrayLike,
    request_index_after_warmup: ArrayLike,
    start_ps: ArrayLike,
    finish_ps: ArrayLike,
    outcome: ArrayLike,
    attempts: ArrayLike = 0,
    size_bytes: ArrayLike = 0,
) -> Int64Array:
    """Build an array with one row per request, in the format that `RequestAggregator.add` takes.

    Each argument is an array with one value per request, or a single value for all requests. The
    latency breakdown columns are left at zero.
    """
    columns = np.broadcast_arrays(
        workload, request_index_after_warmup, start_ps, finish_ps, outcome, attempts, size_bytes
    )
    rows = np.zeros((len(columns[COLUMN_REQUEST_INDEX]), REQUEST_ROW_COLUMN_COUNT), np.int64)
    for column, values in enumerate(columns):
        rows[:, column] = values
    return rows


class RequestAggregator:
    """Counts the outcomes and latencies of all workloads' requests in one run, over time.

    Its arrays are those that `WorkloadRecord` documents, with an extra first axis for the workload.

    Args:
        names: The workloads. A row's workload ID is an index into them.
        duration_ps: The length of the measured period.
        deadlines_ps: For the workloads that have one, the latency from which a response is late.
        keep: Also keep every individual request.

    Attributes:
        window: The start of a part of the run, and the aggregator that also counts its requests.
    """

    def __init__(
        self,
        names: Sequence[str],
        duration_ps: int,
        deadlines_ps: Mapping[str, int] = {},
        *,
        keep: bool = False,
    ) -> None:
        self.names = list(names)
        self.deadlines_ps = np.array([deadlines_ps.get(x, NO_DEADLINE) for x in names], np.int64)
        self.duration_ps = duration_ps
        self.slice_ps = choose_time_slice_ps(duration_ps)
        self.outage_ps = choose_outage_bucket_ps(duration_ps)
        count = len(self.names)
        slices = -(-duration_ps // self.slice_ps)
        self.outcomes = np.zeros((count, slices, len(REQUEST_OUTCOMES) + 1), np.int64)
        self.finished = np.zeros((count, slices, 3), np.int64)
        self.latency = np.zeros((count, slices, 3), np.int64)
        # With the slices innermost, the used buckets of a workload lie on a few pages.
        self.histogram = allocate_sparse_zeros((count, BUCKET_COUNT, slices), np.int32)
        self.is_used = np.zeros((count, BUCKET_COUNT), np.int8)
        self.breakdowns = allocate_sparse_zeros(
            (count, BUCKET_COUNT, COMPONENT_COUNT + 1), np.float64
        )
        self.outage = allocate_sparse_zeros((count, -(-duration_ps // self.outage_ps), 6), np.int64)
        self.kept_rows: list[Int64Array] | None = [] if keep else None
        self.window: tuple[int, RequestAggregator] | None = None

    def add(self, rows: Int64Array) -> None:
        """Add finished requests to the statistics. Each row of `rows` describes one request.

        The columns are the `COLUMN_*` fields, followed by the request's latency split by cause.
        """
        if not len(rows):
            return
        if self.kept_rows is not None:
            self.kept_rows.append(rows.copy())
        if self.window is not None:
            since_ps, window = self.window
            shifted = rows.copy()
            shifted[:, [COLUMN_START_PS, COLUMN_FINISH_PS]] -= since_ps
            window.add(shifted)
        aggregate_requests(
            rows,
            self.duration_ps,
            self.slice_ps,
            self.outage_ps,
            self.deadlines_ps,
            self.outcomes,
            self.finished,
            self.latency,
            self.histogram,
            self.is_used,
            self.breakdowns,
            self.outage,
        )

    def build_records(
        self,
        completed: Sequence[int],
        goodput_bytes: Sequence[int],
        jitters: Sequence[tuple[int, int]] = (),
    ) -> dict[str, WorkloadRecord]:
        """Return the final request statistics of each workload, by workload name.

        Args:
            completed: For each workload, the requests that completed during the measured period.
            goodput_bytes: For each workload, the payload delivered during the measured period.
            jitters: For each workload, the sum of its jitter samples in picoseconds and their
                count.
        """
        buckets = -(-self.duration_ps // self.outage_ps)  # The period may have been ended early.
        if not jitters:
            jitters = [(0, 0)] * len(self.names)
        used = [np.flatnonzero(each) for each in self.is_used]
        return {
            name: WorkloadRecord(
                name,
                self.slice_ps,
                self.outage_ps,
                self.outcomes[i],
                self.finished[i],
                self.latency[i],
                used[i],
                _narrow(self.histogram[i, used[i]].T),
                _extrapolate_latency_breakdowns(self.breakdowns[i], used[i])[used[i]],
                self.outage[i, :buckets, :2],
                self.outage[i, :buckets, 2:5],
                int(completed[i]),
                int(goodput_bytes[i]),
                self._build_request_log(i),
                *jitters[i],
                latency_us_by_outage_bucket=self.outage[i, :buckets, 5],
            )
            for i, name in enumerate(self.names)
        }

    def _build_request_log(self, workload: int) -> RequestLog | None:
        if self.kept_rows is None:
            return None
        rows = np.concatenate([np.zeros((0, REQUEST_ROW_COLUMN_COUNT), np.int64), *self.kept_rows])
        rows = rows[rows[:, COLUMN_WORKLOAD_ID] == workload]
        rows = rows[np.argsort(rows[:, COLUMN_REQUEST_INDEX], kind="stable")]
        return RequestLog(
            rows[:, COLUMN_START_PS].copy(),
            rows[:, COLUMN_FINISH_PS].copy(),
            rows[:, COLUMN_OUTCOME].astype(np.int8),
            rows[:, COLUMN_BYTES].copy(),
            rows[:, COLUMN_ATTEMPT_COUNT].astype(np.int32),
            rows[:, FIRST_LATENCY_COMPONENT_COLUMN:],
        )


def _narrow(counts: npt.NDArray[np.int32]) -> npt.NDArray[np.integer]:
    """Return counts in the smallest signed type that holds them."""
    return counts.astype(np.min_scalar_type(-int(counts.max(initial=0)) - 1), order="C")


def _extrapolate_latency_breakdowns(sums_ps: Float64Array, used: Int64Array) -> Float64Array:
    """Estimate the latency by cause of all requests from the sample for which it was recorded.

    `sums_ps` has a row for each latency histogram bucket and a column for each cause. Its last
    column is the total latency of the requests outside the sample. That total is divided among the
    causes in the proportions of the sampled requests in nearby buckets. The array is changed in
    place, and returned without the last column. Only the `used` rows, which have requests, are
    read, because reading the others would make the kernel map their pages.
    """
    known_ps = sums_ps[:, :-1]
    unknown_ps = sums_ps[:, -1]
    buckets = used[unknown_ps[used] != 0]
    if not len(buckets):
        return known_ps
    sampled = used[known_ps[used].any(axis=1)]
    if len(sampled):
        neighbors = sampled.take(sampled.searchsorted(buckets) - [[0], [1]], mode="clip")
        nearest = np.abs(neighbors - buckets).min(axis=0)
        radii = np.maximum(BREAKDOWN_ESTIMATE_RADIUS_BUCKETS, nearest)
        first, end = sampled.searchsorted([buckets - radii, buckets + radii + 1])
        cumulative_ps = np.pad(known_ps[sampled].cumsum(axis=0), ((1, 0), (0, 0)))
        split_ps = cumulative_ps[end] - cumulative_ps[first]
        known_ps[buckets] += split_ps * (unknown_ps[buckets] / split_ps.sum(axis=1))[:, np.newaxis]
    else:
        known_ps[buckets, LatencyComponent.QUEUE_OTHER] = unknown_ps[buckets]
    unknown_ps[buckets] = 0
    return known_ps


@entry_point
@hot
def aggregate_requests(
    requests: Int64Array,
    duration_ps: int,
    slice_width_ps: int,
    outage_width_ps: int,
    deadlines_ps: Int64Array,
    outcomes: Int64Array,
    finished: Int64Array,
    latency: Int64Array,
    histogram: npt.NDArray[np.int32],
    is_used: npt.NDArray[np.int8],
    breakdowns: npt.NDArray[np.float64],
    outage: Int64Array,
) -> None:
    """Add each row of `requests` to the statistics arrays, which are updated in place.

    The first axis of each statistics array is the workload.

    Args:
        requests: One row per request, with the `COLUMN_*` fields and its latency split by cause.
        duration_ps: Only requests that started between 0 and this time count.
        slice_width_ps: The width of the time slices of the time series.
        outage_width_ps: The width of the time buckets of `outage`.
        deadlines_ps: The latency from which a response is late.
        outcomes: Request counts by time slice of the start and by outcome.
        finished: Successes, failures and bytes by time slice of the finish.
        latency: The latency sum (seconds, then remaining ps) and maximum (ps) of successful
            requests, by time slice of the start.
        histogram: Successful requests by latency bucket and by time slice of the start.
        is_used: Whether a latency bucket has a request.
        breakdowns: Latency sums (ps) by latency bucket and by cause. The last column is for
            requests without a breakdown.
        outage: For each time bucket, the requests that started in it, how many of those failed,
            how many are unfinished, the change in the number of stalled requests, how many got a
            late response, and the summed latency of the successes in microseconds.
    """
    for i in range(requests.shape[0]):
        workload = requests[i, COLUMN_WORKLOAD_ID]
        outcome = requests[i, COLUMN_OUTCOME]
        start_ps = requests[i, COLUMN_START_PS]
        finish_ps = requests[i, COLUMN_FINISH_PS]
        if start_ps < 0 or start_ps >= duration_ps:
            continue
        start_slice = start_ps // slice_width_ps
        outcomes[workload, start_slice, outcome] += (
            1  # `IN_FLIGHT_SENTINEL` selects the last column.
        )
        outage[workload, start_ps // outage_width_ps, 0] += 1
        if outcome > 0:
            outage[workload, start_ps // outage_width_ps, 1] += 1
        if outcome == IN_FLIGHT_SENTINEL:
            outage[workload, start_ps // outage_width_ps, 2] += 1
        elif finish_ps - start_ps >= STALLED_REQUEST_AGE_PS:
            outage[workload, start_ps // outage_width_ps, 3] += 1
            if finish_ps < duration_ps:
                outage[workload, finish_ps // outage_width_ps, 3] -= 1
        if outcome != IN_FLIGHT_SENTINEL and finish_ps < duration_ps:
            finish_slice = finish_ps // slice_width_ps
            finished[workload, finish_slice, 0 if outcome == 0 else 1] += 1
            finished[workload, finish_slice, 2] += requests[i, COLUMN_BYTES]
        if outcome != 0:
            continue
        latency_ps = finish_ps - start_ps
        if latency_ps >= deadlines_ps[workload]:
            outage[workload, start_ps // outage_width_ps, 4] += 1
        outage[workload, start_ps // outage_width_ps, 5] += latency_ps // PS_PER_US
        # The sum is kept as seconds and picoseconds, because one 64-bit integer could overflow.
        sum_ps = latency[workload, start_slice, 1] + latency_ps
        latency[workload, start_slice, 0] += sum_ps // PS_PER_S
        latency[workload, start_slice, 1] = sum_ps % PS_PER_S
        latency[workload, start_slice, 2] = max(latency[workload, start_slice, 2], latency_ps)
        bucket = get_bucket_index(latency_ps)
        histogram[workload, bucket, start_slice] += 1
        is_used[workload, bucket] = 1
        if requests[i, COLUMN_SKIPS_BREAKDOWN]:
            breakdowns[workload, bucket, COMPONENT_COUNT] += latency_ps
            continue
        for component in range(COMPONENT_COUNT):
            breakdowns[workload, bucket, component] += requests[
                i, FIRST_LATENCY_COMPONENT_COLUMN + component
            ]
