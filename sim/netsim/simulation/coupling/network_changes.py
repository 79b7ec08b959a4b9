"""Which network new connections use as containers and services join and leave networks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.network.build import TaskAddedDuringRun, add_container_network
from netsim.network.model.entities import DEFAULT_BRIDGE_NAME, Model
from netsim.network.path.attachments import can_publish_ports, shared_networks
from netsim.network.path.network_choices import (
    NetworkSelectionMethod,
    find_default_route_network,
    get_network_selection_method,
    initial_networks,
    is_reachable_through,
)
from netsim.network.path.reachability import determine_how_target_is_reached
from netsim.scenario.call_graph import iter_calls
from netsim.scenario.schema.targets import Target
from netsim.simulation.controlplane.gossip.backend_views import PerNodeLoadBalancerBackends
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.network.reachability import Bools
from netsim.simulation.controlplane.shared.context import SwarmComponent
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.environment import AFTER_OTHER_EVENTS


def _list_client_and_target_pairs(
    model: Model, sources: Iterable[str]
) -> Iterator[tuple[str, Target]]:
    """Yield a (sender, target) pair for each target to which one of `sources` sends requests."""
    for source in sources:
        task = model.tasks.get(source)
        senders = (source, task.endpoint) if task else (source,)
        for workload in model.scenario.workloads.values():
            if workload.from_ in senders:
                yield source, workload.to
        if task:
            for _, call in iter_calls(task.spec):
                yield source, call.to


@dataclass(slots=True)
class NetworkChoice:
    """Which Docker network one sender currently uses to reach one target, if that can change.

    Attributes:
        name: The container, task or service on whose networks the choice depends.
        candidates: For a choice by DNS, the networks that can reach the target, in search order.
        current: The network in use. None means that the data plane has not been sent a choice.
    """

    source: str
    target: Target
    method: NetworkSelectionMethod
    name: str
    candidates: tuple[str, ...] = ()
    current: str | None = None


class ClientNetworkSelector(SwarmComponent):
    """Tells the data plane when a sender must reach its target through another Docker network.

    It is idle until a container joins or leaves a network, or a service gets a new network.
    """

    def __init__(self, views: PerNodeLoadBalancerBackends, growing_model: Model) -> None:
        super().__init__(views.context)
        self.model = growing_model
        self.views = views
        self._is_active = False
        self._service_networks = {n: set(s.networks) for n, s in self.scenario.services.items()}
        self._attached = {
            name: initial_networks(self.model, name) for name in self.model.containers
        }
        # Which nodes have a container's DNS record on a network, if it has ever changed.
        self._has_record: dict[tuple[str, str], Bools] = {}
        self._tasks_by_name: dict[str, list[StoredTask]] = {}  # By service and by task name.
        self._choices: dict[tuple[str, Target], NetworkChoice] = {}
        self._changed_names: set[str] = set()
        self._disconnect_networks_joined_later()
        self.channel.on_task_start.append(self._on_task_start)
        self.channel.subscribe(
            self._on_attachment, CommandKind.NETWORK_CONNECT, CommandKind.NETWORK_DISCONNECT
        )
        self.channel.subscribe(
            self._on_dns_record, CommandKind.DNS_RECORD_ADD, CommandKind.DNS_RECORD_REMOVE
        )
        views.on_backend_change.append(self._on_backend_change)

    def _disconnect_networks_joined_later(self) -> None:
        """Disconnect containers at the start from networks that they join only later in the run."""
        for name, task in self.model.containers.items():
            for network in task.networks:
                if network not in task.spec.networks and network != DEFAULT_BRIDGE_NAME:
                    for kind in (CommandKind.NETWORK_DISCONNECT, CommandKind.DNS_RECORD_REMOVE):
                        command = DataPlaneCommand(kind, name, self.env.now_ps, network=network)
                        self.channel.send(command)

    def _find_all_network_choices(self) -> None:
        self._is_active = True
        self._tasks_by_name = {}
        senders = [load.from_ for load in self.scenario.workloads.values()]
        self._add_network_choices(self.channel.task_names, [*self.model.containers, *senders])

    def _add_network_choices(
        self, tasks: Iterable[StoredTask], other_sources: Iterable[str] = ()
    ) -> None:
        """Find the connections of new senders that could move to another Docker network.

        The senders are `tasks` and `other_sources`. The tasks are also indexed by name, for DNS.
        """
        sources = [name for name in other_sources if name not in self.model.services]
        for task in tasks:
            name = self.channel.task_names[task]
            self._tasks_by_name[name] = [task]
            self._tasks_by_name.setdefault(task.service, []).append(task)
            if len(task.spec.networks) > 1:
                sources.append(name)
        for source, target in _list_client_and_target_pairs(self.model, sources):
            self._add_network_choice(source, target)

    def _add_network_choice(self, source: str, target: Target) -> None:
        model = self.model
        method = get_network_selection_method(model, source, target)
        name = target.name
        name = source if method == NetworkSelectionMethod.DEFAULT_ROUTE else name
        choice = self._choices.get((source, target)) or NetworkChoice(source, target, method, name)
        if method == NetworkSelectionMethod.DNS_NAME:
            shared = shared_networks(model, model.tasks[source], name)
            if len(shared) > 1:
                usable = (n for n in shared if is_reachable_through(model, source, target, n))
                choice.candidates = tuple(usable)
                self._choices[source, target] = choice
                self._schedule_dns_resolution(source)
        elif method != NetworkSelectionMethod.FIXED and choice.current is None:
            choice.current = determine_how_target_is_reached(model, source, target).network
            is_outbound = method == NetworkSelectionMethod.DEFAULT_ROUTE
            if is_outbound or model.networks[choice.current].driver.publishes_ports:
                self._choices[source, target] = choice

    def _on_task_start(self, task: StoredTask, _: TaskAddedDuringRun) -> None:
        networks = self._service_networks[task.service]
        if not networks.issuperset(task.spec.networks):
            networks.update(task.spec.networks)
            self._find_all_network_choices()
        elif self._is_active:
            self._add_network_choices([task])
        elif networks != set(task.spec.networks):
            self._find_all_network_choices()

    def _on_attachment(self, command: DataPlaneCommand) -> None:
        name = command.subject
        before = self._attached[command.subject]
        if command.network not in self.model.tasks[name].networks:
            add_container_network(self.model, name, command.network)
            self._find_all_network_choices()
        elif not self._is_active:
            self._find_all_network_choices()
        is_connect = command.kind == CommandKind.NETWORK_CONNECT
        after = before | {command.network} if is_connect else before - {command.network}
        self._attached[name] = after
        self._schedule_dns_resolution(name)
        if after != before:
            for choice in self._choices.values():
                if choice.name == name and choice.method != NetworkSelectionMethod.DNS_NAME:
                    self._follow_default_route(choice)

    def _follow_default_route(self, choice: NetworkChoice) -> None:
        """Move outbound traffic or published ports to the network of a container's default route.

        If that network cannot carry the traffic, outbound traffic stays on its current network, and
        published ports become unpublished.
        """
        is_port = choice.method == NetworkSelectionMethod.PUBLISHED_PORT
        route = find_default_route_network(self.model, choice.name, self._attached[choice.name])
        if (
            route is not None
            and (not is_port or can_publish_ports(self.model, route))
            and is_reachable_through(self.model, choice.source, choice.target, route)
        ):
            self._switch_network(choice, route)
        elif is_port:
            self._switch_network(choice, "")

    def _on_dns_record(self, command: DataPlaneCommand) -> None:
        has_record = self._get_nodes_with_dns_record(command.subject, command.network)
        nodes = slice(None) if command.nodes is None else command.nodes
        has_record[nodes] = command.kind == CommandKind.DNS_RECORD_ADD
        self._schedule_dns_resolution(command.subject)

    def _get_nodes_with_dns_record(self, container: str, network: str) -> Bools:
        if (container, network) not in self._has_record:
            is_initial = network in initial_networks(self.model, container)
            self._has_record[container, network] = np.full(len(self.model.nodes), is_initial)
        return self._has_record[container, network]

    def _on_backend_change(self, _kind: CommandKind, task: StoredTask, _nodes: Int64Array) -> None:
        self._schedule_dns_resolution(task.service, self.channel.task_names[task])

    def _schedule_dns_resolution(self, *names: str) -> None:
        """Note that the DNS records or networks of the named containers or services have changed.

        Affected senders resolve their targets again after the other events of this instant.
        """
        if self._choices:
            if not self._changed_names:
                self.env.call_later(0, self._resolve_changed_names, AFTER_OTHER_EVENTS)
            self._changed_names.update(names)

    def _resolve_changed_names(self) -> None:
        names, self._changed_names = self._changed_names, set()
        for choice in self._choices.values():
            is_affected = choice.source in names or choice.name in names
            if is_affected and choice.method == NetworkSelectionMethod.DNS_NAME:
                usable = (n for n in choice.candidates if self._can_resolve(choice, n))
                if network := next(usable, None):
                    self._switch_network(choice, network)

    def _can_resolve(self, choice: NetworkChoice, network: str) -> bool:
        """Return whether a sender can resolve its target's name through DNS on the given network.

        The sender must be attached to the network, and its node must have the target's record.
        """
        if choice.source not in self._attached:
            node = self._tasks_by_name[choice.source][0].node
            assert node is not None
        elif network in self._attached[choice.source]:
            node = self.model.tasks[choice.source].node.index
        else:
            return False
        if choice.name in self.model.containers:
            return bool(self._get_nodes_with_dns_record(choice.name, network)[node])
        return any(
            network in task.spec.networks and self.views.has_backend(node, task)
            for task in reversed(self._tasks_by_name.get(choice.name, ()))
        )

    def _switch_network(self, choice: NetworkChoice, network: str) -> None:
        if network != choice.current:
            choice.current = network
            self.channel.send(
                DataPlaneCommand(
                    CommandKind.CHANGE_CLIENT_NETWORK,
                    choice.source,
                    self.env.now_ps,
                    groups=((str(choice.target),),),
                    network=network,
                )
            )
