"""Crashes, reboots and freezes of nodes, restarts of dockerd, and rejoining the swarm."""

from __future__ import annotations

from collections.abc import Collection
from contextlib import suppress

import simpy

from netsim.core.messages import message
from netsim.scenario.schema.fault_spec import Damage, list_faults_with
from netsim.scenario.schema.nodes import NodeGroup
from netsim.simulation.controlplane.shared.context import SwarmComponent
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.commands import CommandKind, DaemonState
from netsim.simulation.environment import SimpyProcessGenerator


class NodePower(SwarmComponent):
    """Simulates power loss, boot, reboot and freezing of nodes, and the life of their dockerd."""

    #: The faults that keep dockerd from running.
    FAULTS = list_faults_with(Damage.SHUTDOWN)

    def __init__(self, swarm: SwarmCluster) -> None:
        super().__init__(swarm.context)
        self.swarm = swarm
        self._faults: dict[int, Collection[str]] = {}
        self._transitions: dict[int, simpy.Process] = {}  # A boot, or a start or stop of dockerd.
        self._certificate_expiry_ps: dict[int, int] = {}  # Of the nodes that are down.

    def set_faults(self, node: int, faults: Collection[str]) -> None:
        """Take the next step toward the state that the `FAULTS` in force on a node leave it in."""
        self._faults[node] = faults
        state = self.underlay.daemon_states[node]
        is_idle = node not in self._transitions
        is_gone = "kill_daemon" in faults or not state.is_running
        if "crash" in faults or ("reboot" in faults and is_gone):
            self._begin_transition(node, None)
            self.power_off(node)
        elif not self.underlay.powered[node]:
            if is_idle:
                self._begin_transition(node, self._boot(node))
        elif faults and is_gone:
            self._begin_transition(node, None)
            self._end_daemon(node)
        elif faults and state != DaemonState.STOPPING:
            self._begin_transition(node, self._stop_daemon(node))
        elif is_gone and is_idle:
            self._begin_transition(node, self._start_daemon(node))

    def wait_for_daemon_exit(self, node: int) -> SimpyProcessGenerator:
        """Wait until the dockerd of a node that has one of the `FAULTS` has exited."""
        while self.underlay.is_daemon_up(node):
            yield self._transitions[node]

    def _begin_transition(self, node: int, steps: SimpyProcessGenerator | None) -> None:
        """Abandon a node's transition in progress, and begin another one, if given."""

        def run(steps: SimpyProcessGenerator) -> SimpyProcessGenerator:
            with suppress(simpy.Interrupt):
                if self._transitions.get(node) is self.env.active_process:
                    yield from steps
                    del self._transitions[node]
                    self.set_faults(node, self._faults[node])

        if old := self._transitions.pop(node, None):
            old.interrupt()
        if steps is not None:
            self._transitions[node] = self.env.process(run(steps))

    def _set_daemon_state(self, node: int, state: DaemonState) -> None:
        self.underlay.daemon_states[node] = state
        if state != DaemonState.STOPPING:  # It still has to announce that it leaves.
            self.underlay.set_node_state(node, joined=state == DaemonState.READY)
        self.channel.record_node_event(CommandKind.DAEMON_STATE, node, state)

    def power_off(self, node: int) -> None:
        """Cut a node's power. Its peers are not notified."""
        if self.underlay.powered[node]:
            self.underlay.set_node_state(node, powered=False)
            self.channel.record_node_event(CommandKind.NODE_DOWN, node)
            self.swarm.standalone.on_power_loss(node)
            self.swarm.agents.on_power_loss(node)
            self._leave_swarm(node)

    def _boot(self, node: int) -> SimpyProcessGenerator:
        """Boot a node. Its dockerd joins the swarm as soon as it has started."""
        yield self.env.timeout_ps(self.get_boot_ps(node))
        self.underlay.set_node_state(node, powered=True)
        self.channel.record_node_event(CommandKind.NODE_UP, node)
        if self._faults[node]:
            self._set_daemon_state(node, DaemonState.STOPPED)
            self.swarm.on_connectivity_change()
        else:
            self._rejoin_swarm(node)
            self._restore_standalone_containers(node)

    def get_boot_ps(self, node: int) -> int:
        """Return the time from power-on until dockerd starts on a node."""
        return self.constants.get_boot_ps(self._get_group(node))

    def _get_group(self, node: int) -> NodeGroup:
        return self.scenario.nodes[self.model.nodes[self.underlay.names[node]].group]

    def _stop_daemon(self, node: int) -> SimpyProcessGenerator:
        """Stop dockerd gracefully.

        It disconnects from the managers, closes the routing mesh and leaves the gossip cluster at
        once, while its containers are still stopping (measured with Docker 28.5.2).
        """
        swarm = self.swarm
        is_reboot = "reboot" in self._faults[node]
        self._set_daemon_state(node, DaemonState.STOPPING)
        if is_reboot and swarm.vrrp is not None:
            swarm.vrrp.stop_keepalived(node)
        swarm.sessions.on_daemon_stop(node)
        swarm.raft.on_daemon_stop(node)
        stops = []
        if is_reboot or not self._get_group(node).live_restore:
            stops += swarm.agents.shut_down_containers(node)
            stops += swarm.standalone.stop_all_on_node(node)
        if self.scenario.has_cluster and self.underlay.is_daemon_active_in_swarm(node):
            yield self.env.timeout_ps(swarm.joins.leave(node))
        self.underlay.set_node_state(node, joined=False)
        swarm.on_connectivity_change()
        yield self.env.all_of(stops)
        self._end_daemon(node)

    def _end_daemon(self, node: int) -> None:
        """End dockerd. Its containers keep running, but DNS, gossip, heartbeats and Raft stop."""
        if self.underlay.is_daemon_up(node):
            self.swarm.standalone.on_daemon_stop(node)
            self.swarm.agents.on_daemon_stop(node)
            self._leave_swarm(node)

    def _start_daemon(self, node: int) -> SimpyProcessGenerator:
        """Start dockerd. Without live-restore, it removes what its predecessor has left behind."""
        work = self.swarm.cpus.run_dockerd_operation
        live_restore = self._get_group(node).live_restore
        yield from work(node, "daemon", self.constants.daemon_start_work_ps)
        self._set_daemon_state(node, DaemonState.JOINING)
        self.swarm.standalone.on_daemon_start(node, live_restore=live_restore)
        self.swarm.agents.on_daemon_start(node, live_restore=live_restore)
        yield from work(node, "daemon", self.constants.daemon_join_work_ps)
        self._rejoin_swarm(node)
        self._restore_standalone_containers(node)

    def freeze(self, node: int) -> None:
        """Stop giving a virtual machine any CPU time. Its daemon keeps its state."""
        self.underlay.set_node_state(node, frozen=True)
        self.swarm.on_connectivity_change()

    def unfreeze(self, node: int) -> None:
        """Let a frozen virtual machine continue where it stopped."""
        self.underlay.set_node_state(node, frozen=False)
        self._resume_daemon(node)

    def set_pause(self, node: int, duration_ps: int) -> None:
        """Let a node's dockerd hang for so much longer, or go on if that is 0."""
        self.channel.record_node_event(CommandKind.DAEMON_PAUSED, node, duration_ps)
        is_paused = duration_ps > 0
        if is_paused == self.underlay.paused[node]:
            return
        swarm = self.swarm
        self.underlay.set_node_state(node, paused=is_paused)
        if is_paused:
            swarm.agents.on_daemon_pause(node)
            swarm.on_connectivity_change()
            return
        swarm.cpus.on_daemon_resume(node)
        if self.underlay.is_daemon_up(node):
            swarm.agents.on_daemon_resume(node)
        if self.underlay.is_daemon_up(node) and not self._faults.get(node):
            swarm.failovers.on_daemon_resume(node)
        self._resume_daemon(node)

    def _resume_daemon(self, node: int) -> None:
        is_ready = self.underlay.daemon_states[node] == DaemonState.READY
        if is_ready and self.underlay.is_daemon_active_in_swarm(node):
            self.swarm.sessions.on_daemon_resume(node)
            self.swarm.members.on_daemon_resume(node)
        self.swarm.on_connectivity_change()

    def unlock_manager(self, node: int) -> None:
        """Run `docker swarm unlock` on a manager that is waiting for its key."""
        name = self.underlay.names[node]
        is_waiting = self.underlay.is_daemon_up(node) and node not in self._transitions
        if is_waiting and self.underlay.rejoin_errors.get(node) == "locked":
            self.log("unlocked", name)
            self._rejoin_swarm(node, has_unlock_key=True)
        else:
            self.log("no target", f"unlock {name}", message("swarm.not_locked"))

    def _restore_standalone_containers(self, node: int) -> None:
        stopped = self.swarm.standalone.on_daemon_start(node, live_restore=True)  # Kill nothing.
        self.swarm.standalone.restart_containers_on_daemon_start(
            self.swarm.select_containers_to_restart(node, stopped)
        )

    def _leave_swarm(self, node: int) -> None:
        has_mesh = self.underlay.daemon_states[node].has_routing_mesh
        self._set_daemon_state(node, DaemonState.DEAD if has_mesh else DaemonState.STOPPED)
        self._certificate_expiry_ps.setdefault(node, self._draw_certificate_expiry_ps(node))
        self.swarm.sessions.on_daemon_stop(node)
        self.swarm.raft.on_daemon_stop(node)
        self.swarm.on_connectivity_change()

    def _draw_certificate_expiry_ps(self, node: int) -> int:
        """Draw when a node's current certificate expires.

        Certificates are backdated, and renewed after a random fraction of their validity (SwarmKit
        ca/renewer.go). The current one is at a random point of that cycle.
        """
        constants = self.constants
        name = self.underlay.names[node]
        validity_ps = self.scenario.swarm.cert_expiry
        backdate_ps = constants.cert_backdate_ps
        fraction = self.rng.uniform(
            name, "certificate", constants.cert_renewal_min, constants.cert_renewal_max
        )
        renewal_age_ps = max(0.0, fraction * (validity_ps + backdate_ps) - backdate_ps)
        age_ps = self.rng.uniform(name, "certificate", 0, renewal_age_ps)
        return self.env.now_ps + validity_ps - round(age_ps)

    def _rejoin_swarm(self, node: int, *, has_unlock_key: bool = False) -> None:
        swarm = self.swarm
        error = self._find_rejoin_error(node, has_unlock_key=has_unlock_key)
        self._set_daemon_state(node, DaemonState.JOINING if error else DaemonState.READY)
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
            swarm.joins.on_daemon_start(node)
            swarm.traffic.on_daemon_start(node)
            swarm.sessions.on_daemon_start(node)
        swarm.on_connectivity_change()

    def _find_rejoin_error(self, node: int, *, has_unlock_key: bool) -> str | None:
        if not self.scenario.has_swarm:
            return None
        if self.scenario.swarm.autolock and node in self.swarm.raft.peers and not has_unlock_key:
            return "locked"
        expiry_ps = self._certificate_expiry_ps.get(node, self.env.now_ps)
        return "expired" if self.env.now_ps > expiry_ps else None
