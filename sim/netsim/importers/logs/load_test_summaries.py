"""What load tests sum up at their end: k6's summary, in each of its forms, and the tables of Locust."""

from __future__ import annotations

import csv
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np

from netsim.importers.logs.columns import Routes
from netsim.importers.logs.traffic import TOLD, Traffic, without_rare_parts

#: Names of the same numbers (times in ms), in each form of k6's summary and in each table of Locust.
_K6 = {"mean": ("avg",), "p50": ("med",), "p90": ("p(90)", "p90"), "p99": ("p(99)", "p99")}
_LOCUST = {
    "mean": ("Average Response Time", "Total Average Response Time"),
    "p50": ("50%", "Total Median Response Time"),
}


def k6_summary(path: Path) -> Traffic:
    """``--summary-export``, what ``handleSummary`` is given, and ``--new-machine-readable-summary``."""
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
        "a summary does not tell when requests came, so use of processors at that time cannot be divided by them: switch on --out json",
        "sizes of answers are with their headers, and without routes",
    ]
    if "p99" not in (latency or {}):
        traffic.hints.append(
            "this summary does not tell p99: switch on --summary-trend-stats 'avg,med,p(90),p(99)'"
        )
    return traffic


def _metrics(data: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """The numbers of each metric by its name, wherever this form of the summary has them."""
    told = data["results"]["metrics"] if "results" in data else data["metrics"]
    rows = {one["name"]: one for one in told} if isinstance(told, list) else told
    return {name: dict(one.get("values", one)) for name, one in rows.items()}


def _failed(rate: Mapping[str, Any]) -> int:
    """How often it is true that a request failed, which k6 calls passes, or matches."""
    return int(rate.get("passes", rate.get("matches", 0)))


def locust(path: Path) -> Traffic:
    """The tables ``NAME_stats.csv`` and ``NAME_stats_history.csv``, found by either; one alone is enough."""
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
            f"when requests came is told by {stem}_history.csv, which is not beside it"
        )
    if whole is None:
        traffic.hints.append(f"p90, p99 and routes are told by {stem}.csv, which is not beside it")
    traffic.routes = _routes([one for one in stats if one is not whole], names, count)
    return traffic


def _routes(
    rows: Sequence[Mapping[str, str]], names: Mapping[str, Sequence[str]], count: int
) -> dict[str, dict[str, Any]]:
    """The rows of a table by their routes. Times are told of those that one row has."""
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
    """When the first second began, a second, and the arrivals in each. The table has how many there were by some seconds."""
    times, sums = (
        np.array([float(one[name]) for one in told])
        for name in ("Timestamp", "Total Request Count")
    )
    by = np.interp(np.arange(times[0], times[-1] + 1), times, sums).round()
    return float(times[0]), 1.0, np.diff(by).astype(int).tolist()


def _summary(
    program: str, count: int, failed: int, seconds: float, latency: dict[str, float] | None
) -> Traffic:
    """All that such files have in common: a number of requests in some time, it is not known when."""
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
            "arrivals over a day are not known from a test: its own rate is taken as the load",
            "failed requests are those that the test calls so, also answers like 404; those given up are among them",
        ],
    )


def _latency(
    told: Mapping[str, Any], names: Mapping[str, Sequence[str]]
) -> dict[str, float] | None:
    """What is known of mean and quantiles (s)."""
    values = {
        name: next((told[one] for one in said if one in told), None) for name, said in names.items()
    }
    return {
        name: _digits(float(ms) / 1000) for name, ms in values.items() if ms not in (None, "N/A")
    } or None


def _digits(value: float) -> float:
    return float(f"{value:.4g}")
