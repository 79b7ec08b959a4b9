"""Finds the labels and variables with which a service asks a reverse proxy for requests."""

from __future__ import annotations

from netsim.importers.proxies.traefik_options import read_static_options
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    open_proxy_source,
    read_service_options,
)
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlNode


def has_only_docker_provider(service: StackService) -> bool:
    """Return whether a service is a Traefik that watches its node's containers, not the swarm."""
    if identify_service(service).product != "traefik":
        return False
    options = read_static_options(open_proxy_source("traefik", service))
    # Version 1 has no prefix, and `swarmMode` is from before version 3.
    names = {x.name.removeprefix("providers.") for x in options if x.value.lower() != "false"}
    providers = {name.partition(".")[0] for name in names}
    return "docker" in providers and "swarm" not in providers and "docker.swarmmode" not in names


def has_file_provider(traefik: StackService) -> bool:
    """Return whether a Traefik also reads routes from files."""
    options = read_static_options(open_proxy_source("traefik", traefik))
    return any(each.name.startswith("providers.file") for each in options)


def has_default_network(stack: Stack) -> bool:
    """Return whether a Traefik proxy in the stack sets a default network for reaching services."""
    proxies = (e for e in stack.services.values() if identify_service(e).product == "traefik")
    return any("network" in read_service_options(each).values for each in proxies)


def get_routing_labels(stack: Stack, service: StackService) -> dict[str, YamlNode]:
    """Return the labels of a service that Traefik reads.

    These are `deploy.labels`, plus the container's `labels` if Traefik uses its docker provider.
    """
    own = service.get_mapping_at_path("labels")
    is_read = own and any(has_only_docker_provider(each) for each in stack.services.values())
    return (own if is_read else {}) | service.get_mapping_at_path("deploy", "labels")
