"""Which networks tasks are attached to, and what traffic those networks let through."""

from __future__ import annotations

from netsim.network.drivers.bridge import get_bridge_gateway_mode
from netsim.network.drivers.gateway import sort_networks_in_dns_search_order
from netsim.network.model.entities import (
    DeployedNetwork,
    Model,
    PublishedPort,
    Task,
    kept_by_model,
)
from netsim.scenario.schema.attachments import get_gateway_priority

#: The network of processes that run directly on a node.
HOST_NETWORK_NAME = "host"


def tasks_named(model: Model, name: str) -> list[Task]:
    """Return the tasks that a name refers to: one task, one container or all of a service."""
    return [model.tasks[name]] if name in model.tasks else model.tasks_of(name)


def _networks_of(model: Model, name: str) -> set[str]:
    """Return the networks of a task, or of all tasks or containers of a name."""
    if name in model.tasks:
        return set(model.tasks[name].networks)
    if name in model.services:
        return networks_of_service(model, name)
    return {network for task in model.tasks_of(name)[:1] for network in task.networks}


@kept_by_model
def _service_networks_cache(model: Model) -> dict[str, set[str]]:
    return {}


def networks_of_service(model: Model, name: str) -> set[str]:
    """Return the networks that any task of a service is attached to. Callers share the set."""
    known = _service_networks_cache(model)
    if name not in known:
        known[name] = set(model.scenario.services[name].networks)
        for task in model.tasks_of(name):
            known[name].update(task.networks)
    return known[name]


def is_on_host_network(model: Model, source: Task, name: str) -> bool:
    """Return whether the named target uses only the host network while the source does not."""
    tasks = tasks_named(model, name)
    return (
        bool(tasks)
        and HOST_NETWORK_NAME not in source.networks
        and _networks_of(model, name) == {HOST_NETWORK_NAME}
    )


def shared_networks(model: Model, source: Task, name: str) -> list[str]:
    """Return the networks that both `source` and the task or service `name` are attached to.

    They are in the order in which Docker's DNS server searches them. Attachments at any time during
    the simulation count.
    """
    known = model.networks
    target_networks = _networks_of(model, name)
    attachments = [
        (n, known[n].spec, get_gateway_priority(n)) for n in source.networks if n in target_networks
    ]
    if len(attachments) < 2:
        return [network for network, _, _ in attachments]
    return sort_networks_in_dns_search_order(attachments, is_swarm_mode=model.scenario.has_swarm)


def find_network_of_name(model: Model, source: Task, name: str, shared: list[str]) -> str | None:
    """Return the network whose address Docker's DNS server gives `source` for a name.

    That is the first of the `shared` networks with a record, whether or not it carries traffic.
    Only the records of swarm-scoped networks spread to other nodes.
    """
    tasks = tasks_named(model, name)
    for network in shared:
        driver = model.networks[network].driver
        if not driver.has_dns or network in source.detached_networks:
            continue
        known = (task for task in tasks if driver.scope == "swarm" or task.node is source.node)
        if any(network in task.attached_networks for task in known):
            return network
    return None


def explain_isolation(
    model: Model, deployed_network: DeployedNetwork, *, same_node: bool
) -> str | None:
    """Explain why two containers on the same network cannot reach each other.

    The cause is the network's driver or the switch configuration. Returns None if they can.
    """
    isolation = deployed_network.driver.isolation_reason(deployed_network.spec, same_node=same_node)
    if (
        isolation is None
        and same_node
        and deployed_network.driver.needs_hairpin(deployed_network.spec)
        and not model.fabric.reflective_relay
    ):
        return (
            "needs a switch that sends frames back to the node they came from; "
            'set "reflective_relay: true" under "fabric"'
        )
    if isolation is None and not same_node and model.fabric.vlans:
        number = deployed_network.driver.vlan(deployed_network.spec)
        if number is not None and str(number) not in model.fabric.vlans:
            return (
                f"uses VLAN {number}, which the switch does not forward; "
                f'add "{number}: {{}}" under "fabric.vlans"'
            )
    return isolation


def reachability_depends_on_source_node(model: Model, network: str) -> bool:
    """Return whether the containers that a source can reach on a network depend on its node."""
    near, far = (
        explain_isolation(model, model.networks[network], same_node=same) for same in (True, False)
    )
    return near != far


def is_vlan_routed(model: Model, deployed_network: DeployedNetwork) -> bool:
    """Return whether the fabric routes the network's VLAN. Untagged networks are always routed."""
    number = deployed_network.driver.vlan(deployed_network.spec)
    vlans = model.fabric.vlans
    return number is None or not vlans or (str(number) in vlans and vlans[str(number)].gateway)


def can_publish_ports(model: Model, network: str) -> bool:
    """Return whether a container with its default route on this network can publish ports."""
    deployed_network = model.networks[network]
    return deployed_network.driver.publishes_ports and not deployed_network.spec.internal


def find_published_port(model: Model, endpoint: str, port: int | None) -> PublishedPort | None:
    """Return the endpoint's published port with this number, or its first if `port` is None."""
    return next((p for p in model.ports_of(endpoint) if port in (None, p.published)), None)


def find_port_publishing_network(
    model: Model, tasks: list[Task], requested_network: str | None = None
) -> str | None:
    """Return the network that forwards the tasks' host-mode ports, if there is one.

    Docker uses the network of the default route (updateExternalConnectivity in
    daemon/libnetwork/sandbox.go).
    """
    if tasks:
        gateway = requested_network or tasks[0].gateway_network
        if gateway is not None and can_publish_ports(model, gateway):
            return gateway
    return find_externally_reachable_network(model, tasks)


def find_externally_reachable_network(model: Model, tasks: list[Task]) -> str | None:
    """Return the network on which the tasks are reachable without a published port, if any."""
    if not tasks:
        return None
    for name in tasks[0].attached_networks:
        deployed_network = model.networks[name]
        if (
            deployed_network.driver.is_on_underlay
            and deployed_network.driver.provides_gateway(deployed_network.spec)
            and is_vlan_routed(model, deployed_network)
        ):
            return name
    return None


def find_directly_routed_bridge(model: Model, tasks: list[Task]) -> str | None:
    """Return a bridge on which other hosts can reach the tasks at the tasks' own addresses.

    The gateway mode "nat-unprotected" opens all ports, and "routed" the published ones, if it has
    the default route. The hosts are assumed to have a route to the bridge's subnet.
    """
    if not tasks:
        return None
    task = tasks[0]
    for name in task.attached_networks:
        mode = get_bridge_gateway_mode(model.networks[name].spec)
        publishes = bool(task.spec.ports) and name == task.gateway_network
        is_open = mode == "nat-unprotected" or (mode == "routed" and publishes)
        if is_open and can_publish_ports(model, name):
            return name
    return None
