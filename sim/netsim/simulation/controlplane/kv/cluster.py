"""Docker hosts that share overlay networks through a key-value store instead of managers.

The store holds networks, endpoints and names. Serf announces which host has which address, and
answers queries when a packet finds no entry (libnetwork drivers/overlay/ov_serf.go). While the
store is unavailable, existing containers keep working, but none can join or leave a network.
"""

from __future__ import annotations

import math
from collections import Counter
from dataclasses import replace

from netsim.core.arrays import Int64Array
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.agents.standalone import StandaloneContainer
from netsim.simulation.controlplane.kv.constants import load_kv_constants
from netsim.simulation.controlplane.kv.discovery import KvDiscovery
from netsim.simulation.controlplane.kv.stale_state import KvStoreWatchConnections, OverlayAddresses
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverRecord
from netsim.simulation.controlplane.recovery.pending_reasons import (
    prepend_consequence_to_cause_message,
)
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator


class KvCluster(SwarmCluster):
    """The control plane of Docker hosts that use an external key-value store, not swarm mode.

    The nodes of the key-value store form the Raft group.
    """

    def __init__(
        self, model: Model, seed: int, replication: int, env: PicosecondEnvironment
    ) -> None:
        assert model.scenario.cluster_store is not None
        self.store_spec = model.scenario.cluster_store
        kv = self.kv_constants = load_kv_constants(self.store_spec.kind)
        constants = replace(
            load_swarm_constants(),
            raft_tick_ps=kv.raft_tick_ps,
            election_ticks=kv.election_ticks,
            election_spread=kv.election_spread,
            campaign_ticks=kv.campaign_ticks,
            lease_ticks=kv.lease_ticks,
        )
        super().__init__(model, seed, replication, env, constants)
        self.addresses = OverlayAddresses(self.context)
        self.watches = KvStoreWatchConnections(
            self.context, self.sessions, self.store_spec.heartbeat
        )
        self._undelivered_names: Counter[int] = Counter()  # By node.
        # After a power loss, no container can join an overlay on these nodes until dockerd is
        # restarted a second time.
        self._broken_sandbox_nodes: set[int] = set()

    def _create_session_tracker(self) -> KvDiscovery:
        return KvDiscovery(
            self.context, self.raft, self.store_spec, self.on_node_down, self._on_host_registered
        )

    def _on_host_registered(self, node: int) -> None:
        self.on_node_ready(node)
        self.failovers.on_node_registered(node)

    def has_converged(self) -> bool:
        """Return whether all reachable hosts agree on members, names and addresses."""
        nodes = self.underlay.find_reachable_nodes(self.raft.leader_with_quorum)
        hosts = nodes.copy()
        hosts[list(self.context.kv_nodes)] = False
        return (
            self.members.has_consistent_membership(nodes)
            and not self.networkdb.has_undelivered_entries(hosts)
            and not any(nodes[node] for node in self._undelivered_names.elements())
            and not any(
                self.addresses.find_nodes_with_stale_entry(*e)
                for e in self.addresses.list_endpoints()
            )
        )

    def select_containers_to_restart(
        self, node: int, containers: list[StandaloneContainer]
    ) -> list[StandaloneContainer]:
        """Prepare a node whose dockerd is starting, and return which of `containers` can restart.

        Containers on an overlay network cannot restart if the key-value store is unavailable, or if
        a power loss has left their network namespaces behind. The reason is logged for each.

        The restart also clears the node's VXLAN forwarding entries that point to dead hosts, so
        that it can reach the containers that now have those IP addresses.
        """
        for container, network in self.addresses.clear_stale_entries(node):
            self.views.deliver_entry(
                self._get_serf_entry_id(container, network), [node], is_query_reply=True
            )
        on_overlays = self._list_overlay_containers(node)
        reason = None if self.sessions.is_connected(node) else message("cause.kv_store_down")
        self._broken_sandbox_nodes.discard(node)
        if any(container.lost_power for container in on_overlays):
            self._broken_sandbox_nodes.add(node)
            reason = message("cause.broken_sandbox")
        for candidate in on_overlays:
            candidate.lost_power = False
            if reason is not None and candidate in containers:
                self.log("stays exited", candidate.name, reason)
                cause = Cause(code=CauseCode.STAYS_EXITED, where=candidate.name, message=reason)
                consequence = message("cause.stays_exited", container=candidate.name)
                self._attach_cause_to_latest_fault(
                    node, prepend_consequence_to_cause_message(cause, consequence)
                )
        return [c for c in containers if reason is None or c not in on_overlays]

    def _list_overlay_containers(self, node: int) -> list[StandaloneContainer]:
        return [
            c for c in self.standalone.list_on_node(node) if c.networks & self.standalone.overlays
        ]

    def _attach_cause_to_latest_fault(self, node: int, cause: Cause) -> None:
        for record in [r for r in self.failovers.records if node in r.failed_nodes][-1:]:
            record.cause = cause

    def on_node_down(self, node: int) -> None:
        """Mark a host as down because its key in the key-value store has expired.

        The network endpoints of its containers stay in the store, which is recorded as lasting
        damage from the fault.
        """
        super().on_node_down(node)
        if names := [container.name for container in self._list_overlay_containers(node)]:
            reason = message("cause.stale_endpoints", containers=names)
            self._attach_cause_to_latest_fault(
                node, Cause(code=CauseCode.STALE_ENDPOINTS, where=names[0], message=reason)
            )

    def on_node_ready(self, node: int) -> None:
        """Mark a host as ready after it has registered in the key-value store again.

        The endpoints that it left in the store then no longer count as damage from the fault.
        """
        super().on_node_ready(node)
        for record in self.failovers.records:
            if (
                node in record.failed_nodes
                and record.cause
                and record.cause.code == "stale_endpoints"
            ):
                record.cause = None

    def on_connectivity_change(self) -> None:
        """React to a change in which nodes can reach each other.

        Hosts that can no longer reach the key-value store also lose their subscription to its
        updates.
        """
        super().on_connectivity_change()
        self.watches.end_watches_of_disconnected_hosts()

    def on_member_dead(self, observers: Int64Array, member: int) -> None:
        """Ignore that nodes have declared the node `member` dead.

        Without swarm mode, hosts keep their DNS and forwarding entries for a dead node's
        containers.
        """

    def on_deaths(self, observers: Int64Array) -> None:
        """Record no milestone, because the hosts have removed nothing."""

    def can_force_disconnect(self) -> bool:
        """Return whether any host can reach the key-value store to force a network disconnect.

        This is what `docker network disconnect -f` needs for a container on a dead host.
        """
        hosts = set(range(len(self.underlay.names))) - self.context.kv_nodes
        return any(self.sessions.is_connected(node) for node in hosts)

    def set_network_attachment(
        self, container: str, network: str, *, attached: bool
    ) -> SimpyProcessGenerator:
        """Run `docker network connect` (if `attached`) or `disconnect` for a container.

        The operation fails if the key-value store cannot commit it in time.
        """
        node = self.model.tasks[container].node.index
        env = self.env
        kv = self.kv_constants
        verb = "connect" if attached else "disconnect"
        record = self.failovers.add_record(
            FailoverRecord(verb, container, env.now_ps, is_waiting_for_kv_store=True)
        )
        if not self.underlay.is_daemon_active_in_swarm(node):  # Another host forces the disconnect.
            node = next(filter(self.sessions.is_connected, range(len(self.underlay.names))))
        if attached and node in self._broken_sandbox_nodes:
            reason = message("cause.broken_sandbox")
            self._refuse_operation(
                record, Cause(code=CauseCode.STAYS_EXITED, where=container, message=reason)
            )
            return
        deadline_ps = env.now_ps + self._get_store_timeout_ps(node, is_connect=attached)
        while not self.sessions.is_connected(node):
            yield env.timeout_ps(max(1, min(kv.request_timeout_ps, deadline_ps - env.now_ps)))
            if env.now_ps >= deadline_ps and not self.sessions.is_connected(node):
                reason = message("cause.kv_store_unreachable", node=self.underlay.names[node])
                unreachable = Cause(
                    code=CauseCode.UNREACHABLE, where=self.store_spec.kind, message=reason
                )
                self._refuse_operation(record, self.blockers.explain_lost_quorum() or unreachable)
                return
        yield from self.raft.replicate()
        leader = self.raft.leader_with_quorum
        yield env.timeout_ps(
            2 * self.underlay.get_delay_ps(node, node if leader is None else leader)
        )
        yield env.timeout_ps(kv.endpoint_creation_ps if attached else 0)
        self.standalone.set_network_attachment(container, network, attached=attached)
        self.announce_endpoint(container, network, attached=attached)
        # Other hosts can resolve the name before the container has joined.
        yield env.timeout_ps(kv.sandbox_join_ps if attached else 0)
        self.log(f"{verb}ed", container, message("swarm.network", network=network))
        if attached:
            self._note_stale_entries(record, container, network)
        record.is_waiting_for_kv_store = False

    def _note_stale_entries(self, record: FailoverRecord, container: str, network: str) -> None:
        """Set the record's cause if some nodes still have the container's old address."""
        stale_nodes = self.addresses.find_nodes_with_stale_entry(container, network)
        if not stale_nodes:
            return
        names = [self.underlay.names[stale] for stale in sorted(stale_nodes)]
        reason = message("cause.stale_address", container=container, nodes=names)
        record.cause = Cause(code=CauseCode.OLD_ADDRESS, where=container, message=reason)

    def _refuse_operation(self, record: FailoverRecord, cause: Cause) -> None:
        self.log("refused", record.label, cause.message)
        record.is_operation_refused = True
        record.cause = prepend_consequence_to_cause_message(
            cause, message("cause.refused", operation=record.label)
        )

    def _get_store_timeout_ps(self, node: int, *, is_connect: bool) -> int:
        """Return how long `docker network connect` or `disconnect` takes to fail on a node.

        The time depends on why the key-value store is unavailable: it may have no quorum, refuse
        connections or be unreachable.
        """
        underlay = self.underlay
        kv = self.kv_constants
        reachable = [
            member
            for member in self.context.kv_nodes
            if underlay.can_deliver(node, member) and underlay.can_deliver(member, node)
        ]
        if any(underlay.is_daemon_active_in_swarm(member) for member in reachable):
            return kv.connect_refused_ps if is_connect else kv.disconnect_refused_ps
        return kv.port_closed_timeout_ps if reachable else kv.unreachable_timeout_ps

    def _get_serf_entry_id(self, container: str, network: str) -> int:
        return self._get_endpoint_id(container, f"{network} by Serf")

    def announce_endpoint(self, container: str, network: str, *, attached: bool) -> None:
        """Tell all hosts that a container has joined a network (if `attached`) or left it.

        The container's name spreads through the key-value store, and its address by Serf gossip.
        """
        node = self.model.tasks[container].node.index
        name_id = self._get_endpoint_id(container, network)
        self.views.record_endpoint_change(container, network, node, name_id, attached=attached)
        if self.model.networks[network].driver.scope != "swarm":
            return
        (self.addresses.allocate if attached else self.addresses.release)(container, network)
        address_id = self._get_serf_entry_id(container, network)
        stale_nodes = self.addresses.find_nodes_with_stale_entry(container, network)
        if attached:
            delay_ps = self.kv_constants.quiescent_ps
            self.views.write_forwarding_entry(container, network, node, address_id, delay_ps)
            if not stale_nodes:
                self.networkdb.write_entry(address_id, node)
        for other in range(len(self.underlay.names)):
            if other != node and self.underlay.is_daemon_active_in_swarm(other):
                can_query = attached and other not in stale_nodes
                self.env.process(
                    self._deliver_container_name(other, name_id, address_id if can_query else None)
                )

    def _deliver_container_name(
        self, node: int, name_id: int, address_id: int | None
    ) -> SimpyProcessGenerator:
        """Let a host learn a container's name from the key-value store, and then its address.

        The host asks for the address with a Serf query, which spreads by gossip and is answered
        directly. `name_id` and `address_id` identify the two entries. If `address_id` is None, the
        host learns only the name.
        """
        self._undelivered_names[node] += 1
        yield from self.watches.wait_until_watching(node)
        while not self.sessions.is_connected(node):
            yield self.env.timeout_ps(self.constants.raft_tick_ps)
        leader = self.raft.leader_with_quorum
        yield self.env.timeout_ps(
            self.underlay.get_delay_ps(node if leader is None else leader, node)
        )
        self.views.deliver_entry(name_id, [node])
        self._undelivered_names[node] -= 1
        if address_id is None:
            return
        names = self.underlay.names
        interval_ps = self.constants.gossip_interval_ps
        rounds = max(1, math.ceil(math.log(len(names), 1 + self.constants.gossip_nodes)))
        phase_ps = round(self.rng.uniform(names[node], "peer lookup", 0, interval_ps))
        yield self.env.timeout_ps(
            phase_ps + (rounds - 1) * interval_ps + 2 * self.underlay.base_delay_ps
        )
        self.views.deliver_entry(address_id, [node], is_query_reply=True)
