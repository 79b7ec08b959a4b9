"""The gRPC connections between managers, one for each direction.

SwarmKit sends each peer one Raft message at a time, and waits for the reply or for 2 s
(manager/state/raft/transport/peer.go). A connection therefore carries one message per round trip,
and the others queue up. The external key-value stores stream their messages without waiting.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial

from netsim.simulation.controlplane.network.transport import Connection, Delivery
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class RaftTransport(SwarmComponent):
    """Delivers messages between Raft peers, and calls `on_timeout` if one is not answered.

    Attributes:
        queues: The messages that wait for an earlier one, by sender and receiver.
        stopped_nodes: The nodes whose Raft has stopped, although dockerd may still be exiting.
    """

    def __init__(self, context: SwarmContext, on_timeout: Callable[[int, int], None]) -> None:
        super().__init__(context)
        self.queues: dict[tuple[int, int], deque[Delivery]] = {}
        self.stopped_nodes: set[int] = set()
        self._on_timeout = on_timeout
        self._connections: dict[tuple[int, int], Connection] = {}
        self._is_streaming = self.scenario.cluster_store is not None

    def get_connection(self, src: int, dst: int) -> Connection:
        """Return the connection of a manager to another. It also forwards the agents' calls."""
        if (src, dst) not in self._connections:
            self._connections[src, dst] = Connection(self.context.transport, src, dst)
        return self._connections[src, dst]

    def is_connected(self, src: int, dst: int) -> bool:
        """Return whether the connections between two managers work in both directions."""
        if not self.is_running(src) or not self.is_running(dst):
            return False
        return src == dst or (
            self.underlay.can_connect(src, dst)
            and not self.get_connection(src, dst).is_broken
            and not self.get_connection(dst, src).is_broken
        )

    def is_running(self, node: int) -> bool:
        """Return whether a manager's Raft instance is running."""
        return node not in self.stopped_nodes and self.underlay.is_daemon_active_in_swarm(node)

    def reset_connections(self, node: int) -> None:
        """Drop all messages from and to a manager that has restarted.

        It dials its peers at once. They dial it when their backoff is over.
        """
        for (src, dst), connection in self._connections.items():
            if src == node:
                connection.close()
            elif dst == node:
                connection.requests.discard_messages()
                connection.responses.reset()
        self.queues = {pair: queue for pair, queue in self.queues.items() if node not in pair}

    def send(self, src: int, dst: int, deliver: Delivery) -> None:
        """Send a Raft message from manager `src` to `dst`, and call `deliver` on arrival."""
        if not self.is_running(src):
            return
        connection = self.get_connection(src, dst)
        if (src, dst) in self.queues:
            if len(self.queues[src, dst]) < self.constants.raft_queue_messages:
                self.queues[src, dst].append(deliver)
        elif self._is_streaming or connection.is_instant:
            connection.request(partial(self._receive, dst, deliver))
        else:
            self.queues[src, dst] = deque([deliver])
            self.env.process(self._send_one_at_a_time(connection, self.queues[src, dst]))

    def _receive(self, node: int, deliver: Delivery) -> bool:
        if self.is_running(node):
            deliver()
        return True

    def _send_one_at_a_time(
        self, connection: Connection, queue: deque[Delivery]
    ) -> SimpyProcessGenerator:
        pair = connection.client, connection.server
        timeout_ps = self.constants.raft_send_timeout_ps
        while self.queues.get(pair) is queue:
            if not queue or not self.is_running(connection.client):
                del self.queues[pair]
                return
            receive = partial(self._receive, connection.server, queue.popleft())
            is_answered = yield from self.context.transport.call([connection], receive, timeout_ps)
            if not is_answered:
                self._on_timeout(*pair)
