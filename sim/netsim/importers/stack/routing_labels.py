"""Finds the labels and variables with which a service asks a reverse proxy for requests."""

from __future__ import annotations

import re

from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import (
    identify_service,
    read_config_files,
    read_service_options,
)
from netsim.importers.stack.service import StackService
from netsim.scenario.yaml_tree import YamlNode

#: A provider in Traefik's flags, variables, TOML or YAML. `swarmMode` is from before version 3.
_DOCKER_PROVIDER_PATTERN = re.compile(
    r"(?im)(?:providers[._]|^--|^\[)docker(?!=false)|^[ \t]+docker:"
)
_SWARM_PROVIDER_PATTERN = re.compile(
    r"(?im)providers[._]swarm(?!=false)|^[ \t]+swarm:|swarmmode\b(?!\W{1,4}false)"
)


def has_only_docker_provider(stack: Stack, service: StackService) -> bool:
    """Return whether a service is a Traefik that watches its node's containers, not the swarm."""
    if identify_service(service).product != "traefik":
        return False
    settings = [
        *(str(node.value) for node in service.arguments),
        *(
            f"{key}={node.value}"
            for key, node in service.get_mapping_at_path("environment").items()
        ),
        *(re.sub("#.*", "", text) for _, text in read_config_files(stack, service)),
    ]
    text = "\n".join(settings)
    return bool(_DOCKER_PROVIDER_PATTERN.search(text)) and not _SWARM_PROVIDER_PATTERN.search(text)


def has_default_network(stack: Stack) -> bool:
    """Return whether a Traefik proxy in the stack sets a default network for reaching services."""
    proxies = (e for e in stack.services.values() if identify_service(e).product == "traefik")
    return any("network" in read_service_options(stack, each).values for each in proxies)


def get_routing_labels(stack: Stack, service: StackService) -> dict[str, YamlNode]:
    """Return the labels of a service that Traefik reads.

    These are `deploy.labels`, plus the container's `labels` if Traefik uses its docker provider.
    """
    own = service.get_mapping_at_path("labels")
    is_read = own and any(has_only_docker_provider(stack, each) for each in stack.services.values())
    return (own if is_read else {}) | service.get_mapping_at_path("deploy", "labels")
