"""Crashes, reboots and freezes of nodes, restarts of dockerd, and rejoining the swarm."""

from __future__ import annotations

from netsim.core.messages import message
from netsim.simulation.controlplane.context import SwarmComponent
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.environment import SimpyProcessGenerator


class NodePower(SwarmComponent):
    """Simulates power loss, boot, reboot and freezing of nodes, and restarts of their dockerd."""

    def __init__(self, swarm: SwarmCluster) -> None:
        super().__init__(swarm.context)
        self.swarm = swarm
        self._boot_started_ps: dict[int, int] = {}
        self._certificate_expiry_ps: dict[int, int] = {}  # Of the nodes that are down.

    def power_off(self, node: int) -> None:
        """Cut a node's power. Its peers are not notified."""
        self._boot_started_ps.pop(node, None)
        if self.underlay.powered[node]:
            self.underlay.set_node_state(node, powered=False)
            self.channel.record_node_event(CommandKind.NODE_DOWN, node)
            self.swarm.standalone.on_power_loss(node)
            self.swarm.agents.on_power_loss(node)
            self._leave_swarm(node)

    def power_on(self, node: int) -> SimpyProcessGenerator:
        """Boot a node and start its dockerd, unless it loses power again meanwhile."""
        if self.underlay.powered[node] or node in self._boot_started_ps:
            return
        self._boot_started_ps[node] = started_ps = self.env.now_ps
        yield self.env.timeout_ps(self.constants.boot_ps)
        if self._boot_started_ps.get(node) == started_ps:
            del self._boot_started_ps[node]
            self.underlay.set_node_state(node, powered=True, daemon_running=True)
            self.channel.record_node_event(CommandKind.NODE_UP, node)
            self._restore_standalone_containers(node, live_restore=True)  # Nothing is left to kill.
            self._rejoin_swarm(node)

    def reboot(self, node: int, downtime_ps: int) -> SimpyProcessGenerator:
        """Shut a node down gracefully, and boot it after `downtime_ps`.

        dockerd disconnects from the managers, stops its containers and leaves the gossip cluster,
        in this order (Moby daemon/command/daemon.go).
        """
        swarm = self.swarm
        if self.underlay.is_daemon_up(node):
            if swarm.vrrp is not None:
                swarm.vrrp.stop_keepalived(node)
            swarm.sessions.on_daemon_stop(node)
            swarm.raft.on_daemon_stop(node)
            yield self.env.all_of(
                swarm.agents.shut_down_containers(node) + swarm.standalone.stop_all_on_node(node)
            )
            if self.underlay.is_daemon_active_in_swarm(node):
                leave_ps = swarm.members.leave_cluster(node)
                swarm.membership.resume_gossip()
                yield self.env.timeout_ps(leave_ps)
        self.power_off(node)
        yield self.env.timeout_ps(downtime_ps)
        yield from self.power_on(node)

    def kill_daemon(self, node: int) -> None:
        """Kill dockerd. Containers keep running, but gossip, heartbeats and Raft stop."""
        if self.underlay.is_daemon_up(node):
            self.underlay.set_node_state(node, daemon_running=False)
            self.swarm.standalone.on_daemon_stop(node)
            self.swarm.agents.on_daemon_stop(node)
            self._leave_swarm(node)

    def start_daemon(self, node: int) -> None:
        """Start dockerd on a node where it was killed, and let the node rejoin the swarm.

        Without live-restore, dockerd first kills the containers that kept running in its absence.
        """
        if self.underlay.daemon_running[node]:
            return
        self.underlay.set_node_state(node, daemon_running=True)
        group = self.model.nodes[self.underlay.names[node]].group
        live_restore = self.scenario.nodes[group].live_restore
        self._restore_standalone_containers(node, live_restore=live_restore)
        self.swarm.agents.on_daemon_start(node, live_restore=live_restore)
        self._rejoin_swarm(node)

    def freeze(self, node: int) -> None:
        """Stop giving a virtual machine any CPU time. Its daemon keeps its state."""
        self.underlay.set_node_state(node, frozen=True)
        self.swarm.on_connectivity_change()

    def unfreeze(self, node: int) -> None:
        """Let a frozen virtual machine continue where it stopped."""
        self.underlay.set_node_state(node, frozen=False)
        if self.underlay.is_daemon_active_in_swarm(node):
            self.swarm.sessions.on_daemon_resume(node)
        self.swarm.on_connectivity_change()

    def unlock_manager(self, node: int) -> None:
        """Run `docker swarm unlock` on a manager that is waiting for its key."""
        name = self.underlay.names[node]
        if self.underlay.rejoin_errors.get(node) == "locked" and self.underlay.is_daemon_up(node):
            self.log("unlocked", name)
            self._rejoin_swarm(node, has_unlock_key=True)
        else:
            self.log("no target", f"unlock {name}", message("swarm.not_locked"))

    def _restore_standalone_containers(self, node: int, *, live_restore: bool) -> None:
        stopped = self.swarm.standalone.on_daemon_start(node, live_restore=live_restore)
        self.swarm.standalone.restart_containers_on_daemon_start(
            self.swarm.select_containers_to_restart(node, stopped)
        )

    def _leave_swarm(self, node: int) -> None:
        self._certificate_expiry_ps.setdefault(node, self._draw_certificate_expiry_ps(node))
        self.swarm.sessions.on_daemon_stop(node)
        self.swarm.raft.on_daemon_stop(node)
        self.swarm.on_connectivity_change()

    def _draw_certificate_expiry_ps(self, node: int) -> int:
        """Draw when a node's current certificate expires.

        Certificates are backdated, and renewed after a random fraction of their validity (SwarmKit
        ca/renewer.go). The current one is at a random point of that cycle.
        """
        constants, name = self.constants, self.underlay.names[node]
        validity_ps, backdate_ps = self.scenario.swarm.cert_expiry, constants.cert_backdate_ps
        fraction = self.rng.uniform(
            name, "certificate", constants.cert_renewal_min, constants.cert_renewal_max
        )
        renewal_age_ps = max(0.0, fraction * (validity_ps + backdate_ps) - backdate_ps)
        age_ps = self.rng.uniform(name, "certificate", 0, renewal_age_ps)
        return self.env.now_ps + validity_ps - round(age_ps)

    def _rejoin_swarm(self, node: int, *, has_unlock_key: bool = False) -> None:
        swarm, error = self.swarm, self._find_rejoin_error(node, has_unlock_key=has_unlock_key)
        self.underlay.set_node_state(node, joined=error is None)
        if error is not None:
            self.underlay.rejoin_errors[node] = error
            self.log(
                "kept out", self.underlay.names[node], message("cause.rejoin_error", error=error)
            )
        else:
            self.underlay.rejoin_errors.pop(node, None)
            self._certificate_expiry_ps.pop(node, None)
            swarm.networkdb.attachments.on_daemon_start(node)
            swarm.views.on_daemon_start(node)
            swarm.bindings.on_daemon_start(node)
            swarm.raft.on_daemon_start(node)
            swarm.members.on_daemon_start(node)
            swarm.membership.resume_gossip()
            swarm.traffic.on_daemon_start(node)
            swarm.sessions.on_daemon_start(node)
        swarm.on_connectivity_change()

    def _find_rejoin_error(self, node: int, *, has_unlock_key: bool) -> str | None:
        if self.scenario.cluster_store is not None:
            return None
        if self.scenario.swarm.autolock and node in self.swarm.raft.peers and not has_unlock_key:
            return "locked"
        expiry_ps = self._certificate_expiry_ps.get(node, self.env.now_ps)
        return "expired" if self.env.now_ps > expiry_ps else None
