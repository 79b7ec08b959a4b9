"""Checks of workloads: their keys must fit together and their source must reach their target."""

from __future__ import annotations

from netsim.core.formatting import join_with_conjunction
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.problems import PathTuple, join_quoted
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.targets import TASKS_DNS_PREFIX, Target
from netsim.scenario.target_names import find_endpoint_publishing_port
from netsim.scenario.validation.calls import check_url_route_exists
from netsim.scenario.validation.collector import ProblemCollector
from netsim.scenario.validation.networks import check_shared_network
from netsim.scenario.validation.targets import resolve_host_name, resolve_target

#: Keys that are valid only together with at least one of some other keys.
_PREREQUISITE_KEYS_BY_KEY = {
    "think_time": ("users",),
    "session": ("sessions",),
    "flows": ("bulk", "datagram"),
    "write_size": ("bulk",),
    "datagram": ("rate",),
}
#: Keys that rule out other keys.
_INCOMPATIBLE_KEYS_BY_KEY = {
    "bulk": ("route",),
    "sessions": ("retries",),
    "datagram": (
        "route",
        "request_size",
        "response_size",
        "connection",
        "dns",
        "timeout",
        "retries",
    ),
}


def check_workloads(collector: ProblemCollector) -> None:
    """Report the problems of all workloads."""
    for name, workload in collector.scenario.load.items():
        path = ("load", name)
        _check_key_combination(collector, path, workload)
        source = resolve_host_name(collector, (*path, "from"), workload.from_)
        for to in workload.to.members:
            target = resolve_target(collector, (*path, "to"), workload.from_, to)
            if target:
                check_url_route_exists(collector, path, target, workload.route)
            if source and target:
                _check_target_is_reachable(collector, (*path, "to"), workload, source, to, target)
    if any(workload.sessions for workload in collector.scenario.load.values()):
        _check_proxies_can_pass_sessions(collector)


def _check_proxies_can_pass_sessions(collector: ProblemCollector) -> None:
    scenario = collector.scenario
    for path, name, call in iter_endpoint_calls(scenario):
        if (
            call.connection.needs_connection_manager
            and identify_endpoint(scenario, name).role == "proxy"
        ):
            text = "a proxy cannot pass sessions on with these connection settings"
            help = (
                'use "connection: new", or a pool without "streams", "keepalive", "reconnect", '
                '"max_age", "timeout_from", "on_error" and "detect_close"'
            )
            collector.report(path, "UNSUPPORTED", text, help)


def _check_key_combination(
    collector: ProblemCollector, path: PathTuple, workload: WorkloadSpec
) -> None:
    given = workload.changed_fields
    kinds = [key for key in ("rate", "users", "sessions", "bulk") if key in given]
    if len(kinds) != 1:
        text = (
            f"the keys {join_quoted(kinds)} cannot be combined"
            if kinds
            else "the workload sends no traffic"
        )
        help = 'set exactly one of the keys "rate" (such as 100/s), "users", "sessions" and "bulk"'
        collector.report(path, "BAD_LOAD", text, help)
    for key, companions in _PREREQUISITE_KEYS_BY_KEY.items():
        if key in given and given.isdisjoint(companions):
            names = join_quoted(companions, "or")
            help = f'add {names} to the workload, or remove "{key}"'
            collector.report(
                (*path, key), "BAD_LOAD", f'the key "{key}" requires the key {names}', help
            )
    for kind, excluded in _INCOMPATIBLE_KEYS_BY_KEY.items():
        for key in excluded:
            if kind in given and key in given:
                text = f'the key "{key}" applies only to requests, not to a "{kind}" workload'
                collector.report((*path, key), "BAD_LOAD", text, f'remove "{key}"')
    if workload.sessions and workload.from_ != "outside":
        text, help = "sessions can only come from outside the swarm", 'write "from: outside"'
        collector.report((*path, "from"), "BAD_LOAD", text, help)
    if workload.from_ == "outside" and "dns" in given:
        text = "external clients do not use Docker's DNS"
        help = 'remove "dns"; "outside.load_balancer" decides which node they connect to'
        collector.report((*path, "dns"), "BAD_LOAD", text, help)
    if workload.rate is not None and not any(rate for _, rate in workload.rate.points):
        text, help = "the rate is always zero", "raise the rate, or remove the workload"
        collector.report((*path, "rate"), "OUT_OF_RANGE", text, help)


def _check_target_is_reachable(
    collector: ProblemCollector,
    path: PathTuple,
    workload: WorkloadSpec,
    source: str,
    to: Target,
    target: str,
) -> None:
    scenario = collector.scenario
    endpoints = scenario.endpoints
    if source in endpoints:
        if target in endpoints and not to.node:
            check_shared_network(collector, path, source, target)
    elif to.is_tasks and target in scenario.services:
        text = f'names that start with "{TASKS_DNS_PREFIX}" resolve only inside containers'
        collector.report(path, "BAD_LOAD", text, f'use a published port, as in "{target}:8080"')
    elif target in endpoints:
        # Without a port, a node reaches its local containers at their bridge addresses.
        if source == "outside" or to.port:
            _check_port_is_published(collector, path, workload, to, target)
    elif source == "outside" and scenario.is_external(target):
        text = "the source and the target are both outside the swarm"
        collector.report(path, "BAD_LOAD", text, 'send to a published port, as in "web:8080"')
    elif source == "outside" and not find_endpoint_publishing_port(scenario, to, workload.protocol):
        other = "udp" if workload.protocol == "tcp" else "tcp"
        text = f'no service or container is published at "{to}"'
        help = 'send to a published port, as in "web:8080"'
        if find_endpoint_publishing_port(scenario, to, other):
            text = f'"{to}" is published for {other.upper()}, not for {workload.protocol.upper()}'
            help = f'publish the port with "protocol: {workload.protocol}"'
        collector.report(path, "BAD_LOAD", text, help)


def _check_port_is_published(
    collector: ProblemCollector, path: PathTuple, workload: WorkloadSpec, to: Target, target: str
) -> None:
    spec = collector.scenario.endpoints[target]
    if any(map(collector.driver_checker.is_reachable_from_outside, spec.networks)):
        return
    port = to.port
    owner = format_name_with_kind(collector.scenario, target)
    entries = [entry for entry in spec.ports if port is None or port in entry.published_ports]
    protocols = {entry.protocol for entry in entries}
    if protocols and workload.protocol not in protocols:
        text = (
            f'the workload uses {workload.protocol.upper()}, but "{to}" is published as '
            f"a {min(protocols).upper()} port"
        )
        help = f'publish the port with "protocol: {workload.protocol}"'
        hint = "" if workload.datagram else ', or add "datagram: 1200B" to the workload to send UDP'
        collector.report(path, "NOT_PUBLISHED", text, help + hint)
    published = [entry.published for entry in spec.ports if entry.published is not None]
    if not published:
        help = f'add ports: ["{port or 8080}:{port or 80}"] to {owner}'
        collector.report(path, "NOT_PUBLISHED", f"{owner} publishes no port", help)
    elif not port:
        text = 'traffic from outside needs a port number in "to"'
        collector.report(path, "NOT_PUBLISHED", text, f'write "to: {target}:{published[0]}"')
    elif not entries:
        help = f"use port {join_with_conjunction(dict.fromkeys(published), 'or')}"
        collector.report(path, "NOT_PUBLISHED", f"{owner} does not publish port {port}", help)
