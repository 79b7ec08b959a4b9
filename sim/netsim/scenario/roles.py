"""Finds which services play the same role, so that the loss of one shows that of the others.

What a failure does to clients is mostly a property of their calls: the timeout, the pool, the
discovery and the retries. Two services have the same role if they are called with the same
settings by callers of the same kind, and if they themselves start, stop and are replaced alike.
"""

from __future__ import annotations

from collections.abc import Hashable

from netsim.scenario.call_graph import AnyEdge, get_call_graph
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.types import SchemaModel
from netsim.scenario.variants import cached_per_scenario

#: These keys only name something, or say how much work there is. Any other key distinguishes roles.
_IGNORED_CALL_KEYS = frozenset(
    ("to", "route", "share", "count", "request_size", "response_size", "publish", "calls", "rate")
)
_IGNORED_SERVICE_KEYS = frozenset(
    (
        *("name", "size", "networks", "ports", "placement", "resources", "memory", "extension"),
        *("calls", "routes", "work", "image", "consume", "update_config", "rollback_config"),
    )
)


@cached_per_scenario
def number_roles(scenario: Scenario) -> dict[str, int]:
    """Return a number for each service and container, which is equal for those of one role."""
    graph = get_call_graph(scenario)
    numbers: dict[Hashable, int] = {}
    roles = {}
    for name, spec in scenario.endpoints.items():
        queue = scenario.queues.get(getattr(spec, "consume", None) or "")
        role = (
            _describe(spec, _IGNORED_SERVICE_KEYS),
            _describe(spec.image, _IGNORED_SERVICE_KEYS),
            queue and _describe(queue, frozenset(("at",))),
            find_replica_set_of(scenario, name),
            frozenset(_describe_edge(scenario, edge) for edge in graph.list_edges_to(name)),
        )
        roles[name] = numbers.setdefault(role, len(numbers))
    return roles


def _describe_edge(scenario: Scenario, edge: AnyEdge) -> Hashable:
    addresses = tuple((member.target.is_tasks, bool(member.target.node)) for member in edge.members)
    caller = scenario.endpoints.get(edge.source)
    work = caller and (caller.work.workers, caller.work.blocking, caller.work.on_disconnect)
    return _describe(edge.spec, _IGNORED_CALL_KEYS), addresses, work


def _describe(spec: SchemaModel, ignored: frozenset[str]) -> str:
    return repr([value for key, value in spec if key not in ignored])
