"""Finds services that Traefik cannot see or reach."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import get_args

from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.importers.proxies.config import Directive
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.importers.stack.host_names import HostResolver
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.programs import identify_service, infer_service_role
from netsim.importers.stack.routing_labels import (
    get_routing_labels,
    has_default_network,
    has_file_provider,
    has_only_docker_provider,
    list_providers,
    read_known_options,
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
    if infer_service_role(service) not in ("app", "proxy", "pages"):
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


def find_lost_traefik_routes(stack: Stack) -> Iterator[Finding]:
    """Find the routers under `deploy.labels` that the stack's only Traefik does not serve.

    A run fails if Traefik is left without any route. Otherwise it is a guess that users need one.
    """
    running = [each for each in stack.services.values() if each.has_tasks]
    proxies = [each for each in running if identify_service(each).product == "traefik"]
    if not proxies:
        yield from _find_routers_without_port(stack, running)
    options = read_known_options(proxies[0]) if len(proxies) == 1 else None
    if options is None or has_only_docker_provider(proxies[0]):
        return
    (traefik,) = proxies
    causes = {
        each.name: _explain_lost_route(stack, traefik, options, each)
        for each in running
        if each is not traefik and _has_router(each.get_mapping_at_path("deploy", "labels"))
    }
    has_route = not all(causes.values())
    for name, cause in causes.items():
        if cause is None or (cause == "disabled" and has_route):
            continue
        finding = _report_lost_route(stack, stack.services[name], traefik.name, cause)
        finding = finding.with_effect("prevents_pass") if has_route else finding
        yield finding.model_copy(update={"subjects": (name, traefik.name)})


def _find_routers_without_port(stack: Stack, services: Sequence[StackService]) -> Iterator[Finding]:
    """Find the routers that no Traefik can serve, whatever the stack that runs it sets."""
    for service in services:
        labels = _read_labels(service)
        is_enabled = _has_router(labels) and labels.get("traefik.enable") != "false"
        if is_enabled and not _has_port(labels):
            yield _report_lost_route(stack, service, "", "port")


def _report_lost_route(stack: Stack, service: StackService, proxy: str, cause: str) -> Finding:
    detail = message("stack.lost_route", service=service.name, proxy=proxy, cause=cause)
    fix = message("stack_fix.restore_route", proxy=proxy, cause=cause)
    place = service.get_yaml_node_at_path("deploy", "labels") or service.location
    finding = make_finding("traefik-route", place, detail, fix)
    return finding.with_effect(_rate_lost_route(stack, service))


def _read_labels(service: StackService) -> dict[str, str]:
    labels = service.get_mapping_at_path("deploy", "labels")
    return {key.lower(): str(node.value).lower() for key, node in labels.items()}


def _has_port(labels: Collection[str]) -> bool:
    return any(re.fullmatch(r"traefik\.(.*\.)?(port|server\.url)", key) for key in labels)


def _explain_lost_route(
    stack: Stack, traefik: StackService, options: Sequence[Directive], service: StackService
) -> str | None:
    """Return why a Traefik with these static options does not serve a service's routers."""
    labels = _read_labels(service)
    if not stack.list_shared_networks(traefik.name, service.name):
        # The Traefik of another stack can reach it on an external network.
        is_shared = any(stack.is_external("networks", each) for each in service.networks)
        return None if is_shared else "network"
    if "swarm" not in list_providers(options):
        return "provider"
    has_socket = any(re.search(r"docker\.sock|docker_engine", x.target) for x in traefik.mounts)
    if not (has_socket or _list_endpoints(options) or "DOCKER_HOST" in traefik.variables):
        return "socket"
    is_hidden = any(
        x.name.endswith(".exposedbydefault") and x.value.lower() == "false" for x in options
    )
    if labels.get("traefik.enable") == "false":
        return "disabled"
    if is_hidden and "traefik.enable" not in labels:
        return "enable"
    if not _has_port(labels):
        return "port"
    wanted = [text for key, text in labels.items() if re.search(r"routers\..*\.entrypoints$", key)]
    known = {x.name.split(".")[1] for x in options if x.name.startswith("entrypoints.")}
    names = {name.strip() for text in wanted for name in text.split(",")}
    is_complete = len(wanted) >= sum(key.endswith(".rule") for key in labels) and all(names)
    return "entry_point" if known and is_complete and names.isdisjoint(known) else None


def _list_endpoints(options: Sequence[Directive]) -> list[str]:
    return [x.value for x in options if re.search(r"(docker|swarm)\.endpoint$", x.name)]


def list_traefiks_using(stack: Stack, service: StackService) -> list[StackService]:
    """Return the Traefiks that get their routes through the Docker socket of a service."""
    resolver = HostResolver(stack)
    found = []
    for traefik in stack.services.values():
        options = read_known_options(traefik) or []
        remote = [each for each in _list_endpoints(options) if not each.startswith("unix:")]
        hosts = [host for text in remote for host, _ in find_hosts_and_ports_in_setting(text)]
        owners = [resolver.find_service(traefik.name, host) for host in hosts] or [traefik.name]
        if "swarm" in list_providers(options) and service.name in owners:
            found.append(traefik)
    return found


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
