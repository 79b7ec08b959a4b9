"""Compiles the fast engine ahead of use, on all cores and with progress reports.

A function that is missing here still works: it is compiled when it is first called.
"""

from __future__ import annotations

import inspect
import time
from types import ModuleType
from typing import Any

from netsim.core.jit import types as jit_types
from netsim.core.jit.compiled import CompiledFunction, CompileJob
from netsim.core.jit.python_binding import emit_wrapper_for_python_callers
from netsim.core.jit.tiers import CompileProgressCallback, precompile_functions
from netsim.network.build import build_model
from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.network.linux.conntrack import batches
from netsim.scenario.loader import parse_scenario
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.driver import growth
from netsim.simulation.dataplane.handlers import (
    changes,
    lazy_units,
    loop,
    meters,
    past_connections,
    rate_changes,
)
from netsim.simulation.dataplane.handlers.application import failure_reasons
from netsim.simulation.dataplane.handlers.application.servers import (
    health_checks,
    life_cycle,
    message_queues,
)
from netsim.simulation.dataplane.handlers.application.workloads import (
    arrivals,
    bulk,
    senders,
    sessions,
)
from netsim.simulation.dataplane.handlers.cpu import threads
from netsim.simulation.dataplane.handlers.devices import route_cache, routing
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.request_stats import aggregate_requests
from netsim.simulation.run import simulate

#: A scenario that uses every compiled function of the control plane.
NODE_CRASH_SCENARIO = """netsim: 1
duration: 20s
nodes: {node: {count: 3, role: manager}}
networks: {net: {}}
services: {web: {replicas: 3, networks: [net]}}
faults: [{at: 1s, crash: node-3}]
"""

#: The entry points that every simulation calls.
ALWAYS_PRECOMPILED_FUNCTIONS = (
    loop.run_events_until,
    aggregate_requests,
    growth.unmark_free_rows,
    senders.schedule_closed_loop_user_request,
    arrivals.schedule_request_arrival,
    meters.update_utilization_counters_to_now,
    meters.write_core_usage_samples,
)
#: The entry points that most scenarios call, including the failure matrix.
USUALLY_PRECOMPILED_FUNCTIONS = (
    batches.find_balancer_lacking_backend_slot,
    batches.change_destinations,
    batches.change_on_nodes,
    batches.rehash_slots,
    batches.advance_scheduler,
    past_connections.replay_connections,
    past_connections.return_to_pools,
    meters.write_link_queue_samples,
    changes.power_off_node,
    threads.kill_threads,
    changes.break_server_connections,
    changes.stop_workers,
    changes.stop_client,
    changes.drop_link_backlog,
    changes.start_dockerd_work,
    failure_reasons.record_unfinished_request,
    routing.create_connection_routes,
    route_cache.store_in_route_cache,
)
#: The modules of the data plane that have entry points.
ENTRY_POINT_MODULES = (
    arrivals,
    bulk,
    changes,
    failure_reasons,
    health_checks,
    life_cycle,
    loop,
    message_queues,
    meters,
    past_connections,
    primitives,
    rate_changes,
    route_cache,
    routing,
    senders,
    sessions,
    threads,
    batches,
)
#: The argument types of entry points, by parameter name. All other parameters are integers.
JIT_TYPE_BY_PARAMETER_NAME: dict[str, jit_types.JitType] = {
    "run": jit_types.get_record_type(RunState),
    "time_factor": jit_types.FLOAT,
    **dict.fromkeys(
        ("memory", "old_entries", "table", "chunks", "balancers", "changes", "dues", "weights"),
        jit_types.get_array_type("i64", 1),
    ),
    **dict.fromkeys(
        (
            "dest_ids",
            "deadlines_ps",
            "past",
            "nodes",
            "old_slots",
            "conn_ids",
            "attempt_ids",
            "session_ids",
            "addresses",
            "pairs",
        ),
        jit_types.get_array_type("i64", 1),
    ),
    **dict.fromkeys(("requests", "samples"), jit_types.get_array_type("i64", 2)),
    **dict.fromkeys(
        ("outcomes", "finished", "latency", "outage"), jit_types.get_array_type("i64", 3)
    ),
    "histogram": jit_types.get_array_type("i32", 3),
    "marks": jit_types.get_array_type("i1", 1),
    "links": jit_types.get_array_type("i32", 1),
    "is_used": jit_types.get_array_type("i8", 2),
    "breakdowns": jit_types.get_array_type("double", 3),
}


def precompile_engine(
    on_progress: CompileProgressCallback | None = None,
    scenario: Scenario | None = None,
    *,
    everything: bool = False,
) -> float:
    """Compile the parts of the fast engine that are not in the code cache yet.

    Args:
        on_progress: Called only if something has to be compiled.
        scenario: Also compile what this scenario needs, in addition to the event loop. Its runs
            are waiting, so the code is optimized in the background.
        everything: Compile what any scenario could need.

    Returns:
        The elapsed time in seconds.
    """
    start_s = time.perf_counter()
    functions: list[Any] = list(ALWAYS_PRECOMPILED_FUNCTIONS)
    units = []
    if everything:
        functions += _list_compiled_entry_points(*ENTRY_POINT_MODULES)
        units = list(lazy_units.ALL_LAZILY_COMPILED_HANDLERS)
    elif scenario is not None:
        functions += USUALLY_PRECOMPILED_FUNCTIONS
        functions += _list_compiled_entry_points(message_queues) if scenario.queues else []
        functions += _list_compiled_entry_points(sessions) if scenario.sessions else []
        units = lazy_units.list_lazy_handlers_to_precompile(scenario)
    jobs = [*map(_create_compile_job, dict.fromkeys(functions)), *(unit.job for unit in units)]
    precompile_functions(jobs, on_progress, is_tiered=scenario is not None)
    if everything:
        _compile_control_plane()
    return time.perf_counter() - start_s


def _compile_control_plane() -> None:
    """Compile the control plane's functions by simulating a small scenario with a node crash.

    Running them is how the compiler learns their argument types.
    """
    scenario = parse_scenario(NODE_CRASH_SCENARIO, driver_checks=NetworkDriverValidator)
    simulate(scenario, build_model(scenario), 1, 0)


def _list_compiled_entry_points(*modules: ModuleType) -> list[CompiledFunction]:
    """Return the functions in these modules that are compiled to be called from Python."""
    return [
        value
        for module in modules
        for value in vars(module).values()
        if isinstance(value, CompiledFunction) and value.__module__ == module.__name__
    ]


def _create_compile_job(function: CompiledFunction) -> CompileJob:
    names = inspect.signature(function).parameters
    return CompileJob(
        function,
        tuple(JIT_TYPE_BY_PARAMETER_NAME.get(name, jit_types.INT) for name in names),
        emit_wrapper_for_python_callers,
    )
