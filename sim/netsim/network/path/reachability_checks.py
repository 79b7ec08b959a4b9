"""Whether every call and every load finds a way, told before the clock starts."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.model.entities import Model, Task
from netsim.network.model.problems import ModelProblems
from netsim.network.path.reachability import UnreachableError, resolve_target
from netsim.scenario.call_graph import format_target, iter_calls
from netsim.scenario.problems import PathTuple


def check_reachability(model: Model, problems: ModelProblems) -> None:
    """One problem for each call or load that has no way.

    Between overlays with virtual addresses there is always a way, so only the rest is looked at.
    """
    for path, source, target in _connections_to_check(model):
        for name in _representative_sources(model, source):
            try:
                resolve_target(model, name, target)
            except UnreachableError as error:
                problems.add(
                    path, "NO_WAY", f"a way from {source} to {format_target(target)}", str(error)
                )
                break


def _connections_to_check(model: Model) -> Iterator[tuple[PathTuple, str, str]]:
    for name, load in model.scenario.load.items():
        yield ("load", name, "to"), load.from_, load.to
    for room, parties in (
        ("services", model.scenario.services),
        ("containers", model.scenario.containers),
    ):
        for name, party in parties.items():
            for way, call in iter_calls(party):
                if not (
                    _is_overlay_vip_service(model, name)
                    and _is_overlay_vip_service(model, call.to.partition(":")[0])
                ):
                    yield (room, name, *way, "to"), name, call.to


def _is_overlay_vip_service(model: Model, party: str) -> bool:
    """Whether it is a service with a virtual address on overlays alone."""
    spec = model.scenario.services.get(party)
    if spec is None or spec.endpoint_mode != "vip":
        return False
    return all(model.networks[name].driver.has_load_balancer for name in spec.networks)


def _representative_sources(model: Model, source: str) -> list[str]:
    """One task on each node: what can be reached depends on the node."""
    if source in model.services and _is_overlay_vip_service(model, source):
        return [task.name for task in model.services[source][:1]]
    if source in model.services:
        by_node: dict[str, Task] = {}
        for task in model.services[source]:
            by_node.setdefault(task.node.name, task)
        return [task.name for task in by_node.values()]
    return [] if source in model.tasks_without_address else [source]
