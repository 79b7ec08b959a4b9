"""The implicit `default` overlay network, which `docker stack deploy` also creates."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.scenario.call_graph import iter_clients
from netsim.scenario.needs import list_providers
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.target_names import resolve_target_to_endpoint

DEFAULT_NETWORK = "default"


def attach_default_network(scenario: Scenario) -> Scenario:
    """Return a scenario in which services that list no networks join the network `default`.

    Only services that exchange traffic with another service are attached.
    """
    services = scenario.services
    unattached = {
        name
        for pair in _iter_communicating_pairs(scenario)
        if pair[0] != pair[1]
        and all(name in services and services[name].networks != ("host",) for name in pair)
        for name in pair
        if not services[name].networks
    }
    if not unattached:
        return scenario
    attached = {
        name: services[name].model_copy(update={"networks": (DEFAULT_NETWORK,)})
        for name in unattached
    }
    default = {DEFAULT_NETWORK: scenario.networks.get(DEFAULT_NETWORK, NetworkSpec())}
    return scenario.model_copy(
        update={"services": services | attached, "networks": scenario.networks | default}
    )


def _iter_communicating_pairs(scenario: Scenario) -> Iterator[tuple[str, str]]:
    for _, source, client in iter_clients(scenario):
        if source not in scenario.endpoints:  # It may be one task, such as `web.2`.
            source = source.rpartition(".")[0]
        for target in client.to.members:
            yield source, resolve_target_to_endpoint(scenario, target)
    for name, service in scenario.services.items():
        if service.consume in scenario.queues:
            yield name, scenario.queues[service.consume].at
        for need in service.needs:
            yield from ((name, each) for each in list_providers(scenario, need))
