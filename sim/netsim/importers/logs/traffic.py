"""Summarizes requests as arrivals over time, routes, sizes, latencies and errors."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from itertools import accumulate
from typing import Annotated, Any

import numpy as np
from pydantic import Field, TypeAdapter

from netsim.importers.logs.columns import RequestColumns, get_timestamp_resolution_s
from netsim.importers.logs.formats import LogFormat
from netsim.importers.logs.reader import AccessLog
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.writing import distribution_to_data

SECONDS_PER_HOUR = 3600.0
#: The maximum number of time steps. Longer logs get longer steps.
MAX_REQUEST_COUNT_TIME_BUCKETS = 100_000
#: The percentiles that describe sizes, and the relative difference in size that does not matter.
SIZE_PERCENTILES = (10, 25, 50, 75, 90, 95, 99, 99.9)
SIZE_TOLERANCE = 0.05
#: Only this many routes are kept, those with the most requests.
MAX_REPORTED_ROUTES = 20
#: A path segment with fewer requests is replaced by `*`.
MIN_REQUESTS_TO_KEEP_URL_SEGMENT = 5
#: A cold start is looked for in this first part of the requests. It lasts until the last one that
#: takes this many times as long as the p99 of the remaining requests.
COLD_START_FRACTION, COLD_START_LATENCY_FACTOR = 0.2, 3.0
MIN_REQUESTS_TO_DETECT_COLD_START = 50
#: After this many normal requests, a slow one is a pause, such as for garbage collection.
MAX_REQUESTS_BEFORE_COLD_START = 10
#: The steady part of a load test has at least this many steps and this fraction of all steps. Its
#: requests exceed the test's average by this many standard deviations.
MIN_PLATEAU_STEPS, MIN_PLATEAU_FRACTION, MIN_PLATEAU_Z_SCORE = 5, 0.1, 4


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
        backend_latency_s: The same for the time spent in the backend.
        low_load_latency_s: The same as `latency_s` for the quieter half of the requests.
        connections: The number of connections that were opened.
        is_client_side: Whether clients measured the times, so that they include the network.
        routes: The fraction of requests, size, latency and errors of each route.
        span_s: The time in which the requests arrived, if it is known more exactly than in steps.
        dropped: The requests that a load test was to send but did not, for lack of virtual users.
        is_saturated: Whether a load test's users spent most of their time queueing.
        ignored: The number of requests that the other fields leave out, by reason: `earlier` or
            `later` than the recording, or in a `cold_start`.
        hints: What the file does not contain, and how to log it.
        rate_caveat: Why the rate may not be that of a load test's steady part, if it may not.
    """

    program: str
    requests: int
    line_count: Annotated[int, Field(alias="lines")]
    unparsed_lines: Annotated[int, Field(alias="broken")]
    errors: int
    aborted: Annotated[int, Field(alias="left")]
    streams: int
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
    is_saturated: Annotated[bool, Field(alias="saturated")] = False
    ignored: dict[str, int] = field(default_factory=dict)
    hints: list[str] = field(default_factory=list)
    rate_caveat: str = ""

    @property
    def duration_s(self) -> float:
        """The time from the first arrival to the last."""
        return self.span_s or self.step_s * len(self.counts)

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
        return (
            f"{self.requests:,} requests, {self.aborted:,} aborted, "
            f"{self.unparsed_lines:,} unparsed lines"
        )

    def find_peak_request_rate(self) -> tuple[float, str]:
        """Return the request rate of the busiest hour in req/s, and a phrase naming that hour.

        For a short log, the rate is the average over the whole log, including dropped requests.
        The ramps and pauses at both ends of a load test are left out.
        """
        steady = _trim_ramps(self.counts) if self.is_client_side and not self.dropped else None
        if steady:
            steady_s = len(steady) * self.step_s
            return sum(steady) / steady_s, f"its steady {steady_s:.0f} s"
        if self.duration_s < 2 * SECONDS_PER_HOUR:
            return (
                (self.requests + self.dropped) / self.duration_s if self.counts else 0.0,
                f"{self.duration_s:.0f} s",
            )
        steps = max(1, round(SECONDS_PER_HOUR / self.step_s))
        total = np.concatenate([[0], np.cumsum(self.counts)])
        return float((total[steps:] - total[:-steps]).max()) / (
            steps * self.step_s
        ), "the busiest hour"

    def count_arrivals_before(self, times: Any) -> Any:
        """Return the cumulative number of arrivals at each of the given Unix times."""
        edges = self.start_s + self.step_s * np.arange(len(self.counts) + 1)
        return np.interp(times, edges, np.concatenate([[0], np.cumsum(self.counts)]))

    def to_dict(self) -> dict[str, Any]:
        """Return the summary as plain data, with the JSON keys that `netsim record` writes."""
        return dict(TypeAdapter(Traffic).dump_python(self, by_alias=True))


def _trim_ramps(counts: list[int]) -> list[int] | None:
    """Return the steps from the first to the last at the highest sustained rate.

    The result is None unless their rate is clearly above that of all steps.
    """
    width = max(MIN_PLATEAU_STEPS, round(MIN_PLATEAU_FRACTION * len(counts)))
    if len(counts) < 2 * width:
        return None
    sums = np.convolve(counts, np.ones(width), "valid")
    # The highest of many Poisson counts lies about two standard deviations above their mean.
    high = np.flatnonzero(sums >= sums.max() - 2 * np.sqrt(sums.max()))
    steady = counts[high[0] : high[-1] + width]
    expected = len(steady) * np.mean(counts)
    return steady if sum(steady) > expected + MIN_PLATEAU_Z_SCORE * np.sqrt(expected) else None


def summarize_log(log: AccessLog, period: tuple[float, float] | None = None) -> Traffic:
    """Compute an access log's request counts over time, response times, errors and URL routes.

    WebSockets and requests that the client aborted do not count toward response times and sizes.

    Args:
        log: The parsed log.
        period: The Unix times between which the swarm was recorded. Requests outside this period
            or in a cold start are ignored, except that a log of several hours keeps all its
            counts, so that its busiest hour can be found.
    """
    columns, ignored = _drop_unrepresentative_requests(log.columns, period)
    is_long = np.ptp(_drop_nan(log.columns.arrival_s)) > 2 * SECONDS_PER_HOUR if ignored else False
    plain = ~columns.is_websocket & ~columns.is_aborted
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
        backend_latency_s=compute_mean_and_percentiles(columns.backend_time_s[plain]),
        connections=int(columns.is_new_connection.sum()) if "nth" in log.log_format.units else None,
        is_client_side=log.log_format.program_info.get("seen_by") == "clients",
        ignored=ignored,
        hints=list_hints_for_missing_log_fields(log.log_format),
    )
    known = _drop_nan((log.columns if is_long else columns).arrival_s)
    if len(known):
        first = float(np.floor(known.min()))
        last = float(known.max())
        traffic.start_s = first
        traffic.step_s = float(max(1, np.ceil((last - first + 1) / MAX_REQUEST_COUNT_TIME_BUCKETS)))
        counts = np.bincount(((known - first) // traffic.step_s).astype(np.int64))
        traffic.counts = counts.tolist()
        if len(known) > 1 and get_timestamp_resolution_s(log.log_format) < 1:
            traffic.span_s = float(np.ptp(known)) * len(known) / (len(known) - 1) or None
        traffic.low_load_latency_s = compute_mean_and_percentiles(
            columns.response_time_s[
                plain & _select_low_load_requests(columns.arrival_s, first, traffic.step_s, counts)
            ]
        )
    traffic.routes = _summarize_url_routes(columns, log.routes, plain)
    return traffic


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
    kept = (getattr(columns, name)[inside[cold:]] for name in RequestColumns.__slots__)
    return RequestColumns(*kept), {reason: count for reason, count in ignored.items() if count}


def _drop_nan(values: Any) -> Any:
    return values[~np.isnan(values)]


def _select_low_load_requests(arrival: Any, first: float, step: float, counts: Any) -> Any:
    """Return a boolean mask that selects the requests that arrived while the load was low.

    These are the half of all requests that fall into the time steps with the fewest arrivals.

    Args:
        arrival: The arrival time of each request as Unix time, or NaN if it is unknown.
        first: The Unix time at which the first time step starts.
        step: The length of a time step in seconds.
        counts: The number of arrivals in each time step.
    """
    step_counts = counts[
        ((np.where(np.isnan(arrival), first, arrival) - first) // step).astype(np.int64)
    ]
    return (step_counts <= np.median(step_counts)) & ~np.isnan(arrival)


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
    parts = [name.split("/") for name in names]
    for place in range(1, max(map(len, parts), default=0)):
        seen: Counter[tuple[str, ...]] = Counter()
        for item, count in zip(parts, counts.tolist(), strict=True):
            if place < len(item):
                seen[tuple(item[: place + 1])] += count
        for item in parts:
            if (
                place < len(item)
                and item[place]
                and seen[tuple(item[: place + 1])] < MIN_REQUESTS_TO_KEEP_URL_SEGMENT
            ):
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
    if "total" not in units and not log_format.program_info.get("works"):
        missing.append(("total", "response times"))
    if (
        "backend" not in units
        and "connect" not in units
        and "total" in units
        and not log_format.program_info.get("works")
    ):
        missing.append(("backend", "backend response times"))
    if "left" in on:
        missing.append(("left", "record of aborted requests"))
    values = [f"the log has no {what}: add {on[key]}" for key, what in missing if key in on]
    values += [
        f"the file does not show {what}" for what in log_format.program_info.get("unknown", ())
    ]
    if units.get("at") == "haproxy":
        values.append("the timestamps have no time zone and are read as UTC")
    if (
        {"backend", "total"} & set(units)
        and "queue" not in units
        and "seen_by" not in log_format.program_info
    ):
        values.append("backend times include queueing: use quiet periods, or HAProxy's %Tw")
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
    cuts = np.quantile(values, (0.5, 0.9, 0.99))
    return {
        name: float(f"{value:.4g}")
        for name, value in zip(("mean", "p50", "p90", "p99"), (values.mean(), *cuts), strict=True)
    }


def _compute_mean(values: Any) -> float | None:
    values = _drop_nan(values)
    return float(f"{values.mean():.4g}") if len(values) else None
