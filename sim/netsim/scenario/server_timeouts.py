"""Servers that end a request whose handler takes too long, as Bun and gunicorn do.

Such a limit is the `callers.timeout` of a preset, and is simulated as a timeout of the callers. A
caller's timeout also runs while a request waits for a worker or for a dead task, so the limit is
applied only to a server whose requests can reach it without any such wait.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any, NamedTuple

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.calls import transform_clients
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.software_presets import compute_preset_values
from netsim.scenario.time_scales import estimate_handling_ps
from netsim.scenario.unknowns import list_unknowns

_KEY = "callers.timeout"
#: One in 1,000 exponential durations exceeds the mean by this many standard deviations.
_SLOW_STANDARD_DEVIATIONS = 5.9


class ReachedTimeout(NamedTuple):
    """A server's limit on the duration of a request, and a duration that exceeds it."""

    server: str
    timeout_ps: int
    request_ps: float


def iter_reached_timeouts(scenario: Scenario) -> Iterator[ReachedTimeout]:
    """Yield the limit of each server whose slow requests exceed it without any queue."""
    for preset in scenario.applied_presets:
        name = preset.endpoint
        if name not in scenario.endpoints or _KEY not in identify_endpoint(scenario, name).facts:
            continue
        if timeout := compute_preset_values(scenario, name).get(_KEY):
            request_ps = estimate_handling_ps(scenario, name, _SLOW_STANDARD_DEVIATIONS)
            if request_ps > parse_duration(timeout):
                yield ReachedTimeout(name, parse_duration(timeout), request_ps)


def get_timeout_option(scenario: Scenario, server: str) -> str:
    """Return the key under `software_options` that has a server's limit, in seconds."""
    return str(identify_endpoint(scenario, server).facts[_KEY]["option"])


def find_ending_server(scenario: Scenario, path: PathTuple) -> str | None:
    """Return the server whose limit has become the `timeout` of a call or workload, if any."""
    edge = get_call_graph(scenario).edge_by_path[path]
    for each in iter_reached_timeouts(scenario):
        if each.server in edge.callees and each.timeout_ps == edge.spec.timeout:
            return each.server
    return None


def apply_server_timeouts(scenario: Scenario) -> Scenario:
    """Lower the timeouts of the calls and workloads whose server would end a request earlier.

    A call has one timeout, so the lowest limit among the members of a group applies to all of them.
    """
    timeouts = {each.server: each.timeout_ps for each in iter_reached_timeouts(scenario)}

    def lower(path: PathTuple, _source: str, client: Any) -> Any:
        callees = get_call_graph(scenario).edge_by_path[path].callees
        timeout_ps = min(timeouts.get(name, math.inf) for name in callees)
        is_lower = timeout_ps < (client.timeout or math.inf)
        return client.replace(timeout=timeout_ps) if is_lower else client

    return transform_clients(scenario, lower) if timeouts else scenario


def find_server_timeouts(scenario: Scenario) -> Iterator[Finding]:
    """Yield a finding for each server that ends some of its requests."""
    for name, timeout_ps, request_ps in iter_reached_timeouts(scenario):
        is_waiting = scenario.endpoints[name].work.io_wait.mean > timeout_ps
        if not is_waiting and "cpu" in list_unknowns(scenario):
            continue  # Only the assumed CPU times make a request that long.
        detail = message(
            "scenario.server_timeout",
            service=name,
            setting=identify_endpoint(scenario, name).facts[_KEY]["setting"],
            timeout_s=timeout_ps / PS_PER_S,
            request_s=request_ps / PS_PER_S,
        )
        location = scenario.get_location(scenario.get_endpoint_path(name))
        yield make_finding("server-timeout", location, detail)
