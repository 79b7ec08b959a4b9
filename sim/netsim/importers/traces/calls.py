"""Writes the statistics of a route as the `calls` list of a scenario.

If a service dropped spans, a call that almost all requests of a route make is counted for all. Ten
calls with a concurrency of three become three in sequence and seven in parallel. A service without
spans gets a route for each caller, so that slow and fast queries stay apart.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from typing import Any

from netsim.importers.durations import format_seconds
from netsim.importers.traces.statistics import OutgoingCallStatistics, RouteStatistics, Step

#: The largest `count` that the scenario language allows.
_MAX_CALL_COUNT = 1000
Settings = dict[str, Any]


def format_fraction(fraction: float) -> str:
    """Format a fraction from 0 to 1 as a percentage for a scenario file."""
    return f"{100 * fraction:.4f}".rstrip("0").rstrip(".") + "%"


def build_calls(route: RouteStatistics, describe_target: Callable[[Step], Settings]) -> list[Any]:
    """Convert the traced calls of a route to the `calls` list of a scenario.

    The mean number of calls per request is preserved. Calls that always occur in the same requests
    form a group with one probability (`share`).

    Args:
        route: The route's statistics from the traces.
        describe_target: Returns the scenario keys, such as `to`, that address a call's target.
    """
    groups: dict[int, list[Step]] = {}
    steps = route.steps
    for step in sorted(
        steps, key=lambda s: (steps[s].call_position_sum / steps[s].request_count, s)
    ):
        is_always_made = steps[step].request_count == route.request_count
        groups.setdefault(id(step) if is_always_made else steps[step].request_ids_hash, []).append(
            step
        )
    order = [step for group in groups.values() for step in group]
    entries_by_step = dict(
        zip(order, _iter_call_settings(route, order, describe_target), strict=True)
    )
    calls: list[Settings] = []
    for group in groups.values():
        entries = [entry for step in group for entry in entries_by_step[step]]
        share = steps[group[0]].request_count / route.request_count
        if share == 1:
            calls += entries
        elif len(entries) == 1:
            calls.append(entries[0] | {"share": format_fraction(share)})
        else:
            calls.append({"share": format_fraction(share), "calls": entries})
    return calls


def _iter_call_settings(
    route: RouteStatistics, order: list[Step], describe_target: Callable[[Step], Settings]
) -> Iterator[list[Settings]]:
    """Yield the entries of a scenario's `calls` list for each kind of call (`Step`) in `order`.

    The entries give the number of calls and whether they run in parallel. They describe a request
    that makes this kind of call. `build_calls` adds the probability that a request does.
    """
    follows_parallel = False
    for index, step in enumerate(order):
        totals = route.steps[step]
        target = describe_target(step)
        joins_earlier = any(route.are_parallel(step, other) for other in order[:index])
        joins_later = any(route.are_parallel(step, other) for other in order[index + 1 :])
        count, remainder = divmod(totals.call_count, totals.request_count)
        # A limited concurrency, such as 10 calls with 3 at a time, keeps its number of rounds.
        sequential = math.ceil(count / totals.concurrency) - 1
        is_parallel = totals.is_awaited and (totals.concurrency > 1 or joins_earlier or joins_later)
        settings = target | _infer_wait_and_timeout_settings(totals)
        together = settings | ({"parallel": True} if is_parallel else {})
        first = _repeat(together, count - sequential if is_parallel else count)
        if remainder:
            first.append(together | {"share": format_fraction(remainder / totals.request_count)})
        rest = _repeat(settings, sequential if is_parallel else 0)
        entries = first + rest if joins_earlier else rest + first
        if follows_parallel and not joins_earlier and "parallel" in entries[0]:
            # Adjacent parallel calls start together, unless another call stands between them.
            entries.insert(0, target | {"share": "0%"})
        follows_parallel = "parallel" in entries[-1]
        yield entries


def _repeat(settings: Settings, count: int) -> list[Settings]:
    counts = (min(_MAX_CALL_COUNT, count - done) for done in range(0, count, _MAX_CALL_COUNT))
    return [settings | ({"count": each} if each > 1 else {}) for each in counts]


def _infer_wait_and_timeout_settings(totals: OutgoingCallStatistics) -> Settings:
    """Return the scenario keys `wait`, `optional` and `timeout` that traced calls imply, if any."""
    settings: Settings = {}
    if not totals.is_awaited:
        settings["wait"] = False
    elif totals.tolerated_failure_count > totals.fatal_failure_count:
        settings["optional"] = True
    if totals.timeout_s is not None:
        settings["timeout"] = format_seconds(totals.timeout_s)
    return settings
