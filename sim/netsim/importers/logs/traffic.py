"""Summarizes requests as arrivals over time, routes, sizes, latencies and errors."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Annotated, Any

import numpy as np
from pydantic import Field, TypeAdapter

from netsim.importers.logs.columns import Columns, resolution
from netsim.importers.logs.formats import Format
from netsim.importers.logs.reader import Log

HOUR = 3600.0
#: The maximum number of time steps. Longer logs get longer steps.
MAX_STEPS = 100_000
#: Only this many routes are kept, those with the most requests.
TOLD = 20
#: A path segment with fewer requests is replaced by `*`.
FEW = 5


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
        latency_s: The mean and percentiles of the response time.
        backend_latency_s: The same for the time spent in the backend.
        low_load_latency_s: The same as `latency_s` for the quieter half of the requests.
        connections: The number of connections that were opened.
        is_client_side: Whether clients measured the times, so that they include the network.
        routes: The fraction of requests, size, latency and errors of each route.
        hints: What the file does not contain, and how to log it.
    """

    program: str
    requests: int
    lines: Annotated[int, Field(alias="lines")]
    broken: Annotated[int, Field(alias="broken")]
    errors: int
    left: Annotated[int, Field(alias="left")]
    streams: int
    start: Annotated[float, Field(alias="start")] = 0.0
    step: Annotated[float, Field(alias="step")] = 1.0
    counts: list[int] = field(default_factory=list)
    size: Annotated[float | None, Field(alias="size")] = None
    latency: Annotated[dict[str, float] | None, Field(alias="latency")] = None
    backend: Annotated[dict[str, float] | None, Field(alias="backend")] = None
    quiet: Annotated[dict[str, float] | None, Field(alias="quiet")] = None
    connections: int | None = None
    clients: Annotated[bool, Field(alias="clients")] = False
    routes: dict[str, dict[str, Any]] = field(default_factory=dict)
    hints: list[str] = field(default_factory=list)

    @property
    def seconds(self) -> float:
        """The time from the first arrival to the last."""
        return self.step * len(self.counts)

    @property
    def origin(self) -> str:
        """Where the requests were counted, as a phrase for a comment."""
        return "in a load test" if self.clients else "in the log" if self.lines else "in Prometheus"

    def summary(self) -> str:
        """Describe the number of requests in one line."""
        if not self.lines:
            return f"{self.requests:,} requests, {self.errors:,} failed"
        return f"{self.requests:,} requests, {self.left:,} aborted, {self.broken:,} unparsed lines"

    def busiest(self) -> tuple[float, str]:
        """Return the req/s of the busiest hour, or of all of a short log, and name that period."""
        if self.seconds < 2 * HOUR:
            return self.requests / self.seconds if self.counts else 0.0, f"{self.seconds:.0f} s"
        steps = max(1, round(HOUR / self.step))
        total = np.concatenate([[0], np.cumsum(self.counts)])
        return float((total[steps:] - total[:-steps]).max()) / (
            steps * self.step
        ), "the busiest hour"

    def before(self, times: Any) -> Any:
        """Return the cumulative number of arrivals at each of the given Unix times."""
        edges = self.start + self.step * np.arange(len(self.counts) + 1)
        return np.interp(times, edges, np.concatenate([[0], np.cumsum(self.counts)]))

    def covers(self, begin: float, end: float) -> bool:
        """Return whether the log spans a period. It may end early, since servers buffer logs."""
        return (
            bool(self.counts) and self.start <= begin + 5 and self.start + self.seconds >= end - 15
        )

    def to_dict(self) -> dict[str, Any]:
        """Return the fields under their keys in a recording."""
        return dict(TypeAdapter(Traffic).dump_python(self, by_alias=True))


def traffic_of(log: Log) -> Traffic:
    """Summarize a parsed access log."""
    columns = log.columns
    plain = ~columns.stream & ~columns.left
    traffic = Traffic(
        log.form.program,
        len(columns.status),
        log.lines,
        log.broken,
        int((columns.status >= 500).sum()),
        int(columns.left.sum()),
        int(columns.stream.sum()),
        size=_mean(columns.size[plain]),
        latency=quantiles(columns.total[plain]),
        backend=quantiles(columns.backend[plain]),
        connections=int(columns.opened.sum()) if "nth" in log.form.units else None,
        clients=log.form.facts.get("seen_by") == "clients",
        hints=hints(log.form),
    )
    known = columns.arrival[~np.isnan(columns.arrival)]
    if len(known):
        first, last = float(np.floor(known.min())), float(known.max())
        traffic.start, traffic.step = first, float(max(1, np.ceil((last - first + 1) / MAX_STEPS)))
        counts = np.bincount(((known - first) // traffic.step).astype(np.int64))
        traffic.counts = counts.tolist()
        traffic.quiet = quantiles(
            columns.total[plain & _in_quiet(columns.arrival, first, traffic.step, counts)]
        )
    traffic.routes = _routes(columns, log.routes, plain)
    return traffic


def _in_quiet(arrival: Any, first: float, step: float, counts: Any) -> Any:
    """Return a mask of the half of the requests that arrived in the quietest steps."""
    beside = counts[
        ((np.where(np.isnan(arrival), first, arrival) - first) // step).astype(np.int64)
    ]
    return (beside <= np.median(beside)) & ~np.isnan(arrival)


def _routes(columns: Columns, names: list[str], plain: Any) -> dict[str, dict[str, Any]]:
    told = without_rare_parts(names, np.bincount(columns.route, minlength=len(names)))
    numbers = {name: k for k, name in enumerate(dict.fromkeys(told))}
    route = np.array([numbers[name] for name in told])[columns.route]
    counts, kept = np.bincount(route, minlength=len(numbers)), list(numbers)
    routes = {}
    for k in np.argsort(-counts, kind="stable")[:TOLD]:
        mine = route == k
        routes[kept[k]] = {
            "share": round(float(counts[k] / counts.sum()), 5),
            "size": _mean(columns.size[mine & plain]),
            "latency": quantiles(columns.total[mine & plain]),
            "errors": int((columns.status[mine] >= 500).sum()),
        }
    return routes


def without_rare_parts(names: list[str], counts: Any) -> list[str]:
    """Replace rare path segments with `*`, because they can be names or keys."""
    parts = [name.split("/") for name in names]
    for place in range(1, max(map(len, parts), default=0)):
        seen: Counter[tuple[str, ...]] = Counter()
        for one, count in zip(parts, counts.tolist(), strict=True):
            if place < len(one):
                seen[tuple(one[: place + 1])] += count
        for one in parts:
            if place < len(one) and one[place] and seen[tuple(one[: place + 1])] < FEW:
                one[place] = "*"
    return ["/".join(one) for one in parts]


def hints(form: Format) -> list[str]:
    """List what a log format lacks, each with the field to add."""
    on, units, stamp = form.facts.get("switch_on") or {}, form.units, form.facts["stamp"]
    missing = []
    if not resolution(form) < 1 or (stamp == "end" and "total" not in units):
        missing.append(("arrival", "exact arrival times"))
    if "total" not in units and not form.facts.get("works"):
        missing.append(("total", "response times"))
    if (
        "backend" not in units
        and "connect" not in units
        and "total" in units
        and not form.facts.get("works")
    ):
        missing.append(("backend", "backend response times"))
    if "left" in on:
        missing.append(("left", "record of aborted requests"))
    told = [f"the log has no {what}: add {on[key]}" for key, what in missing if key in on]
    told += [f"the file does not show {what}" for what in form.facts.get("unknown", ())]
    if units.get("at") == "haproxy":
        told.append("the timestamps have no time zone and are read as UTC")
    if {"backend", "total"} & set(units) and "queue" not in units and "seen_by" not in form.facts:
        told.append("backend times include queueing: use quiet periods, or HAProxy's %Tw")
    return told


def quantiles(values: Any) -> dict[str, float] | None:
    """Return the mean, p50, p90 and p99 of the values that are not NaN, or None."""
    values = values[~np.isnan(values)]
    if not len(values):
        return None
    cuts = np.quantile(values, (0.5, 0.9, 0.99))
    return {
        name: float(f"{value:.4g}")
        for name, value in zip(("mean", "p50", "p90", "p99"), (values.mean(), *cuts), strict=True)
    }


def _mean(values: Any) -> float | None:
    values = values[~np.isnan(values)]
    return float(f"{values.mean():.4g}") if len(values) else None
