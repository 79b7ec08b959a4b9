"""Formats the time series of a result as OpenMetrics text with timestamps."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from statistics import fmean

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.openmetrics.exposition import generate_latest

from netsim.results.result import ResultData

#: The metric name and description of each column of `timeseries.csv`.
_METRIC_BY_COLUMN = {
    "started_per_s": ("netsim_started_requests_per_second", "Requests that were started."),
    "completed_per_s": ("netsim_completed_requests_per_second", "Requests that succeeded."),
    "failed_per_s": ("netsim_failed_requests_per_second", "Requests that failed."),
    "p50_s": ("netsim_latency_p50_seconds", "Median latency of the requests that succeeded."),
    "p99_s": ("netsim_latency_p99_seconds", "p99 latency of the requests that succeeded."),
}


def format_openmetrics(result: ResultData, start_unix_s: int) -> str:
    """Return the text of `metrics.txt`: a gauge for each column of the time series.

    `promtool check metrics` accepts only integer timestamps, so time slices that start in the same
    second are merged into one sample, with their mean rate and their highest latency.

    `start_unix_s` is the Unix time that stands for the start of the measured period.
    """
    text: bytes = generate_latest(_SeriesCollector(result, start_unix_s))  # type: ignore[no-untyped-call]
    return text.decode()


@dataclass(frozen=True, slots=True)
class _SeriesCollector:
    """Presents a result's time series to the Prometheus client library."""

    result: ResultData
    start_unix_s: int

    def collect(self) -> Iterator[GaugeMetricFamily]:
        """Yield each metric, with all samples of one series before those of the next."""
        for column, (name, description) in _METRIC_BY_COLUMN.items():
            values = defaultdict(list)
            for row in self.result.series:
                if (value := getattr(row, column)) is not None:
                    values[row.workload, int(row.t_s)].append(value)
            family = GaugeMetricFamily(name, description, labels=("scenario", "workload"))
            for (workload, t_s), merged in sorted(values.items()):
                value = fmean(merged) if column.endswith("_per_s") else max(merged)
                labels = self.result.scenario.name, workload
                family.add_metric(labels, value, self.start_unix_s + t_s)
            yield family
