"""The answer on one screen."""

from __future__ import annotations

import os
import shutil
import textwrap
from collections.abc import Mapping, Sequence
from typing import Any

from netsim.core.old_formatting import quantity, with_interval
from netsim.report.text.verdict import answer_lines, expectation_lines
from netsim.results.metrics.failovers import failover_table
from netsim.results.metrics.queues import queue_lines
from netsim.results.metrics.services import service_lines
from netsim.results.result import Result

MAX_WORKLOADS = 8
MAX_FAILOVERS = 12
#: Lines are as wide as the terminal, but not so wide that nobody finds the next one.
MIN_WIDTH, MAX_WIDTH = 60, 120


def summary(result: Result, paths: Sequence[str] = ()) -> str:
    """The answer, then load, throughput, latency and errors by workload, the failover clock, and where the files are."""
    data = result.data
    loads = {name: load for name, load in data["workloads"].items() if "speed_bps" not in load}
    transfers = {name: load for name, load in data["workloads"].items() if "speed_bps" in load}
    blocks = [
        _answer([*answer_lines(result), *expectation_lines(data["expectations"])]),
        "" if data["workloads"] else "The scenario has no load.",
        _workloads(loads),
        _transfers(transfers),
        _unknown(data.get("unknown", {}), loads),
        "\n".join([*service_lines(data.get("services", {})), *queue_lines(data.get("queues", {}))]),
        _failovers(data["failovers"]),
        f"{_how(result)}\n{_files(paths)}",
    ]
    return "\n\n".join(block for block in blocks if block)


def _answer(lines: Sequence[tuple[str, str]]) -> str:
    """A word in front of each, and long lines go on below themselves."""
    if not lines:
        return ""
    width = min(max(shutil.get_terminal_size((100, 24)).columns, MIN_WIDTH), MAX_WIDTH)
    room = max(len(word) for word, _ in lines) + 2
    return "\n".join(
        textwrap.fill(
            text,
            width,
            initial_indent=word.ljust(room),
            subsequent_indent=" " * room,
            break_long_words=False,
            break_on_hyphens=False,
        )
        for word, text in lines
    )


def table(rows: Sequence[Sequence[str]], right: Sequence[int] = ()) -> str:
    """Aligned columns; those in ``right`` to the right."""
    widths = [max(len(row[k]) for row in rows) for k in range(len(rows[0]))]
    lines = []
    for row in rows:
        cells = [
            cell.rjust(width) if k in right else cell.ljust(width)
            for k, (cell, width) in enumerate(zip(row, widths, strict=True))
        ]
        lines.append("  ".join(cells).rstrip())
    return "\n".join(lines)


def _how(result: Result) -> str:
    """How the numbers were made."""
    manifest = result.data["manifest"]
    count = manifest["replications"]
    head = (
        f"{result.name}: {count} replication{'' if count == 1 else 's'} of "
        f"{quantity(result.data['setup']['duration_s'], 's')}, seed {manifest['seed']}, "
        f"engine {manifest['engine']}, {manifest['wall_s']:.1f} s of computing; 95 % intervals in brackets"
    )
    told = manifest.get("precision")
    return head if told is None else f"{head}\n{_precision(told)}"


def _precision(told: Mapping[str, Any]) -> str:
    """Whether the precision was reached, and if not, why not."""
    wanted = quantity(told["wanted"], "share")
    if told["number"] is None:
        return f"No number can be known to {wanted}: nothing was measured in every replication."
    least = f"{told['number'].removeprefix('workloads.')} to {quantity(told['reached'], 'share')}"
    if told["stopped"] == "precision":
        return f"Every throughput, mean latency and p99 is known to {wanted} or better; {least}."
    return f"The precision of {wanted} was not reached, {told['stopped']} came first; {least}."


def _workloads(loads: Mapping[str, Any]) -> str:
    if not loads:
        return ""
    rows = [("workload", "offered", "throughput", "p50", "p99", "failed")]
    by_route = [
        (title, numbers)
        for name, whole in list(loads.items())[:MAX_WORKLOADS]
        for title, numbers in (
            (name, whole),
            *((f"  {route}", one) for route, one in routes_told(whole).items()),
        )
    ]
    for name, numbers in by_route:
        rows.append(
            (
                name,
                quantity(numbers["offered_per_s"]["value"], "/s"),
                with_interval(numbers["throughput_per_s"], "/s"),
                with_interval(numbers["latency_s"]["p50"], "s"),
                with_interval(numbers["latency_s"]["p99"], "s"),
                _failed(numbers),
            )
        )
    return _with_rest(table(rows, right=(1,)), len(loads) - MAX_WORKLOADS)


def routes_told(workload: Mapping[str, Any]) -> Mapping[str, Any]:
    """The routes of a workload that say more than the workload itself."""
    routes: Mapping[str, Any] = workload.get("routes", {})
    return routes if 1 < len(routes) <= MAX_WORKLOADS else {}


def _transfers(loads: Mapping[str, Any]) -> str:
    if not loads:
        return ""
    rows = [("transfer", "speed", "took", "failed")]
    for name, numbers in list(loads.items())[:MAX_WORKLOADS]:
        over = numbers["took_s"]["value"] is not None
        took = with_interval(numbers["took_s"], "s") if over else "not over at the end"
        rows.append((name, with_interval(numbers["speed_bps"], "bit/s"), took, _failed(numbers)))
    return _with_rest(table(rows), len(loads) - MAX_WORKLOADS)


def _failed(numbers: Mapping[str, Any]) -> str:
    """The share, and the two causes that most failed by, with how many did by others."""
    if not numbers["failed"]:
        return "0 %"
    causes = sorted(numbers["errors"].items(), key=lambda item: (-item[1], item[0]))
    rest = sum(n for _, n in causes[2:])
    told = ", ".join(
        [f"{cause} {n}" for cause, n in causes[:2]] + ([f"others {rest}"] if rest else [])
    )
    return f"{quantity(numbers['error_rate']['value'], 'share')} ({told})"


def _with_rest(text: str, more: int) -> str:
    return f"{text}\n{more} more in result.json" if more > 0 else text


def _failovers(rows: Sequence[Mapping[str, Any]]) -> str:
    """The failover clock: seconds after each event, mean and range over the replications."""
    if not rows:
        return ""
    return _with_rest(table(failover_table(rows[:MAX_FAILOVERS])), len(rows) - MAX_FAILOVERS)


def _unknown(unknown: Mapping[str, str], loads: Mapping[str, Any]) -> str:
    """Why a number of the table above is not there; of all others only how many they are."""
    reasons = [
        (name, key, unknown.get(f"workloads.{name}.latency_s.{key}"))
        for name in loads
        for key in ("p50", "p99")
    ]
    missing = [
        f"{key} of {name} is {reason}"
        for name, key, reason in reasons
        if reason and reason.startswith("unknown")
    ]
    if not missing:
        return ""
    return (
        f"{missing[0]}; {len(unknown) - 1} more in result.json under unknown"
        if len(unknown) > 1
        else missing[0]
    )


def _files(paths: Sequence[str]) -> str:
    if not paths:
        return "Nothing was written: --out DIR writes result.json, tables and a report."
    names = " ".join(os.path.basename(path) for path in paths)
    return f"Report: {paths[-1]}\nBeside it: {names}"


render_run = summary
