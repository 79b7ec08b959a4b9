"""Where the tasks of a swarm run if it has fewer nodes, and then loses a node or a zone."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple

from netsim.network.model.cpu_load import Placement
from netsim.network.model.deployments import Deployments
from netsim.network.model.entities import Model, SwarmNode, Task
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.network.model.ranking import can_host
from netsim.network.model.rescheduling import Rescheduler, list_movable_stores

#: What may be down: any one zone, any one node, or nothing.
Tolerance = Literal["zone", "node", "none"]


class Survivors(NamedTuple):
    """The state that a failure leaves, once Swarm has replaced the lost tasks.

    Attributes:
        nodes: The nodes that are up.
        placement: The node of each task that runs.
        unplaced: The services with a task that fits nowhere.
    """

    nodes: Mapping[str, SwarmNode]
    placement: Placement
    unplaced: Sequence[str]


def has_quorum(nodes: Mapping[str, SwarmNode], down: Collection[str]) -> bool:
    """Return whether most managers among `nodes` are up, so that Swarm replaces lost tasks."""
    managers = {name for name, node in nodes.items() if node.role == "manager"}
    return 2 * len(managers.difference(down)) > len(managers)


def choose_tolerance(model: Model) -> Tolerance:
    """Return the largest kind of failure after which a swarm's managers always have a majority."""
    zones = group_nodes_by_zone(model).values()
    if zones and all(has_quorum(model.nodes, zone) for zone in zones):
        return "zone"
    managers = [name for name, node in model.nodes.items() if node.role == "manager"]
    return "node" if has_quorum(model.nodes, managers[:1]) else "none"


def list_tied_services(model: Model, tolerance: Tolerance) -> list[str]:
    """Return the services that such a failure can take down, however many nodes there are.

    Their constraints confine them to one node or zone, or their data would stay behind.
    """
    if tolerance == "none":
        return []
    zones = [*map(set, group_nodes_by_zone(model).values())] if tolerance == "zone" else []
    stores = list_movable_stores(model)
    tied = []
    for name, spec in model.scenario.services.items():
        hosts = {node.name for node in model.nodes.values() if can_host(node, spec)}
        if name in stores or len(hosts) == 1 or any(hosts <= zone for zone in zones):
            tied.append(name)
    return tied


class SmallerSwarm:
    """One of the deployments that Swarm may choose on some of a model's nodes.

    Attributes:
        intact: The state while all of these nodes are up.
    """

    def __init__(self, model: Model, removed: Collection[str], sample: int) -> None:
        """Deploy the services without the `removed` nodes. `sample` selects the random ties."""
        specs = model.scenario.services
        nodes = {name: node for name, node in model.nodes.items() if name not in removed}
        deployment = Deployments(model.scenario, nodes.values()).sample(sample)
        self.intact = Survivors(nodes, deployment.nodes, list(deployment.errors))
        tasks = {
            name: [
                Task(f"{name}.{slot}", name, slot, nodes[host], specs[name], ())
                for slot, host in enumerate(hosts, 1)
            ]
            for name, hosts in deployment.nodes.items()
        }
        self._rescheduler = Rescheduler(replace(model, nodes=nodes, services=tasks))

    def lose(self, down: Collection[str]) -> Survivors:
        """Return the state after the crash of some nodes."""
        nodes = {name: node for name, node in self.intact.nodes.items() if name not in down}
        placement = {
            name: [host for host in hosts if host in nodes]
            for name, hosts in self.intact.placement.items()
        }
        moves = self._rescheduler.lose([name for name in down if name in self.intact.nodes])
        for move in moves:
            placement[move.service] += move.targets
        unplaced = [move.service for move in moves if move.unplaced]
        unplaced += [x for x, hosts in self.intact.placement.items() if hosts and not placement[x]]
        return Survivors(nodes, placement, unplaced)
