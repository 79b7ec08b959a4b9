"""The external load balancer's health checks, and when they take a target out of rotation."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.network.traffic import TrafficKind
from netsim.results.records.recovery_steps import BALANCER_CHECK_SETTING, RecoveryStep, Repair
from netsim.results.schema.phases import PhaseKind
from netsim.simulation.controlplane.agents.process import Phase
from netsim.simulation.controlplane.shared.context import SwarmComponent
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.environment import AFTER_OTHER_EVENTS, SimpyProcessGenerator


class HealthCheckTarget:
    """A backend address that the external load balancer checks, with its current health status.

    Attributes:
        node: The node that has the address.
        on_rotation_change: Called after the load balancer has set `is_in_rotation`.
        is_listening: Whether a process listens on the address.
        is_healthy: The verdict of the checks sent so far, including one that is still under way.
        is_in_rotation: Whether the load balancer sends new connections to the address.
        is_being_checked: Whether its checks are being simulated.
    """

    def __init__(
        self, node: str, on_rotation_change: Callable[[], None], *, is_healthy: bool
    ) -> None:
        self.node = node
        self.on_rotation_change = on_rotation_change
        self.is_listening = self.is_healthy = self.is_in_rotation = is_healthy
        self.is_being_checked = False


class LoadBalancerHealthChecks(SwarmComponent):
    """Simulates the external load balancer's periodic health checks of nodes and published ports.

    One successful check adds a target, and `failures` consecutive failures remove it. A refused
    check fails after a round trip, and an unanswered check after its timeout. A node is silent
    while it is off, is frozen, or its link or its rack is cut off. It refuses the check while its
    dockerd has closed the routing mesh. Packet loss, delay and silent spines have no effect.

    Checks that would only confirm a target's status are not simulated, except with `through_mesh`.
    """

    def __init__(self, swarm: SwarmCluster) -> None:
        super().__init__(swarm.context)
        self._swarm = swarm
        meshed = [port.endpoint for port in self.model.ports if port.mode == "ingress"]
        edges = self.model.graph.workloads.values()
        used = {name for x in edges if x.source == OUTSIDE_ENDPOINT for name in x.callees}
        self._checked_service = next((name for name in meshed if name in used), None)
        self._check = self.scenario.outside.load_balancer.healthcheck
        self._targets: dict[str, list[HealthCheckTarget]] = {}
        self._ingress_targets: dict[str, HealthCheckTarget] = {}
        self._is_silent = dict.fromkeys(self.model.entry_nodes(), False)
        self.channel.subscribe(
            self._on_node_change,
            CommandKind.NODE_DOWN,
            CommandKind.NODE_UP,
            CommandKind.CPU_STEAL,
            CommandKind.LINK_STATE,
            CommandKind.DAEMON_STATE,
        )
        if self._check and self._check.through_mesh and self._checked_service:
            for node in self._is_silent:
                target = self._get_ingress_target(node)
                target.is_being_checked = True
                self.env.process(self._run_checks(target, self._checked_service))

    def add_target(self, target: HealthCheckTarget) -> None:
        """Add a backend address to those that the external load balancer health checks."""
        self._targets.setdefault(target.node, []).append(target)
        self.resume_checks(target)

    def resume_checks(self, target: HealthCheckTarget) -> None:
        """Start simulating a backend's health checks if their result would change its status."""
        if (
            self._check
            and not target.is_being_checked
            and self._would_pass_health_check(target) != target.is_healthy
        ):
            target.is_being_checked = True
            self.env.process(self._run_checks(target))

    def _would_pass_health_check(self, target: HealthCheckTarget) -> bool:
        return target.is_listening and not self._is_silent.get(target.node)

    def _on_node_change(self, command: DataPlaneCommand) -> None:
        if command.subject in self._is_silent:
            self._update_node(command.subject)
        elif command.subject not in self.model.nodes:  # A link between switches.
            for node in self._is_silent:
                self._update_node(node)

    def _update_node(self, node: str) -> None:
        underlay = self.underlay
        index = underlay.index[node]
        is_up = underlay.powered[index] and underlay.has_bidirectional_link(index)
        self._is_silent[node] = not is_up or bool(
            underlay.frozen[index] or underlay.is_rack_cut_off[index]
        )
        if self.scenario.outside.load_balancer.vrrp is None:
            has_mesh = underlay.daemon_states[index].has_routing_mesh
            self._get_ingress_target(node).is_listening = has_mesh or not self._checked_service
        for target in self._targets.get(node, ()):
            self.resume_checks(target)

    def _get_ingress_target(self, node: str) -> HealthCheckTarget:
        if node not in self._ingress_targets:
            send = partial(self._send_node_lb_rotation_status, node)
            self._ingress_targets[node] = HealthCheckTarget(node, send, is_healthy=True)
            self.add_target(self._ingress_targets[node])
        return self._ingress_targets[node]

    def _send_node_lb_rotation_status(self, node: str) -> None:
        is_added = self._ingress_targets[node].is_in_rotation
        kind = CommandKind.EXTERNAL_LB_ADD if is_added else CommandKind.EXTERNAL_LB_REMOVE
        is_mesh_only = not is_added and not self._is_silent[node]
        self.channel.send(DataPlaneCommand(kind, node, self.env.now_ps, int(is_mesh_only)))

    def _reaches_task(self, name: str, service: str) -> bool:
        """Return whether the backend that a node picks answers. The load makes that pick random."""
        node = self.underlay.index[name]
        swarm = self._swarm
        tasks = self.store.services[service].tasks
        backends = [task for task in tasks if swarm.views.is_scheduled_to(node, task)]
        chosen = self.rng.choice(name, "checked task", backends) if backends else None
        container = chosen and swarm.agents.get_container(chosen)
        return bool(
            container
            and container.process
            and container.process.phase in (Phase.LISTENING, Phase.READY)
            and self.underlay.can_deliver(node, container.node, TrafficKind.VXLAN)
            and self.underlay.can_deliver(container.node, node, TrafficKind.VXLAN)
        )

    def draw_phase_ps(self, node: str) -> int:
        """Return a random time at which a node is checked. It is the same throughout a run."""
        return self.rng.derive_stream_key(node, "load balancer check phase")

    def _run_checks(self, target: HealthCheckTarget, service: str = "") -> SimpyProcessGenerator:
        check = self._check
        failures = 0
        since_ps = self.env.now_ps
        assert check is not None
        # A check sees changes made at the same instant.
        delay_ps = (self.draw_phase_ps(target.node) - self.env.now_ps) % check.interval
        while True:
            yield self.env.timeout_ps(delay_ps, AFTER_OTHER_EVENTS)
            passes = self._would_pass_health_check(target)
            delay_ps = check.interval
            passes = passes and (not service or self._reaches_task(target.node, service))
            if passes == target.is_healthy:
                if not service:
                    break
                failures = 0
                since_ps = self.env.now_ps
                continue
            failures += 1
            if passes or failures == check.failures:
                target.is_healthy, failures = passes, 0
                is_silent = self._is_silent.get(target.node)
                self.env.call_later(
                    check.timeout if is_silent else self.scenario.outside.rtt,
                    partial(self._apply_health_check_result, target, since_ps),
                )
        target.is_being_checked = False

    def _apply_health_check_result(self, target: HealthCheckTarget, since_ps: int) -> None:
        # A later check may have passed while this one was waiting for its timeout.
        if target.is_in_rotation != target.is_healthy:
            target.is_in_rotation = target.is_healthy
            target.on_rotation_change()
            if any(load.from_ == OUTSIDE_ENDPOINT for load in self.scenario.workloads.values()):
                kind: PhaseKind = "readiness" if target.is_healthy else "detection"
                step = RecoveryStep(kind, since_ps, self.env.now_ps, BALANCER_CHECK_SETTING)
                self.context.repairs.append(Repair((step,)))
