"""Lists the resources that requests contend for in a run: cores, rings, links and worker pools."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from netsim.network.model.entities import Model, SwarmNode
from netsim.network.model.fabric import iter_bond_and_ecmp_link_groups
from netsim.network.model.names import parse_resource_name
from netsim.network.path.routes import build_link_specs_by_resource_name


@dataclass(slots=True, eq=False)
class SimulatedResource:
    """Something that work queues for, such as a CPU core, a link or a task's worker pool.

    Attributes:
        name: Its unique name, such as `node-1/cpu0`.
        kind: Its kind, as in `result.json`.
        node: The node, switch or machine that it belongs to.
        servers: How many jobs it serves at once.
        row_id: Its row in `RunState.resources`.
    """

    name: str
    kind: str
    node: str
    servers: int
    row_id: int


@dataclass(slots=True, eq=False)
class ReceiveRingSpec:
    """A NIC receive ring or an RPS backlog, with its minimum time between interrupts."""

    resource: SimulatedResource
    size_packets: int
    core_index: int
    interrupt_moderation_ps: int = 0


class SwitchBufferSpec(NamedTuple):
    """The packet memory that the switch ports in `links` share.

    One port's queue may use at most `buffer_alpha_permille` / 1000 times the memory that is still
    free.
    """

    size_bytes: int
    buffer_alpha_permille: int
    links: list[str]


class ResourceInventory:
    """All CPU cores, NIC rings, links, worker pools and message queues of one run.

    Attributes:
        by_name: Every resource, in row order.
        cores_by_machine: The cores of each physical machine.
        cores_by_node: The cores that each node runs on.
        rings_by_node: Each node's NIC rings, followed by its RPS backlogs.
        links: The specification of each link.
        switch_buffers: The buffers that switch ports share.
    """

    def __init__(self, model: Model) -> None:
        self.by_name: dict[str, SimulatedResource] = {}
        self.cores_by_machine: dict[str, list[SimulatedResource]] = {}
        self.cores_by_node: dict[str, list[SimulatedResource]] = {}
        self.rings_by_node: dict[str, list[ReceiveRingSpec]] = {}
        pinned_core_counts = dict.fromkeys(model.scenario.hypervisors, 0)
        for node in model.nodes.values():
            self._add_node(node, pinned_core_counts)
        self.links = build_link_specs_by_resource_name(model)
        for name in self.links:
            parts = parse_resource_name(name)
            self.add(name, "switch" if parts.port else "nic_tx", parts.site)
        self.switch_buffers = [
            SwitchBufferSpec(*values)
            for values in model.switch.find_shared_buffers(model.nodes.values()).values()
        ]
        #: For groups of parallel links that use only some of them: the indexes in use.
        self.active_lanes = {
            resource: [0]
            for resource, _, spread in iter_bond_and_ecmp_link_groups(model)
            if not spread
        }

    def add(self, name: str, kind: str, node: str, servers: int = 1) -> SimulatedResource:
        """Register something that work queues for, such as a core or a link, and return it.

        `servers` is the number of jobs that it can serve at once.
        """
        resource = self.by_name[name] = SimulatedResource(
            name, kind, node, servers, len(self.by_name)
        )
        return resource

    def _add_node(self, node: SwarmNode, pinned_core_counts: dict[str, int]) -> None:
        """Add a node's cores and rings.

        The VMs of a hypervisor are pinned to consecutive cores in scenario order.
        `pinned_core_counts` tracks how many cores of each hypervisor are assigned.
        """
        name = node.name
        count = node.cores
        first = 0
        cores = node.cores
        if node.is_virtual_machine:
            name = node.machine
            count = node.physical_machine_core_count
            cores = min(node.cores, count)
            first = pinned_core_counts[name] % count
            pinned_core_counts[name] += cores
        if name not in self.cores_by_machine:
            self.cores_by_machine[name] = [
                self.add(f"{name}/cpu{k}", "cpu", name) for k in range(count)
            ]
        self.cores_by_node[node.name] = [
            self.cores_by_machine[name][(first + k) % count] for k in range(cores)
        ]
        backlog = int(node.profile.kernel["netdev_max_backlog"]) if node.uses_rps else 0
        moderation = node.profile.cost("irq.moderation").fixed_ps
        self.rings_by_node[node.name] = [
            ReceiveRingSpec(
                self.add(f"{node.name}/{node.nic.name}.rx{q}", "nic_rx", node.name),
                node.nic.ring,
                q % cores,
                moderation,
            )
            for q in range(node.rx_queues)
        ] + [
            ReceiveRingSpec(self.add(f"{node.name}/backlog{k}", "nic_rx", node.name), backlog, k)
            for k in range(cores if backlog else 0)
        ]
