"""Decides which of the separately compiled units of handlers a scenario needs."""

from __future__ import annotations

from netsim.core.jit.compiled import LazilyCompiledFunction
from netsim.network.linux.ipvs import dispatch
from netsim.scenario.call_graph import has_conditional_calls, iter_callers, iter_endpoint_calls
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.handlers.dispatch import UNITS

#: Up to this many nodes, all rows stay in the CPU cache and prefetching only costs time.
MAX_NODES_WITHOUT_PREFETCH = 32
LAZILY_COMPILED_IPVS_SCHEDULERS = tuple(
    unit
    for name in dispatch.BUILT_IN_SCHEDULERS
    for unit in dispatch.get_compiled_scheduler_functions(name).values()
)
ALL_LAZILY_COMPILED_HANDLERS = (*UNITS.values(), *LAZILY_COMPILED_IPVS_SCHEDULERS)


def select_lazy_handlers_needed_at_start(scenario: Scenario) -> list[str]:
    """Return the names of the units, such as "udp", that a scenario uses from its start."""
    loads = scenario.load.values()
    calls = [call for _, _, call in iter_endpoint_calls(scenario)]
    is_needed = {
        "failures": True,  # It is a unit to keep its code out of the event loop.
        "bulk": any(load.bulk is not None for load in loads),
        "udp": any(load.datagram is not None for load in loads),
        "route_choice": has_conditional_calls(scenario) or bool(scenario.replica_sets),
        "call_limits": any(call.limits for call in calls),
        "proxy_checks": any(call.active_check for call in calls),
        "replica_sets": bool(scenario.replica_sets),
        "life_cycles": any(
            spec.work.spare_workers or spec.work.recycle for spec in scenario.endpoints.values()
        ),
        "queues": bool(scenario.queues),
        "sessions": bool(scenario.sessions),
        "channels": any(
            (caller.connection.needs_connection_manager for _, caller in iter_callers(scenario))
        ),
        "prefetch": len(scenario.node_names()) > MAX_NODES_WITHOUT_PREFETCH,
    }
    return [unit for unit in is_needed if is_needed[unit]]


def list_lazy_handlers_to_precompile(scenario: Scenario) -> list[LazilyCompiledFunction]:
    """Return the optional event handlers that should be compiled before a scenario runs.

    Handlers that are not listed are compiled when they are first used.
    """
    units = [UNITS[name] for name in select_lazy_handlers_needed_at_start(scenario)]
    # The analysis simulates a node failure if there is more than one node.
    if (
        scenario.has_task_changes
        or scenario.outside.has_impaired_links
        or len(scenario.node_names()) > 1
    ) and scenario.workloads:
        units.append(UNITS["link_faults"])
    if any(service.enabled_healthcheck for service in scenario.services.values()):
        units.append(UNITS["health_checks"])
    for scheduler in set(map(scenario.get_scheduler, scenario.services)) & set(
        dispatch.BUILT_IN_SCHEDULERS
    ):
        units += dispatch.get_compiled_scheduler_functions(scheduler).values()
    return units
