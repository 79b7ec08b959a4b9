"""Outdated state that Docker hosts keep outside the store: peer entries and broken watches.

Sources: libnetwork drivers/overlay (peerdb.go, ov_serf.go, overlay.go) and Moby pkg/discovery/kv.
"""

from __future__ import annotations

from collections import defaultdict
from ipaddress import IPv4Address

import numpy as np
import simpy

from netsim.scenario.schema.attachments import get_static_address
from netsim.simulation.controlplane.managers.dispatcher import SessionTracker
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


class OverlayAddresses(SwarmComponent):
    """Allocates the overlay IP addresses of containers, and tracks outdated routes to them.

    If an address is released while its host is dead, the other hosts keep their entry for it. They
    prefer that older entry, and so cannot reach the address's next owner until dockerd restarts.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self._owners: dict[str, dict[int, str]] = defaultdict(dict)  # By network and offset.
        self._stale_nodes: dict[tuple[str, int], set[int]] = {}
        for task in self.model.containers.values():
            for network in task.spec.networks:
                self.allocate(task.name, network)

    def _find_address_offset(self, container: str, network: str) -> int | None:
        return next((k for k, owner in self._owners[network].items() if owner == container), None)

    def allocate(self, container: str, network: str) -> None:
        """Give a container its static address if it has one, or else the lowest free address."""
        owners = self._owners[network]
        static = get_static_address(network)
        if static is None:
            offset = next(offset for offset in range(len(owners) + 1) if offset not in owners)
        else:
            gateway = self.model.networks[network].gateway
            offset = int(IPv4Address(static)) - int(IPv4Address(gateway)) - 1
        owners[offset] = container

    def release(self, container: str, network: str) -> None:
        """Free a container's IP address on an overlay network, if it has one.

        If the container's host is down, the other hosts keep an outdated route to the address.
        """
        offset = self._find_address_offset(container, network)
        if offset is None:
            return
        del self._owners[network][offset]
        if not self.underlay.is_daemon_active_in_swarm(self.model.tasks[container].node.index):
            hosts = set(np.flatnonzero(self.underlay.live).tolist()) - self.context.kv_nodes
            self._stale_nodes.setdefault((network, offset), set()).update(hosts)

    def find_nodes_with_stale_entry(self, container: str, network: str) -> set[int]:
        """Return the nodes that send traffic for a container's address to a dead host."""
        offset = self._find_address_offset(container, network)
        host = self.model.tasks[container].node.index
        return set() if offset is None else self._stale_nodes.get((network, offset), set()) - {host}

    def list_endpoints(self) -> list[tuple[str, str]]:
        """Return the container and network of each allocated address."""
        return [
            (name, network) for network, owners in self._owners.items() for name in owners.values()
        ]

    def clear_stale_entries(self, node: int) -> list[tuple[str, str]]:
        """Drop the outdated overlay forwarding entries of a node whose dockerd has restarted.

        Returns the (container, network) pairs that the node can reach again as a result.
        """
        endpoints = [
            e for e in self.list_endpoints() if node in self.find_nodes_with_stale_entry(*e)
        ]
        for nodes in self._stale_nodes.values():
            nodes.discard(node)
        return endpoints


class KvStoreWatchConnections(SwarmComponent):
    """Tracks each host's subscription (watch) to container names in the key-value store.

    A watch ends when the host reaches no member of the store, and is retried every `retry_ps`.
    """

    def __init__(self, context: SwarmContext, sessions: SessionTracker, retry_ps: int) -> None:
        super().__init__(context)
        self.sessions = sessions
        self.retry_ps = retry_ps
        self._resumed_events: dict[int, simpy.Event] = {}  # For the nodes whose watch has ended.

    def end_watches_of_disconnected_hosts(self) -> None:
        """Cancel the update subscription of each host that cannot reach the key-value store.

        Each such host then tries periodically to subscribe again.
        """
        underlay = self.underlay
        members = self.context.kv_nodes
        for node in set(range(len(underlay.names))) - members - set(self._resumed_events):
            if underlay.is_daemon_active_in_swarm(node) and not any(
                underlay.can_connect(node, m) for m in members
            ):
                self._resumed_events[node] = self.env.event()
                self.env.process(self._retry_watch(node))

    def _retry_watch(self, node: int) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(self.retry_ps)
        while not self.sessions.is_connected(node):
            yield self.env.timeout_ps(self.retry_ps)
        self._resumed_events.pop(node).succeed()

    def wait_until_watching(self, node: int) -> SimpyProcessGenerator:
        """Wait until a host is subscribed to updates from the key-value store."""
        while node in self._resumed_events:
            yield self._resumed_events[node]
