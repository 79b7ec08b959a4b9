"""By which networks a source can reach a target while containers join and leave networks, and updates give services others.

What decides depends on what is asked for (`NetworkSelector`): a name is answered with the address on the first network of the
source that knows it; a way out is the source's default route; a published port is where its container's default route is.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum

from netsim.network.drivers.gateway import gateway_network
from netsim.network.model.entities import OUTSIDE, Model
from netsim.network.path.reachability import (
    UnreachableError,
    is_on_host_network,
    resolve_target,
    shared_networks,
    strip_tasks_prefix,
)
from netsim.scenario.schema.attachments import get_gateway_priority


class NetworkSelector(Enum):
    """What decides by which network a source reaches a target."""

    FIXED = 0  # nothing that changes
    DNS_NAME = 1  # where the source's resolver finds the name
    DEFAULT_ROUTE = 2  # the source's default route
    PUBLISHED_PORT = 3  # the target's default route, since its published ports are there


def network_selector(model: Model, src: str, target: str) -> NetworkSelector:
    """What decides for this pair."""
    name = target.partition(":")[0]
    if src == OUTSIDE:
        return (
            NetworkSelector.PUBLISHED_PORT
            if name in model.containers and model.ports_of(name)
            else NetworkSelector.FIXED
        )
    if src not in model.tasks or name == src:
        return NetworkSelector.FIXED
    party = strip_tasks_prefix(model, name)
    if name == OUTSIDE or name in model.nodes or is_on_host_network(model, model.tasks[src], party):
        return NetworkSelector.DEFAULT_ROUTE if src in model.containers else NetworkSelector.FIXED
    return NetworkSelector.DNS_NAME


def candidate_networks(model: Model, src: str, target: str) -> tuple[str, ...]:
    """The networks by which ``src`` reaches ``target`` at some time: of names the one that is looked at first stands first,
    of routes and ports the one that is used from the start. Raises `ReachError` if there is no way at all."""
    first = resolve_target(model, src, target).network
    if not any(o.connect or o.disconnect or o.new_networks() for o in model.scenario.operations):
        return (first,)
    what = network_selector(model, src, target)
    if what == NetworkSelector.DNS_NAME:
        networks: Iterable[str] = shared_networks(
            model, model.tasks[src], strip_tasks_prefix(model, target.partition(":")[0])
        )
    elif what == NetworkSelector.DEFAULT_ROUTE:
        networks = _default_routes(model, src)
    elif what == NetworkSelector.PUBLISHED_PORT and model.networks[first].driver.publishes_ports:
        networks = (
            n
            for n in _default_routes(model, target.partition(":")[0])
            if can_publish_ports(model, n)
        )
    else:
        return (first,)
    return tuple(
        dict.fromkeys(
            (
                first,
                *(
                    network
                    for network in networks
                    if _is_reachable_through(model, src, target, network)
                ),
            )
        )
    )


def can_publish_ports(model: Model, network: str) -> bool:
    """Whether ports that a container publishes are there, if its default route is."""
    plan = model.networks[network]
    return plan.driver.publishes_ports and not plan.spec.internal


def default_route(model: Model, container: str, networks: Iterable[str]) -> str | None:
    """The network of a container's default route while it is on these."""
    mine = model.tasks[container].networks
    known = (
        network for network in mine if network in set(networks)
    )  # with what is said of the attachment
    return gateway_network((n, model.networks[n].spec, get_gateway_priority(n)) for n in known)


def initial_networks(model: Model, container: str) -> set[str]:
    """The networks that a container is on when the clock starts."""
    task = model.tasks[container]
    return set(task.spec.networks or task.networks[:1] if task.service is None else task.networks)


def _default_routes(model: Model, container: str) -> list[str]:
    """All that a container has, one after the other."""
    on = initial_networks(model, container)
    routes = [default_route(model, container, on)]
    for operation in sorted(model.scenario.operations, key=lambda o: o.at):
        on |= {network for name, network in (operation.connect or {}).items() if name == container}
        on -= {
            network for name, network in (operation.disconnect or {}).items() if name == container
        }
        routes.append(default_route(model, container, on))
    return [network for network in dict.fromkeys(routes) if network is not None]


def _is_reachable_through(model: Model, src: str, target: str, network: str) -> bool:
    try:
        return resolve_target(model, src, target, network).network == network
    except UnreachableError:
        return False
