"""Decides whether services keep their connections to each other, which Docker does not report."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.usage import measure_container_usage
from netsim.importers.stack.draft import ScenarioDraft
from netsim.scenario.programs import Program
from netsim.scenario.schema.work import CallSpec

#: With fewer requests than this in progress per calling task, a pool reuses a single connection.
MAX_CONCURRENCY_OF_ONE_CONNECTION = 0.5
#: Calls are spread evenly if the least busy task receives this fraction of the busiest one's bytes.
MIN_EVEN_TRAFFIC_RATIO = 0.7


def assume_connection_reuse(
    draft: ScenarioDraft, recording: SwarmRecording, services: Mapping[str, tuple[str, Program]]
) -> None:
    """Estimate whether each call between services reuses connections. Docker does not say.

    A connection pool is assumed by default. A new connection per call is assumed if the callee's
    tasks received about equal traffic at a light load, because a pool would then have used a single
    connection. The estimate is recorded as an assumption. Calls to data stores, and calls whose
    client software is known, are skipped.

    Args:
        draft: The draft scenario, which is modified in place.
        recording: The recording of the swarm at the lowest load.
        services: The Docker name and the program of each service, by its name in the scenario.
    """
    pool = CallSpec.model_fields["connection"].default.pool
    for caller, calls in draft.calls.items():
        if caller not in services or "calls.connection" in services[caller][1].facts:
            continue
        for index, call in enumerate(calls):
            if call.client or call.to not in services or services[call.to][1].is_stateful:
                continue  # The range of a database's CPU time allows for new connections.
            max_idle, reason = pool, "connections are kept; 0 opens one for each call"
            if _are_calls_spread_at_light_load(
                recording, services[caller][0], services[call.to][0]
            ):
                max_idle = 0
                reason = (
                    "a connection for each call, because all tasks got equal shares at a light load"
                )
            calls[index] = replace(call, connection={"max_idle": max_idle, "pool": pool})
            path = ("services", caller, "calls", index, "connection", "max_idle")
            draft.record_assumption(path, str(max_idle), reason, ("0", str(pool)))


def _are_calls_spread_at_light_load(recording: SwarmRecording, caller: str, callee: str) -> bool:
    containers = [each for each in recording.swarm.containers if each.service == callee]
    usages = [measure_container_usage(each) for each in containers]
    received = [usage.received_per_s for usage in usages if usage]
    rps = recording.compute_rps()
    traffic = recording.traffic
    if len(received) < 2 or not (rps and traffic and traffic.latency_s):
        return False
    tasks = max(1, recording.swarm.running_tasks.get(caller, 1))
    concurrency = rps * traffic.latency_s.get("mean", 0) / tasks
    is_even = min(received) > MIN_EVEN_TRAFFIC_RATIO * max(received)
    return is_even and concurrency < MAX_CONCURRENCY_OF_ONE_CONNECTION
