"""How long the requests of a scenario take by their own settings, without any queueing."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import (
    AnyEdge,
    CallGraph,
    get_call_graph,
    iter_endpoint_calls,
    list_in_postorder,
)
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.root import Scenario
from netsim.scenario.variants import cached_for_any_load

#: One in 100,000 exponential durations exceeds the mean by this many standard deviations.
EXTREME_STANDARD_DEVIATIONS = 10.5
#: The relative standard error of the mean size at which a sample is taken to include its tail.
MAX_SIZE_ERROR = 0.05
MIN_RESPONSE_DEADLINE_PS = 30 * PS_PER_S
MAX_RESPONSE_DEADLINE_PS = 3600 * PS_PER_S


def estimate_handling_ps(scenario: Scenario, endpoint: str, deviations: float = 0.0) -> float:
    """Return the time of an endpoint's slowest route, including the calls that it waits for.

    Each CPU time and I/O wait is taken `deviations` standard deviations above its mean. The result
    is 0 if there is no such service or container.
    """
    return _estimate_all_handling_ps(scenario, deviations).get(endpoint, 0.0)


@cached_for_any_load
def _estimate_all_handling_ps(scenario: Scenario, deviations: float) -> dict[str, float]:
    def stretch(time: Distribution) -> float:
        return max(time.high, time.mean * (1 + deviations * time.cv))

    graph = get_call_graph(scenario)
    times_ps = {
        name: scenario.get_external_rtt_ps(name) + stretch(spec.response_time)
        for name, spec in scenario.external.items()
    }
    for name in _list_callees_first(graph):
        times_ps[name] = max(
            stretch(handler.cpu)
            + stretch(handler.io_wait)
            + sum(
                call.spec.count * max(times_ps.get(member.name, 0.0) for member in call.serving)
                for call in graph.get_calls((name, index))
                if call.spec.wait
            )
            for index, handler in enumerate(graph.handlers[name])
        )
    return times_ps


def _list_callees_first(graph: CallGraph) -> list[str]:
    """Return the services and containers, each after those that it waits for, except in a cycle."""

    def list_awaited(name: str) -> list[str]:
        calls = (call for call in graph.calls_by_caller.get(name, ()) if call.spec.wait)
        return [x for call in calls for x in call.callees if x in graph.handlers]

    return list_in_postorder(graph.handlers, list_awaited)


def estimate_response_ps(scenario: Scenario, path: PathTuple, deviations: float = 0.0) -> float:
    """Return `estimate_handling_ps` for the slowest member of a call or workload."""
    members = get_call_graph(scenario).edge_by_path[path].serving
    return max(estimate_handling_ps(scenario, member.name, deviations) for member in members)


def estimate_transfer_ps(scenario: Scenario, workload: str) -> float:
    """Return how long the mean request and response of a workload can be on the wire.

    This is twice the time at the full rate of the link, which headers and other transfers share.
    """
    load = scenario.load[workload]
    rate_bps = max(group.nic.rate for group in scenario.nodes.values())
    if load.from_ == "outside" and scenario.outside.rate:
        rate_bps = min(rate_bps, scenario.outside.rate)
    return 2 * 8 * sum(load.request_and_response_bytes) * PS_PER_S / rate_bps


def compute_response_deadline_ps(scenario: Scenario) -> int:
    """Return how long a request without a timeout may take before it counts as unserved.

    This is twice the time that the slowest can need, from 30 s to one hour. A run also waits this
    long for the requests that are open at its end, and longer while a transfer gets ahead.
    """
    needed_ps = 2 * _estimate_longest_request_ps(scenario)
    return min(max(needed_ps, MIN_RESPONSE_DEADLINE_PS), MAX_RESPONSE_DEADLINE_PS)


def _estimate_longest_request_ps(scenario: Scenario) -> int:
    """Return a time within which practically every request of a workload ends, with its retries."""
    handling_ps = (
        estimate_response_ps(scenario, ("load", name), EXTREME_STANDARD_DEVIATIONS)
        for name in scenario.load
    )
    queueing_ps = (
        (call.rate_limit.max_delay if call.rate_limit else 0)
        + ((call.limit.queue_timeout or 0) if call.limit else 0)
        for _, _, call in iter_endpoint_calls(scenario)
    )
    delays_ps = (fault.delay or 0 for fault in scenario.faults if fault.degrade_task)
    waits_ps = _estimate_retrying_ps(scenario) + max(queueing_ps, default=0) + sum(delays_ps)
    return round(max(handling_ps, default=0) + waits_ps)


def _estimate_retrying_ps(scenario: Scenario) -> int:
    """Return the longest time for which a client and the services behind it can keep retrying.

    An attempt without a timeout lasts until the calls that it causes have given up, so the retries
    along a chain of calls multiply.
    """
    graph = get_call_graph(scenario)
    times_ps: dict[str, int] = {}

    def estimate_ps(edge: AnyEdge) -> int:
        behind_ps = max(times_ps.get(name, 0) for name in edge.callees)
        attempt_ps = edge.spec.timeout or behind_ps
        return edge.spec.retries.compute_last_start_ps(attempt_ps) + min(attempt_ps, behind_ps)

    for name in _list_callees_first(graph):
        calls = [call for call in graph.calls_by_caller.get(name, ()) if call.spec.wait]
        times_ps[name] = max(map(estimate_ps, calls), default=0)
    return max((estimate_ps(edge) for edge in graph.edges if edge.spec.retries.max), default=0)


def count_requests_for_sizes(scenario: Scenario, workload: str) -> float:
    """Return how many requests of a workload are needed for a typical share of large messages."""
    load = scenario.workloads[workload]
    calls = get_fan_out(scenario, workload).calls
    clients: list[tuple[ClientSpec, float]] = [(call.spec, count) for call, count in calls.items()]
    sizes = [
        (size, count)
        for client, count in [(load, 1.0), *clients]
        for size in (client.request_size, client.response_size)
        if not size.is_forwarded
    ]
    variance = sum(count * (size.cv * size.mean) ** 2 for size, count in sizes)
    return variance and variance / (MAX_SIZE_ERROR * sum(n * size.mean for size, n in sizes)) ** 2
