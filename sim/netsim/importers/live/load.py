"""Applies the requests in an access log or load test to a draft scenario."""

from __future__ import annotations

from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.draft import Sketch


def put_traffic(sketch: Sketch, traffic: Traffic, load: float | None = None) -> None:
    """Set the response size and connection reuse of the external workloads.

    Args:
        draft: The draft, which is modified in place.
        traffic: The requests.
        load: The req/s that the user gave. If None, the rate is marked as measured.
    """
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
                f"measured: {traffic.requests:,} requests {traffic.origin}, averaged over {when}"
            )
    if not rate:
        sketch.remarks.append("The load is assumed, because the log has no arrival times")
