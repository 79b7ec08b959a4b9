"""How a node learns the address of its load balancer on an overlay network.

Each change of a node's addresses is a separate write (reallocateNode in SwarmKit's allocator),
which the dispatcher then sends to the node's agent.
"""

from __future__ import annotations

from collections import defaultdict
from functools import partial

from netsim.simulation.controlplane.managers.allocator import AddressAllocator, LoadBalancerKey
from netsim.simulation.controlplane.managers.dispatcher import SessionTracker
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.managers.writes import Write


class NodeAttachments:
    """Tracks the addresses that the allocator has chosen and that their nodes do not know yet."""

    def __init__(
        self, allocator: AddressAllocator, raft: RaftGroup, sessions: SessionTracker
    ) -> None:
        self._allocator = allocator
        self._raft = raft
        self._sessions = sessions
        self._unknown: dict[int, dict[str, Write]] = defaultdict(dict)  # By node and network.
        allocator.on_balancer_change = self._write

    def is_missing(self, task: StoredTask) -> bool:
        """Return whether a task's agent lacks its node's address on one of the task's networks."""
        if self._allocator.is_load_balancer_awaiting_address(task):
            return True
        keys = self._allocator.list_load_balancer_keys(task)
        return any(network in self._unknown[node] for network, node in keys)

    def note_wait(self, task: StoredTask) -> None:
        """Record in a task the writes of the addresses that its agent is still waiting for."""
        for network, node in self._allocator.list_load_balancer_keys(task):
            if write := self._unknown[node].get(network):
                self._raft.note_wait(write, [task])

    def send_to_node(self, node: int) -> None:
        """Send a node's agent the addresses that are in the store."""
        stored = {name: x for name, x in self._unknown[node].items() if x.done.triggered}
        if stored:
            self._sessions.send_to_agent(node, partial(self._receive, node, stored))

    def _write(self, key: LoadBalancerKey) -> None:
        network, node = key
        write = self._raft.writes.submit("allocator", node)
        if key in self._allocator.balancer_addresses:
            self._unknown[node][network] = write
            write.then(partial(self.send_to_node, node))

    def _receive(self, node: int, stored: dict[str, Write]) -> None:
        unknown = self._unknown[node]
        self._unknown[node] = {name: x for name, x in unknown.items() if stored.get(name) is not x}
