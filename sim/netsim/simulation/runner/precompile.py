"""Compiling the fast engine before it is needed, and telling how far that is when it takes long."""

from __future__ import annotations

import inspect
import time
from collections.abc import Callable, Iterable
from importlib import import_module
from pkgutil import iter_modules
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from netsim.core.jit.compiled import Compiled, Job
    from netsim.scenario.schema.root import Scenario

#: A swarm in which everything of the control plane that is compiled is used.
LOSS = """netsim: 1
duration: 20s
nodes: {node: {count: 3, role: manager}}
networks: {net: {}}
services: {web: {replicas: 3, networks: [net]}}
faults: [{at: 1s, crash: node-3}]
"""

#: Told how much is compiled (0 to 1), and about how long the rest takes (s).
OnCompile = Callable[[float, float], None]


def precompile_engine(
    told: OnCompile | None = None, scenario: Scenario | None = None, everything: bool = False
) -> float:
    """Compile what is not on disk yet of what all scenarios need and ``scenario`` needs, or any (``everything``); seconds taken."""
    began = time.perf_counter()
    from netsim.core.jit.compiled import compile_ahead

    compile_ahead(jobs(scenario, everything), told)
    if everything:
        _lose_a_node()
    return time.perf_counter() - began


def _lose_a_node() -> None:
    """The control plane's loops are small, and their arguments are its own tables: they are compiled by using them."""
    from netsim.network.build import build_model
    from netsim.network.drivers.validation import DriverFacts
    from netsim.scenario.loader import parse_scenario
    from netsim.simulation.controlplane.simulate import simulate

    scenario = parse_scenario(LOSS, driver_checks=DriverFacts)
    simulate(scenario, build_model(scenario), 1, 0)


def jobs(scenario: Scenario | None, everything: bool = False) -> list[Job]:
    """What a run of a scenario compiles, with what advice on it tries (a node that dies); without one, what any run does."""
    from netsim.network.linux.conntrack import table
    from netsim.simulation.dataplane import handlers
    from netsim.simulation.dataplane.handlers import (
        changes,
        control,
        cpu,
        loop,
        message_queues,
        meters,
        route_cache,
    )
    from netsim.simulation.dataplane.handlers import lazy_units as units
    from netsim.simulation.dataplane.handlers.arrivals import queue_arrival
    from netsim.simulation.dataplane.handlers.requests import think
    from netsim.simulation.dataplane.request_stats import tally

    needed = [loop.advance, tally, think, queue_arrival, meters.close_books]
    if everything:
        names = [one.name for one in iter_modules(handlers.__path__, f"{handlers.__name__}.")]
        modules = [*map(import_module, names), table]
        needed += [one for module in modules for one in _entries(module) if one not in needed]
    elif scenario is not None:
        needed += [
            table._later,
            table._rehash,
            meters.look_at_links,
            meters.look_at_cores,
            changes.power_off,
            cpu.kill_threads,
            changes.tell_clients,
            changes.end_workers,
            changes.end_client,
            changes.clear_link,
            changes.compute_at,
            control.lose_messages,
            route_cache.make_ways,
            route_cache.note_ways,
        ]
        needed += _entries(message_queues) if scenario.queues else []
    asked: Iterable[Any] = (
        units.ALL if everything else units.needed(scenario) if scenario is not None else ()
    )
    return [*map(_job, needed), *(unit.job for unit in asked)]


def _entries(module: Any) -> list[Compiled]:
    """What Python calls of a module's compiled functions."""
    from netsim.core.jit.compiled import Compiled

    own = [
        value
        for value in vars(module).values()
        if getattr(value, "__module__", "") == module.__name__
    ]
    return [value for value in own if isinstance(value, Compiled)]


def _job(function: Compiled) -> Job:
    """An entry with its arguments, whose names say what they are; all others are integers."""
    from netsim.core.jit import types as kinds
    from netsim.core.jit.compiled import Job
    from netsim.core.jit.python_binding import from_python
    from netsim.simulation.dataplane.tables import Run

    integers = ("memory", "known", "table", "chunks", "balancers", "dues", "weights")
    arrays: dict[str, kinds.Kind] = dict.fromkeys(integers, kinds.array("i64", 1))
    arrays |= {"run": kinds.record(Run), "share": kinds.FLOAT}
    arrays |= dict.fromkeys(("requests", "looks"), kinds.array("i64", 2))
    arrays |= dict.fromkeys(("fates", "ended", "latency", "outage"), kinds.array("i64", 3))
    arrays |= {"histogram": kinds.array("i32", 3), "parts": kinds.array("double", 3)}
    names = inspect.signature(function).parameters
    return Job(function, tuple(arrays.get(name, kinds.INT) for name in names), from_python)
