"""Finds the labels and variables with which a service asks a reverse proxy for requests."""

from __future__ import annotations

import re
from collections.abc import Sequence

from netsim.importers.proxies.config import Directive
from netsim.importers.proxies.traefik_options import are_static_options_known, read_static_options
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    open_proxy_source,
    read_service_options,
)
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlNode


def read_known_options(service: StackService) -> list[Directive] | None:
    """Return a Traefik's static options, or None if they are unknown or it is no Traefik."""
    if identify_service(service).product != "traefik":
        return None
    source = open_proxy_source("traefik", service)
    options = read_static_options(source)
    return options if are_static_options_known(source, service.base_image) else None


def list_providers(options: Sequence[Directive]) -> set[str]:
    """Return the providers that static options turn on. `swarm` also stands for `swarmMode`."""
    # Any setting of a provider turns it on, even one that is false.
    switches = (
        x for x in options if re.fullmatch(r"(providers\.)?(\w+|docker\.swarmmode)", x.name)
    )
    off = {each.name for each in switches if each.value.lower() == "false"}
    enabled = [each.name for each in options if each.name not in off]
    # Version 1 has no prefix.
    names = {
        x.removeprefix("providers.") for x in enabled if re.match(r"providers\.|docker|file", x)
    }
    providers = {name.partition(".")[0] for name in names} - {"providersthrottleduration"}
    return providers - {"docker"} | {"swarm"} if "docker.swarmmode" in names else providers


def has_only_docker_provider(service: StackService) -> bool:
    """Return whether a service is a Traefik that watches its node's containers, not the swarm."""
    providers = list_providers(read_known_options(service) or ())
    return "docker" in providers and "swarm" not in providers


def has_file_provider(traefik: StackService) -> bool:
    """Return whether a Traefik may also get routes from files, or from another source."""
    options = read_known_options(traefik)
    return options is None or bool(list_providers(options) - {"docker", "swarm"})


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
