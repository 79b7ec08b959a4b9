"""Finds services that Traefik cannot see or reach."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import get_args

from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, infer_service_role
from netsim.importers.stack.routing_labels import (
    get_routing_labels,
    has_default_network,
    has_file_provider,
    has_only_docker_provider,
)
from netsim.importers.stack.service import (
    StackService,
)
from netsim.scenario.findings import (
    Finding,
    VerdictEffect,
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
            yield finding.with_effect(_rate_lost_route(stack, service))


def _rate_lost_route(stack: Stack, service: StackService) -> VerdictEffect:
    """Return how certain it is that users cannot reach a service whose route Traefik misses."""
    if infer_service_role(service) not in ("app", "proxy"):
        return "none"  # The route leads to a console, such as that of a broker.
    proxies = [x for x in stack.services.values() if identify_service(x).product == "traefik"]
    # A Traefik of another stack may read these labels, and a file may have the route too.
    may_be_routed = not proxies or any(map(has_file_provider, proxies))
    return "prevents_pass" if may_be_routed or service.ports else "fails"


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
    effects = [_rate_lost_route(stack, stack.services[name]) for name in routed]
    worst = min(effects, key=get_args(VerdictEffect).index)
    return finding.with_harm(HarmLevel.CANNOT_SERVE).with_effect(worst)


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
