"""Applies the requests in an access log or load test to a draft scenario."""

from __future__ import annotations

from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.draft import ScenarioDraft


def apply_traffic_to_workloads(
    draft: ScenarioDraft, traffic: Traffic, load: float | None = None
) -> None:
    """Set the response size and connection reuse of the external workloads.

    Args:
        draft: The draft, which is modified in place.
        traffic: The requests.
        load: The req/s that the user gave. If None, the rate is marked as measured.
    """
    rate, when = traffic.find_peak_request_rate()
    for name, settings in draft.load.items():
        if settings["from"] != "outside":
            continue
        if traffic.response_bytes:
            settings["response_size"] = f"{round(traffic.response_bytes)}B"
        if traffic.connections:
            each = round(traffic.requests / traffic.connections)
            settings["connection"] = "new" if each < 2 else {"pool": 1000, "requests": each}
        if load is None and rate:
            path = f"load.{name}.rate"
            draft.measurement_comment_by_path[path] = (
                f"measured: {traffic.requests:,} requests {traffic.origin}, averaged over {when}"
            )
    if not rate:
        draft.header_comment_sentences.append(
            "The load is assumed, because the log has no arrival times"
        )
