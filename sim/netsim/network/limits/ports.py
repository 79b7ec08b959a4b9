"""Limits of published ports: conflicts, ports that the swarm uses, and the dynamic range."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.build import FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.entities import Model, PublishedPort
from netsim.network.path.attachments import can_publish_ports
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.networks import MAX_PORT_NUMBER

#: What dockerd listens for in swarm mode, by port and protocol. The VXLAN port is configurable.
SWARM_RESERVED_PORTS = {(2377, "tcp"): "control", (7946, "tcp"): "gossip", (7946, "udp"): "gossip"}


@limit_rule
def check_port_conflicts(model: Model) -> Iterator[Limit]:
    """Find ports that are published twice on the same node.

    Also reports the number of published ports on the node that has the most.
    """
    owners: dict[tuple[str, int, str], PublishedPort] = {}
    for port in model.ports:
        for node in _list_nodes_of_port(model, port):
            owner = owners.setdefault((node, port.published, port.protocol), port)
            if owner is not port:
                yield make_limit(
                    "published-port",
                    f"{node}:{port.published}/{port.protocol}",
                    2,
                    1,
                    _scenario_key_path_of_port(model, port),
                    message(
                        "limit.port_conflict",
                        node=node,
                        port=port.published,
                        protocol=port.protocol,
                        publishers=[owner.endpoint, port.endpoint],
                    ),
                    message("limit.fix_port"),
                    is_hard=True,
                )
    counts = Counter(node for (node, _, _), port in owners.items() if _is_forwarded(model, port))
    for node, used in counts.most_common(1):
        yield make_limit(
            "published-ports",
            node,
            used,
            MAX_PORT_NUMBER,
            _scenario_key_path_of_port(model, model.ports[0]),
            message("limit.published_ports", node=node, used=used, max=MAX_PORT_NUMBER),
            is_hard=True,
        )


def _is_forwarded(model: Model, port: PublishedPort) -> bool:
    """Return whether Docker publishes a port. It ignores those on a host or macvlan network."""
    if port.mode == "ingress":
        return True
    gateways = (task.gateway_network for task in model.tasks_of(port.endpoint))
    return any(each is not None and can_publish_ports(model, each) for each in gateways)


def _list_nodes_of_port(model: Model, port: PublishedPort) -> list[str]:
    if port.mode == "ingress":
        return list(model.nodes)
    if container := model.scenario.containers.get(port.endpoint):
        return [container.node]
    return [task.node.name for task in model.services[port.endpoint]]


@limit_rule
def check_reserved_ports(model: Model) -> Iterator[Limit]:
    """Find published ports that the swarm itself listens on."""
    vxlan_port = (model.scenario.swarm.data_path_port, "udp")
    reserved = SWARM_RESERVED_PORTS | {vxlan_port: "VXLAN"} if model.scenario.has_swarm else {}
    for port in model.ports:
        if traffic := reserved.get((port.published, port.protocol)):
            yield make_limit(
                "reserved-port",
                f"{port.published}/{port.protocol}",
                2,
                1,
                _scenario_key_path_of_port(model, port),
                message(
                    "limit.reserved_port",
                    publisher=port.endpoint,
                    port=port.published,
                    protocol=port.protocol,
                    traffic=traffic,
                ),
                message("limit.fix_port"),
                is_hard=True,
            )


@limit_rule
def check_auto_assigned_port_range(model: Model) -> Iterator[Limit]:
    """Count the published ports in the range from which the swarm assigns ports."""
    dynamic = range(FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT + 1)
    ports = [
        port
        for port in model.ports
        if port.endpoint in model.services and port.published in dynamic
    ]
    if ports:
        yield make_limit(
            "dynamic-ports",
            "swarm",
            len(ports),
            len(dynamic),
            _scenario_key_path_of_port(model, ports[-1]),
            message("limit.dynamic_ports", used=len(ports), max=len(dynamic)),
            is_hard=True,
        )


def _scenario_key_path_of_port(model: Model, port: PublishedPort) -> PathTuple:
    """Return the path in the scenario file at which a published port is defined.

    For a port whose number Swarm assigned, the path is that of the whole port list.
    """
    spec = model.scenario.services.get(port.endpoint) or model.scenario.containers[port.endpoint]
    indexes = [
        index
        for index, declared in enumerate(spec.ports)
        if port.published in declared.published_ports and declared.protocol == port.protocol
    ]
    return (*model.scenario.get_endpoint_path(port.endpoint), "ports", *indexes[:1])
