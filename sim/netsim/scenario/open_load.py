"""Tells work that arrives at its own pace from work that takes whatever capacity there is."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from netsim.scenario.call_graph import (
    iter_calls,
    iter_clients,
    list_queue_consumers,
    resolve_target_to_endpoint,
)
from netsim.scenario.schema.load import ArrivalRate
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import list_targets
from netsim.scenario.schema.work import CallSpec


def keep_lasting_load(scenario: Scenario, before_ps: int, closed_rps: dict[str, float]) -> Scenario:
    """Return a copy with only the workloads that reach their last rate in time, at that rate.

    Args:
        scenario: The scenario.
        before_ps: The time before which a workload must have started and reached its last rate.
        closed_rps: The rates of the closed loops to keep. They become open loops.
    """
    lasting = {}
    for name, load in scenario.load.items():
        rate = load.rate or ArrivalRate("poisson", ((0, closed_rps.get(name, 0.0)),))
        since_ps, rps = rate.points[-1]
        if rps > 0 and max(load.start, since_ps) < before_ps:
            update = {"rate": replace(rate, points=((0, rps),)), "users": None}
            lasting[name] = load.model_copy(update=update)
    return scenario.model_copy(update={"load": lasting})


def split_endpoints_by_load(scenario: Scenario) -> tuple[set[str], set[str]]:
    """Return the endpoints that get open load, and those that get elastic load.

    Open load does not slow down when its target does: requests at a rate, asynchronous calls and
    jobs. Elastic load does, and may keep a resource busy without harm: closed loops, sessions, bulk
    transfers and background threads. An endpoint can be in both sets.
    """
    specs = scenario.endpoints
    pending = [
        (resolve_target_to_endpoint(scenario, target, load.from_), load.rate is not None)
        for load in scenario.workloads.values()
        for target in list_targets(load.to)
    ]
    reached: dict[bool, set[str]] = {True: set(), False: set()}
    while pending:
        name, is_open = pending.pop()
        if name in reached[is_open]:
            continue
        reached[is_open].add(name)
        if name not in specs:
            continue
        for _, call in iter_calls(specs[name]):
            is_call_open = is_open or not call.wait
            targets = (resolve_target_to_endpoint(scenario, t) for t in list_targets(call.to))
            pending += ((target, is_call_open) for target in targets)
            if queue := scenario.queues.get(call.publish or ""):
                is_job_open = is_call_open or not (queue.size and queue.overflow == "block")
                pending += ((c, is_job_open) for c in list_queue_consumers(scenario, call.publish))
    busy = {name for name, spec in specs.items() if spec.work.background_threads}
    return reached[True], reached[False] | busy


def list_least_loaded_groups(scenario: Scenario) -> list[set[str]]:
    """Return the sets of services that get requests only from one call with least connections."""
    clients = [
        (client, {resolve_target_to_endpoint(scenario, x) for x in list_targets(client.to)})
        for _, _, client in iter_clients(scenario)
    ]
    callers = Counter(name for _, names in clients for name in names)
    return [
        names
        for client, names in clients
        if isinstance(client, CallSpec)
        and client.discovery is not None
        and client.algorithm == "least-connections"
        and len(names) > 1
        and all(callers[name] == 1 for name in names)
    ]


def list_awaited_endpoints(scenario: Scenario, workload: str) -> set[str]:
    """Return the sender of a workload, and the endpoints that its requests can wait for."""
    load = scenario.load[workload]
    specs = scenario.endpoints
    pending = {resolve_target_to_endpoint(scenario, t, load.from_) for t in list_targets(load.to)}
    reached: set[str] = set()
    while pending:
        name = pending.pop()
        if name in reached:
            continue
        reached.add(name)
        if name not in specs:
            continue
        for _, call in iter_calls(specs[name]):
            if not call.wait:
                continue
            pending |= {resolve_target_to_endpoint(scenario, t) for t in list_targets(call.to)}
            queue = scenario.queues.get(call.publish or "")
            if queue and queue.size and queue.overflow == "block":
                pending.update(list_queue_consumers(scenario, call.publish))
    return reached | {load.from_}
