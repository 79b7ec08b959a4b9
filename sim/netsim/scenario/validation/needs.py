"""Checks that each task can reach the services that its start or its health check needs."""

from __future__ import annotations

from netsim.scenario.needs import iter_needs, list_providers
from netsim.scenario.schema.events import parse_service_update
from netsim.scenario.validation.collector import ProblemCollector


def check_needs(collector: ProblemCollector) -> None:
    """Report needs that name no service, or one whose name the task cannot resolve."""
    scenario = collector.scenario
    known = [*scenario.services, *scenario.replica_sets, *scenario.external]
    for path, name, need in iter_needs(scenario):
        if not collector.check_reference(path, need, known, "service"):
            continue
        if need == name:
            text = f'"{name}" needs itself, but its name resolves only once a task is healthy'
            collector.report(path, "BAD_VALUE", text, "remove it from the list")
            continue
        own = set(scenario.services[name].networks) - {"host", "bridge", "none"}
        providers = filter(None, map(scenario.services.get, list_providers(scenario, need)))
        if any(own.isdisjoint(each.networks) for each in providers):
            text = f'"{name}" needs "{need}", but they have no overlay network in common'
            collector.report(path, "NO_COMMON_NETWORK", text, "attach both to the same network")
    for index, operation in enumerate(scenario.operations):
        for name, update in (operation.update or {}).items():
            for need in _list_new_needs(update):
                path = ("operations", index, "update", name)
                collector.check_reference(path, need, known, "service")


def _list_new_needs(update: dict[str, object]) -> tuple[str, ...]:
    try:
        return parse_service_update(update).needs
    except ValueError:  # `check_events` reports it.
        return ()
