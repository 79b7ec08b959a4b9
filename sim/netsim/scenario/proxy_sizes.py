"""Makes a proxy that does not cache forward as many bytes as its clients send and receive."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from netsim.scenario.call_graph import AnyEdge, get_call_graph, iter_clients
from netsim.scenario.calls import transform_clients
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.distributions import Distribution, make_constant_size
from netsim.scenario.schema.lifecycle import Image
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario


def inherit_proxy_sizes(scenario: Scenario) -> Scenario:
    """Fill in the `request_size` and `response_size` that the calls of proxies omit.

    Each request keeps its own size. Their mean is weighted by the peak rates of the workloads.
    """
    sizes: dict[PathTuple, dict[str, Distribution]] = defaultdict(dict)
    for key in ("request_size", "response_size"):
        if any(key in client.changed_fields for _, _, client in iter_clients(scenario)):
            for path, size_bytes in _compute_forwarded_sizes(scenario, key).items():
                sizes[path][key] = replace(make_constant_size(size_bytes), is_forwarded=True)
    if not sizes:
        return scenario
    return transform_clients(scenario, lambda path, _, each: each.model_copy(update=sizes[path]))


def list_original_sizes(scenario: Scenario, path: PathTuple, key: str) -> list[Distribution]:
    """Return the given sizes `key` of the call at a path, or of the clients that it passes on."""
    sizes = []
    for edge in get_call_graph(scenario).edges:
        size = getattr(edge.spec, key)
        if size.is_forwarded or key not in edge.spec.model_fields_set or edge.spec.is_default(key):
            continue
        forwarding = (each for each, share in _follow(scenario, edge, key) if share)
        if edge.path == path or path in forwarding:
            sizes.append(size)
    return sizes


def _compute_forwarded_sizes(scenario: Scenario, key: str) -> dict[PathTuple, int]:
    """Return the mean of the size `key`, in bytes, for each call that passes requests on."""
    weights = defaultdict[PathTuple, float](float)
    totals = defaultdict[PathTuple, float](float)
    followed = {edge: list(_follow(scenario, edge, key)) for edge in get_call_graph(scenario).edges}
    inheriting = {path for calls in followed.values() for path, _ in calls}
    for edge, calls in followed.items():
        if edge.path in inheriting:
            continue
        client = edge.spec
        rate = client.rate.peak_per_s if isinstance(client, WorkloadSpec) and client.rate else 1.0
        for path, share in calls:
            weights[path] += rate * share
            totals[path] += rate * share * getattr(client, key).mean
    return {path: round(totals[path] / weight) for path, weight in weights.items() if weight}


def _follow(
    scenario: Scenario, edge: AnyEdge, key: str, *seen: str
) -> Iterator[tuple[PathTuple, float]]:
    """Yield the path and share of each call without `key` that passes an edge's requests on."""
    graph = get_call_graph(scenario)
    for name in edge.callees:
        if name in seen or not _is_forwarding_proxy(scenario, name):
            continue
        for handler, route_share in graph.list_handlers(name, edge.spec.route):
            calls = graph.get_calls(handler)
            for call in calls:
                spec = call.spec
                # An earlier call that every request makes is a side call, as for authentication.
                is_backend = spec.wait and (call is calls[-1] or spec.share < 1)
                is_inherited = key not in spec.model_fields_set or getattr(spec, key).is_forwarded
                if is_backend and is_inherited:
                    share = route_share * spec.share
                    yield call.path, share
                    further = _follow(scenario, call, key, name, *seen)
                    yield from ((path, share * each) for path, each in further)


def _is_forwarding_proxy(scenario: Scenario, name: str) -> bool:
    spec = scenario.services.get(name) or scenario.containers.get(name)
    if spec is None or (spec.software is None and spec.image.name == Image.defaults().name):
        return spec is not None and is_assumed_service(name)
    program = identify_endpoint(scenario, name)
    return program.role in ("proxy", "tunnel") and not program.facts.get("caches")
