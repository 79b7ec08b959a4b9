"""Active health checks, with which a proxy such as Traefik finds dead tasks before Swarm does."""

from __future__ import annotations

from netsim.core.time_units import NEVER_PS
from netsim.network.traffic import TrafficKind
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.simulation.controlplane.context import SwarmComponent, SwarmContext
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.environment import SimpyProcessGenerator


class ProxyHealthChecks(SwarmComponent):
    """Simulates the health probes that a reverse proxy sends to its backend tasks.

    The proxy is a service with a call that sets both `discovery` and `active_check`. A probe
    succeeds if the backend task listens and a task of the proxy can reach its node. It is not
    simulated as a request, so it costs nothing and never fails because of load. All proxy tasks
    share the result.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self._caller_and_check_by_service = {
            resolve_target_to_endpoint(self.scenario, call.to): (name, call.active_check)
            for name, service in self.scenario.services.items()
            for _, call in iter_calls(service)
            if call.active_check and call.discovery
        }
        self._listed: set[str] = set()
        self._listens_from_ps: dict[str, int] = {}
        if self._caller_and_check_by_service:
            context.channel.subscribe(self._on_command)

    def _on_command(self, command: DataPlaneCommand) -> None:
        kind, name, channel = command.kind, command.subject, self.context.channel
        if kind == CommandKind.TASK_LISTENING:
            self._listens_from_ps[name] = command.at_ps
        elif kind in (CommandKind.TASK_STOPPING, CommandKind.TASK_EXITED):
            self._listens_from_ps[name] = NEVER_PS
        elif kind == CommandKind.NODE_DOWN:
            for task in channel.tasks_by_node.get(self.model.nodes[name].index, ()):
                self._listens_from_ps[channel.task_names[task]] = NEVER_PS
        elif kind == CommandKind.DISCOVERED_BACKEND_REMOVE:
            self._listed.discard(name)
        elif kind == CommandKind.DISCOVERED_BACKEND_ADD:
            self._listed.add(name)
            task = next(task for task, each in channel.task_names.items() if each == name)
            if task.node is not None and task.service in self._caller_and_check_by_service:
                self.env.process(self._probe_periodically(name, task.node, task.service))

    def _probe_periodically(self, name: str, node: int, service: str) -> SimpyProcessGenerator:
        """Send periodic health probes from the proxy to the task `name` of the backend `service`.

        `node` is the index of the backend's node. Failures and recoveries are reported to the data
        plane. Probing ends once a probe has failed and the Swarm API no longer lists the task as
        running.
        """
        caller, check = self._caller_and_check_by_service[service]
        yield self.env.timeout_ps(round(self.rng.uniform(name, "probe phase", 0, check.interval)))
        is_healthy = True
        while is_healthy or name in self._listed:
            next_ps, was_healthy = self.env.now_ps + check.interval, is_healthy
            is_reachable = self._can_reach(caller, service, node)
            is_healthy = (
                is_reachable and self._listens_from_ps.get(name, -NEVER_PS) <= self.env.now_ps
            )
            if not is_reachable:
                yield self.env.timeout_ps(check.timeout)
            # Every failure is reported, because a poll may have added the task in the meantime.
            if not is_healthy or (not was_healthy and name in self._listed):
                kind = CommandKind.PROBE_PASSED if is_healthy else CommandKind.PROBE_FAILED
                self.context.channel.send(DataPlaneCommand(kind, name, self.env.now_ps, value=1))
            yield self.env.timeout_ps(max(0, next_ps - self.env.now_ps))

    def _can_reach(self, caller: str, service: str, node: int) -> bool:
        services = self.scenario.services
        shared = [name for name in services[caller].networks if name in services[service].networks]
        traffic = self.model.networks[shared[0]].traffic_kind if shared else TrafficKind.OTHER
        return any(
            self.underlay.can_deliver(task.node, node, traffic)
            and self.underlay.can_deliver(node, task.node, traffic)
            for task, name in self.context.channel.task_names.items()
            if task.service == caller
            and task.node is not None
            and self._listens_from_ps.get(name) != NEVER_PS
        )
