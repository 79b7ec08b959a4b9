"""Finds the services that the host names in a stack file refer to."""

from __future__ import annotations

from collections.abc import Iterable

from netsim.core.grouping import group_by_key
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.normalize import get_list_items
from netsim.scenario.schema.work import LOCALHOST
from netsim.scenario.yaml_tree import YamlEntry


def map_aliases_to_services(stack: Stack) -> dict[str, str]:
    """Map every lowercase service name, alias and hostname to the name of its service.

    Swarm ignores `container_name`.
    """
    owners: dict[str, str] = {}
    for name, service in stack.services.items():
        names = [service.get_text_at_path("hostname")]
        for network in service.networks.values():
            names += _list_aliases(network)
        for one in names:
            if one and "{{" not in one:
                owners.setdefault(one.lower(), name)
    return owners | {name.lower(): name for name in stack.services}


def list_dns_names(stack: Stack) -> set[str]:
    """Return the names and network aliases of all services."""
    return {*stack.services, *list_aliases(stack)}


def list_aliases(stack: Stack) -> set[str]:
    """Return the network aliases of all services."""
    attachments = (
        each for service in stack.services.values() for each in service.networks.values()
    )
    return {alias for each in attachments for alias in _list_aliases(each)}


def _list_aliases(network: YamlEntry) -> list[str]:
    return [str(node.value) for node in get_list_items(network.value.get_child("aliases"))]


class HostResolver:
    """Finds the services that a host name such as `web`, `tasks.web` or `shop_web` refers to."""

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self.names = map_aliases_to_services(stack)
        # The services that Docker's DNS knows by each name, on each network.
        self.owners = group_by_key(
            ((network, alias.lower()), name)
            for name, service in stack.services.items()
            for network, entry in service.networks.items()
            for alias in (name, *_list_aliases(entry))
        )

    def find_service(self, source: str, host: str) -> str | None:
        """Return the first of `list_services`, if there is one."""
        return next(iter(self.list_services(source, host)), None)

    def map_contacted_services(self, source: str, hosts: Iterable[str]) -> dict[str, str]:
        """Return the services that hosts in a command of `source` can only mean, with the host."""
        own = self.stack.services[source].get_text_at_path("hostname").lower()  # In /etc/hosts.
        contacted: dict[str, str] = {}
        for host in hosts:
            owners = self.list_services(source, host)
            if len(owners) == 1 and host.lower() != own:
                contacted.setdefault(owners[0], host)
        return contacted

    def list_services(self, source: str, host: str) -> list[str]:
        """Return the services that `host` can mean in the settings of the service `source`.

        The one that the author most likely meant is first: a service of the same stack.
        """
        plain = host.lower().rstrip(".").removeprefix("tasks.")
        if plain == LOCALHOST:  # /etc/hosts comes before Docker's DNS.
            return []
        stack = self.stack
        networks = stack.services[source].networks
        if found := [n for network in networks for n in self.owners.get((network, plain), ())]:
            return sorted(
                dict.fromkeys(found),
                key=lambda n: (n.lower() != plain, -count_shared_prefix(n, source)),
            )
        if plain in self.names:
            # The short name of another stack's service means nothing without a common network.
            origins = stack.origins
            name = self.names[plain]
            is_known = name.lower() == plain or origins.get(name) is origins.get(source)
            return [name] if is_known else []
        prefixed = (n for name, n in self.names.items() if plain.endswith(f"_{name}") and name[1:])
        return [] if stack.parts else list(prefixed)[:1]


def count_shared_prefix(first: str, second: str) -> int:
    """Return the number of leading characters that two names have in common."""
    return sum(first.startswith(second[: end + 1]) for end in range(len(second)))
