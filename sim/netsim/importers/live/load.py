"""Applies the requests in an access log or load test to a draft scenario."""

from __future__ import annotations

from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.draft import ScenarioDraft


def apply_traffic_to_workloads(
    draft: ScenarioDraft, traffic: Traffic, load: float | None = None
) -> None:
    """Copy the observed response size and connection reuse to a draft's external workloads.

    Args:
        draft: The draft scenario, which is modified in place. Its request rates do not change.
        traffic: A summary of the real requests, such as those in an access log.
        load: The request rate that the user gave, in req/s. If None, each workload's rate gets a
            YAML comment that says it was measured from `traffic`.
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
