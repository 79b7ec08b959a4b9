"""Summarizes requests as arrivals over time, routes, sizes, latencies and errors."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from itertools import accumulate
from typing import Annotated, Any, NamedTuple

import numpy as np
from pydantic import Field

from netsim.core.arrays import Float64Array
from netsim.core.secrets import is_shared_segment
from netsim.importers.logs.columns import (
    TOO_MANY_REQUESTS,
    RequestColumns,
    get_timestamp_resolution_s,
)
from netsim.importers.logs.formats import LogFormat
from netsim.importers.logs.periods import (
    SECONDS_PER_HOUR,
    find_busiest_period,
    find_peak_rps,
)
from netsim.importers.logs.saturation import LoadLevel, split_into_levels
from netsim.importers.logs.table import AccessLog
from netsim.importers.logs.unlogged import Gaps
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.writing import distribution_to_data

#: The maximum number of time steps. Longer logs get longer steps.
MAX_REQUEST_COUNT_TIME_BUCKETS = 100_000
#: The percentiles that describe sizes, and the relative difference in size that does not matter.
SIZE_PERCENTILES = (10, 25, 50, 75, 90, 95, 99, 99.9)
SIZE_TOLERANCE = 0.05
#: Only this many routes are kept, those with the most requests.
MAX_REPORTED_ROUTES = 20
MAX_REPORTED_BACKENDS = 200
#: More unparsed lines than this, and than this share, may be a part of the load.
MAX_HARMLESS_UNPARSED_LINES, MAX_HARMLESS_UNPARSED_SHARE = 5, 0.02
#: A cold start is looked for in this first part of the requests. It lasts until the last one that
#: takes this multiple of the p99 of the remaining requests.
COLD_START_FRACTION, COLD_START_LATENCY_FACTOR = 0.2, 3.0
MIN_REQUESTS_TO_DETECT_COLD_START = 50
#: After this many normal requests, a slow one is a pause, such as for garbage collection.
MAX_REQUESTS_BEFORE_COLD_START = 10


class RequestGroup(NamedTuple):
    """A number of requests, and the response times of those that were served."""

    requests: int
    times_s: Any  # An array, which Pydantic has no schema for.


class RequestRates(NamedTuple):
    """The rates at which requests were sent or were due, in req/s.

    Attributes:
        sustained_rps: The rate in the busiest period, which is the load to simulate.
        period_s: The length of that period.
        mean_rps: The rate over the whole time.
        peak_rps: The highest rate over `PEAK_WINDOW_S`, as far as the times show it.
    """

    sustained_rps: float
    period_s: float
    mean_rps: float
    peak_rps: float


@dataclass(slots=True)
class Traffic:
    """The requests in an access log, a load test or a counter. Unknown values are None.

    Field aliases are the keys in a recording.

    Attributes:
        program: The program that wrote the file.
        requests: The number of requests.
        line_count: The number of log lines, or 0 for a summary or counter.
        unparsed_lines: The number of lines that did not match the format.
        errors: The number of failed requests.
        aborted: The number of requests that the client closed before the response.
        streams: The number of WebSocket connections.
        start_s: The Unix time at which `counts` starts, or 0 if it is unknown.
        step_s: The length of each step in `counts`.
        counts: The number of arrivals in each step.
        response_bytes: The mean response size.
        response_sizes: Their distribution as a scenario writes it, if they are known and vary.
        latency_s: The mean and percentiles of the response time.
        backend_latency_s: The same for the backend, which only older recordings have.
        low_load_latency_s: The same as `latency_s` for the quieter half of the requests.
        connections: The number of connections that were opened.
        is_client_side: Whether clients measured the times, so that they include the network.
        routes: The fraction of requests, size, latency and errors of each route.
        span_s: The time in which the requests arrived, if it is known more exactly than in steps.
        dropped: The requests that a load test was to send but did not, for lack of virtual users.
        dropped_counts: Their number in each step, if their times are known.
        rejected: The requests that a rate limit answered with status 429.
        busiest: The requests of the busiest period: all under "", and by the backend's name.
        levels: The rate and latency of a load test at each level of load.
        are_backends_hosts: Whether the names in `busiest` are requested hosts, not backends.
        ignored: The number of requests that the other fields leave out, by reason: `earlier` or
            `later` than the recording, or in a `cold_start`.
        hints: What the file does not contain, and how to log it.
        rate_caveat: Why the rate may not be that of the real load, if it may not.
        is_counted: Whether the log numbers its requests, so that missing ones would be noticed.
    """

    program: str
    requests: int
    line_count: Annotated[int, Field(alias="lines")] = 0
    unparsed_lines: Annotated[int, Field(alias="broken")] = 0
    errors: int = 0
    aborted: Annotated[int, Field(alias="left")] = 0
    streams: int = 0
    start_s: Annotated[float, Field(alias="start")] = 0.0
    step_s: Annotated[float, Field(alias="step")] = 1.0
    counts: list[int] = field(default_factory=list)
    response_bytes: Annotated[float | None, Field(alias="size")] = None
    response_sizes: Annotated[dict[str, Any] | None, Field(alias="sizes")] = None
    latency_s: Annotated[dict[str, float] | None, Field(alias="latency")] = None
    backend_latency_s: Annotated[dict[str, float] | None, Field(alias="backend")] = None
    low_load_latency_s: Annotated[dict[str, float] | None, Field(alias="quiet")] = None
    connections: int | None = None
    is_client_side: Annotated[bool, Field(alias="clients")] = False
    routes: dict[str, dict[str, Any]] = field(default_factory=dict)
    span_s: Annotated[float | None, Field(alias="span")] = None
    dropped: int = 0
    # A recording has its own period and levels, and keeps no names of backends.
    dropped_counts: Annotated[list[int], Field(exclude=True)] = field(default_factory=list)
    rejected: int = 0
    busiest: Annotated[dict[str, RequestGroup], Field(exclude=True)] = field(default_factory=dict)
    levels: Annotated[list[LoadLevel], Field(exclude=True)] = field(default_factory=list)
    are_backends_hosts: Annotated[bool, Field(exclude=True)] = False
    ignored: dict[str, int] = field(default_factory=dict)
    hints: list[str] = field(default_factory=list)
    rate_caveat: str = ""
    is_counted: Annotated[bool, Field(exclude=True)] = False

    @property
    def duration_s(self) -> float:
        """The time from the first arrival to the last."""
        return self.span_s or self.step_s * len(self.counts)

    @property
    def is_partly_read(self) -> bool:
        """Whether so many lines did not parse that the rate may be too low."""
        harmless = max(MAX_HARMLESS_UNPARSED_LINES, MAX_HARMLESS_UNPARSED_SHARE * self.line_count)
        return self.unparsed_lines > harmless

    @property
    def origin(self) -> str:
        """A phrase that names the source of the data, such as "in the log" or "in a load test"."""
        if self.is_client_side:
            return "in a load test"
        return "in the log" if self.line_count else "in Prometheus"

    def describe(self) -> str:
        """Return a one-line summary such as "1,200 requests, 3 failed"."""
        if not self.line_count:
            return f"{self.requests:,} requests, {self.errors:,} failed"
        rejected = f"{self.rejected:,} rejected with status 429, " if self.rejected else ""
        failed = f"{self.errors:,} failed, " if self.errors else ""
        return (
            f"{self.requests:,} requests, {rejected}{failed}{self.aborted:,} aborted, "
            f"{self.unparsed_lines:,} unparsed lines"
        )

    @property
    def offered_counts(self) -> Float64Array:
        """The arrivals in each step, including those that a load test dropped."""
        counts: Float64Array = np.array(self.counts, float)
        if self.dropped_counts:
            return np.asarray(counts + self.dropped_counts)
        return np.asarray(counts * (1 + self.dropped / max(1, self.requests)))

    def compute_rates(self) -> RequestRates:
        """Return the sustained, mean and peak rate. All are 0 without arrival times."""
        if not self.counts:
            return RequestRates(0.0, 0.0, 0.0, 0.0)
        counts = self.offered_counts
        # A long log that a recording has limited to its own period keeps all its counts.
        mean_rps = max(counts.sum(), self.requests + self.dropped) / self.duration_s
        peak_rps = max(mean_rps, find_peak_rps(counts, self.step_s))
        period = find_busiest_period(counts, self.step_s)
        if period is None:
            return RequestRates(float(mean_rps), self.duration_s, float(mean_rps), float(peak_rps))
        steady = counts[period.first : period.end]
        rps = float(steady.mean()) / self.step_s
        return RequestRates(rps, len(steady) * self.step_s, float(mean_rps), max(rps, peak_rps))

    def keep_only_arrivals(self, hint: str) -> Traffic:
        """Return a copy without the times, sizes and routes, which a filtered log distorts."""
        return replace(
            self,
            response_bytes=None,
            response_sizes=None,
            latency_s=None,
            low_load_latency_s=None,
            connections=None,
            routes={},
            busiest={},
            hints=[hint],
        )

    def count_arrivals_before(self, times: Any) -> Any:
        """Return the cumulative number of arrivals at each of the given Unix times."""
        edges = self.start_s + self.step_s * np.arange(len(self.counts) + 1)
        return np.interp(times, edges, np.concatenate([[0], np.cumsum(self.counts)]))


def summarize_log(log: AccessLog, period: tuple[float, float] | None = None) -> Traffic:
    """Compute an access log's request counts over time, response times, errors and URL routes.

    Only the requests that were served count toward response times and sizes.

    Args:
        log: The parsed log.
        period: The Unix times between which the swarm was recorded. Requests outside this period
            or in a cold start are ignored, except that a log of several hours keeps all its
            counts, so that its busiest hour can be found.
    """
    columns, ignored = _drop_unrepresentative_requests(log.columns, period)
    is_long = np.ptp(_drop_nan(log.columns.arrival_s)) > 2 * SECONDS_PER_HOUR if ignored else False
    plain = columns.is_served
    traffic = Traffic(
        log.log_format.program,
        len(columns.status),
        log.line_count,
        log.unparsed_lines,
        int((columns.status >= 500).sum()),
        int(columns.is_aborted.sum()),
        int(columns.is_websocket.sum()),
        response_bytes=_compute_mean(columns.size_bytes[plain]),
        response_sizes=describe_sizes(columns.size_bytes[plain]),
        latency_s=compute_mean_and_percentiles(columns.response_time_s[plain]),
        connections=int(columns.is_new_connection.sum()) if "nth" in log.log_format.units else None,
        is_client_side=log.log_format.program_info.get("seen_by") == "clients",
        dropped=len(log.dropped_s),
        rejected=int((columns.status == TOO_MANY_REQUESTS).sum()),
        are_backends_hosts=log.log_format.units.get("upstream") == "host",
        ignored=ignored,
        is_counted=not np.isnan(columns.serial).all(),
        hints=list_hints_for_missing_log_fields(log.log_format) + log.hints,
    )
    if traffic.is_partly_read:
        traffic.rate_caveat = (
            f"{log.unparsed_lines:,} of {log.line_count:,} log lines did not parse"
        )
    known = _drop_nan((log.columns if is_long else columns).arrival_s)
    if len(known):
        first = float(np.floor(known.min()))
        last = float(known.max())
        traffic.start_s = first
        traffic.step_s = float(max(1, np.ceil((last - first + 1) / MAX_REQUEST_COUNT_TIME_BUCKETS)))
        counts = np.bincount(((known - first) // traffic.step_s).astype(np.int64))
        traffic.counts = counts.tolist()
        steps = np.clip((log.dropped_s - first) // traffic.step_s, 0, len(counts) - 1)
        traffic.dropped_counts = np.bincount(steps.astype(int), minlength=len(counts)).tolist()
        if len(known) > 1 and get_timestamp_resolution_s(log.log_format) < 1:
            traffic.span_s = float(np.ptp(known)) * len(known) / (len(known) - 1) or None
        is_quiet = plain & _select_low_load_requests(columns.arrival_s, traffic)
        traffic.low_load_latency_s = compute_mean_and_percentiles(columns.response_time_s[is_quiet])
    traffic.routes = _summarize_url_routes(columns, log.routes, plain)
    traffic.busiest = _summarize_backends(_select_busiest(columns, traffic), log.backends)
    if traffic.is_client_side:
        traffic.levels = split_into_levels(columns)
    return _add_unlogged_requests(traffic, log.gaps) if log.gaps else traffic


def _add_unlogged_requests(logged: Traffic, gaps: list[Gaps]) -> Traffic:
    """Return the arrivals of all requests, from a log that has only some of them."""
    steps = len(logged.counts)
    missing = sum(each.count_by_step(logged.start_s, logged.step_s, steps) for each in gaps)
    totals = np.cumsum(np.array(logged.counts) + missing).round().astype(np.int64)
    share = sum(logged.counts) / totals[-1]
    traffic = logged.keep_only_arrivals(
        f"the log has only {share:.0%} of the requests that its counter shows, so the rate comes "
        "from the counter, and times, sizes and routes are not used: log all requests"
    )
    traffic.counts = np.diff(totals, prepend=0).tolist()
    traffic.requests = round(logged.requests / share)
    if any(each.has_several_counters for each in gaps):
        traffic.rate_caveat = "the log is filtered, and mixes the counters of several processes"
    return traffic


def _select_busiest(columns: RequestColumns, traffic: Traffic) -> RequestColumns:
    period = find_busiest_period(traffic.offered_counts, traffic.step_s) if traffic.counts else None
    if period is None:
        return columns
    steps = (columns.arrival_s - traffic.start_s) // traffic.step_s
    is_inside = (steps >= period.first) & (steps < period.end)
    return columns.select(is_inside) if is_inside.any() else columns


def _summarize_backends(columns: RequestColumns, names: list[str]) -> dict[str, RequestGroup]:
    times_s = np.where(columns.is_served, columns.response_time_s, np.nan)
    counts = np.bincount(columns.backend, minlength=len(names))
    groups = {"": RequestGroup(len(times_s), _drop_nan(times_s))}
    for index in np.argsort(-counts, kind="stable")[:MAX_REPORTED_BACKENDS]:
        is_own = columns.backend == index
        if names[index] and counts[index]:
            own_s = _drop_nan(times_s[is_own])
            groups[names[index]] = RequestGroup(int(counts[index]), own_s)
    return groups


def _drop_unrepresentative_requests(
    columns: RequestColumns, period: tuple[float, float] | None
) -> tuple[RequestColumns, dict[str, int]]:
    """Remove the logged requests outside `period`, and those of a slow cold start.

    `period` holds two Unix times. Nothing is removed if it is None or contains no request.

    Returns:
        The remaining requests, and the number removed by reason: "earlier", "later" or
        "cold_start".
    """
    arrival_s = columns.arrival_s
    # Requests are counted by the second, so the period is extended to whole seconds.
    begin, end = (np.floor(period[0]), np.ceil(period[1])) if period else (np.inf, np.inf)
    inside = np.flatnonzero((arrival_s >= begin) & (arrival_s < end))
    if not len(inside):
        return columns, {}
    inside = inside[np.argsort(arrival_s[inside], kind="stable")]
    times_s = np.nan_to_num(columns.response_time_s[inside] * ~columns.is_websocket[inside])
    head, tail = np.split(times_s, [int(COLD_START_FRACTION * len(inside))])
    slow = np.flatnonzero(head > COLD_START_LATENCY_FACTOR * (np.quantile(tail, 0.99) or np.inf))
    is_cold = (slow < MAX_REQUESTS_BEFORE_COLD_START).any()
    cold = int(slow[-1]) + 1 if is_cold and len(inside) >= MIN_REQUESTS_TO_DETECT_COLD_START else 0
    ignored = {
        "earlier": int((arrival_s < begin).sum()),
        "later": int((arrival_s >= end).sum()),
        "cold_start": cold,
    }
    return columns.select(inside[cold:]), {
        reason: count for reason, count in ignored.items() if count
    }


def _drop_nan(values: Any) -> Any:
    return values[~np.isnan(values)]


def _select_low_load_requests(arrival_s: Float64Array, traffic: Traffic) -> Any:
    """Return a mask for the half of the requests that fall into the steps with fewest arrivals."""
    steps = np.nan_to_num(arrival_s - traffic.start_s) // traffic.step_s
    counts = np.array(traffic.counts)[steps.astype(np.int64)]
    return (counts <= np.median(counts)) & ~np.isnan(arrival_s)


def _summarize_url_routes(
    columns: RequestColumns, names: list[str], plain: Any
) -> dict[str, dict[str, Any]]:
    values = redact_rare_url_segments(names, np.bincount(columns.route, minlength=len(names)))
    numbers = {name: k for k, name in enumerate(dict.fromkeys(values))}
    route = np.array([numbers[name] for name in values])[columns.route]
    counts = np.bincount(route, minlength=len(numbers))
    kept = list(numbers)
    routes = {}
    for k in np.argsort(-counts, kind="stable")[
        : min(MAX_REPORTED_ROUTES, np.count_nonzero(counts))
    ]:
        mine = route == k
        routes[kept[k]] = {
            "share": round(float(counts[k] / counts.sum()), 5),
            "size": _compute_mean(columns.size_bytes[mine & plain]),
            "latency": compute_mean_and_percentiles(columns.response_time_s[mine & plain]),
            "errors": int((columns.status[mine] >= 500).sum()),
        }
    return routes


def redact_rare_url_segments(names: list[str], counts: Any) -> list[str]:
    """Replace rarely requested URL path segments with `*`, as they can be user names or secrets.

    `names` holds the URL paths, and `counts` is an array with the number of requests for each.
    """
    total = counts.sum()
    parts = [name.split("/") for name in names]
    for place in range(1, max(map(len, parts), default=0)):
        seen: Counter[tuple[str, ...]] = Counter()
        for item, count in zip(parts, counts.tolist(), strict=True):
            if place < len(item):
                seen[tuple(item[: place + 1])] += count
        for item in parts:
            path = tuple(item[: place + 1])
            if place < len(item) and path[-1] and not is_shared_segment(path, seen[path], total):
                item[place] = "*"
    return ["/".join(item) for item in parts]


def list_hints_for_missing_log_fields(log_format: LogFormat) -> list[str]:
    """Return hints for the user about useful data that an access log format does not record.

    Where possible, a hint names the field to add to the server's log configuration.
    """
    on = log_format.program_info.get("switch_on") or {}
    units = log_format.units
    stamp = log_format.program_info["stamp"]
    missing = []
    if not get_timestamp_resolution_s(log_format) < 1 or (stamp == "end" and "total" not in units):
        missing.append(("arrival", "exact arrival times"))
    if "total" not in units:
        missing.append(("total", "response times"))
    if "left" in on:
        missing.append(("left", "record of aborted requests"))
    values = [f"the log has no {what}: add {on[key]}" for key, what in missing if key in on]
    values += [
        f"the file does not show {what}" for what in log_format.program_info.get("unknown", ())
    ]
    if units.get("at") == "haproxy":
        values.append("the timestamps have no time zone and are read as UTC")
    return values


def describe_sizes(sizes_bytes: Any) -> dict[str, Any] | None:
    """Return the distribution of some sizes as scenario data, or None if they hardly vary.

    The mean decides the load on the links. If percentiles would miss it, the result is lognormal.
    """
    sizes = _drop_nan(sizes_bytes)
    if not len(sizes) or sizes.std() <= SIZE_TOLERANCE * sizes.mean() or sizes.mean() < 1:
        return None
    names = "min", *(f"p{each}" for each in SIZE_PERCENTILES), "max"
    cuts = np.percentile(sizes, (0, *SIZE_PERCENTILES, 100)).round().astype(int).tolist()
    rising = accumulate(cuts, lambda below, size: max(size, below + 1))
    fit = Distribution.from_percentiles(dict(zip(names, rising, strict=True)))
    if abs(fit.mean / sizes.mean() - 1) > SIZE_TOLERANCE:
        cv = min(100, round(float(sizes.std() / sizes.mean()), 2))
        fit = Distribution("lognormal", round(sizes.mean()), cv)
    return dict(distribution_to_data(replace(fit, is_size=True)))


def compute_mean_and_percentiles(values: Any) -> dict[str, float] | None:
    """Return the mean, p50, p90 and p99 of an array, ignoring NaN values.

    Returns None if the array has no other values.
    """
    values = _drop_nan(values)
    if not len(values):
        return None
    figures = map(round_figure, (values.mean(), *np.quantile(values, (0.5, 0.9, 0.99))))
    return dict(zip(("mean", "p50", "p90", "p99"), figures, strict=True))


def _compute_mean(values: Any) -> float | None:
    values = _drop_nan(values)
    return round_figure(values.mean()) if len(values) else None


def round_figure(value: float) -> float:
    """Round a measured value to four significant digits."""
    return float(f"{value:.4g}")
