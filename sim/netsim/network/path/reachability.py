"""Decides whether a source can reach a target, and through which network and load balancer.

DNS chooses the address, and the source's `routing_table` the interface. A missing address or route
is an `UnreachableError`. A path that exists, but on which every connection fails, has an obstacle.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Literal

from netsim.core.errors import NetsimError
from netsim.network.devices import Nat
from netsim.network.drivers.bridge import get_bridge_gateway_mode
from netsim.network.drivers.overlay import has_direct_return
from netsim.network.model.entities import (
    OUTSIDE_ENDPOINT,
    DeployedNetwork,
    Model,
    Task,
    kept_by_model,
)
from netsim.network.path.attachments import (
    HOST_NETWORK_NAME,
    explain_isolation,
    find_directly_routed_bridge,
    find_externally_reachable_network,
    find_network_of_name,
    find_port_publishing_network,
    find_published_port,
    is_on_host_network,
    is_vlan_routed,
    networks_of_service,
    shared_networks,
    tasks_named,
)
from netsim.network.path.obstacles import (
    Obstacle,
    Rule,
    find_closed_port,
    find_egress_obstacle,
    find_hairpin_obstacle,
    find_reply_obstacle,
    has_lan_address,
    is_hairpin_relayed,
)
from netsim.network.path.routing_table import get_routing_table
from netsim.scenario.calls import format_name_with_kind
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.problems import find_closest_name, join_quoted
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import LOCALHOST


class UnreachableError(NetsimError, ValueError):
    """A source cannot reach a target. The message says why."""


@dataclass(frozen=True, slots=True)
class Reachability:
    """The way in which a source reaches a target.

    Attributes:
        kind: One of the following. "ingress": through the routing mesh of another node. "vip":
            through IPVS on the source's node. "direct": at the target's own address. "host": at a
            host-mode port of another node, or at an underlay address. "own": at a host-mode port of
            the source's own node. "proxy": the same through docker-proxy. "node": from a node's
            namespace to the bridge address of a local container. "nat", "routed": along the default
            route, with or without masquerading. "loopback": within one network namespace.
        balancer: "ipvs" if IPVS selects the backend, otherwise None.
        candidates: The tasks or hosts that can respond. For IPVS, the newest comes first.
        entry_nodes: The nodes through which the routing mesh can be entered.
        network: The network whose driver supplies the stages. "host" between two nodes.
        requested_network: The network that the caller of `determine_how_target_is_reached`
            required, or "".
        egress_network: The network through which a container leaves to reach a node's port.
        uses_container_address: Whether the source connects to a bridge address without DNAT.
        obstacle: The rule that makes every connection fail, if there is one.
        external: The name of the external service that is reached, or "".
    """

    kind: str
    balancer: str | None
    candidates: tuple[str, ...]
    entry_nodes: tuple[str, ...] = ()
    network: str = HOST_NETWORK_NAME
    requested_network: str = ""
    egress_network: str = HOST_NETWORK_NAME
    uses_container_address: bool = False
    obstacle: Obstacle | None = None
    external: str = ""

    @property
    def failure(self) -> Literal["timeout", "refused"] | None:
        """How every connection fails, or None if connections work."""
        return None if self.obstacle is None else self.obstacle.effect

    @property
    def source_network(self) -> str:
        """The network of the interface through which a container sends."""
        return self.network if self.egress_network == HOST_NETWORK_NAME else self.egress_network

    @property
    def route_kind(self) -> tuple[object, ...]:
        """The properties that determine the packet paths between given nodes."""
        networks = self.network, self.egress_network
        return self.kind, networks, self.uses_container_address, self.external


def determine_how_target_is_reached(
    model: Model, src: str, target: Target, requested_network: str | None = None
) -> Reachability:
    """Find out how a source reaches a target.

    Args:
        model: The swarm.
        src: A task, a container, a node or "outside".
        target: A service ("db"), task ("db.1"), container, node or "outside". It can include a port
            ("web:8080") and the node to connect to ("web:8080@node-2").
        requested_network: The network to use if several are possible (see `network_choices`).

    Raises:
        UnreachableError: There is no path, or a name is unknown.
    """
    reachability = _resolve_reachability(model, src, target, requested_network)
    return (
        reachability
        if requested_network is None
        else replace(reachability, requested_network=requested_network)
    )


def _resolve_reachability(
    model: Model, src: str, target: Target, requested_network: str | None
) -> Reachability:
    name = target.host
    port = target.port
    node = target.node
    if name in model.scenario.external:
        outward = _resolve_reachability(model, src, Target(OUTSIDE_ENDPOINT), requested_network)
        return replace(outward, candidates=model.scenario.list_external_hosts(name), external=name)
    if port and name in model.nodes:
        raise _port_not_on_node_error(model, port, name)
    if node == LOCALHOST:
        return _resolve_node_to_localhost(model, model.tasks[src].node.name, port)
    if node:
        return _resolve_node_port(model, src, name, port, node, requested_network)
    if src == OUTSIDE_ENDPOINT:
        return _resolve_for_external_client(model, name, port, requested_network)
    if src in model.nodes:
        return _resolve_for_process_on_node(model, src, name, port)
    if src not in model.tasks:
        raise _unknown_name_error(model, src)
    source = model.tasks[src]
    if name == OUTSIDE_ENDPOINT or name in model.nodes:
        return _resolve_container_to_underlay(model, source, name, requested_network)
    endpoint = target.name if target.name in model.services else name
    _require_known_name(model, endpoint)
    if name == src:
        # A container's own loopback passes neither a network nor the conntrack table of its host.
        network = HOST_NETWORK_NAME if HOST_NETWORK_NAME in source.networks else "none"
        return Reachability("loopback", None, (src,), network=network)
    return _resolve_through_shared_network(
        model, source, endpoint, requested_network, use_vip=not target.is_tasks
    )


def _resolve_node_port(
    model: Model, src: str, name: str, port: int | None, node: str, requested_network: str | None
) -> Reachability:
    """Work out how a source reaches a published port at the address of a specific node."""
    published = find_published_port(model, name, port)
    tasks = model.tasks_of(name)
    local = [task for task in tasks if task.node.name == node]
    if published is None or (published.mode == "host" and not local):
        raise _port_not_on_node_error(model, port, node)
    source = model.tasks.get(src)
    egress = Reachability("loopback", None, ())
    if source is not None:
        egress = _resolve_container_to_underlay(model, source, node, requested_network)
    is_own_node = node == (source.node.name if source else src)
    if published.mode == "ingress":
        return Reachability(
            "vip" if is_own_node else "ingress",
            "ipvs",
            _task_names_newest_first(tasks),
            () if is_own_node else (node,),
            model.ingress_network,
            egress_network=egress.network,
            obstacle=egress.obstacle,
        )
    network = _require_network_of_node_port(
        model, local, requested_network if src == OUTSIDE_ENDPOINT else None
    )
    names = tuple(task.name for task in local)
    if is_own_node and network == HOST_NETWORK_NAME:
        return replace(egress, candidates=names)
    obstacle = _find_host_port_obstacle(model, src, egress.network, local[0], network)
    kind = "own" if is_own_node else "host"
    is_hairpin = is_own_node and model.networks[egress.network].driver.publishes_ports
    if source and is_hairpin and is_hairpin_relayed(model, source, egress.network, network):
        kind = "proxy"
    return Reachability(
        kind,
        None,
        names,
        (),
        network,
        egress_network=egress.network,
        obstacle=egress.obstacle or obstacle,
    )


def _require_network_of_node_port(
    model: Model, tasks: list[Task], requested_network: str | None = None
) -> str:
    """Return the network on which the tasks answer at a host-mode port of their node's address."""
    network = find_port_publishing_network(model, tasks, requested_network)
    name = tasks[0].endpoint
    if network is None:
        raise _no_publishing_network_error(name)
    if model.networks[network].driver.has_parent:
        raise UnreachableError(
            f'the default route of "{name}" is on network "{network}", where Docker publishes no '
            f'ports; connect to "{name}" itself, or give a bridge network a higher "gw_priority"'
        )
    return network


def _find_host_port_obstacle(
    model: Model, src: str, egress_network: str, server: Task, network: str
) -> Obstacle | None:
    """Return what stops connections to a port that `network` publishes at a node's address.

    External clients count as hosts on the nodes' LAN, where their load balancer is.
    """
    if not model.networks[network].driver.publishes_ports:
        return None
    if closed := find_closed_port(model, network):
        return closed
    source = model.tasks.get(src)
    is_own_node = server.node.name == (source.node.name if source else src)
    if source is not None and is_own_node and egress_network != HOST_NETWORK_NAME:
        return find_hairpin_obstacle(model, source, egress_network, network)
    # Without docker-proxy, a node masquerades its own connections with the bridge's address.
    if is_own_node and not model.scenario.nodes[server.node.group].userland_proxy:
        return None
    return find_reply_obstacle(model, server) if has_lan_address(model, egress_network) else None


def _resolve_container_to_routed_bridge(
    model: Model, source: Task, tasks: list[Task]
) -> Reachability | None:
    """Work out how a container reaches a task on another bridge network at the task's own IP.

    This requires the gateway mode "routed" or "nat-unprotected" on that bridge. The target is the
    first of `tasks`. Returns None if `source` cannot reach it this way.
    """
    network = find_directly_routed_bridge(model, tasks)
    if network is None or source.gateway_network is None:
        return None
    node = tasks[0].node
    names = (tasks[0].name,)
    if node is source.node and (
        get_bridge_gateway_mode(model.networks[network].spec) != "routed"
        or get_engine_behavior_value("isolates_routed_bridges", model.scenario.release(node.group))
    ):
        return None
    # The address is not on the nodes' LAN, so the default route applies.
    egress = _resolve_container_to_underlay(model, source, node.name, source.gateway_network)
    return Reachability(
        "own" if node is source.node else "host",
        None,
        names,
        network=network,
        egress_network=egress.network,
        uses_container_address=True,
        obstacle=egress.obstacle,
    )


def _resolve_for_external_client(
    model: Model, name: str, port: int | None, requested_network: str | None = None
) -> Reachability:
    if name in model.nodes:
        return Reachability("direct", None, (name,))
    if name == OUTSIDE_ENDPOINT:
        raise UnreachableError('the source and the target cannot both be "outside"')
    _require_known_name(model, name)
    tasks = tasks_named(model, name)
    reachability = find_published_port(model, name, port)
    if reachability is not None and reachability.mode == "ingress":
        return Reachability(
            "ingress",
            "ipvs",
            _task_names_newest_first(tasks),
            model.entry_nodes(),
            model.ingress_network,
        )
    # The service has no task, so nothing listens on the port.
    if reachability is not None and not tasks:
        return Reachability("host", None, (), (), HOST_NETWORK_NAME)
    network = (
        find_port_publishing_network(model, tasks, requested_network)
        if reachability is not None
        else find_externally_reachable_network(model, tasks)
    )
    if network is None:
        if bridge := find_directly_routed_bridge(model, tasks):
            names = tuple(task.name for task in tasks)
            return Reachability("host", None, names, (), bridge, uses_container_address=True)
        if reachability:
            raise _no_publishing_network_error(name)
        raise _make_no_published_port_error(model, name)
    deployed_network = model.networks[network]
    # A macvlan or ipvlan address is reachable on any node, a published port only on entry nodes.
    entries = set(
        model.nodes
        if deployed_network.driver.is_on_underlay and network != HOST_NETWORK_NAME
        else model.entry_nodes()
    )
    local = Reachability(
        "host", None, tuple(task.name for task in tasks if task.node.name in entries), (), network
    )
    if not uses_node_address(model, local):
        return local
    obstacle = _find_host_port_obstacle(
        model, OUTSIDE_ENDPOINT, HOST_NETWORK_NAME, tasks[0], network
    )
    # Keep the tasks of each node together, in the order in which the nodes first appear.
    hosts = list(dict.fromkeys(task.node.name for task in tasks))
    if model.outside.load_balancer.vrrp:
        hosts = _sort_by_vrrp_priority(model, name, hosts)
    order = {node: i for i, node in enumerate(hosts)}
    return replace(
        local,
        obstacle=obstacle,
        candidates=tuple(
            sorted(local.candidates, key=lambda name: order[model.tasks[name].node.name])
        ),
    )


def _sort_by_vrrp_priority(model: Model, service: str, hosts: Sequence[str]) -> list[str]:
    """Return the nodes that can hold the VRRP address in election order, for a host-mode port."""
    members = model.entry_nodes()
    if members[0] not in hosts and not model.down_nodes:
        raise UnreachableError(
            f'"{service}" publishes its port in host mode, but has no task on {members[0]}, which '
            'holds the VRRP address; give it "mode: global" on the nodes of the load balancer'
        )
    return list(members)


def uses_node_address(model: Model, reachability: Reachability) -> bool:
    """Return whether clients connect to a node's IP address rather than a container's.

    In that case, the node refuses the connection with a TCP reset if nothing listens on the port.
    """
    publishes = (
        reachability.network != HOST_NETWORK_NAME
        and model.networks[reachability.network].driver.publishes_ports
        and not reachability.uses_container_address
    )
    return reachability.kind in ("host", "own", "proxy") and (
        reachability.network == HOST_NETWORK_NAME or publishes
    )


def _resolve_for_process_on_node(
    model: Model, src: str, name: str, port: int | None
) -> Reachability:
    if name == OUTSIDE_ENDPOINT or name in model.nodes:
        return Reachability("loopback" if name == src else "direct", None, (name,))
    if name == LOCALHOST:
        return _resolve_node_to_localhost(model, src, port)
    _require_known_name(model, name)
    tasks = tasks_named(model, name)
    local = [task for task in tasks if task.node.name == src]
    reachability = find_published_port(model, name, port) if port else None
    if reachability is not None and reachability.mode == "ingress":
        return _resolve_node_to_routing_mesh(model, tasks)
    if local:
        return (
            _resolve_node_to_local_tasks(model, src, local)
            if reachability is None
            else _resolve_node_to_host_mode_port(model, local)
        )
    network = (
        find_port_publishing_network(model, tasks)
        if reachability is not None
        else find_externally_reachable_network(model, tasks)
    )
    names = tuple(task.name for task in tasks)
    if network is None:
        if bridge := find_directly_routed_bridge(model, tasks):
            return Reachability("host", None, names, (), bridge, uses_container_address=True)
        raise _make_no_published_port_error(model, name)
    obstacle = _find_host_port_obstacle(model, src, HOST_NETWORK_NAME, tasks[0], network)
    return Reachability("host", None, names, (), network, obstacle=obstacle)


def _resolve_node_to_routing_mesh(model: Model, tasks: list[Task]) -> Reachability:
    """Return how a process on a node reaches `tasks` through that node's routing mesh port.

    The node's own IPVS selects the task, because the iptables OUTPUT chain has the same DNAT rule
    as PREROUTING. The rule also covers 127.0.0.1, because Docker sets route_localnet
    (daemon/libnetwork/service_linux.go).
    """
    return Reachability("vip", "ipvs", _task_names_newest_first(tasks), (), model.ingress_network)


def _resolve_node_to_host_mode_port(model: Model, tasks: list[Task]) -> Reachability:
    """Work out how a process on a node reaches a host-mode published port on that same node.

    The packet is translated (DNAT) in the iptables OUTPUT chain and then crosses the bridge.
    """
    network = _require_network_of_node_port(model, tasks)
    names = tuple(task.name for task in tasks)
    if network == HOST_NETWORK_NAME:
        return Reachability("loopback", None, names)
    node = tasks[0].node.name
    obstacle = _find_host_port_obstacle(model, node, HOST_NETWORK_NAME, tasks[0], network)
    return Reachability("own", None, names, (), network, obstacle=obstacle)


def _resolve_node_to_local_tasks(model: Model, src: str, tasks: list[Task]) -> Reachability:
    names = tuple(task.name for task in tasks)
    isolation = None
    for network in filter(
        None, dict.fromkeys((*tasks[0].attached_networks, tasks[0].gateway_network))
    ):
        deployed_network = model.networks[network]
        if network == HOST_NETWORK_NAME:
            return Reachability("loopback", None, names)
        isolation = (
            deployed_network.driver.host_isolation_reason(deployed_network.spec) or isolation
        )
        if (
            deployed_network.driver.publishes_ports
            and deployed_network.driver.host_isolation_reason(deployed_network.spec) is None
        ):
            return Reachability("node", None, names, (), network)
    raise UnreachableError(
        f'network "{tasks[0].networks[0]}" {isolation}'
        if isolation
        else f'no network of "{names[0]}" has an interface on node "{src}"; publish a port'
    )


def _resolve_node_to_localhost(model: Model, src: str, port: int | None) -> Reachability:
    """Work out how a process on the node `src` reaches a published port at 127.0.0.1.

    A routing mesh port is reached through IPVS, and a host-mode port through docker-proxy or,
    without it, through DNAT. A task on the host network is reached directly.
    """
    for published in model.ports:
        if published.published != port:
            continue
        if published.mode == "ingress":
            return _resolve_node_to_routing_mesh(model, model.tasks_of(published.endpoint))
        tasks = [task for task in model.tasks_of(published.endpoint) if task.node.name == src]
        network = find_port_publishing_network(model, tasks)
        if network == HOST_NETWORK_NAME:
            return Reachability("loopback", None, tuple(task.name for task in tasks))
        if network is not None and model.networks[network].driver.publishes_ports:
            names = tuple(task.name for task in tasks)
            has_proxy = model.scenario.nodes[model.nodes[src].group].userland_proxy
            kind = "proxy" if has_proxy else "own"
            obstacle = find_closed_port(model, network)
            return Reachability(kind, None, names, (), network, obstacle=obstacle)
    raise (
        _port_not_on_node_error(model, port, src)
        if port
        else UnreachableError('"localhost" needs a port number, as in "localhost:8080"')
    )


def _resolve_container_to_underlay(
    model: Model, source: Task, name: str, requested_network: str | None = None
) -> Reachability:
    """Resolve the path from a container to a node or external host, by its routing table."""
    table = get_routing_table(model, source)
    gateway = requested_network or table.find_interface(is_to_node=name in model.nodes)
    if gateway is None:
        only = "a loopback interface" if "none" in source.networks else "internal networks"
        raise UnreachableError(
            f"{format_name_with_kind(model.scenario, source.name)} has no default route, because "
            f'it has only {only}; attach it to a network without "internal: true"'
        )
    deployed_network = model.networks[gateway]
    if name == source.node.name:
        isolation = deployed_network.driver.host_isolation_reason(deployed_network.spec)
        if isolation is not None:
            raise UnreachableError(
                f'the route from "{source.name}" to its node is on network "{gateway}", and that '
                f"network {isolation}"
            )
        if gateway == HOST_NETWORK_NAME:
            return Reachability("loopback", None, (name,))
    elif not is_vlan_routed(model, deployed_network):
        number = deployed_network.driver.vlan(deployed_network.spec)
        raise UnreachableError(
            f"the switch does not route VLAN {number}; "
            f'set "{number}: {{gateway: true}}" under "fabric.vlans"'
        )
    devices = deployed_network.driver.egress_devices(deployed_network.spec)
    nat = name != source.node.name and any(isinstance(device, Nat) for device in devices)
    obstacle = None if name == source.node.name else find_egress_obstacle(model, source, gateway)
    return Reachability("nat" if nat else "routed", None, (name,), (), gateway, obstacle=obstacle)


def _resolve_host_network_task(
    model: Model, source: Task, name: str, tasks: list[Task], requested_network: str | None
) -> Reachability:
    """Work out how a container reaches a task on the host network, at that task's node address."""
    if len(tasks) > 1:
        raise UnreachableError(
            f'service "{name}" uses the host network on {len(tasks)} nodes and so has no single '
            f'address; name one of its tasks, such as "{tasks[0].name}"'
        )
    (task,) = tasks
    reachability = _resolve_container_to_underlay(model, source, task.node.name, requested_network)
    return replace(reachability, candidates=(task.name,))


def _resolve_through_shared_network(
    model: Model, source: Task, name: str, requested_network: str | None, *, use_vip: bool
) -> Reachability:
    """Work out how a container reaches a named target over a network that they share.

    `use_vip` is false for a `tasks.NAME` lookup, which bypasses the service's virtual IP.
    """
    tasks = tasks_named(model, name)
    if is_on_host_network(model, source, name):
        return _resolve_host_network_task(model, source, name, tasks, requested_network)
    shared = shared_networks(model, source, name)
    if not shared:
        local = [task for task in tasks if task.node is source.node and task.service is None]
        if HOST_NETWORK_NAME in source.networks and local:
            return _resolve_node_to_local_tasks(model, source.node.name, local)
        if routed := _resolve_container_to_routed_bridge(model, source, tasks):
            return routed
        raise UnreachableError(
            f'"{source.name}" and "{name}" have no network in common; attach both to one network'
        )
    chosen = requested_network
    if chosen is None and len(shared) > 1:
        chosen = find_network_of_name(model, source, name, shared)
    # If DNS does not know the name, it stands for a configured address, as of a remote macvlan.
    networks = shared if chosen is None else [chosen]
    for network in networks:
        if reachability := _resolve_on_network(model, source, name, network, use_vip=use_vip):
            return reachability
    network = networks[0]
    local = [task for task in tasks if task.node is source.node]
    if requested_network is not None and local:
        unanswered = _resolve_vip_or_task_addresses(
            model, model.networks[network], name, local, use_vip=use_vip
        )
        return replace(unanswered, obstacle=Obstacle(Rule.ISOLATED_CONTAINERS, network))
    isolation = explain_isolation(model, model.networks[network], same_node=bool(local))
    where = "the same node" if local else "different nodes"
    reason = f'network "{network}"'
    if chosen is not None:
        reason = f'DNS answers only with the address on "{network}". That network'
    raise UnreachableError(f'"{source.name}" and "{name}" are on {where}, and {reason} {isolation}')


def _resolve_on_network(
    model: Model, source: Task, name: str, network: str, *, use_vip: bool
) -> Reachability | None:
    """Return how a container reaches a target on one network, or None if that isolates them."""
    deployed_network = model.networks[network]
    if use_vip and name == source.service and _has_own_vip(source, deployed_network):
        return Reachability("loopback", None, (source.name,), network="none")
    near = explain_isolation(model, deployed_network, same_node=True)
    far = explain_isolation(model, deployed_network, same_node=False)
    # The source's node rarely matters, so thousands of tasks can share one cached result.
    known = _reachability_cache(model).setdefault(name, {})
    key = (network, use_vip, source.node.name if near != far else "")
    if key in known:
        return known[key]
    tasks = tasks_named(model, name)
    reachable = [
        task
        for task in tasks
        if network in task.networks and (near if task.node is source.node else far) is None
    ]
    if tasks and not reachable:
        return None
    known[key] = _resolve_vip_or_task_addresses(
        model, deployed_network, name, reachable, use_vip=use_vip
    )
    return known[key]


def _has_own_vip(task: Task, network: DeployedNetwork) -> bool:
    """Return whether a task has its service's VIP as a local address, as direct return needs."""
    return task.service in network.vips and has_direct_return(network.spec)


@kept_by_model
def _reachability_cache(model: Model) -> dict[str, dict[tuple[str, bool, str], Reachability]]:
    """Return the model's cache of how containers reach each target over shared networks."""
    return {}


def update_cached_reachability(model: Model, task: Task) -> None:
    """Update a model's caches after a task has been added to it or has joined a network."""
    _reachability_cache(model).pop(task.endpoint, None)
    if task.service is not None:
        networks_of_service(model, task.service).update(task.networks)


def _resolve_vip_or_task_addresses(
    model: Model, deployed_network: DeployedNetwork, name: str, tasks: list[Task], *, use_vip: bool
) -> Reachability:
    """Return how a target is reached on a network: through a virtual IP (VIP) or directly.

    The VIP is used if the target is a service that has one and `use_vip` is true.
    """
    service = model.scenario.services.get(name) if use_vip else None
    if (
        service is not None
        and deployed_network.driver.has_load_balancer
        and service.endpoint_mode == "vip"
    ):
        return Reachability(
            "vip", "ipvs", _task_names_newest_first(tasks), (), deployed_network.name
        )
    return Reachability(
        "direct", None, tuple(task.name for task in tasks), (), deployed_network.name
    )


def _task_names_newest_first(tasks: list[Task]) -> tuple[str, ...]:
    """Return the task names newest first, because IPVS adds backends at the head (ip_vs_ctl.c)."""
    return tuple(task.name for task in reversed(tasks))


def _require_known_name(model: Model, name: str) -> None:
    if name not in model.services and name not in model.nodes and not tasks_named(model, name):
        raise _unknown_name_error(model, name)


def _unknown_name_error(model: Model, name: str) -> UnreachableError:
    closest = find_closest_name(
        name,
        [OUTSIDE_ENDPOINT, *model.services, *model.tasks, *model.nodes, *model.scenario.external],
    )
    hint = f'; did you mean "{closest}"?' if closest else ""
    return UnreachableError(f'there is no service, task, container or node named "{name}"{hint}')


def _make_no_published_port_error(model: Model, name: str) -> UnreachableError:
    if ports := [f"{name}:{port.published}" for port in model.ports_of(name)]:
        return UnreachableError(f'"{name}" is only reachable at {join_quoted(ports, "or")}')
    return UnreachableError(
        f'{format_name_with_kind(model.scenario, name)} publishes no port; add one under "ports"'
    )


def _port_not_on_node_error(model: Model, port: int | None, node: str) -> UnreachableError:
    how = "in ingress mode" if model.scenario.has_swarm else 'under "ports" of a container there'
    return UnreachableError(
        f'port {port} is not published on node "{node}"; publish it {how}, or use a '
        "node that publishes it"
    )


def _no_publishing_network_error(name: str) -> UnreachableError:
    return UnreachableError(
        f'no network of "{name}" can forward a published port; attach one that is not internal'
    )
