"""Reads the end-of-test summaries of k6 and Locust."""

from __future__ import annotations

import csv
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from netsim.importers.logs.columns import Routes
from netsim.importers.logs.traffic import TOLD, Traffic, without_rare_parts

#: The names of each latency statistic (in ms) in the output formats of k6 and Locust.
_K6 = {"mean": ("avg",), "p50": ("med",), "p90": ("p(90)", "p90"), "p99": ("p(99)", "p99")}
_LOCUST = {
    "mean": ("Average Response Time", "Total Average Response Time"),
    "p50": ("50%", "Total Median Response Time"),
}


def k6_summary(path: Path) -> Traffic:
    """Read a k6 summary: `--summary-export`, `handleSummary` or the machine-readable one."""
    data = json.loads(path.read_text(encoding="utf-8-sig"))
    known = _metrics(data)
    asked, times = known["http_reqs"], known["http_req_duration"]
    count = int(asked["count"])
    seconds = (
        count / asked["rate"]
        if asked.get("rate")
        else (data.get("config") or {}).get("duration") or data["state"]["testRunDurationMs"] / 1000
    )
    latency = _latency(times, _K6)
    received = known.get("data_received", {}).get("count")
    traffic = _summary("k6", count, _failed(known.get("http_req_failed", {})), seconds, latency)
    traffic.size = _digits(received / count) if received and count else None
    traffic.hints += [
        "a summary has no arrival times to match with CPU usage: run k6 with --out json",
        "response sizes include headers and are not broken down by route",
    ]
    if "p99" not in (latency or {}):
        traffic.hints.append(
            "the summary has no p99: run k6 with --summary-trend-stats 'avg,med,p(90),p(99)'"
        )
    return traffic


def _metrics(data: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the values of each metric by name, from any of the summary formats."""
    told = data["results"]["metrics"] if "results" in data else data["metrics"]
    rows = {one["name"]: one for one in told} if isinstance(told, list) else told
    return {name: dict(one.get("values", one)) for name, one in rows.items()}


def _failed(rate: Mapping[str, Any]) -> int:
    """Return the number of failed requests, which k6 calls "passes" or "matches" of a rate."""
    return int(rate.get("passes", rate.get("matches", 0)))


def locust(path: Path) -> Traffic:
    """Read Locust's `NAME_stats.csv` and `NAME_stats_history.csv`. Either one is enough."""
    stem = path.name.removesuffix(".csv").removesuffix("_history")
    stats, history = (_rows(path.with_name(f"{stem}{end}")) for end in (".csv", "_history.csv"))
    told = [one for one in history if one["Name"] == "Aggregated"]
    whole = next((one for one in stats if one["Name"] == "Aggregated"), None)
    if whole is not None:
        names, last, before = _LOCUST | {"p90": ("90%",), "p99": ("99%",)}, whole, ""
        seconds = int(whole["Request Count"]) / float(whole["Requests/s"])
    else:
        names, last, before = {name: both[1:] for name, both in _LOCUST.items()}, told[-1], "Total "
        seconds = float(told[-1]["Timestamp"]) - float(told[0]["Timestamp"])
    count, failed = (int(last[f"{before}{what} Count"]) for what in ("Request", "Failure"))
    traffic = _summary("locust", count, failed, seconds, _latency(last, names))
    traffic.size = _digits(float(last[f"{before}Average Content Size"]))
    if told:
        traffic.start, traffic.step, traffic.counts = _over_time(told)
    else:
        traffic.hints.append(
            f"arrival times are unknown: put {stem}_history.csv in the same directory"
        )
    if whole is None:
        traffic.hints.append(
            f"p90, p99 and routes are unknown: put {stem}.csv in the same directory"
        )
    traffic.routes = _routes([one for one in stats if one is not whole], names, count)
    return traffic


def _routes(
    rows: Sequence[Mapping[str, str]], names: Mapping[str, Sequence[str]], count: int
) -> dict[str, dict[str, Any]]:
    """Group table rows by route. A route that merges several rows has no latency."""
    routes, asked = Routes(), [int(one["Request Count"]) for one in rows]
    numbers = [routes[one["Name"].partition("?")[0].encode()] for one in rows]
    told = without_rare_parts(list(routes.names), np.bincount(numbers, asked, len(routes.names)))
    by_route: dict[str, dict[str, Any]] = {}
    for one, number, times in zip(rows, numbers, asked, strict=True):
        share, errors, size = (
            times / count,
            int(one["Failure Count"]),
            float(one["Average Content Size"]),
        )
        route = {
            "share": round(share, 5),
            "size": _digits(size),
            "latency": _latency(one, names),
            "errors": errors,
        }
        before = by_route.get(told[number])
        if before is not None:
            both = round(before["share"] + share, 5)
            size = (before["share"] * before["size"] + share * size) / both if both else 0.0
            route = {
                "share": both,
                "size": _digits(size),
                "latency": None,
                "errors": before["errors"] + errors,
            }
        by_route[told[number]] = route
    return dict(sorted(by_route.items(), key=lambda one: -one[1]["share"])[:TOLD])


def _rows(path: Path) -> list[dict[str, str]]:
    if not path.exists():
        return []
    with path.open(newline="", encoding="utf-8-sig") as file:
        return list(csv.DictReader(file))


def _over_time(told: Sequence[Mapping[str, str]]) -> tuple[float, float, list[int]]:
    """Convert cumulative counts to a start time, a step of 1 s and arrivals per step."""
    times, sums = (
        np.array([float(one[name]) for one in told])
        for name in ("Timestamp", "Total Request Count")
    )
    by = np.interp(np.arange(times[0], times[-1] + 1), times, sums).round()
    return float(times[0]), 1.0, np.diff(by).astype(int).tolist()


def _summary(
    program: str, count: int, failed: int, seconds: float, latency: dict[str, float] | None
) -> Traffic:
    """Create the traffic of a test whose duration is known but whose start time is not."""
    return Traffic(
        program,
        count,
        0,
        0,
        failed,
        0,
        0,
        step=seconds or 1.0,
        counts=[count],
        latency=latency,
        clients=True,
        hints=[
            "the request rate of the test is used as the load, not that of real users",
            "failed requests are counted as the test defines them, including 404s and timeouts",
        ],
    )


def _latency(
    told: Mapping[str, Any], names: Mapping[str, Sequence[str]]
) -> dict[str, float] | None:
    """Return the available mean and percentiles in seconds, or None if there are none."""
    values = {
        name: next((told[one] for one in said if one in told), None) for name, said in names.items()
    }
    return {
        name: _digits(float(ms) / 1000) for name, ms in values.items() if ms not in (None, "N/A")
    } or None


def _digits(value: float) -> float:
    return float(f"{value:.4g}")
