"""Decides which services of a stack are off the path of the users' requests.

Webhooks, consoles, exporters and telemetry collectors have ports and routes as a web site does, but
users never call them. The strongest evidence decides:

1. The role that the file states under `x-netsim`.
2. Configuration: a service that mounts the Docker socket or the host's `/proc` watches the swarm.
3. Addresses: a service that an application calls is on the path, whatever its name, unless it is a
   configuration server or a registry.
4. The image.
5. The name.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.importers.stack.call_graph import CONFIDENCE_EXPLICIT, StackCall
from netsim.importers.stack.conventions import get_pattern, is_named_like
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, infer_service_role, read_role
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.service import StackService
from netsim.scenario.programs import MONITORING_ROLES


def find_auxiliary_services(stack: Stack, calls: Sequence[StackCall]) -> list[str]:
    """Return the services that get no requests from users."""
    auxiliary = [name for name, each in stack.services.items() if _is_auxiliary(stack, each, calls)]
    for name in list_proxies(stack):
        is_open = name in stack.services and name not in auxiliary
        if is_open and _has_only_backends_in(stack, name, calls, auxiliary):
            auxiliary.append(name)
    return auxiliary


def _is_auxiliary(stack: Stack, service: StackService, calls: Sequence[StackCall]) -> bool:
    if stated := read_role(service):
        return stated in MONITORING_ROLES
    program = identify_service(service)
    if program.role in MONITORING_ROLES:
        return True
    if program.role not in ("app", "worker"):
        return False
    if {bool(call.start_need) for call in calls if call.to == service.name} == {True}:
        return True
    if program.role == "app" and _is_called_by_application(stack, service, calls):
        return False
    return _watches_host(service) or is_named_like("operations", service)


def _watches_host(service: StackService) -> bool:
    """Return whether a service has the mounts of a tool, and no site that explains them."""
    has_mount = any(get_pattern("host_source").search(mount.source) for mount in service.mounts)
    # A site can start containers for its users.
    return has_mount and not is_named_like("site", service)


def _is_called_by_application(
    stack: Stack, service: StackService, calls: Sequence[StackCall]
) -> bool:
    """Return whether an application waits for a service. None waits for mail or telemetry."""
    if is_named_like("asynchronous", service):
        return False
    callers = (
        stack.services[call.source]
        for call in calls
        if call.to == service.name and call.confidence == CONFIDENCE_EXPLICIT
    )
    return any(
        infer_service_role(caller) == "app"
        and not (is_named_like("operations", caller) or _watches_host(caller))
        for caller in callers
    )


def _has_only_backends_in(
    stack: Stack, proxy: str, calls: Sequence[StackCall], auxiliary: Sequence[str]
) -> bool:
    """Return whether a proxy forwards only to services off the path.

    A proxy that discovers its backends on an external network also serves other stacks.
    """
    service = stack.services[proxy]
    is_shared = any(stack.is_external("networks", name) for name in service.networks)
    if is_shared and is_discovering_proxy(service):
        return False
    backends = {call.to for call in calls if call.source == proxy and call.kind != "background"}
    return bool(backends) and backends.issubset(auxiliary)


def is_discovering_proxy(service: StackService) -> bool:
    """Return whether a service is a proxy that gets its routes from the Docker API."""
    program = identify_service(service)
    has_socket = any(mount.source.endswith("docker.sock") for mount in service.mounts)
    return (
        program.role == "proxy"
        and service.has_tasks
        and (program.product == "traefik" or has_socket)
    )
