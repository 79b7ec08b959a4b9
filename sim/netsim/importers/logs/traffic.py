"""What a log or a test says of the load, in few numbers: arrivals over time, routes with sizes and latencies, errors, and what it cannot tell."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

import numpy as np

from netsim.importers.logs.columns import Columns, resolution
from netsim.importers.logs.formats import Format
from netsim.importers.logs.reader import Log

HOUR = 3600.0
#: Counts over time that are kept at most; longer logs have longer steps (count).
MAX_STEPS = 100_000
#: Routes that are told, those with most requests (count).
TOLD = 20
#: A part of a path that fewer requests have is not told (count).
FEW = 5


@dataclass(slots=True)
class Traffic:
    """Requests of a log. ``counts``: arrivals in steps of ``step`` seconds from ``start`` on (s since 1970); times in seconds, sizes in
    bytes, null where the log does not tell. ``left``: clients that gave up; ``hints``: what it cannot tell, and what to switch on; ``quiet``:
    latency in the steps with fewer arrivals, which have half of all requests; ``connections``: how many were opened for them; ``clients``: times
    were seen by clients and not at the entrance, so they hold the way to the swarm. Where ``start`` is 0, it is not known when requests came."""

    program: str
    requests: int
    lines: int
    broken: int
    errors: int
    left: int
    streams: int
    start: float = 0.0
    step: float = 1.0
    counts: list[int] = field(default_factory=list)
    size: float | None = None
    latency: dict[str, float] | None = None
    backend: dict[str, float] | None = None
    quiet: dict[str, float] | None = None
    connections: int | None = None
    clients: bool = False
    routes: dict[str, dict[str, Any]] = field(default_factory=dict)
    hints: list[str] = field(default_factory=list)

    @property
    def seconds(self) -> float:
        """From the first arrival to the last."""
        return self.step * len(self.counts)

    @property
    def origin(self) -> str:
        """Where they were counted, in words."""
        return "of a test" if self.clients else "in the log" if self.lines else "of a counter"

    def summary(self) -> str:
        """How many there are, in words."""
        if not self.lines:
            return f"{self.requests:,} requests, {self.errors:,} failed"
        return f"{self.requests:,} requests, {self.left:,} given up, {self.broken:,} broken lines"

    def busiest(self) -> tuple[float, str]:
        """Requests per second of the busiest hour, or of all of a shorter log; and in words which it was."""
        if self.seconds < 2 * HOUR:
            return self.requests / self.seconds if self.counts else 0.0, f"{self.seconds:.0f} s"
        steps = max(1, round(HOUR / self.step))
        total = np.concatenate([[0], np.cumsum(self.counts)])
        return float((total[steps:] - total[:-steps]).max()) / (
            steps * self.step
        ), "the busiest hour"

    def before(self, times: Any) -> Any:
        """How many requests had arrived by some times (s since 1970)."""
        edges = self.start + self.step * np.arange(len(self.counts) + 1)
        return np.interp(times, edges, np.concatenate([[0], np.cumsum(self.counts)]))

    def covers(self, begin: float, end: float) -> bool:
        """Whether it was written all the time between; a few seconds may be missing, since some programs write late."""
        return (
            bool(self.counts) and self.start <= begin + 5 and self.start + self.seconds >= end - 15
        )

    def to_dict(self) -> dict[str, Any]:
        """As plain data."""
        return asdict(self)

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Traffic:
        """The same again. Raises ``TypeError`` for other data."""
        return cls(**data)


def traffic_of(log: Log) -> Traffic:
    """The summary of a log."""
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
    """Whether a request came in one of the steps with fewest others, as many as have half of all."""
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
    """Routes in which a part that few requests have is a *: it may be somebody's name or key, and tells nothing of the load."""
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
    """What a format does not tell, each with the field to switch on."""
    on, units, stamp = form.facts.get("switch_on") or {}, form.units, form.facts["stamp"]
    missing = []
    if not resolution(form) < 1 or (stamp == "end" and "total" not in units):
        missing.append(("arrival", "when exactly a request arrived"))
    if "total" not in units and not form.facts.get("works"):
        missing.append(("total", "how long it took"))
    if (
        "backend" not in units
        and "connect" not in units
        and "total" in units
        and not form.facts.get("works")
    ):
        missing.append(("backend", "how much of that was the back end"))
    if "left" in on:
        missing.append(("left", "whether the client gave up"))
    told = [
        f"this log does not tell {what}: switch on {on[key]}" for key, what in missing if key in on
    ]
    told += [f"this does not tell {what}" for what in form.facts.get("unknown", ())]
    if units.get("at") == "haproxy":
        told.append("its stamps have no time zone, and are taken as UTC")
    if {"backend", "total"} & set(units) and "queue" not in units and "seen_by" not in form.facts:
        told.append(
            "times of a busy back end hold the wait for it: go by quiet moments, or by haproxy's Tw"
        )
    return told


def quantiles(values: Any) -> dict[str, float] | None:
    """Mean and quantiles of what is known (s)."""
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
