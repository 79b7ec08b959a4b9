"""Reads the end-of-test summaries of k6 and Locust.

The load leaves out ramps, k6's `setup()` and `teardown()`, and the time before Locust's
`--reset-stats`, and includes the arrivals that k6 dropped. A k6 summary has no times, so its rate
is checked against the busy users. If they conflict, the load is marked as assumed.
"""

from __future__ import annotations

import csv
import io
import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from itertools import pairwise
from pathlib import Path
from typing import Any

import numpy as np

from netsim.core.formatting import join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.core.text import decode
from netsim.importers.logs.columns import MAX_UNIX_TIME_S, RouteNumberByUrlPath
from netsim.importers.logs.reader import open_log, read_json
from netsim.importers.logs.saturation import MIN_WINDOW_RESPONSES, WINDOW_COUNT, LoadLevel
from netsim.importers.logs.table import AccessLog
from netsim.importers.logs.traffic import (
    MAX_REPORTED_ROUTES,
    Traffic,
    redact_rare_url_segments,
    round_figure,
)
from netsim.importers.logs.transactions import (
    add_up_rows,
    find_transaction_types,
    has_full_history,
    remove_transactions,
)
from netsim.scenario.file_scope import FileScope
from netsim.scenario.sanitize import sanitize_strings

#: The names of each latency statistic (in ms) in the output formats of k6 and Locust.
_K6_LATENCY_KEYS = {
    "mean": ("avg",),
    "p50": ("med",),
    "p90": ("p(90)", "p90"),
    "p99": ("p(99)", "p99"),
}
_LOCUST_LATENCY_KEYS = {
    "mean": ("Average Response Time", "Total Average Response Time"),
    "p50": ("50%", "Total Median Response Time"),
}
_K6_ITERATION_COUNTERS = ("dropped_iterations", "iterations")
_K6_ITERATION_PATTERN = re.compile(rb'(?:^|"metric": ?")((?:dropped_)?iterations)[",]')
_K6_TIME_PATTERN = re.compile(rb'(?:^\w+,|"time": ?")([^,"]+)')
_K6_VALUE_PATTERN = re.compile(rb'(?:^\w+,[^,]*,|"value": ?)(\d+)')
#: Failed requests are timeouts if their duration is this multiple of that of the others.
TIMEOUT_LATENCY_FACTOR = 3.0
#: Users who are busy for this share of a test never wait for an arrival. Below the second share,
#: the test spent a noticeable time with fewer than all of its users.
CLOSED_LOOP_BUSY_SHARE, STEADY_BUSY_SHARE = 0.95, 0.8
#: The users at the end of a test hang if they are this many times the usual number, plus as many.
HUNG_USER_FACTOR = 3
#: How long k6 waits for unfinished iterations: the default of `gracefulStop`.
K6_GRACEFUL_STOP_S = 30
#: Locust writes a row each second, but updates its totals less often.
MIN_LOCUST_LEVEL_ROWS = 5


def read_k6_summary(path: Path) -> Traffic:
    """Read the JSON summary that k6 writes at the end of a load test.

    The file can come from `--summary-export` or `handleSummary`, or be in k6's machine-readable
    summary format.
    """
    data = read_json(path)
    known = _get_k6_metrics(data)
    requested = known["http_reqs"]
    times = known["http_req_duration"]
    count = int(requested["count"])
    seconds = (
        count / requested["rate"]
        if requested.get("rate")
        else (data.get("config") or {}).get("duration") or data["state"]["testRunDurationMs"] / 1000
    )
    failed = _count_failed_k6_requests(known.get("http_req_failed", {}))
    served = known.get("http_req_duration{expected_response:true}", times)
    failed_ms = times.get("avg", 0) * count - served.get("avg", 0) * (count - failed)
    # Neither a timeout nor a refused connection, whose duration is 0, has a response.
    ratio = failed_ms / failed / served["avg"] if 0 < failed < count and served.get("avg") else 1
    was_refused = times.get("min") == 0 and ratio < 1 / TIMEOUT_LATENCY_FACTOR
    responses = count - failed * (was_refused or ratio > TIMEOUT_LATENCY_FACTOR)
    times = served if was_refused else times
    latency = _extract_latency_statistics(times, _K6_LATENCY_KEYS)
    traffic = _make_load_test_traffic("k6", count, failed, seconds, latency)
    if received := known.get("data_received", {}).get("count"):
        traffic.response_bytes = round_figure(received / responses)
    users = known.get("vus", {}).get("max") or known.get("vus_max", {}).get("max", 0)
    # An arrival-rate executor uses as many of its users as the responses keep busy.
    is_fixed = users == known.get("vus_max", {}).get("max") and "dropped_iterations" not in known
    is_closed_loop = (
        is_fixed and _count_busy_users(known, seconds) >= CLOSED_LOOP_BUSY_SHARE * users
    )
    _check_against_users(traffic, known)
    if latency:
        # Users who wait for slow responses keep sending until shortly before the last one.
        if not is_closed_loop:
            traffic.span_s = _estimate_test_duration_s(traffic.step_s, max(latency.values()))
        traffic.levels = [LoadLevel((count - failed) / seconds, latency, users * is_closed_loop)]
    traffic.hints += [
        "a summary has no arrival times to match with CPU usage: run k6 with --out json",
        "response sizes include headers and are not broken down by route",
    ]
    if "p99" not in (latency or {}):
        traffic.hints.append(
            "the summary has no p99: run k6 with --summary-trend-stats 'avg,med,p(90),p(99)'"
        )
    return traffic


def _count_busy_users(metrics: Mapping[str, Mapping[str, Any]], duration_s: float) -> float:
    """Return the mean number of busy users. By Little's law, it is rate times duration."""
    iterations = metrics.get("iterations", {}).get("count", 0)
    mean_s = metrics.get("iteration_duration", {}).get("avg", 0) / 1000
    return float(iterations * mean_s / duration_s)


def _check_against_users(traffic: Traffic, metrics: Mapping[str, Mapping[str, Any]]) -> None:
    """Correct or question the rate in a k6 summary, which does not show when it was steady."""
    dropped, iterations = (metrics.get(name, {}).get("count", 0) for name in _K6_ITERATION_COUNTERS)
    busy = _count_busy_users(metrics, traffic.step_s)
    fewest, most, last = (metrics.get("vus", {}).get(key, 0) for key in ("min", "max", "value"))
    allocated = metrics.get("vus_max", {}).get("max")
    if dropped and busy >= CLOSED_LOOP_BUSY_SHARE * most > 0:
        traffic.rate_caveat = (
            f"k6 dropped {dropped:,} iterations, which are load only with an arrival-rate executor"
        )
        return
    if dropped:
        traffic.dropped = _count_dropped_requests(traffic.requests, dropped, iterations)
        traffic.hints.append(_describe_dropped_iterations(dropped))
    if not (busy and most):
        return
    if last > HUNG_USER_FACTOR * (busy + 1) and traffic.step_s > K6_GRACEFUL_STOP_S + 1:
        traffic.requests += last
        traffic.errors += last
        traffic.step_s -= K6_GRACEFUL_STOP_S
        traffic.counts = [traffic.requests]
        traffic.rate_caveat = (
            f"{last} users were still active at the end, so as many requests count as failed, "
            f"and a graceful stop of {K6_GRACEFUL_STOP_S} s is left out"
        )
    elif busy < STEADY_BUSY_SHARE * most and (not fewest or most == allocated) and not dropped:
        traffic.rate_caveat = (
            f"on average, only {busy:.3g} of up to {most} users were busy, so the test may "
            "include setup() or a ramp"
        )


def add_dropped_k6_iterations(log: AccessLog, path: Path) -> AccessLog:
    """Add the requests that k6 skipped for lack of virtual users to `log`, and return it.

    They are estimated from the dropped iterations in `path`, a file from k6's `--out json` or
    `--out csv`.
    """
    iterations = 0
    dropped_s = []
    with open_log(path) as file:
        for line in file:
            match = _K6_ITERATION_PATTERN.search(line)
            if not match or b'"Metric"' in line:
                continue
            # A missed arrival has its own point. Work left at `maxDuration` shares one.
            stamps = _K6_TIME_PATTERN.findall(line)
            if _K6_VALUE_PATTERN.findall(line)[:1] != [b"1"] or not stamps:
                continue
            if match[1] == b"iterations":
                iterations += 1
            else:
                dropped_s.append(parse_k6_time(stamps[0].decode()))
    if dropped_s:
        count = _count_dropped_requests(len(log.columns.status), len(dropped_s), iterations)
        log.dropped_s = np.quantile(dropped_s, np.linspace(0, 1, count))
        log.hints.append(_describe_dropped_iterations(len(dropped_s)))
    return log


def parse_k6_time(text: str) -> float:
    """Return the Unix time of a k6 timestamp, whose form depends on K6_CSV_TIME_FORMAT."""
    if text.isdigit():
        return float(int(text) / 10 ** (len(text) - 10))
    return datetime.fromisoformat(text).timestamp()


def _count_dropped_requests(requests: int, dropped_iterations: int, iterations: int) -> int:
    return round(dropped_iterations * (requests / iterations if iterations else 1))


def _describe_dropped_iterations(count: int) -> str:
    return (
        f"k6 dropped {count:,} iterations because all its users were busy: the "
        "load includes them, but the latencies were measured without them"
    )


def _estimate_test_duration_s(total_s: float, slow_response_s: float) -> float:
    """Estimate for how many seconds a k6 load test sent requests.

    `total_s` is the time until the last response, so it includes a final wait. Tests are configured
    with round durations. `total_s` is therefore rounded down to a multiple of 10, 5 or 1 s, if that
    removes at most `slow_response_s`, the duration of a slow response.
    """
    rounded = (total_s // step * step for step in (10, 5, 1))
    return next((each for each in rounded if total_s - each <= slow_response_s and each), total_s)


def _get_k6_metrics(data: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """Return the statistics of each metric in a k6 load test summary, by metric name."""
    values = data["results"]["metrics"] if "results" in data else data["metrics"]
    rows = {item["name"]: item for item in values} if isinstance(values, list) else values
    return {name: dict(item.get("values", item)) for name, item in rows.items()}


def _count_failed_k6_requests(rate: Mapping[str, Any]) -> int:
    """Return the number of failed requests from k6's failure rate metric.

    k6 counts the true values of a rate as "passes" or "matches", which here means failures.
    """
    return int(rate.get("passes", rate.get("matches", 0)))


def read_locust_tables(path: Path) -> Traffic:
    """Read the results of a Locust load test from its CSV files.

    `path` is `NAME_stats.csv` or `NAME_stats_history.csv`. The other file is also read if it is in
    the same directory.
    """
    stem = path.name.removesuffix(".csv").removesuffix("_history")
    scope = FileScope(str(path.parent), (str(path),))
    stats, history = (
        _read_csv_rows(path.with_name(f"{stem}{end}"), scope) for end in (".csv", "_history.csv")
    )
    transactions = find_transaction_types(stats, history)
    has_levels = not transactions or has_full_history(history)
    if transactions:
        stats, history = remove_transactions(stats, history, transactions)
    values = [item for item in history if item["Name"] == "Aggregated"]
    # With --reset-stats, the totals start again when all users have been spawned.
    resets = np.flatnonzero(np.diff([int(item["Total Request Count"]) for item in values]) < 0)
    values = values[resets[-1] + 1 :] if len(resets) else values
    total = next((item for item in stats if item["Name"] == "Aggregated"), None)
    if total is not None:
        names = _LOCUST_LATENCY_KEYS | {"p90": ("90%",), "p99": ("99%",)}
        last = total
        before = ""
        seconds = int(total["Request Count"]) / float(total["Requests/s"])
    else:
        names = {name: both[1:] for name, both in _LOCUST_LATENCY_KEYS.items()}
        last = values[-1]
        before = "Total "
        seconds = float(values[-1]["Timestamp"]) - float(values[0]["Timestamp"])
    count, failed = (int(last[f"{before}{what} Count"]) for what in ("Request", "Failure"))
    traffic = _make_load_test_traffic(
        "locust", count, failed, seconds, _extract_latency_statistics(last, names)
    )
    traffic.response_bytes = round_figure(float(last[f"{before}Average Content Size"]))
    traffic.hints.append(
        "Locust measures responses after decompression: if they were compressed, set response_size"
    )
    if transactions:
        types = join_with_conjunction(sanitize_strings(sorted(transactions)))
        traffic.hints.append(f"the rows of type {types} are taken as transactions, not as requests")
    if values:
        traffic.levels = _list_locust_levels(values) if has_levels else []
        traffic.start_s, traffic.step_s, traffic.counts = _count_arrivals_per_second(values)
        if len(resets) and sum(traffic.counts):  # The first row already has some requests.
            traffic.span_s = count * len(traffic.counts) / sum(traffic.counts)
    else:
        traffic.hints.append(
            f"arrival times are unknown: put {stem}_history.csv in the same directory"
        )
    if total is None:
        traffic.hints.append(
            f"p90, p99 and routes are unknown: put {stem}.csv in the same directory"
        )
    traffic.routes = _summarize_locust_routes(
        [item for item in stats if item is not total], names, count
    )
    return traffic


def _list_locust_levels(history: Sequence[Mapping[str, str]]) -> list[LoadLevel]:
    """Return a level for each part of a Locust test, from the differences of its totals."""
    size = max(MIN_LOCUST_LEVEL_ROWS, len(history) // WINDOW_COUNT)
    marks = history[::size]
    levels = []
    for before, after in pairwise(marks):
        seconds, count, failed = (
            float(after[key]) - float(before[key])
            for key in ("Timestamp", "Total Request Count", "Total Failure Count")
        )
        if seconds <= 0 or count - failed < MIN_WINDOW_RESPONSES:
            continue
        before_ms, after_ms = (
            float(row["Total Average Response Time"]) * float(row["Total Request Count"])
            for row in (before, after)
        )
        # Locust's percentiles cover the last 10 s, whatever the users, so the mean stands in.
        mean_s = (after_ms - before_ms) / count / 1000
        users = int(after["User Count"]) if after["User Count"] == before["User Count"] else 0
        levels.append(LoadLevel((count - failed) / seconds, {"mean": mean_s, "p50": mean_s}, users))
    return levels


def _summarize_locust_routes(
    rows: Sequence[Mapping[str, str]], names: Mapping[str, Sequence[str]], count: int
) -> dict[str, dict[str, Any]]:
    """Return the request share, response size, latency and errors of each URL route in Locust.

    If several rows belong to one route, its latency is omitted: percentiles cannot be merged.
    """
    routes = RouteNumberByUrlPath()
    requested = [int(item["Request Count"]) for item in rows]
    numbers = [routes[item["Name"].partition("?")[0].encode()] for item in rows]
    values = redact_rare_url_segments(
        list(routes.names), np.bincount(numbers, requested, len(routes.names))
    )
    by_route: dict[str, dict[str, Any]] = {}
    for route, own in group_by_key(zip((values[x] for x in numbers), rows, strict=True)).items():
        total = add_up_rows(own)
        by_route[route] = {
            "share": round(int(total["Request Count"]) / count, 5),
            "size": round_figure(float(total["Average Content Size"])),
            "latency": None if own[1:] else _extract_latency_statistics(own[0], names),
            "errors": int(total["Failure Count"]),
        }
    return dict(sorted(by_route.items(), key=lambda item: -item[1]["share"])[:MAX_REPORTED_ROUTES])


def _read_csv_rows(path: Path, scope: FileScope) -> list[Mapping[str, str]]:
    if not path.exists():
        return []
    text = decode(scope.read(str(path)))
    rows = csv.DictReader(io.StringIO(text, newline=""), restval="")
    return [row for row in rows if row["Name"].strip()]  # Editors add empty rows.


def _count_arrivals_per_second(
    values: Sequence[Mapping[str, str]],
) -> tuple[float, float, list[int]]:
    """Convert the cumulative request counts in Locust's history to requests per second.

    Returns the start time, the step length of 1 s, and the number of arrivals in each step.
    """
    times, sums = (
        np.array([float(item[name]) for item in values])
        for name in ("Timestamp", "Total Request Count")
    )
    if times[0] > MAX_UNIX_TIME_S:
        raise ValueError("Locust writes seconds")
    by = np.interp(np.arange(times[0], times[-1] + 1), times, sums).round()
    return float(times[0]), 1.0, np.diff(by).astype(int).tolist()


def _make_load_test_traffic(
    program: str, count: int, failed: int, seconds: float, latency: dict[str, float] | None
) -> Traffic:
    """Create the `Traffic` summary of a load test that has a duration but no start time.

    `program` is the load test tool. It sent `count` requests in `seconds`, of which `failed`
    failed. `latency` holds the mean and percentiles of the response time, in seconds.
    """
    return Traffic(
        program,
        count,
        errors=failed,
        step_s=seconds or 1.0,
        counts=[count],
        latency_s=latency,
        is_client_side=True,
        hints=[
            "the request rate of the test is used as the load, not that of real users",
            "failed requests are counted as the test defines them, including 404s and timeouts",
        ],
    )


def _extract_latency_statistics(
    statistics: Mapping[str, Any], names: Mapping[str, Sequence[str]]
) -> dict[str, float] | None:
    """Extract the mean latency and the latency percentiles from a load test's statistics.

    `names` lists the keys under which the load test tool may store each statistic. The values are
    converted from milliseconds to seconds. Returns None if no statistic is present.
    """
    values = {
        name: next((statistics[item] for item in record if item in statistics), None)
        for name, record in names.items()
    }
    return {
        name: round_figure(float(ms) / 1000)
        for name, ms in values.items()
        if ms not in (None, "N/A")
    } or None
