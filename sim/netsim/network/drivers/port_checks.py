"""Finds published ports that would be unreachable. Docker ignores them or rejects the task."""

from __future__ import annotations

from netsim.network.drivers.gateway import choose_gateway_network
from netsim.network.drivers.registry import DEFAULT_BRIDGE_NAME, PREDEFINED_NETWORKS, find_driver
from netsim.scenario.problems import PathTuple, join_quoted
from netsim.scenario.schema.attachments import get_gateway_priority
from netsim.scenario.schema.networks import PublishedPortSpec
from netsim.scenario.validation.collector import ProblemCollector


def check_published_ports(collector: ProblemCollector) -> None:
    """Report each published port that the networks of its service or container cannot forward."""
    scenario = collector.scenario
    for name, service in scenario.services.items():
        for index, port in enumerate(service.ports):
            path: PathTuple = ("services", name, "ports", index)
            if port.mode == "host":
                _check_host_mode_port(collector, path, service.networks, port)
            elif "host" in service.networks:
                collector.report(
                    path,
                    "HOST_INGRESS",
                    "a service on the host network cannot publish a port in ingress mode, so the "
                    "swarm would reject every task",
                    'set "mode: host" on this port',
                )
    for name, container in scenario.containers.items():
        for index, port in enumerate(container.ports):
            path = ("containers", name, "ports", index)
            if port.mode == "ingress" and "mode" in port.model_fields_set:
                problem = "a standalone container cannot publish a port through the routing mesh"
                help = 'set "mode: host", or use a service'
                collector.report((*path, "mode"), "BAD_VALUE", problem, help)
            _check_host_mode_port(collector, path, scenario.list_container_networks(name), port)


def _check_host_mode_port(
    collector: ProblemCollector, path: PathTuple, networks: tuple[str, ...], port: PublishedPortSpec
) -> None:
    """Report a host-mode published port that the container's networks cannot forward.

    Docker publishes ports only on the network of the default route (`updateExternalConnectivity` in
    daemon/libnetwork/sandbox.go), and it ignores port mappings on host, macvlan and ipvlan.
    """
    scenario = collector.scenario
    if any(find_driver(scenario, name) is None for name in networks):
        return  # Unknown names are reported elsewhere.
    specs = PREDEFINED_NETWORKS | scenario.networks
    gateway = choose_gateway_network(
        (name, specs[name], get_gateway_priority(name))
        for name in networks or (DEFAULT_BRIDGE_NAME,)
    )
    driver = find_driver(scenario, gateway) if gateway is not None else None
    if driver is None or not (driver.publishes_ports or driver.is_on_underlay):
        collector.report(
            path,
            "CANNOT_PUBLISH",
            "cannot publish a port if every network is internal or has no gateway: "
            + join_quoted(networks, "and"),
            'attach a bridge or overlay network without "internal: true", or remove the port',
        )
    elif not driver.publishes_ports and port.published not in (None, port.target):
        collector.report(
            path,
            "CANNOT_PUBLISH",
            f'cannot map port {port.published} to {port.target}, because network "{gateway}" does '
            "not translate ports",
            f"publish port {port.target}",
        )
