"""Starts the limits and active checks of new clients, and reads the limits' counters."""

from __future__ import annotations

from netsim.results.records.run_record import CallLimitRecord
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.clients.proxy_checks import schedule_probe


def start_proxies(memory: DataPlaneMemory) -> None:
    """Load the code that the clients in the tables need, and schedule their first probes."""
    builder = memory.builder
    if builder.limit_ids:
        memory.load_unit("call_limits")
    if builder.backend_ids:
        memory.load_unit("route_choice")
    while builder.unstarted_probes:
        memory.load_unit("proxy_checks")
        memory.call(schedule_probe, builder.unstarted_probes.pop())


def collect_limit_records(memory: DataPlaneMemory) -> list[CallLimitRecord]:
    """Return the counters of each task's limits."""
    records = []
    for (task, limit), limit_id in memory.builder.limit_ids.items():
        row = memory.run.call_limits[limit_id]
        caller = memory.topology.servers[task].task.endpoint
        records.append(
            CallLimitRecord(caller, limit, row.call_count, row.delayed_count, row.rejected_count)
        )
    return records
