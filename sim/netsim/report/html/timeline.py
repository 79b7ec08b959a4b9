"""What happened over time as plain numbers: rates, errors by cause, faults, and the failover clock."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from netsim.core.old_formatting import duration, quantity
from netsim.report.html.chart import Chart
from netsim.report.html.glossary import error_text
from netsim.results.event_labels import event_text
from netsim.results.result import Result

#: Kinds of events of the timeline that somebody or something from outside the swarm caused.
CAUSES = ("fault", "operation", "update")
MAX_MARKS = 12
#: How long users feel a fault; all else of the clock is the time until something.
FELT = "outage_s"
#: The failover clock, in the order in which things happen.
CLOCK = {
    "takeover_s": "the address of the entry has moved",
    "exit_detected_s": "the managers know that the task ended",
    "leader_elected_s": "the managers have a leader again",
    "node_down_s": "the managers give the node up",
    "gossip_removed_s": "no node sends there any more",
    "replaced_s": "as many replicas run as are wanted",
    "recovered_s": "all is whole again",
    "node_back_s": "the node is ready again",
    FELT: "users feel it",
}
MAX_FAILOVERS = 10


class Mark(NamedTuple):
    """A fault or an operation at a time (s)."""

    t_s: float
    text: str


class Phase(NamedTuple):
    """One hand of the failover clock: seconds after the fault, with the ends of its interval."""

    fault: str
    at_s: float
    what: str
    felt: bool
    seconds: float
    low: float | None
    high: float | None


class View(NamedTuple):
    """When each node had dropped the rows of what a fault took away (s after it), in the first replication."""

    fault: str
    at_s: float
    seconds: dict[str, float]


def marks(result: Result) -> list[Mark]:
    """Faults and operations of the first replication in order of time, each once."""
    events = [Mark(row["at_s"], row["fault"]) for row in result.data.get("failovers", [])]
    for event in result.data.get("timeline", []):
        if event["what"] in CAUSES:
            events.append(Mark(event["t_s"], str(event["who"] or event["detail"])))
    once = {(round(mark.t_s, 3), mark.text): mark for mark in events}
    return sorted(once.values(), key=lambda mark: (mark.t_s, mark.text))


def phases(result: Result) -> list[Phase]:
    """All hands of the clock that moved, fault by fault."""
    return [
        Phase(
            row["fault"],
            row["at_s"],
            what,
            key == FELT,
            row[key]["value"],
            row[key]["low"],
            row[key]["high"],
        )
        for row in result.data.get("failovers", [])
        for key, what in CLOCK.items()
        if row.get(key, {}).get("value") is not None
    ]


def views(result: Result) -> list[View]:
    """Each node's own view, fault by fault; none of faults that took nothing away."""
    return [
        View(
            row["fault"],
            row["at_s"],
            {node: s for node, s in row["views"].items() if s is not None},
        )
        for row in result.data.get("failovers", [])
        if row.get("views")
    ]


def failing(result: Result) -> list[tuple[float, float]]:
    """(start of slice (s), share of the requests of all workloads that failed in it); empty if none ever did."""
    sums: dict[float, list[float]] = {}
    for row in result.series_rows:
        total = sums.setdefault(row.t_s, [0.0, 0.0])
        total[0] += row.failed_per_s
        total[1] += row.failed_per_s + row.completed_per_s
    shares = [(t, failed / ended if ended else 0.0) for t, (failed, ended) in sorted(sums.items())]
    return shares if any(share for _, share in shares) else []


def errors(result: Result) -> list[tuple[float, str, str, float]]:
    """(start of slice (s), workload, cause, failed requests that started in it, per second), mean of replications."""
    replications = result.data["manifest"]["replications"]
    rows = []
    for name, load in result.data["workloads"].items():
        by_time: Mapping[str, Any] = load.get("errors_over_time") or {"counts": {}}
        for cause, counts in by_time["counts"].items():
            width = by_time["slice_s"]
            rows += [
                (k * width, name, cause, n / (width * replications)) for k, n in enumerate(counts)
            ]
    return rows


def throughput_chart(result: Result) -> Chart:
    """Requests started, completed and failed."""
    rows = [
        (row.t_s, row.workload, row.started_per_s, row.completed_per_s, row.failed_per_s)
        for row in result.series_rows
    ]
    columns = ("time (s)", "workload", "started (1/s)", "completed (1/s)", "failed (1/s)")
    told = [
        f"{name} asked {quantity(load['offered_per_s']['value'], '/s')} and got "
        f"{quantity(load['throughput_per_s']['value'], '/s')}"
        for name, load in list(result.data["workloads"].items())[:4]
    ]
    more = len(result.data["workloads"]) - len(told)
    reading = "; ".join(told) + (f"; and {more} more" if more > 0 else "") + "."
    return Chart("Throughput", reading if told else "There was no load.", columns, rows)


def errors_chart(result: Result) -> Chart:
    """Failed requests by cause and time of start."""
    rows = errors(result)
    columns = ("time (s)", "workload", "cause", "failed (1/s)")
    totals: dict[str, int] = {}
    for load in result.data["workloads"].values():
        for cause, n in load["errors"].items():
            totals[cause] = totals.get(cause, 0) + n
    if not totals:
        return Chart("Errors by cause", "No request failed.", columns, rows)
    cause = max(totals, key=lambda c: (totals[c], c))
    share = totals[cause] / sum(totals.values())
    reading = f"{quantity(share, 'share')} of the failures: {error_text(cause) or cause}"
    if rows:
        worst = max((row for row in rows if row[2] == cause), key=lambda row: row[3])
        reading += f", most of them among requests that start around {worst[0]:g} s"
    return Chart("Errors by cause", reading + ".", columns, rows)


def clock_chart(result: Result) -> Chart:
    """The failover clock."""
    rows: list[tuple[str | float | None, ...]] = [
        (p.fault, p.at_s, p.what, p.seconds, p.low, p.high) for p in phases(result)
    ]
    rows += [
        (
            view.fault,
            view.at_s,
            f"{node} stops sending there (first replication)",
            seconds,
            None,
            None,
        )
        for view in views(result)
        for node, seconds in view.seconds.items()
    ]
    columns = (
        "fault",
        "at (s)",
        "what follows",
        "after the fault (s)",
        "95 % from (s)",
        "95 % to (s)",
    )
    return Chart("What follows each fault, and when", _clock_reading(result), columns, rows)


def _clock_reading(result: Result) -> str:
    whole = [(row["recovered_s"]["value"], row) for row in result.data.get("failovers", [])]
    known = [(seconds, row) for seconds, row in whole if seconds is not None]
    if not whole:
        return "There was no fault and no change."
    if not known:
        return "Nothing is whole again before the end of the run."
    seconds, row = max(known, key=lambda one: float(one[0]))
    reading = (
        f"It takes at most {duration(seconds)} until all is whole again, after {event_text(row)}."
    )
    seen = [
        view for view in views(result) if (view.fault, view.at_s) == (row["fault"], row["at_s"])
    ]
    if seen:
        first, last = min(seen[0].seconds.values()), max(seen[0].seconds.values())
        reading += f" The first node stops sending there after {duration(first)}, the last after {duration(last)}."
    return reading
