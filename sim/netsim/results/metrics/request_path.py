"""Traces the network paths of each workload's requests and of the calls that they cause."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from netsim.network.model.entities import Model
from netsim.network.path.reachability import UnreachableError
from netsim.network.path.trace import trace
from netsim.results.schema.setup import PathStage, RequestPath
from netsim.scenario.call_graph import AnyEdge
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.schema.targets import Target

MAX_TRACED_PATHS = 8


def trace_request_paths(model: Model) -> list[RequestPath]:
    """Trace the network path of a request for each distinct pair of caller and target.

    Targets that cannot be reached are skipped.
    """
    paths: dict[tuple[str, str], RequestPath] = {}
    for workload, source, target, size_bytes in _list_requests_to_trace(model):
        if (source, str(target)) in paths or len(paths) == MAX_TRACED_PATHS:
            continue
        try:
            traced = trace(model, source, target, size_bytes)
        except UnreachableError:
            continue
        paths[source, str(target)] = RequestPath(
            workload=workload,
            source=traced["from"],
            target=traced["to"],
            backend=traced["backend"],
            ingress_node=traced["ingress_node"],
            kind=traced["kind"],
            payload_bytes=size_bytes,
            request=_convert_trace_lines_to_path_stages(traced["request"]),
            reply=_convert_trace_lines_to_path_stages(traced["reply"]),
            total_ns=traced["total_ns"],
        )
    return list(paths.values())


def _list_requests_to_trace(model: Model) -> Iterator[tuple[str, str, Target, int]]:
    """Yield each kind of request in the scenario as (workload, source, target, size in bytes).

    The clients' requests come first, followed by the calls between services that they trigger.
    """
    scenario = model.scenario
    edges: list[tuple[str, AnyEdge]] = [(x, model.graph.workloads[x]) for x in scenario.load]
    for name in scenario.load:
        edges += [(name, x) for x, count in get_fan_out(scenario, name).calls.items() if count]
    for name, edge in edges:
        for member in edge.serving:
            yield name, edge.source, member.target, edge.spec.request_and_response_bytes[0]


def _convert_trace_lines_to_path_stages(lines: list[dict[str, Any]]) -> list[PathStage]:
    return [
        PathStage(line["stage"], line["node"], line["resource"], round(line["ns"], 1))
        for line in lines
    ]
