"""Everything that the page's template shows, in words and tables."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.core.old_formatting import duration, found_text, quantity, with_interval
from netsim.report.html.chart import Chart
from netsim.report.html.curve import curve_chart
from netsim.report.html.data import error_rate
from netsim.report.html.glossary import error_text
from netsim.report.html.infrastructure import credit_table, place_table
from netsim.report.html.latencies import (
    MAX_WORKLOADS,
    percentiles_chart,
    spread_chart,
    waterfall_chart,
)
from netsim.report.html.limits import kept_text, risks
from netsim.report.html.palette import workload_colours
from netsim.report.html.request_path import way_chart, ways
from netsim.report.html.summary import MAX_SHOWN, answer
from netsim.report.html.timeline import (
    MAX_MARKS,
    clock_chart,
    errors_chart,
    marks,
    throughput_chart,
)
from netsim.report.html.topology import BANDS, groups, networks, topology_chart
from netsim.report.html.utilization import busiest_node, heatmap_chart, places_chart
from netsim.results.command_line import command_line
from netsim.results.metrics.queues import queue_lines
from netsim.results.metrics.services import service_lines
from netsim.results.result import Result

QUANTILES = (
    ("mean", "mean"),
    ("p50", "p50 (half)"),
    ("p90", "p90"),
    ("p95", "p95"),
    ("p99", "p99 (1 in 100 above)"),
    ("p999", "p99.9"),
    ("max", "max"),
)
_MAX_TOLD = 3
_ORDER = ("fail", "inconclusive", "pass")


def charts(result: Result) -> dict[str, Chart]:
    """The drawings of a report by key; the same keys name their figures."""
    by_key = {
        "curve": curve_chart(result),
        "spread": spread_chart(result),
        "latency": percentiles_chart(result),
        "throughput": throughput_chart(result),
        "errors": errors_chart(result),
        "failover": clock_chart(result),
        "heatmap": heatmap_chart(result),
        "stations": places_chart(result),
        "topology": topology_chart(result),
    }
    for k, way in enumerate(ways(result)):
        by_key[f"way-{k}"] = way_chart(result, way)
    for k, (name, workload) in enumerate(result.data["workloads"].items()):
        if k < MAX_WORKLOADS:
            by_key[f"attribution-{k}"] = waterfall_chart(name, workload)
    return by_key


def page(result: Result) -> dict[str, Any]:
    """The variables of ``report.html.j2`` but its figures."""
    data = result.data
    happened = marks(result)
    command = data["manifest"].get("command")
    colours = workload_colours(data["workloads"])
    judged = [
        {"text": e["text"], "status": e["status"], "found": found_text(e)}
        for e in sorted(data["expectations"], key=lambda e: _ORDER.index(e["status"]))
    ]
    return {
        "name": result.name,
        "description": data.get("setup", {}).get("description"),
        "warnings": result.warnings,
        "manifest": data["manifest"],
        "command": command_line(command) if command and command["file"] else "",
        "sha256": data["scenario"]["sha256"],
        "setup": data.get("setup", {}),
        "answer": answer(result),
        "max_shown": MAX_SHOWN,
        "victim": busiest_node(result),
        "charts": charts(result),
        "curve_of": (data.get("answer") or {}).get("workload"),
        "cards": [_card(name, load, colours[name]) for name, load in data["workloads"].items()],
        "expectations": judged,
        "marks": [f"{duration(mark.t_s)}: {mark.text}" for mark in happened[:MAX_MARKS]],
        "marks_left_out": max(0, len(happened) - MAX_MARKS),
        "services": [
            *service_lines(data.get("services", {})),
            *queue_lines(data.get("queues", {})),
        ],
        "groups": groups(result),
        "ways": [f"way-{k}" for k in range(len(ways(result)))],
        "places": place_table(result),
        "credit": credit_table(result),
        "networks": networks(result),
        "band_names": [text for _, text in BANDS],
        "risks": risks(result),
        "risk_text": _risk_text(len(risks(result))),
        "felt": felt_text(data["workloads"]),
        "kept": kept_text(result),
        "unknown": data.get("unknown", {}),
        "timeline": data.get("timeline", []),
    }


def felt_text(workloads: Mapping[str, Any]) -> str:
    """What users felt, workload by workload, in a line."""
    told = []
    for name, numbers in workloads.items():
        half = numbers["latency_s"]["p50"]["value"]
        done = (
            "nothing is answered" if half is None else f"half is answered within {duration(half)}"
        )
        if "speed_bps" in numbers:
            done = with_interval(numbers["speed_bps"], "bit/s")
        told.append(f"{name}: {done}, {error_rate(numbers) if numbers['failed'] else 'none'} fail")
    more = len(told) - _MAX_TOLD
    return "; ".join(told[:_MAX_TOLD]) + (f"; and {more} more" if more > 0 else "") + "."


def _risk_text(count: int) -> str:
    if not count:
        return "All limits that can be counted are kept."
    return f"{count} {'thing deserves' if count == 1 else 'things deserve'} a look; all other limits are kept."


def _ends(estimate: Mapping[str, float | None], unit: str) -> tuple[str, str]:
    """A number and its interval, to stand below each other."""
    low, high = estimate["low"], estimate["high"]
    between = (
        ""
        if low is None or high is None or low == high
        else f"{quantity(low, unit)} to {quantity(high, unit)}"
    )
    return quantity(estimate["value"], unit), between


def _card(name: str, numbers: Mapping[str, Any], colour: str) -> dict[str, Any]:
    latency = numbers["latency_s"]
    ended = numbers["completed"] + numbers["failed"]
    return {
        "name": name,
        "colour": colour,
        "offered": quantity(numbers["offered_per_s"]["value"], "/s"),
        "numbers": [
            _ends(numbers["speed_bps"], "bit/s")
            if "speed_bps" in numbers
            else _ends(numbers["throughput_per_s"], "/s"),
            _ends(latency["p50"], "s"),
            _ends(latency["p99"], "s"),
        ],
        "goodput": _ends(numbers["goodput_bps"], "bit/s"),
        "error_rate": error_rate(numbers),
        "outage": _ends(numbers["outage_s"], "s"),
        "quantiles": [
            {"label": label, "number": _ends(latency[key], "s")} for key, label in QUANTILES
        ],
        "errors": [
            {
                "meaning": error_text(cause) or cause,
                "count": f"{n:,}",
                "share": quantity(n / ended, "share"),
            }
            for cause, n in sorted(numbers["errors"].items(), key=lambda item: (-item[1], item[0]))
        ],
    }
