"""Finds services that do not listen where their requests arrive."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from netsim.core.messages import message
from netsim.importers.stack.conventions import is_one_shot, list_web_ports
from netsim.importers.stack.listeners import Listener, list_declared_listeners, list_listeners
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.proxies import list_proxies
from netsim.importers.stack.service import StackService
from netsim.scenario.findings import Finding, make_finding


def find_closed_ports(stack: Stack) -> Iterator[Finding]:
    """Yield an error for each service that listens only on loopback, or only on other ports."""
    for name, service in stack.services.items():
        # A program on the node can reach the loopback address of the host network.
        is_on_host = any(stack.is_node_local(each) for each in service.networks)
        if is_on_host or not service.has_tasks or is_one_shot(service):
            continue
        known = list_listeners(stack, service)
        listeners = known or list_declared_listeners(service)
        ports = _list_request_ports(stack, service) if listeners else []
        if not ports:
            continue
        reachable = [each for each in listeners if not each.is_loopback]
        if not reachable:
            finding = _report_loopback(name, listeners[0])
        elif _are_all_closed(ports, reachable):
            finding = _report_wrong_port(name, ports, reachable)
        else:
            continue
        # A Dockerfile that was chosen only for lack of another one may build another image.
        is_assumed = service.build and service.build.evidence == "only" and not service.arguments
        yield finding.with_doubt() if is_assumed or not known else finding


def find_loopback_upstreams(stack: Stack) -> Iterator[Finding]:
    """Yield an error for each proxy that needs `network_mode` to reach any of its backends."""
    for name, proxy in list_proxies(stack).items():
        if proxy.calls or not proxy.local_servers or name not in stack.services:
            continue
        service = stack.services[name]
        # An image that the stack builds may run the backend in the proxy's container.
        if service.has_tasks and not service.build and _shares_namespace(stack, name):
            server = proxy.local_servers[0]
            address = f"{server.host}:{server.port}"
            detail = message("stack.loopback_upstream", service=name, address=address)
            yield make_finding("loopback-upstream", server.directive.location, detail)


def _shares_namespace(stack: Stack, name: str) -> bool:
    """Return whether Docker Compose would put a service in the network namespace of another."""
    modes = {
        key: service.get_text_at_path("network_mode") or f"service:{key}"
        for key, service in stack.services.items()
    }
    own = modes.pop(name)
    return own.startswith(("host", "service:")) and own in modes.values()


def _list_request_ports(stack: Stack, service: StackService) -> list[int | None]:
    """Return the ports at which requests arrive, by the strongest evidence. None is any port.

    A port that is published next to a proxy's route is taken to be for debugging.
    """
    routed = [
        port
        for proxy in list_proxies(stack).values()
        for port in proxy.ports_by_service.get(service.name, ())
    ]
    if routed:
        return routed
    ports: list[int | None] = [port.target for port in list_web_ports(service)]
    url = re.compile(rf"\bhttp://(?:tasks\.)?{re.escape(service.name)}(?::(\d{{2,5}}))?(?:/|$)")
    for name, caller in stack.services.items():
        if name != service.name and caller.has_tasks:
            values = [each.words[0] for each in caller.variables.values()]
            ports += [int(port) if port else None for text in values for port in url.findall(text)]
    return ports


def _are_all_closed(ports: Sequence[int | None], listeners: Sequence[Listener]) -> bool:
    open_ports = {each.port for each in listeners}
    return None not in (*ports, *open_ports) and open_ports.isdisjoint(ports)


def _report_loopback(name: str, listener: Listener) -> Finding:
    detail = message(
        "stack.loopback_only", service=name, host=listener.host, variable=listener.variable
    )
    fix = message("stack_fix.listen_on_all", flag=listener.flag)
    return make_finding("loopback-only", listener.location, detail, fix)


def _report_wrong_port(
    name: str, ports: Sequence[int | None], listeners: Sequence[Listener]
) -> Finding:
    open_ports = [str(port) for port in dict.fromkeys(each.port for each in listeners)]
    detail = message("stack.wrong_port", service=name, ports=open_ports, target=str(ports[0]))
    fix = message("stack_fix.match_ports", port=open_ports[0], target=str(ports[0]))
    return make_finding("wrong-port", listeners[0].location, detail, fix)
