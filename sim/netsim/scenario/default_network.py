"""Services that name no network and call each other share the network ``default``, as `docker stack deploy` attaches them."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.scenario.call_graph import iter_calls, resolve_endpoint
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.root import Scenario

DEFAULT = "default"


def on_default_network(scenario: Scenario) -> Scenario:
    """The scenario with what Docker attaches by itself. Who calls nobody and is called by nobody needs no network, and gets none."""
    apart = {
        name
        for pair in _pairs(scenario)
        if not any(scenario.services[name].networks == ("host",) for name in pair)
        for name in pair
        if not scenario.services[name].networks
    }
    if not apart:
        return scenario
    services = {
        name: one.model_copy(update={"networks": (DEFAULT,)}) if name in apart else one
        for name, one in scenario.services.items()
    }
    networks = {**scenario.networks, DEFAULT: scenario.networks.get(DEFAULT, NetworkSpec())}
    return scenario.model_copy(update={"services": services, "networks": networks})


def _pairs(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Which services talk to which others."""
    for source, target in _talks(scenario):
        if source != target and source in scenario.services and target in scenario.services:
            yield source, target


def _talks(scenario: Scenario) -> Iterator[tuple[str, str]]:
    for name, service in scenario.services.items():
        yield from ((name, resolve_endpoint(scenario, call.to)) for _, call in iter_calls(service))
        if service.consume in scenario.queues:
            yield name, scenario.queues[service.consume].at
    yield from (
        (load.from_, resolve_endpoint(scenario, load.to)) for load in scenario.load.values()
    )
