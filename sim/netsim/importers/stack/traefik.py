"""Reads the labels with which a service tells Traefik how to forward requests to it."""

from __future__ import annotations

import re

from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, read_service_options
from netsim.importers.stack.scalars import format_scalar
from netsim.importers.stack.service import StackService
from netsim.scenario.programs import load_program_files

_MIDDLEWARE_LABEL_PATTERN = re.compile(r"traefik\.http\.middlewares\.([^.]+)\..*")
_MIDDLEWARE_LIST_LABEL_PATTERN = re.compile(r"traefik\.http\..*\.middlewares")


def list_traefik_services(stack: Stack) -> list[StackService]:
    """Return the services of a stack that run Traefik."""
    return [each for each in stack.services.values() if identify_service(each).product == "traefik"]


def has_default_network(stack: Stack) -> bool:
    """Return whether a Traefik proxy in the stack sets a default network for reaching services."""
    proxies = list_traefik_services(stack)
    return any("network" in read_service_options(stack, each).values for each in proxies)


def read_proxy_options(stack: Stack, service: StackService) -> dict[str, str]:
    """Convert a service's Traefik labels to the `proxy_options` of a scenario.

    A middleware counts if one of the service's routers uses it, directly or through a chain. Any
    service of the stack can define it.
    """
    labels = {
        key: value
        for key, value in _get_labels(service).items()
        if not _MIDDLEWARE_LABEL_PATTERN.fullmatch(key)
    }
    pending = [value for key, value in labels.items() if _is_middleware_list(key)]
    while pending:
        names = {name.strip().partition("@")[0].lower() for name in pending.pop().split(",")}
        for other in stack.services.values():
            for key, value in _get_labels(other).items():
                match = _MIDDLEWARE_LABEL_PATTERN.fullmatch(key)
                if match and match[1] in names and key not in labels:
                    labels[key] = value
                    pending += [value] if _is_middleware_list(key) else []
    return {
        name: match[1]
        for name, rule in load_program_files()["traefik"]["labels"].items()
        for key, value in labels.items()
        if (match := re.fullmatch(rule["pattern"], f"{key}={value}", re.IGNORECASE))
    }


def _is_middleware_list(label: str) -> bool:
    return _MIDDLEWARE_LIST_LABEL_PATTERN.fullmatch(label) is not None


def _get_labels(service: StackService) -> dict[str, str]:
    """Return a service's labels with lowercase names, since Traefik ignores their case."""
    labels = service.get_mapping_at_path("deploy", "labels")
    return {key.lower(): format_scalar(node.value) for key, node in labels.items()}
