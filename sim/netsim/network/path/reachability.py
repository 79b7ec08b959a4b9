"""Who can be reached from where, and how."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from netsim.network.drivers.gateway import dns_search_order
from netsim.network.model.entities import (
    OUTSIDE,
    Model,
    NetworkPlan,
    PublishedPort,
    Task,
    cached_per_model,
)
from netsim.scenario.call_graph import find_port_owner
from netsim.scenario.problems import find_closest_name
from netsim.scenario.schema.attachments import get_gateway_priority
from netsim.scenario.schema.work import LOCALHOST, NODE_SEPARATOR, TASKS_PREFIX

#: The network of processes on the nodes themselves.
HOST = "host"


class UnreachableError(ValueError):
    """There is no way from there to there."""


@dataclass(frozen=True, slots=True)
class Reachability:
    """How a target is reached from a source.

    ``kind``: ingress | host | vip | direct | nat | routed | node | own | proxy | loopback. ``balancer``: ipvs or None.
    ``candidates``: who may answer, in IPVS's list order (newest first). ``vias``: the nodes to enter by, if the
    mesh is used. ``network``: the network whose driver says what is on the way: the one in common (vip, direct),
    the mesh's (ingress, and vip from a node), the one of the published port (host, own, proxy), of the bridge that is
    asked from its node (node), or of the default route (nat, routed); ``host`` between nodes. ``by``: the network, if
    one was asked for. ``leaves``: the network of the default route, by which a container goes to a port of a node.
    """

    kind: str
    balancer: str | None
    candidates: tuple[str, ...]
    entry_nodes: tuple[str, ...] = ()
    network: str = HOST
    requested_network: str = ""
    egress_network: str = HOST


def strip_tasks_prefix(model: Model, name: str) -> str:
    """The service that ``tasks.NAME`` stands for; any other name itself."""
    short = name.removeprefix(TASKS_PREFIX)
    return short if name not in model.services and short in model.services else name


def resolve_target(model: Model, src: str, target: str, by: str | None = None) -> Reachability:
    """How ``target`` (``web:8080``, ``web:8080@node-2``, ``db``, ``db.1``, a container, a node, ``outside``) is reached from
    ``src`` (``outside``, a task, a container or a node). ``by``: the network to use, where there are several
    (`netsim.network.path.network_choices`): one in common, or that of a container's default route. Raises `UnreachableError`."""
    reached = _resolve(model, src, target, by)
    return reached if by is None else replace(reached, requested_network=by)


def _resolve(model: Model, src: str, target: str, by: str | None) -> Reachability:
    name, _, port = target.partition(":")
    port, _, node = port.partition(NODE_SEPARATOR)
    if port and name in model.nodes:
        party = find_port_owner(model.scenario, target)
        if party is None:
            raise UnreachableError(f"nothing is published at port {port} of {name}")
        return _to_node_port(model, src, party, port, name, by)
    if node:
        return _to_node_port(model, src, name, port, node, by)
    if src == OUTSIDE:
        return _from_outside(model, name, port, by)
    if src in model.nodes:
        return _from_node(model, src, name, port)
    if src not in model.tasks:
        raise UnreachableError(_unknown(model, src))
    source = model.tasks[src]
    if name == OUTSIDE or name in model.nodes:
        return _to_underlay(model, source, name, by)
    party = strip_tasks_prefix(model, name)
    _require_known_name(model, party)
    if name == src:
        return Reachability("loopback", None, (src,))
    return _through_shared_network(model, source, party, party == name, by)


def _to_node_port(
    model: Model, src: str, name: str, port: str, node: str, by: str | None
) -> Reachability:
    """A published port at the address of one node: the mesh's is entered there, and one in mode host has who runs there."""
    published, tasks = _find_published_port(model, name, port), model.tasks_of(name)
    here = [task for task in tasks if task.node.name == node]
    if published is None or (published.mode == "host" and not here):
        raise UnreachableError(f"nothing is published at port {port} of {node}")
    way = _to_underlay(model, model.tasks[src], node, by) if src in model.tasks else None
    leaves = HOST if way is None else way.network
    own = node in (src, model.tasks[src].node.name if src in model.tasks else "")
    if published.mode == "ingress":
        assert model.ingress_network is not None
        kind, vias = ("vip", ()) if own else ("ingress", (node,))
        return Reachability(
            kind, "ipvs", _newest_first(tasks), vias, model.ingress_network, egress_network=leaves
        )
    network, names = (
        _publishing_network(model, here, by if src == OUTSIDE else None),
        tuple(task.name for task in here),
    )
    if network is None:
        raise UnreachableError(f"{name} has no network that carries published ports of its node")
    if own and network == HOST:
        return Reachability("loopback" if way is None else way.kind, None, names, (), leaves)
    return Reachability("own" if own else "host", None, names, (), network, egress_network=leaves)


def _from_outside(model: Model, name: str, port: str, by: str | None = None) -> Reachability:
    if name in model.nodes:
        return Reachability("direct", None, (name,))
    if name == OUTSIDE:
        raise UnreachableError("from outside to outside there is nothing of the swarm")
    _require_known_name(model, name)
    tasks = [model.tasks[name]] if name in model.tasks else model.tasks_of(name)
    reached = _find_published_port(model, name, port)
    if reached is not None and reached.mode == "ingress":
        return Reachability(
            "ingress", "ipvs", _newest_first(tasks), model.entry_nodes(), model.ingress_network
        )
    if reached is not None and not tasks:  # nobody has the port
        return Reachability("host", None, (), (), HOST)
    network = (
        _publishing_network(model, tasks, by)
        if reached is not None
        else _exposed_network(model, tasks)
    )
    if reached is None and network is None:
        known = ", ".join(f"{name}:{p.published}" for p in model.ports_of(name))
        raise UnreachableError(
            f"{name} publishes {known or 'no port'}, so it cannot be reached from outside so"
        )
    if network is None:
        raise UnreachableError(f"{name} has no network that carries published ports of its node")
    plan = model.networks[network]
    # What has an address of the underlay is asked there; a published port is asked at a node.
    entries = set(
        model.nodes if plan.driver.is_on_underlay and network != HOST else model.entry_nodes()
    )
    here = Reachability(
        "host", None, tuple(task.name for task in tasks if task.node.name in entries), (), network
    )
    if not uses_node_address(model, here):
        return here
    # Of the tasks that a node has one after the other, the later ones stand with the first.
    order = {node: i for i, node in enumerate(dict.fromkeys(task.node.name for task in tasks))}
    return replace(
        here,
        candidates=tuple(
            sorted(here.candidates, key=lambda name: order[model.tasks[name].node.name])
        ),
    )


def uses_node_address(model: Model, reached: Reachability) -> bool:
    """Whether a target is asked at an address of its node, whose kernel answers with RST when nobody has the port."""
    publishes = reached.network != HOST and model.networks[reached.network].driver.publishes_ports
    return reached.kind in ("host", "own", "proxy") and (reached.network == HOST or publishes)


def _find_published_port(model: Model, party: str, port: str) -> PublishedPort | None:
    return next((p for p in model.ports_of(party) if not port or str(p.published) == port), None)


def _publishing_network(model: Model, tasks: list[Task], by: str | None = None) -> str | None:
    """The network by which a port that is published on the node comes in: that of the default route, whose endpoint alone
    is given the ports (``updateExternalConnectivity`` in daemon/libnetwork/sandbox.go)."""
    for task in tasks[:1]:
        gateway = by or task.gateway_network
        if gateway is not None and _publishes(model.networks[gateway]):
            return gateway
    return _exposed_network(model, tasks)


def _publishes(plan: NetworkPlan) -> bool:
    return plan.driver.publishes_ports and not plan.spec.internal


def _exposed_network(model: Model, tasks: list[Task]) -> str | None:
    """The network on which the outside reaches a task without a published port."""
    for name in tasks[0].networks if tasks else ():
        plan = model.networks[name]
        if (
            plan.driver.is_on_underlay
            and plan.driver.provides_gateway(plan.spec)
            and _is_vlan_routed(model, plan)
        ):
            return name
    return None


def _is_vlan_routed(model: Model, plan: NetworkPlan) -> bool:
    """Whether the switch routes the VLAN that a network stands on."""
    number = plan.driver.vlan(plan.spec)
    vlans = model.fabric.vlans
    return number is None or not vlans or (str(number) in vlans and vlans[str(number)].gateway)


def _all_networks(task: Task) -> Iterable[str]:
    return dict.fromkeys(
        (*task.networks, *((task.gateway_network,) if task.gateway_network else ()))
    )


def _from_node(model: Model, src: str, name: str, port: str) -> Reachability:
    if name == OUTSIDE or name in model.nodes:
        return Reachability("loopback" if name == src else "direct", None, (name,))
    if name == LOCALHOST:
        return _node_to_localhost(model, src, port)
    _require_known_name(model, name)
    tasks = [model.tasks[name]] if name in model.tasks else model.tasks_of(name)
    here = [task for task in tasks if task.node.name == src]
    reached = _find_published_port(model, name, port) if port else None
    if reached is not None and reached.mode == "ingress":
        return _node_to_mesh(model, tasks)
    if here:
        return (
            _node_to_local_tasks(model, src, here)
            if reached is None
            else _node_to_published(model, here)
        )
    network = (
        _publishing_network(model, tasks) if reached is not None else _exposed_network(model, tasks)
    )
    if network is not None:
        return Reachability("host", None, tuple(task.name for task in tasks), (), network)
    where = tasks[0].node.name if tasks else "no node"
    known = ", ".join(f"{name}:{p.published}" for p in model.ports_of(name))
    raise UnreachableError(
        f"{name} is on {where} and publishes {known or 'no port'}, so {src} cannot reach it so"
    )


def _node_to_mesh(model: Model, tasks: list[Task]) -> Reachability:
    """A process on a node asks a port of the mesh at its own node: OUTPUT has the same DNAT as PREROUTING, and
    ``route_localnet`` is set, so 127.0.0.1 does as well (daemon/libnetwork/service_linux.go)."""
    assert model.ingress_network is not None
    return Reachability("vip", "ipvs", _newest_first(tasks), (), model.ingress_network)


def _node_to_published(model: Model, tasks: list[Task]) -> Reachability:
    """A port in host mode, asked at an address of its own node: DNAT in OUTPUT, then the bridge."""
    network, names = _publishing_network(model, tasks), tuple(task.name for task in tasks)
    if network == HOST:
        return Reachability("loopback", None, names)
    if network is None:
        raise UnreachableError(
            f"{names[0]} has no network that carries published ports of its node"
        )
    return Reachability("own", None, names, (), network)


def _node_to_local_tasks(model: Model, src: str, tasks: list[Task]) -> Reachability:
    names = tuple(task.name for task in tasks)
    why = None
    for network in _all_networks(tasks[0]):
        plan = model.networks[network]
        if network == HOST:
            return Reachability("loopback", None, names)
        why = plan.driver.host_isolation_reason(plan.spec) or why
        if plan.driver.publishes_ports and plan.driver.host_isolation_reason(plan.spec) is None:
            return Reachability("node", None, names, (), network)
    reason = (
        f"{tasks[0].networks[0]} {why}"
        if why
        else "none of its networks has an interface on the node"
    )
    raise UnreachableError(f"{src} cannot reach {names[0]}: {reason}")


def _node_to_localhost(model: Model, src: str, port: str) -> Reachability:
    """127.0.0.1 on a node: the mesh has its own DNAT for it, and the userland proxy takes what is published in host mode."""
    for published in model.ports:
        if str(published.published) != port:
            continue
        if published.mode == "ingress":
            return _node_to_mesh(model, model.tasks_of(published.endpoint))
        tasks = [task for task in model.tasks_of(published.endpoint) if task.node.name == src]
        network = _publishing_network(model, tasks)
        if network == HOST:
            return Reachability("loopback", None, tuple(task.name for task in tasks))
        if network is not None and model.networks[network].driver.publishes_ports:
            return Reachability("proxy", None, tuple(task.name for task in tasks), (), network)
    raise UnreachableError(f"nothing on {src} is published at port {port or '(none given)'}")


def _to_underlay(model: Model, source: Task, name: str, by: str | None = None) -> Reachability:
    """From a container to the outside or to a node: by its default route."""
    gateway = by or source.gateway_network
    if gateway is None and name == source.node.name:
        gateway = _host_facing_bridge(model, source)
    if gateway is None:
        only = "a loopback interface" if "none" in source.networks else "internal networks"
        raise UnreachableError(f"{source.name} has only {only}, so there is no way to {name}")
    plan = model.networks[gateway]
    if name == source.node.name:
        why = plan.driver.host_isolation_reason(plan.spec)
        if why is not None:
            raise UnreachableError(f"{source.name} cannot reach {name}: {gateway} {why}")
        if gateway == HOST:
            return Reachability("loopback", None, (name,))
    elif not _is_vlan_routed(model, plan):
        number = plan.driver.vlan(plan.spec)
        raise UnreachableError(
            f"{source.name} cannot reach {name}: the switch does not route VLAN {number}"
        )
    nat = name != source.node.name and "nat.snat" in plan.driver.egress_stages(plan.spec, False)
    return Reachability("nat" if nat else "routed", None, (name,), (), gateway)


def _host_facing_bridge(model: Model, source: Task) -> str | None:
    """An internal bridge has an address on its node all the same, unless it is isolated: what is dropped is forwarding alone
    (``setupInternalNetworkRules`` in drivers/bridge/internal/iptabler/network.go)."""
    for name in source.networks:
        driver, network = model.networks[name].driver, model.networks[name].spec
        if driver.publishes_ports and driver.host_isolation_reason(network) is None:
            return name
    return None


def _to_host_network_task(
    model: Model, source: Task, name: str, tasks: list[Task], by: str | None
) -> Reachability:
    """To a process in a node's own namespace, at an address of its node."""
    if len(tasks) > 1:
        raise UnreachableError(
            f"{name} runs on {len(tasks)} nodes, each with an address of its own: name one task"
        )
    (task,) = tasks
    reached = _to_underlay(model, source, task.node.name, by)
    return Reachability(reached.kind, None, (task.name,), (), reached.network)


def _through_shared_network(
    model: Model, source: Task, name: str, by_vip: bool, by: str | None
) -> Reachability:
    """``by_vip``: the virtual address is asked for if there is one, and not the tasks' own."""
    tasks = [model.tasks[name]] if name in model.tasks else model.tasks_of(name)
    if is_on_host_network(model, source, name):
        return _to_host_network_task(model, source, name, tasks, by)
    shared = shared_networks(model, source, name)
    if not shared:
        raise UnreachableError(f"{source.name} and {name} share no network")
    first: str | None = None
    for network in shared if by is None else [by]:
        plan = model.networks[network]
        # Mostly it does not matter where the source is: thousands of tasks then get the same answer, made once.
        near, far = _isolation_reason(model, plan, True), _isolation_reason(model, plan, False)
        known, key = (
            _reachability_cache(model),
            (name, network, by_vip, source.node.name if near != far else ""),
        )
        if key in known:
            return known[key]
        there = [
            (task, near if task.node is source.node else far)
            for task in tasks
            if network in task.networks
        ]
        able = [task for task, why in there if why is None]
        if able or not tasks:
            return known.setdefault(key, _by_vip_or_direct(model, plan, name, able, by_vip))
        for _, why in there[:1]:
            first = first or f"{network} {why}"
    where = "one node" if tasks[0].node is source.node else "different nodes"
    raise UnreachableError(f"{source.name} and {name} are on {where}, and {first}")


@cached_per_model
def _reachability_cache(model: Model) -> dict[tuple[str, str, bool, str], Reachability]:
    """What `_through_shared_network` has found so far."""
    return {}


def is_on_host_network(model: Model, source: Task, name: str) -> bool:
    """Whether a task or service runs in its node's own namespace, and is asked at an address of its node."""
    tasks = [model.tasks[name]] if name in model.tasks else model.tasks_of(name)
    return bool(tasks) and HOST not in source.networks and _networks_of(model, name) == {HOST}


def shared_networks(model: Model, source: Task, name: str) -> list[str]:
    """The networks that a task and a task or service ever have in common, in the order in which the task's resolver looks for
    the name."""
    known, swarm = model.networks, model.scenario.cluster_store is None
    theirs = _networks_of(model, name)
    mine = [(n, known[n].spec, get_gateway_priority(n)) for n in source.networks if n in theirs]
    return dns_search_order(mine, swarm) if len(mine) > 1 else [n for n, _, _ in mine]


def _by_vip_or_direct(
    model: Model, plan: NetworkPlan, name: str, tasks: list[Task], by_vip: bool
) -> Reachability:
    """A service by its virtual address if it has one, everything else at its own."""
    service = model.scenario.services.get(name) if by_vip else None
    if service is not None and plan.driver.has_load_balancer and service.endpoint_mode == "vip":
        return Reachability("vip", "ipvs", _newest_first(tasks), (), plan.name)
    return Reachability("direct", None, tuple(task.name for task in tasks), (), plan.name)


def _isolation_reason(model: Model, plan: NetworkPlan, same: bool) -> str | None:
    """Why two endpoints of a network do not reach each other, on the ``same`` node or on two."""
    why = plan.driver.isolation_reason(plan.spec, same)
    if (
        why is None
        and same
        and plan.driver.needs_hairpin(plan.spec)
        and not model.fabric.reflective_relay
    ):
        return "needs a switch that sends frames back (fabric: {reflective_relay: true})"
    if why is None and not same and model.fabric.vlans:
        number = plan.driver.vlan(plan.spec)
        if number is not None and str(number) not in model.fabric.vlans:
            return f"stands on VLAN {number}, which the switch does not carry"
    return why


def _networks_of(model: Model, name: str) -> set[str]:
    """Of a task, or of a service as it is from the start and as updates make its tasks."""
    if name in model.tasks:
        return set(model.tasks[name].networks)
    return _networks_of_services(model).get(name, set())


@cached_per_model
def _networks_of_services(model: Model) -> dict[str, set[str]]:
    return {
        name: {
            *spec.networks,
            *(network for task in model.tasks_of(name) for network in task.networks),
        }
        for name, spec in model.scenario.services.items()
    }


def _newest_first(tasks: list[Task]) -> tuple[str, ...]:
    """IPVS adds each back end at the head of its list (list_add_rcu in ip_vs_ctl.c)."""
    return tuple(task.name for task in reversed(tasks))


def _require_known_name(model: Model, name: str) -> None:
    if name not in model.services and name not in model.tasks and name not in model.nodes:
        raise UnreachableError(_unknown(model, name))


def _unknown(model: Model, name: str) -> str:
    names = [OUTSIDE, *model.services, *model.tasks, *model.nodes]
    close = find_closest_name(name, names)
    return f"{name} is no task, service, container or node" + (
        f"; did you mean {close}?" if close else ""
    )
