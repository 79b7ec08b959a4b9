"""Tells work that arrives at its own pace from work that takes whatever capacity there is."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Set
from dataclasses import replace

from netsim.scenario.call_graph import find_reachable, get_call_graph
from netsim.scenario.schema.load import ArrivalRate
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec
from netsim.scenario.variants import cached_for_any_load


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


def split_endpoints_by_load(
    scenario: Scenario, paced_users: Collection[str] = ()
) -> tuple[set[str], set[str]]:
    """Return the endpoints that get open load, and those that get elastic load.

    Open load does not slow down when its target does: requests at a rate, asynchronous calls and
    jobs. Elastic load does, and may keep a resource busy without harm: closed loops, sessions, bulk
    transfers and background threads. An endpoint can be in both sets. The closed loops in
    `paced_users` count as open.
    """
    graph = get_call_graph(scenario)
    specs = scenario.endpoints

    def follow(node: tuple[str, bool]) -> Iterator[tuple[str, bool]]:
        name, is_open = node
        for call in graph.calls_by_caller.get(name, ()):
            is_call_open = is_open or not call.spec.wait
            yield from ((callee, is_call_open) for callee in call.callees)
            is_job_open = is_call_open or not _waits_for_consumers(scenario, call.spec)
            yield from ((consumer, is_job_open) for consumer in call.consumers)

    roots = [
        (name, edge.spec.rate is not None or workload in paced_users)
        for workload, edge in graph.workloads.items()
        for name in edge.callees
    ]
    reached = find_reachable(roots, follow)
    elastic = {name for name, is_open in reached if not is_open}
    busy = {name for name, spec in specs.items() if spec.work.background_threads}
    return {name for name, is_open in reached if is_open}, elastic | busy


def list_least_loaded_groups(scenario: Scenario) -> list[set[str]]:
    """Return the sets of services that get requests only from one call with least connections."""
    graph = get_call_graph(scenario)
    return [
        set(call.callees)
        for call in graph.calls
        if call.spec.discovery is not None
        and call.spec.algorithm == "least-connections"
        and len(call.callees) > 1
        and all(graph.list_edges_to(name) == [call] for name in call.callees)
    ]


@cached_for_any_load
def list_optional_endpoints(scenario: Scenario, workload: str) -> Set[str]:
    """Return the endpoints that a workload's requests wait for only through an optional call."""
    required = _find_awaited(scenario, workload, with_optional=False)
    return list_awaited_endpoints(scenario, workload) - required


@cached_for_any_load
def list_awaited_endpoints(scenario: Scenario, workload: str) -> Set[str]:
    """Return the sender of a workload, and the endpoints that its requests can wait for."""
    return _find_awaited(scenario, workload, with_optional=True)


def _find_awaited(scenario: Scenario, workload: str, *, with_optional: bool) -> Set[str]:
    graph = get_call_graph(scenario)

    def follow(name: str) -> Iterator[str]:
        for call in graph.calls_by_caller.get(name, ()):
            if call.spec.wait and (with_optional or not call.spec.optional):
                yield from call.callees
                yield from call.consumers if _waits_for_consumers(scenario, call.spec) else ()

    edge = graph.workloads[workload]
    return find_reachable(edge.callees, follow) | {edge.source}


def _waits_for_consumers(scenario: Scenario, call: CallSpec) -> bool:
    queue = scenario.queues.get(call.publish or "")
    return bool(queue and queue.size and queue.overflow == "block")
