"""Node discovery through a key-value store: each host keeps refreshing a key that has a TTL.

Keys do not expire while the store has no leader, and a new leader grants them a full TTL. Consul
restarts its session timers, etcd extends its leases, and ZooKeeper touches its sessions.
"""

from __future__ import annotations

from collections.abc import Callable

from netsim.scenario.schema.swarm import ClusterStore
from netsim.simulation.controlplane.kv.constants import load_kv_constants
from netsim.simulation.controlplane.managers.dispatcher import NoAgents
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

PINGS_PER_SESSION_TIMEOUT = 3


class KvDiscovery(SwarmComponent, NoAgents):
    """Tracks which hosts are alive by the expiring keys that they refresh in a key-value store."""

    def __init__(
        self,
        context: SwarmContext,
        raft: RaftGroup,
        spec: ClusterStore,
        on_node_down: Callable[[int], None],
        on_node_ready: Callable[[int], None],
    ) -> None:
        super().__init__(context)
        self.raft = raft
        self._on_node_down = on_node_down
        self._on_node_ready = on_node_ready
        kv = load_kv_constants(spec.kind)
        self.period_ps = kv.session_timeout_ps // PINGS_PER_SESSION_TIMEOUT or spec.heartbeat
        self.ttl_ps = kv.session_timeout_ps or spec.ttl
        self.expiry_scan_ps = kv.expiry_scan_ps
        self._expires_at_ps: dict[int, int] = {}
        # Incremented to make a host's previous heartbeat process exit.
        self._epochs = {
            node: 0 for node in range(len(self.underlay.names)) if node not in raft.peers
        }
        raft.on_leader_change.append(self._on_leader_change)
        for node in self._epochs:
            name = self.underlay.names[node]
            age_ps = round(self.rng.uniform(name, "registration phase", 0, self.period_ps))
            self._expires_at_ps[node] = self.env.now_ps + self.ttl_ps - age_ps
            self.env.process(
                self._renew_node_registration_periodically(node, 0, self.period_ps - age_ps)
            )
            self.env.process(self._expire_node_registration_after_ttl(node))

    def on_daemon_start(self, node: int) -> None:
        """Register a host in the key-value store as soon as its dockerd starts."""
        if node in self._epochs:
            self._epochs[node] += 1
            self.env.process(
                self._renew_node_registration_periodically(node, self._epochs[node], 0)
            )

    def on_daemon_stop(self, node: int) -> None:
        """Stop refreshing a host's registration in the key-value store, so that it expires."""
        if node in self._epochs:
            self._epochs[node] += 1

    def on_daemon_resume(self, node: int) -> None:
        """Refresh a host's key-value store registration when its frozen virtual machine resumes."""
        self.on_daemon_start(node)

    def is_connected(self, node: int) -> bool:
        """Return whether a host can reach a key-value store leader that has a quorum."""
        leader = self.raft.leader_with_quorum
        return leader is not None and self.underlay.can_connect(node, leader)

    def _renew_node_registration_periodically(
        self, node: int, epoch: int, first_delay_ps: int
    ) -> SimpyProcessGenerator:
        yield self.env.timeout_ps(first_delay_ps)
        while self._epochs[node] == epoch and self.underlay.is_daemon_active_in_swarm(node):
            if self.is_connected(node):
                yield from self.raft.replicate()
                self._expires_at_ps[node] = self.env.now_ps + self.ttl_ps
                if self.store.nodes[node].state == "down":
                    self._on_node_ready(node)
                    self.env.process(self._expire_node_registration_after_ttl(node))
            yield self.env.timeout_ps(self.period_ps)

    def _expire_node_registration_after_ttl(self, node: int) -> SimpyProcessGenerator:
        while True:
            while self.env.now_ps < self._expires_at_ps[node]:
                yield self.env.timeout_ps(self._expires_at_ps[node] - self.env.now_ps)
            scan_ps = self.rng.uniform(self.underlay.names[node], "expiry", 0, self.expiry_scan_ps)
            yield self.env.timeout_ps(round(scan_ps))
            if self.raft.leader_with_quorum is None:
                yield self.env.timeout_ps(self.constants.raft_tick_ps)
            elif self.env.now_ps >= self._expires_at_ps[node]:
                self._on_node_down(node)
                return

    def _on_leader_change(self, leader: int | None) -> None:
        if leader is not None:
            for node, expires_at_ps in self._expires_at_ps.items():
                self._expires_at_ps[node] = max(expires_at_ps, self.env.now_ps + self.ttl_ps)
