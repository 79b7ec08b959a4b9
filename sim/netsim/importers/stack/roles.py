"""Infers the role of a stack service, such as proxy or database, from its image and name."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.scenario.images import infer_role, load_image_catalog, look_up_image

if TYPE_CHECKING:
    from netsim.importers.stack.service import StackService

#: Roles that serve requests and call no other service.
DATA_STORE_ROLES = ("database", "cache", "queue", "search", "files")
#: Monitoring and tooling roles, which take no part in serving requests.
MONITORING_ROLES = (
    "metrics",
    "dashboard",
    "exporter",
    "tracing",
    "shipper",
    "agent",
    "tool",
    "docker",
)


def infer_service_role(service: StackService) -> str:
    """Classify a service by its image or name, for example as "proxy", "database" or "cache".

    Returns "app" if neither the image nor the name is recognized.
    """
    return infer_role(service.image, service.name)


def infer_product_name(service: StackService) -> str:
    """Return the product that a service runs, such as "kafka", or "" if it is not known."""
    parts = (part for entry in load_image_catalog()["names"] for part in entry.get("part", ()))
    matches = (part for part in parts if part in service.name.lower())
    return look_up_image(service.image)[1] or next(matches, "")


def get_typical_callee_roles(service: StackService) -> tuple[str, ...]:
    """Return the roles, such as "database", of the services that this service typically calls."""
    return tuple(look_up_image(service.image)[0].get("asks", ()))


def is_known_to_call_all_dependencies(service: StackService) -> bool:
    """Return whether a service is known to call all services in its `depends_on` and `links`."""
    return look_up_image(service.image)[0].get("starts_before") == "asked"


def is_stateful_service(service: StackService) -> bool:
    """Return whether a service is a data store, such as a database, cache or queue.

    A proxy in front of a data store, such as PgBouncer, does not count.
    """
    is_proxy = look_up_image(service.image)[0].get("data") == "elsewhere"
    return infer_service_role(service) in DATA_STORE_ROLES and not is_proxy
