"""Formats the time series of a result as OpenMetrics text with timestamps."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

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
#: Prometheus stores times in milliseconds, and drops further samples within the same one.
_MS_PER_S = 1000


def format_openmetrics(result: ResultData, start_unix_s: int) -> str:
    """Return the text of `metrics.txt`: a gauge for each column of the time series.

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
        rows = {(row.workload, round(row.t_s * _MS_PER_S)): row for row in self.result.series}
        for column, (name, description) in _METRIC_BY_COLUMN.items():
            family = GaugeMetricFamily(name, description, labels=("scenario", "workload"))
            for (workload, time_ms), row in sorted(rows.items()):
                # Tools for the older Prometheus format accept only integers.
                t_s = time_ms / _MS_PER_S if time_ms % _MS_PER_S else time_ms // _MS_PER_S
                if (value := getattr(row, column)) is not None:
                    labels = self.result.scenario.name, workload
                    family.add_metric(labels, value, self.start_unix_s + t_s)
            yield family
