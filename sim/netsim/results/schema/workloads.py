"""The `workloads` section: the metrics that clients observe."""

from __future__ import annotations

from typing import Annotated, Any, Self

from pydantic import Field, model_validator

from netsim.core.metrics import LATENCY_STATISTICS, METRICS
from netsim.core.stats.intervals import Estimate, RoundedFloat, estimate_mean
from netsim.results.schema.base import ResultModel, SamplesByMetric, require_keys


class LatencyHistogram(ResultModel):
    """The completed requests of all runs by latency. Empty bins are left out."""

    low_s: list[RoundedFloat] = []
    """The lower edge of each bin."""
    high_s: list[RoundedFloat] = []
    """The upper edge of each bin."""
    counts: list[int] = []
    """The number of requests in each bin."""

    @model_validator(mode="after")
    def _check_lengths(self) -> Self:
        if not len(self.low_s) == len(self.high_s) == len(self.counts):
            raise ValueError("low_s, high_s and counts must have the same length")
        return self


class ErrorsOverTime(ResultModel):
    """The failed requests of all runs, by the time slice in which they started."""

    slice_s: float = 0.0
    """The length of a time slice."""
    counts: dict[str, list[int]] = {}
    """The number of failures in each slice, for each error that occurred."""

    @model_validator(mode="after")
    def _check_lengths(self) -> Self:
        if len({len(column) for column in self.counts.values()}) > 1:
            raise ValueError("all lists in counts must have the same length")
        return self


class ValueRange(ResultModel):
    """The values that a metric takes across the uncertainty of the network stages' costs."""

    low: RoundedFloat
    """The lower end."""
    high: RoundedFloat
    """The upper end."""


def _list_latency_statistics(schema: dict[str, Any]) -> None:
    """Add the latency statistics, such as `p99`, to a JSON Schema as optional properties.

    They are optional so that older result files still load.
    """
    schema["properties"] = dict.fromkeys(LATENCY_STATISTICS, schema["additionalProperties"])


class WorkloadMetrics(ResultModel):
    """The metrics of one workload or route, over all runs."""

    offered_per_s: Estimate
    """The rate at which requests were started."""
    throughput_per_s: Estimate
    """The rate at which requests completed successfully."""
    goodput_bps: Estimate
    """The payload delivered per second, without headers and retransmissions."""
    sent: int
    """The number of requests started in the measured period, summed over all runs."""
    completed: int
    """The number of sent requests that succeeded."""
    failed: int
    """The number of sent requests that failed after all retries."""
    errors: dict[str, int]
    """The number of failed requests by error, such as `timeout` or `refused`."""
    error_rate: Estimate
    """The fraction of the requests that failed or never finished, from 0 to 1."""
    latency_s: Annotated[dict[str, Estimate], require_keys("mean", "p50", "p99")] = Field(
        json_schema_extra=_list_latency_statistics
    )
    """The mean, percentiles and maximum of the latency of successful requests. Requests that
    never finished count in the percentiles and the maximum, with the time that they had waited."""
    outage_s: Estimate
    """The total time during which more than 1% of the requests failed."""
    jitter_s: Estimate | None = None
    """Datagrams only: the mean latency difference between consecutive datagrams of a socket."""
    transfer_time_s: Estimate | None = None
    """Bulk transfers only: the time until the last flow finished."""
    speed_bps: Estimate | None = None
    """Bulk transfers only: the goodput while the transfer was in progress."""
    attribution: dict[str, dict[str, Estimate]] = {}
    """For p50 and p99: the seconds spent in each stage. `queue:KIND` is time spent waiting."""
    latency_range_s: dict[str, ValueRange] = {}
    """For p50 and p99: the latency with a faster or slower network stack."""
    throughput_range_per_s: ValueRange | None = None
    """The throughput with a slower or faster network stack. Null for routes."""
    goodput_range_bps: ValueRange | None = None
    """The goodput with a slower or faster network stack. Null for routes."""
    latency_histogram: LatencyHistogram = Field(default_factory=LatencyHistogram)
    """The latency distribution."""
    errors_over_time: ErrorsOverTime = Field(default_factory=ErrorsOverTime)
    """When requests failed, and with which error."""
    routes: dict[str, WorkloadMetrics] = {}
    """The same metrics for each route, if the target service has routes."""
    samples: SamplesByMetric = Field(default_factory=dict, exclude=True)
    """The unrounded value of each run by metric path. Empty in a result loaded from a file."""

    def get_estimates(self) -> dict[str, Estimate]:
        """Return the estimates by path, such as `error_rate` or `latency_s.p99`.

        A metric without a dedicated field is the mean of its samples.
        """
        scalars = {name: value for name, value in self if isinstance(value, Estimate)}
        for metric in METRICS["workload"].values():
            if metric.path in self.samples and not hasattr(self, metric.path):
                scalars[metric.path] = estimate_mean(self.samples[metric.path]).clip(0)
        return scalars | {f"latency_s.{name}": value for name, value in self.latency_s.items()}
