"""Finds services that Traefik cannot see or reach."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator

from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service
from netsim.importers.stack.routing_labels import (
    get_routing_labels,
    has_default_network,
    has_only_docker_provider,
)
from netsim.importers.stack.service import (
    StackService,
)
from netsim.scenario.findings import (
    Finding,
    make_finding,
)


def find_unseen_traefik_labels(stack: Stack) -> Iterator[Finding]:
    """Find labels and tasks that the provider with which Traefik watches Docker does not show."""
    for name, service in stack.services.items():
        if has_only_docker_provider(service):
            yield _describe_docker_provider(stack, service)
        labels = service.get_mapping_at_path("labels")
        seen = get_routing_labels(stack, service)
        unseen = [node for k, node in labels.items() if k.startswith("traefik.") and k not in seen]
        if unseen:
            detail = message("stack.ignored_labels", service=name)
            fix = message("stack_fix.copy_labels")
            is_unrouted = _has_router(labels) and not _has_router(seen)
            code = "traefik-labels" if is_unrouted else "ignored-setting"
            finding = make_finding(code, unseen[0], detail, fix)
            # A Traefik of another stack may have the docker provider, which reads these labels.
            yield finding if _has_own_traefik(stack) else finding.with_effect("prevents_pass")


def _has_own_traefik(stack: Stack) -> bool:
    return any(identify_service(each).product == "traefik" for each in stack.services.values())


def _describe_docker_provider(stack: Stack, traefik: StackService) -> Finding:
    routed = [
        name
        for name, each in stack.services.items()
        if name != traefik.name
        and _has_router(each.get_mapping_at_path("deploy", "labels"))
        and not _has_router(each.get_mapping_at_path("labels"))
    ]
    if not routed:
        detail = message("stack.traefik_local_tasks", service=traefik.name)
        finding = make_finding("traefik-local-tasks", traefik.location, detail)
        return finding.with_effect("prevents_pass")
    detail = message("stack.traefik_unread_labels", service=traefik.name, routed=routed)
    finding = make_finding("traefik-local-tasks", traefik.location, detail)
    return finding.with_harm(HarmLevel.CANNOT_SERVE)


def _has_router(labels: Collection[str]) -> bool:
    return any(re.match(r"traefik\..*rule$", key) for key in labels)


def find_ambiguous_traefik_networks(stack: Stack) -> Iterator[Finding]:
    """Find services on several networks for which Traefik can pick an unreachable address.

    This happens if Traefik chooses one of the service's networks that Traefik is not attached to.
    """
    if has_default_network(stack):
        return
    for name, service in stack.services.items():
        labels = service.get_mapping_at_path("deploy", "labels")
        routed = next(
            (node for key, node in labels.items() if re.match(r"traefik\.http\..*rule$", key)), None
        )
        network_labels = {"traefik.docker.network", "traefik.swarm.network"} & set(labels)
        if routed is not None and len(service.networks) > 1 and not network_labels:
            outer = [item for item in service.networks if stack.is_external("networks", item)]
            network = stack.get_external_name("networks", outer[0]) if outer else "NETWORK"
            detail = message(
                "stack.traefik_network", service=name, network_count=len(service.networks)
            )
            fix = message("stack_fix.traefik_label", network=network)
            yield make_finding("traefik-network", routed, detail, fix)
