"""Works out which service or container the text of a target names.

Only this package, and `trace` for its argument, use this module. All others read `call_graph`.
"""

from __future__ import annotations

import re
from dataclasses import replace

from netsim.scenario.calls import ClientSpecT, get_endpoint_spec, replace_targets, transform_clients
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import LOCALHOST

#: The names and addresses under which a host reaches itself.
_LOOPBACK_PATTERN = re.compile(r"localhost|127(\.\d+){3}|0\.0\.0\.0")


def resolve_target_to_endpoint(scenario: Scenario, target: Target, source: str = "") -> str:
    """Return the service or container that a target refers to.

    Args:
        scenario: The scenario that defines the endpoints.
        target: A target. `web`, `web:8080`, `tasks.web` and `web.1` all refer to `web`.
        source: The node that sends to `localhost:PORT`. A container on that node takes precedence
            over a service that publishes the port.

    Returns:
        The endpoint's name or, if the target is not an endpoint, the target without its port.
    """
    name = target.name
    if name == LOCALHOST:
        publishers = list_port_publishers(scenario, target.port)
        local = [
            p for p in publishers if getattr(scenario.containers.get(p), "node", None) == source
        ]
        return [*local, *publishers, name][0]  # Services come first among the publishers.
    service, _, slot = name.rpartition(".")
    return service if slot.isdigit() and get_endpoint_spec(scenario, service) else name


def list_port_publishers(scenario: Scenario, port: int | None) -> list[str]:
    """Return the names of the services and standalone containers that publish a port number."""
    return [
        name
        for name, spec in scenario.endpoints.items()
        if any(port and port in entry.published_ports for entry in spec.ports)
    ]


def find_endpoint_publishing_port(
    scenario: Scenario, target: Target, protocol: str = "tcp"
) -> str | None:
    """Return the service or container that receives traffic sent to a target like `node-2:80`.

    If several publish the port, a standalone container on that node is preferred, then a service in
    the routing mesh, then a service in host mode.

    Returns None if the target does not name a node or if nothing publishes the port.
    """
    node = target.host
    port = target.port
    if not port or get_endpoint_spec(scenario, node) or node not in scenario.node_names():
        return None
    owners = [
        (name in scenario.services, name in scenario.services and entry.mode == "host", name)
        for name, spec in scenario.endpoints.items()
        for entry in spec.ports
        if port in entry.published_ports
        and entry.protocol == protocol
        and getattr(spec, "node", node) == node
    ]
    return min(owners, key=lambda owner: owner[:2])[2] if owners else None


def _add_port_owner(scenario: Scenario, target: Target, protocol: str = "tcp") -> Target:
    owner = find_endpoint_publishing_port(scenario, target, protocol)
    return replace(target, name=owner, node=target.name) if owner else target


def parse_target(scenario: Scenario, text: str) -> Target:
    """Parse a target that is not part of the scenario. Raises `UnitError` if it is invalid."""
    return _add_port_owner(scenario, Target.parse(text))


def resolve_node_port_targets(scenario: Scenario) -> Scenario:
    """Return a scenario in which clients that target a node's port also name who serves it.

    For example, if the service `web` publishes port 80, the target `node-2:80` becomes
    `web:80@node-2`.
    """

    def resolve(_: PathTuple, _sender: str, client: ClientSpecT) -> ClientSpecT:
        protocol = getattr(client, "protocol", "tcp")
        return replace_targets(client, lambda target: _add_port_owner(scenario, target, protocol))

    return transform_clients(scenario, resolve)


def is_in_host_namespace(scenario: Scenario, sender: str) -> bool:
    """Return whether a sender is a node, or a service or container on the host network."""
    spec = get_endpoint_spec(scenario, resolve_target_to_endpoint(scenario, Target(sender)))
    return spec.networks == ("host",) if spec else sender in scenario.node_names()


def is_loopback_target(scenario: Scenario, target: Target) -> bool:
    """Return whether a target is a name or address under which a namespace reaches itself."""
    return bool(_LOOPBACK_PATTERN.fullmatch(target.host)) and target.host not in scenario.endpoints


def _find_host_listener(scenario: Scenario, sender: str, port: int | None) -> str | None:
    """Return the container on the host network of a sender's node that has an unpublished port.

    That is the one whose program is known to use the port, or else the only one that could.
    """
    if not port or list_port_publishers(scenario, port):
        return None
    node = getattr(scenario.containers.get(sender), "node", sender)
    ports = {
        name: identify_endpoint(scenario, name).facts.get("default_port")
        for name, spec in scenario.containers.items()
        if spec.networks == ("host",) and spec.node == node and name != sender
    }
    known = [name for name, each in ports.items() if each == port]
    listeners = known or [name for name, each in ports.items() if each is None]
    return listeners[0] if len(listeners) == 1 else None


def resolve_loopback_targets(scenario: Scenario) -> Scenario:
    """Return a scenario in which each loopback target is what its sender's namespace reaches.

    For a node, every spelling becomes `localhost:PORT`. For a task on the host network, it becomes
    the port's owner at `localhost`. A container on the host network publishes nothing, so it is
    addressed by its name. Validation reports the targets that are left.
    """

    def resolve(_: PathTuple, sender: str, client: ClientSpecT) -> ClientSpecT:
        return replace_targets(client, lambda target: localize(sender, target))

    def localize(sender: str, target: Target) -> Target:
        if not (is_loopback_target(scenario, target) and is_in_host_namespace(scenario, sender)):
            return target
        if listener := _find_host_listener(scenario, sender, target.port):
            return replace(target, name=listener, port=None)
        target = replace(target, name=LOCALHOST)
        if sender in scenario.node_names():
            return target
        node = getattr(scenario.containers.get(sender.partition(".")[0]), "node", "")
        owner = resolve_target_to_endpoint(scenario, target, node)
        return target if owner == LOCALHOST else replace(target, name=owner, node=LOCALHOST)

    return transform_clients(scenario, resolve)
