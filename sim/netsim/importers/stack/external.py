"""Finds the databases, caches and APIs outside the swarm that a service's settings point to.

Only the name of a setting is ever shown, because its value can hold credentials.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import NamedTuple

from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting, is_address_name
from netsim.importers.stack.conventions import find_router, get_external_kinds, get_pattern
from netsim.importers.stack.env_templates import iter_template_variables
from netsim.importers.stack.host_names import (
    HostResolver,
)
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import infer_service_role
from netsim.importers.stack.service import StackPort, StackService
from netsim.importers.stack.settings import iter_settings_that_may_hold_addresses
from netsim.scenario.yaml_tree import YamlNode

_URL_START_PATTERN = re.compile(r"[\w+:]+://(api\.)?|(host|server)=", re.IGNORECASE)


class ExternalAddress(NamedTuple):
    """A setting that points outside the swarm. `host` is empty if it is set at deployment."""

    kind: str
    host: str
    key: str
    node: YamlNode


def is_isolated(stack: Stack, service: StackService) -> bool:
    """Return whether all networks of a service are internal, so that it has no gateway."""
    networks = map(stack.resources_by_section.get("networks", {}).get, service.networks)
    return all(each and each.value.get_value("internal") is True for each in networks)


def list_unreachable_ports(stack: Stack, service: StackService) -> list[StackPort]:
    """Return the ports that Docker accepts but cannot publish: host mode needs a gateway."""
    return [port for port in service.ports if port.mode == "host" and is_isolated(stack, service)]


def find_external_addresses(stack: Stack, service: StackService) -> list[ExternalAddress]:
    """Return the first setting for each API, and each kind of data store, that a service calls."""
    if infer_service_role(service) != "app" or (is_isolated(stack, service) and not service.ports):
        return []
    found: dict[tuple[str, str], ExternalAddress] = {}
    for each in _iter_addresses(stack, service):
        found.setdefault((each.kind, each.host if each.kind == "api" else ""), each)
    return list(found.values())


def _iter_addresses(stack: Stack, service: StackService) -> Iterator[ExternalAddress]:
    def is_remote(host: str) -> bool:
        routers = filter(None, map(find_router, stack.services.values()))
        return bool(
            get_pattern("remote_host").search(host)
            and not HostResolver(stack).list_services(service.name, host)
            and not any(host in str(router.value) for router in routers)
        )

    unset = stack.origins.get(service.name, stack).variables.unset_variable_paths
    unset_keys = {*unset, *(path[-1] for paths in unset.values() for path in paths)}
    unknown: dict[str, YamlNode] = {}
    for key, text, node in iter_settings_that_may_hold_addresses(service):
        if kind := _classify(key, text):
            hosts = [host for host, _ in find_hosts_and_ports_in_setting(text, key)]
            if hosts and is_remote(hosts[0]):
                yield ExternalAddress(kind, hosts[0], key, node)
            elif not any(hosts[:1]) and key in unset_keys:
                unknown[key] = node
    # An example value says nothing about the host, but a store that the stack lacks is elsewhere.
    unknown |= iter_template_variables(stack, service, is_unconfigured=False)
    for key, node in unknown.items():
        kind = _classify(key, str(node.value))
        if kind and kind != "api" and kind not in map(infer_service_role, stack.services.values()):
            yield ExternalAddress(kind, "", key, node)


def _classify(key: str, text: str) -> str | None:
    """Return the kind of service whose address a setting holds, if requests may call it."""
    text = text.strip(" \"'")
    url = _URL_START_PATTERN.match(text)
    if (
        not re.fullmatch(r"[\w.-]+", key)
        or not (url or is_address_name(key, text or "-"))
        or text.startswith(("sqlite", "file:", "/"))
        or any(get_pattern(name).search(key) for name in ("browser_variable", "unused_address"))
    ):
        return None
    clues = f"{key} {url[0] if url else ''}".lower()
    kinds = get_external_kinds().items()
    return next((kind for kind, facts in kinds if re.search(facts["pattern"], clues)), None)
