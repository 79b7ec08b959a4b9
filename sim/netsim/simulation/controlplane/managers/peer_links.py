"""The gRPC connections that carry Raft messages, one for each direction between two managers.

A message that cannot be delivered stays in its connection and arrives once the connection works
again, however late. The time to recover depends on the failure:

- If the sender's own link is down, its kernel retries every 0.5 s (TCP_RESOURCE_PROBE_INTERVAL).
- Otherwise TCP retransmits after 0.2 s with exponential backoff, or gRPC redials at least every
  8 s (SwarmKit manager/state/raft/transport/transport.go, WithBackoffMaxDelay).

A manager whose link comes back is therefore heard by the others before it hears them.
"""

from __future__ import annotations

from collections.abc import Callable

from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

#: A message, represented by the function that handles it at the receiver.
MessageDeliveryCallback = Callable[[], None]
#: The capacity of a broken connection; enough for several minutes of vote requests.
MAX_QUEUED_MESSAGES = 64


class RaftTransport(SwarmComponent):
    """Delivers messages between Raft peers.

    Attributes:
        backlogs: The queued messages of each broken connection, by sender and receiver.
        stopped_nodes: The nodes whose Raft has stopped, although dockerd may still be exiting.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self.backlogs: dict[tuple[int, int], list[MessageDeliveryCallback]] = {}
        self.stopped_nodes: set[int] = set()

    def is_connected(self, src: int, dst: int) -> bool:
        """Return whether the connections between two managers work in both directions."""
        if not self.is_running(src) or not self.is_running(dst):
            return False
        return src == dst or (
            self.underlay.can_connect(src, dst)
            and (src, dst) not in self.backlogs
            and (dst, src) not in self.backlogs
        )

    def is_running(self, node: int) -> bool:
        """Return whether a manager's Raft instance is running."""
        return node not in self.stopped_nodes and self.underlay.is_daemon_active_in_swarm(node)

    def reset_connections(self, node: int) -> None:
        """Reset the Raft connections of a manager that has restarted.

        All queued messages from that manager and to it are dropped.
        """
        for src, dst in list(self.backlogs):
            if src == node:
                del self.backlogs[src, dst]
            elif dst == node:
                self.backlogs[src, dst].clear()

    def send(self, src: int, dst: int, deliver: MessageDeliveryCallback) -> None:
        """Send a Raft message from manager `src` to manager `dst`, and call `deliver` on arrival.

        If the connection is broken, the message is queued until it works again. The message is
        dropped if TCP retransmissions would take longer than the send timeout.
        """
        if not self.is_running(src):
            return
        retransmission_ps = self.context.tcp.draw_retransmission_delay_ps("raft", src, dst)
        if (src, dst) in self.backlogs or not self._can_deliver(src, dst):
            self._add_message_to_backlog(src, dst, deliver)
        elif retransmission_ps <= self.constants.raft_send_timeout_ps:
            self._deliver_after_network_delay(src, dst, retransmission_ps, deliver)

    def _deliver_after_network_delay(
        self, src: int, dst: int, extra_delay_ps: int, deliver: MessageDeliveryCallback
    ) -> None:
        def arrive() -> None:
            if self._can_deliver(src, dst):
                deliver()
            else:
                self._add_message_to_backlog(src, dst, deliver)

        self.env.call_later(self.underlay.get_delay_ps(src, dst) + extra_delay_ps, arrive)

    def _can_deliver(self, src: int, dst: int) -> bool:
        return self.is_running(dst) and self.underlay.can_deliver(src, dst)

    def _add_message_to_backlog(self, src: int, dst: int, deliver: MessageDeliveryCallback) -> None:
        if (src, dst) not in self.backlogs:
            self.backlogs[src, dst] = []
            self.env.process(self._retry_until_backlog_is_sent(src, dst, self.backlogs[src, dst]))
        if len(self.backlogs[src, dst]) < MAX_QUEUED_MESSAGES:
            self.backlogs[src, dst].append(deliver)

    def _retry_until_backlog_is_sent(
        self, src: int, dst: int, backlog: list[MessageDeliveryCallback]
    ) -> SimpyProcessGenerator:
        constants = self.constants
        backoff_ps = constants.stream_rto_ps
        while True:
            has_carrier = self.underlay.has_carrier(src)
            yield self.env.timeout_ps(backoff_ps if has_carrier else constants.stream_probe_ps)
            if self.backlogs.get((src, dst)) is not backlog:
                return  # The sender has restarted.
            if self.is_running(src) and self._can_deliver(src, dst):
                break
            if has_carrier:
                jitter = self.rng.uniform("raft", "dial", -1, 1) * constants.dial_jitter
                backoff_ps = min(
                    2 * backoff_ps, round(constants.dial_backoff_max_ps * (1 + jitter))
                )
        del self.backlogs[src, dst]
        for deliver in backlog:
            self._deliver_after_network_delay(src, dst, 0, deliver)
