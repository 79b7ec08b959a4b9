"""Valid Docker configurations that netsim cannot simulate. They are rejected, never ignored."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from netsim.scenario.call_graph import iter_clients
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import LOCALHOST
from netsim.scenario.target_names import find_endpoint_publishing_port
from netsim.scenario.validation.collector import ProblemCollector

#: Service keys that cannot be updated under load, as the data plane reads them only at the start.
NON_UPDATABLE_SERVICE_KEYS = (
    "autoscale",
    "calls",
    "endpoint_mode",
    "ipvs",
    "mode",
    "ports",
    "routes",
)
_SUPPORTED_CONSTRAINT_PREFIXES = (
    "node.role",
    "node.hostname",
    "node.labels.",
    "node.platform.",
    "engine.labels.",
)


class UnsupportedFeature(NamedTuple):
    """A part of a scenario that cannot be simulated.

    Attributes:
        path: The key path of the offending value.
        description: A noun phrase that names the feature.
        help: What to do instead.
    """

    path: PathTuple
    description: str
    help: str


def report_unsupported_features(collector: ProblemCollector) -> None:
    """Report every feature of the scenario that cannot be simulated."""
    scenario = collector.scenario
    features: list[UnsupportedFeature] = []
    if scenario.load:
        features += [
            *_iter_unsupported_service_updates(scenario),
            *_iter_updates_breaking_connectivity(scenario),
        ]
        if scenario.has_task_changes:
            features += iter_features_unsupported_with_task_changes(scenario)
    features += [
        *_iter_unsupported_workload_features(scenario),
        *_iter_unsupported_endpoint_features(scenario),
    ]
    for path, description, help in features:
        collector.report(path, "UNSUPPORTED", f"cannot simulate {description}", help)


def _get_port_publish_modes(spec: EndpointSpec | None, port: int | None) -> set[str]:
    """Return the modes ("ingress" or "host") in which a service or container publishes a port.

    If `port` is None, the result covers all of its published ports.
    """
    ports = spec.ports if spec is not None else ()
    return {entry.mode for entry in ports if port is None or port in entry.published_ports}


def _iter_unsupported_endpoint_features(scenario: Scenario) -> Iterator[UnsupportedFeature]:
    for name, spec in scenario.endpoints.items():
        for index, port in enumerate(spec.ports):
            if port.protocol == "sctp":
                path = (*scenario.get_endpoint_path(name), "ports", index, "protocol")
                yield UnsupportedFeature(path, "SCTP", 'use protocol "tcp" or "udp"')
    for name, container in scenario.containers.items():
        if container.image.needs:
            path = ("containers", name, "image", "needs")
            yield UnsupportedFeature(
                path, "the needs of a standalone container", 'remove "needs", or use a service'
            )
        if container.image.job_duration is not None:
            path = ("containers", name, "image", "job_duration")
            yield UnsupportedFeature(
                path,
                "a standalone container that exits",
                'remove "job_duration", or use a service with "mode: replicated-job"',
            )
    for name, service in scenario.services.items():
        for index, constraint in enumerate(service.placement.constraints):
            if not constraint.startswith(_SUPPORTED_CONSTRAINT_PREFIXES):
                yield UnsupportedFeature(
                    ("services", name, "placement", "constraints", index),
                    f'the constraint "{constraint}"',
                    "use node.role, node.hostname, node.labels, node.platform or engine.labels",
                )


def _iter_unsupported_workload_features(scenario: Scenario) -> Iterator[UnsupportedFeature]:
    endpoints = scenario.endpoints
    nodes = scenario.node_names()
    ends = ((name, load, to) for name, load in scenario.load.items() for to in load.to.members)
    for name, workload, to in ends:
        path = ("load", name, "to")
        target = to.host
        port = to.port
        modes = _get_port_publish_modes(endpoints.get(target), port)
        uses_vrrp = workload.from_ == "outside" and scenario.outside.load_balancer.vrrp
        if uses_vrrp and not (target in scenario.services and modes):
            text = "traffic through a VRRP address to anything but a service's published port"
            yield UnsupportedFeature(path, text, 'publish the port under "ports" of a service')
        if workload.datagram is not None and len(modes) > 1:
            text = f'datagrams to "{workload.to}", which is published in both ingress and host mode'
            yield UnsupportedFeature(path, text, "publish the port in one mode")
    for key_path, _, client in iter_clients(scenario):
        if any(not each.port and each.host in nodes for each in client.to.members):
            help = 'send to a container on that node, such as one with "networks: [host]"'
            yield UnsupportedFeature((*key_path, "to"), "traffic to a node itself", help)


def _iter_unsupported_service_updates(scenario: Scenario) -> Iterator[UnsupportedFeature]:
    for index, operation in enumerate(scenario.operations):
        for name, update in (operation.update or {}).items():
            for key in filter(update.__contains__, NON_UPDATABLE_SERVICE_KEYS):
                yield UnsupportedFeature(
                    ("operations", index, "update", name, key),
                    f'an update of "{key}" in a scenario that has workloads',
                    f'remove "{key}" from the update, or remove the workloads',
                )


def _iter_source_target_pairs(scenario: Scenario) -> Iterator[tuple[PathTuple, str, str]]:
    """Yield (key path, source, target name) for every call and workload in a scenario."""
    for path, source, client in iter_clients(scenario):
        for target in client.to.members:
            yield (*path, "to"), source, target.name


def _iter_updates_breaking_connectivity(scenario: Scenario) -> Iterator[UnsupportedFeature]:
    """Yield the service updates that would leave a caller and its callee with no common network."""
    networks = {name: set(service.networks) for name, service in scenario.services.items()}
    networks |= {name: set(scenario.list_container_networks(name)) for name in scenario.containers}
    connected_pairs = dict.fromkeys(
        (source, target)
        for _, source, target in _iter_source_target_pairs(scenario)
        if networks.get(source, set()) & networks.get(target, set())
    )
    for index, operation in sorted(enumerate(scenario.operations), key=lambda item: item[1].at):
        for name, new_networks in operation.list_network_updates():
            networks[name] = set(new_networks)
            for source, target in connected_pairs:
                if name in (source, target) and not networks[source] & networks[target]:
                    yield UnsupportedFeature(
                        ("operations", index, "update", name, "networks"),
                        f'an update after which "{source}" and "{target}" share no network',
                        "first add the new network to both, then remove the old one",
                    )


def _iter_traffic_to_host_network(scenario: Scenario, when: str) -> Iterator[UnsupportedFeature]:
    """Yield the traffic from containers to services on the host network.

    Such a service is reached at its node's address. A replacement task may be on another node.
    """
    endpoints = scenario.endpoints
    on_host = {name for name, spec in scenario.services.items() if spec.networks == ("host",)}
    for path, source, target in _iter_source_target_pairs(scenario):
        if target in on_host and source in endpoints and "host" not in endpoints[source].networks:
            text = f'traffic from a container to service "{target}" on the host network {when}'
            yield UnsupportedFeature(path, text, f'attach "{target}" to an overlay network')


def iter_features_unsupported_with_task_changes(scenario: Scenario) -> Iterator[UnsupportedFeature]:
    """Yield the features that cannot be simulated if tasks or nodes change during the run."""
    when = "in a scenario that has faults or operations"
    if not scenario.has_only_connect_events:
        yield from _iter_traffic_to_host_network(scenario, when)
    nodes = set(scenario.node_names())
    ends = ((x, y, to) for x, y, client in iter_clients(scenario) for to in client.to.members)
    for key_path, source, to in ends:
        path = (*key_path, "to")
        address = to.label
        target = to.node or to.host
        port = to.port
        owner = find_endpoint_publishing_port(scenario, Target(target, port))
        if to.node == LOCALHOST:
            owner = to.name
        is_host_port = "host" in _get_port_publish_modes(
            scenario.services.get(owner or target), port
        )
        is_local_host_port = (
            target == LOCALHOST
            and port
            and any(
                "host" in service.networks and "host" in _get_port_publish_modes(service, port)
                for service in scenario.services.values()
            )
        )
        if source in nodes:
            if is_host_port or is_local_host_port:
                text = f'traffic from a node to the host-mode port "{address}" {when}'
                help = 'set "from: outside", or publish the port with "mode: ingress"'
                yield UnsupportedFeature(path, text, help)
        elif is_host_port and owner and source != "outside":
            text = f'traffic from a container to the host-mode port "{address}" {when}'
            yield UnsupportedFeature(path, text, f'call "{owner}" by name, or use "mode: ingress"')
