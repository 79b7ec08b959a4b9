"""Checks that every workload and call can reach its target."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from itertools import product

from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelProblems
from netsim.network.path.reachability import (
    Reachability,
    UnreachableError,
    determine_how_target_is_reached,
)
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.targets import Target


def check_reachability(model: Model, problems: ModelProblems) -> None:
    """Report each workload or call that has no network path to its target."""
    for path, source, target in _connections_to_check_reachability(model):
        for name in _sample_sender_per_node(model, source):
            try:
                determine_how_target_is_reached(model, name, target)
            except UnreachableError as error:
                problem = " cannot reach ".join(
                    format_name_with_kind(model.scenario, end) for end in (source, target.label)
                )
                problems.report(path, "UNREACHABLE", problem, str(error))
                break


def iter_reachability_by_sender_node(model: Model) -> Iterator[tuple[str, Reachability]]:
    """Yield each node (or "outside") that sends requests, with how it reaches their target."""
    for _, source, client in iter_clients(model.scenario):
        senders = {task.node.name: task.name for task in model.tasks_of(source)} or {source: source}
        for (node, sender), target in product(senders.items(), client.to.members):
            with suppress(UnreachableError):
                yield node, determine_how_target_is_reached(model, sender, target)


def _connections_to_check_reachability(model: Model) -> Iterator[tuple[PathTuple, str, Target]]:
    """Yield the scenario path, source and target of each connection that may be unreachable.

    Calls between services that have VIPs and use only overlay networks need no check and are
    skipped.
    """
    for path, source, client in iter_clients(model.scenario):
        for target in client.to.members:
            if path[0] == "load" or not (
                _is_overlay_vip_service(model, source)
                and _is_overlay_vip_service(model, target.host)
            ):
                yield (*path, "to"), source, target


def _is_overlay_vip_service(model: Model, endpoint: str) -> bool:
    """Return whether an endpoint is a service that has a VIP and uses only overlay networks."""
    spec = model.scenario.services.get(endpoint)
    if spec is None or spec.endpoint_mode != "vip":
        return False
    return all(model.networks[name].driver.has_load_balancer for name in spec.networks)


def _sample_sender_per_node(model: Model, source: str) -> list[str]:
    """Return the names of the senders from which to test that `source` can reach a target.

    For a service, this is one task per node, because reachability can depend on the node. A single
    task suffices for a service that has a VIP and uses only overlay networks.
    """
    if source not in model.scenario.endpoints:
        return [] if source in model.tasks_without_address else [source]
    tasks = model.tasks_of(source)
    by_node: dict[str, str] = {}
    for task in tasks[:1] if _is_overlay_vip_service(model, source) else tasks:
        by_node.setdefault(task.node.name, task.name)
    return list(by_node.values())
