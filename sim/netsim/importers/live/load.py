"""Requests of a log or a test as the load of a scenario."""

from __future__ import annotations

from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.defaults import Sketch


def put_traffic(sketch: Sketch, traffic: Traffic, load: float | None = None) -> None:
    """Tell where the rate of all users is from, and put in what an answer's size is. ``load``: a rate that somebody said, which counts."""
    rate, when = traffic.busiest()
    for name, words in sketch.load.items():
        if words["from"] != "outside":
            continue
        if traffic.size:
            words["response_size"] = f"{round(traffic.size)}B"
        if traffic.connections:
            each = round(traffic.requests / traffic.connections)
            words["connection"] = "new" if each < 2 else {"pool": 1000, "requests": each}
        if load is None and rate:
            path = f"load.{name}.rate"
            sketch.measured[path] = (
                f"measured: {traffic.requests:,} requests {traffic.origin}, at the rate of {when}"
            )
    if not rate:
        sketch.remarks.append(
            "no file says how many requests come in a second, so the load is not known from it"
        )
