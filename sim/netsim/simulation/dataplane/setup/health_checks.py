"""Builds the table rows of the tasks' health checks."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.schema.services import ServiceSpec
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.server import SimulatedServer
from netsim.simulation.dataplane.setup.table_rows import TableRows


def add_health_check(builder: TableRows, server: SimulatedServer) -> None:
    """Add the row of a task's health check, if it has one. The checks do not start yet."""
    spec = server.task.spec
    if not isinstance(spec, ServiceSpec):
        return
    check = spec.enabled_healthcheck
    if check is None:
        return
    constants = load_swarm_constants()
    total_ps = round(constants.check_work_ps / server.task.node.profile.speed)
    command_ps = round(constants.check_container_fraction * total_ps)
    own_ps = check.cpu
    if own_ps is None:
        request_ps = min(constants.check_request_work_ps, spec.work.cpu.mean)
        own_ps = request_ps if check.is_request else 0
    builder.health_check_ids[server.name] = builder.health_checks.add(
        entity_key=hash_name(f"{server.name}/healthcheck"),
        server_id=builder.server_ids[server.name],
        interval_ps=check.interval,
        timeout_ps=check.timeout,
        retries=check.retries,
        calls_service=check.is_request,
        exec_cpu_ps=total_ps - command_ps,
        command_cpu_ps=command_ps + (0 if check.is_request else own_ps),
        request_cpu_ps=own_ps,
        exec_thread_id=NULL_ROW_INDEX,
    )
