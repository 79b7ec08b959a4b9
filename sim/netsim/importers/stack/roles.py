"""Infers the role of a stack service, such as proxy or database, from its image and name."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.scenario.images import image_facts, look_up_image

if TYPE_CHECKING:
    from netsim.importers.stack.service import StackService

#: Roles that serve requests and call no other service.
STORES = ("database", "cache", "queue", "search", "files")
#: Monitoring and tooling roles, which take no part in serving requests.
WATCHERS = ("metrics", "dashboard", "exporter", "tracing", "shipper", "agent", "tool", "docker")


def role_of(service: StackService) -> str:
    """Return the role of a service, or "app" if neither its image nor its name is known."""
    if entry := look_up_image(service.image)[0]:
        return str(entry["role"])
    name = service.name.lower()
    for entry in image_facts()["names"]:
        if name in entry.get("whole", ()) or any(part in name for part in entry.get("part", ())):
            return str(entry["role"])
    return "app"


def product_of(service: StackService) -> str:
    """Return the product that a service runs, such as "kafka", or "" if it is not known."""
    parts = (part for entry in image_facts()["names"] for part in entry.get("part", ()))
    matches = (part for part in parts if part in service.name.lower())
    return look_up_image(service.image)[1] or next(matches, "")


def usually_asks(service: StackService) -> tuple[str, ...]:
    """Return the roles, such as "database", of the services that this service typically calls."""
    return tuple(look_up_image(service.image)[0].get("asks", ()))


def asks_what_it_waits_for(service: StackService) -> bool:
    """Return whether a service is known to call all services in its `depends_on` and `links`."""
    return look_up_image(service.image)[0].get("starts_before") == "asked"


def keeps_data(service: StackService) -> bool:
    """Return whether a service stores data itself, unlike a proxy such as PgBouncer."""
    is_proxy = look_up_image(service.image)[0].get("data") == "elsewhere"
    return role_of(service) in STORES and not is_proxy
