"""Which task receives the connections to a host-mode port while tasks come and go.

The external load balancer starts with the nodes on which a task publishes the port. It connects to
a node's port regardless of what runs there: the connection is refused after the task has exited,
and accepted by a new task on that node. With a health check, the load balancer removes nodes on
which nothing listens and adds nodes on which a task starts. Without one, its list never changes. A
task that has its own routable address is listed by that address instead of its node's.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial

import numpy as np

from netsim.network.build import TaskAddedDuringRun
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, Task
from netsim.network.path.reachability import (
    Reachability,
    determine_how_target_is_reached,
    uses_node_address,
)
from netsim.scenario.schema.work import LOCALHOST
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.coupling.lb_health_checks import HealthCheckTarget, LoadBalancerHealthChecks
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, ReusedIpAddressOwner


def _find_host_port_routes(model: Model) -> dict[str, Reachability]:
    """Return how external clients reach each service that they use through a host-mode port."""
    routes: dict[str, Reachability] = {}
    for edge in model.graph.workloads.values():
        for service, target, _ in edge.members:
            if edge.source == OUTSIDE_ENDPOINT and target.host in model.services:
                route = determine_how_target_is_reached(model, OUTSIDE_ENDPOINT, target)
                if route.kind == "host":
                    routes.setdefault(service, route)
    return routes


@dataclass(slots=True)
class HostPort:
    """A host-mode published port at one address, and the tasks that listen on it.

    Attributes:
        target: The external load balancer's health check status of the address.
        owner: The task that most recently took over the port.
        listeners: The tasks that listen on the port.
        listed: The tasks to which the data plane currently sends this port's connections.
    """

    target: HealthCheckTarget
    owner: str
    listeners: set[str] = field(default_factory=set)
    listed: list[str] = field(default_factory=list)


class ExternalHostPortRouter(SwarmComponent):
    """Keeps the external load balancer pointed at the right tasks for host-mode published ports.

    A task gets connections while it has the port and the port's address passes health checks.
    """

    def __init__(self, checks: LoadBalancerHealthChecks, growing_model: Model) -> None:
        super().__init__(checks.context)
        self.checks = checks
        self._growing_model = growing_model
        self._ports: dict[tuple[str, str], HostPort] = {}  # By service, and node or task.
        self._live_task_keys: dict[str, tuple[str, str]] = {}
        self._routes = _find_host_port_routes(self.model)
        for route in self._routes.values():
            for name in route.candidates:
                port = self._ports[self._add_task(self.model.tasks[name], route)]
                port.owner = name
                port.listeners.add(name)
                port.listed.append(name)
        self.channel.on_task_start.append(self._on_task_start)
        self.channel.subscribe(
            self._on_task_stop,
            CommandKind.TASK_STOPPING,
            CommandKind.TASK_EXITED,
            CommandKind.SANDBOX_REMOVED,
        )

    def _add_task(self, task: Task, route: Reachability) -> tuple[str, str]:
        """Register a task's host-mode port with the external load balancer.

        Returns the pair that identifies the port: the service name and the owner of the IP address.
        The owner is the node's name if `route` uses the node's address, and otherwise the task's.
        """
        name = task.name
        node = task.node.name
        key = task.endpoint, node if uses_node_address(self.model, route) else name
        self._live_task_keys[name] = key
        if key not in self._ports:
            update_list = partial(self._update_host_port_backends, key)
            target = HealthCheckTarget(node, update_list, is_healthy=name in self.model.tasks)
            self._ports[key] = HostPort(target, name)
            self.checks.add_target(target)
        return key

    def _on_task_start(self, task: StoredTask, added: TaskAddedDuringRun) -> None:
        if task.service in self._routes:
            model = self._growing_model
            route = _find_host_port_routes(model).get(task.service)
            if route is not None and added.name in route.candidates:
                key = self._add_task(model.tasks[added.name], route)
                take_over = partial(self._take_over_port, key, added.name)
                self.channel.call_when_listening(task, take_over)

    def _take_over_port(self, key: tuple[str, str], name: str) -> None:
        port = self._ports[key]
        port.owner = name
        self._update_host_port_backends(key)
        if name in self._live_task_keys:
            port.listeners.add(name)
            self._update_port_listening_status(port)

    def _on_task_stop(self, command: DataPlaneCommand) -> None:
        if key := self._live_task_keys.pop(command.subject, None):
            self._ports[key].listeners.discard(command.subject)
            self._update_port_listening_status(self._ports[key])

    def _update_port_listening_status(self, port: HostPort) -> None:
        port.target.is_listening = bool(port.listeners)
        self.checks.resume_checks(port.target)

    def _update_host_port_backends(self, key: tuple[str, str]) -> None:
        port = self._ports[key]
        now_ps = self.env.now_ps
        for name in port.listed:
            self.channel.send(DataPlaneCommand(CommandKind.HOST_PORT_REMOVE, name, now_ps))
        port.listed = [port.owner] if port.target.is_in_rotation else []
        for name in port.listed:
            self.channel.send(DataPlaneCommand(CommandKind.HOST_PORT_ADD, name, now_ps, value=1))


class LocalhostPortRouter(SwarmComponent):
    """Routes a node's connections to a host-mode port on 127.0.0.1 to the task now using the port.

    Docker's userland proxy for such a port starts and exits with its task, so connections are
    refused while no task runs.
    """

    def __init__(self, context: SwarmContext) -> None:
        super().__init__(context)
        self._routes = dict.fromkeys(
            determine_how_target_is_reached(self.model, load.from_, target)
            for load in self.scenario.workloads.values()
            for target in load.to.members
            if load.from_ in self.model.nodes and target.host == LOCALHOST
        )
        self.channel.on_task_start.append(self._on_task_start)

    def _on_task_start(self, task: StoredTask, added: TaskAddedDuringRun) -> None:
        self.channel.call_when_listening(task, partial(self._start_proxies, task, added))

    def _start_proxies(self, task: StoredTask, added: TaskAddedDuringRun) -> None:
        for route in (route for route in self._routes if route.kind == "proxy"):
            first = self.model.tasks[route.candidates[0]]
            if (first.service, first.node.name) == (added.service, added.node):
                self.channel.send(
                    DataPlaneCommand(
                        CommandKind.ADDRESS_REUSED,
                        first.name,
                        self.env.now_ps,
                        ReusedIpAddressOwner.TASK,
                        np.array([task.node]),
                        groups=((added.name,),),
                        network=route.network,
                    )
                )
