"""The part of the data plane that commands act on."""

from __future__ import annotations

from netsim.core.jit.checked.build import BoundsCheckingRunner
from netsim.core.jit.interpreted import Interpreter
from netsim.simulation.dataplane.commands import DataPlaneCommand, PendingCommands
from netsim.simulation.dataplane.control.link_state import LinkConditions
from netsim.simulation.dataplane.control.redelivery import Redelivery
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables.ids import Ps


class DataPlaneState:
    """The tables of one run, and the state that Python keeps beside them."""

    def __init__(
        self, topology: Topology, interpreter: Interpreter | BoundsCheckingRunner | None
    ) -> None:
        self.topology = topology
        self.link_conditions = LinkConditions(topology)
        self.dockerd_job_count = 0
        #: By container, network and node: the `DisconnectFlag` for a DNS record that the node
        #: lacks. The node "" has `CLIENT_ENDPOINT` while the container is detached.
        self.missing_endpoint_state: dict[tuple[str, str, str], int] = {}
        #: The lists of `peer_entries`: by name and whether it is a load balancer, then by network.
        self.peer_entry_offsets: dict[tuple[str, bool], dict[str, int]] = {}
        self.incomplete_peer_entries: set[int] = set()  # The lists in which a node lacks its entry.
        self.has_changed_paths = False  # Since the sessions were last checked.
        self.memory = DataPlaneMemory(topology, interpreter=interpreter)
        self.memory.start_workloads()
        self.pending_commands = PendingCommands()
        self.redelivery = Redelivery(self.memory, self.pending_commands)

    @property
    def now_ps(self) -> Ps:
        """The simulation time. The measured period starts at 0."""
        return self.memory.run.now_ps

    def get_command_target_nodes(self, command: DataPlaneCommand) -> set[str]:
        """Return the names of the nodes to which a command applies."""
        names = list(self.topology.model.nodes)
        return set(names) if command.nodes is None else {names[n] for n in command.nodes.tolist()}
