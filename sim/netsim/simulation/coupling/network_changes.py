"""Tells the data plane what becomes of connections as containers and services change networks."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial

import numpy as np

from netsim.network.build import TaskAddedDuringRun, add_container_network
from netsim.network.model.entities import DEFAULT_BRIDGE_NAME, OUTSIDE_ENDPOINT, Model
from netsim.network.path.attachments import HOST_NETWORK_NAME, shared_networks
from netsim.network.path.network_choices import (
    PathState,
    find_path,
    get_path_network,
    is_chosen_by_dns,
    judge_new_connections,
    judge_open_connections,
)
from netsim.network.path.reachability import Reachability
from netsim.network.path.routing_table import reattach
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import LOCALHOST
from netsim.simulation.controlplane.gossip.backend_views import PerNodeLoadBalancerBackends
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.network.reachability import Bools
from netsim.simulation.controlplane.shared.context import SwarmComponent
from netsim.simulation.dataplane.commands import BackendChanges, CommandKind, DataPlaneCommand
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
                yield from ((source, target) for target in workload.to.members)
        if task:
            for call in model.graph.calls_by_caller[task.endpoint]:
                yield from ((source, member.target) for member in call.members)


@dataclass(slots=True)
class NetworkChoice:
    """Which Docker network one sender currently uses to reach one target, if that can change.

    Attributes:
        name: The container, task or service that answers.
        candidates: For a choice by DNS, the networks that can know the name, in search order.
        current: The network in use. None means that the data plane has not been sent a choice.
        paths: For a choice by routes, the paths that can have open connections, by network.
    """

    source: str
    target: Target
    name: str
    candidates: tuple[str, ...] = ()
    current: str | None = None
    paths: dict[str, Reachability] = field(default_factory=dict)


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
            name: set(task.attached_networks) for name, task in self.model.containers.items()
        }
        # Which nodes have a container's DNS record on a network, if it has ever changed.
        self._has_record: dict[tuple[str, str], Bools] = {}
        self._tasks_by_name: dict[str, list[StoredTask]] = {}  # By service and by task name.
        self._choices: dict[tuple[str, Target], NetworkChoice] = {}  # By DNS.
        self._routed_choices: dict[tuple[str, Target], NetworkChoice] = {}
        self._changed_containers: set[str] = set()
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
        self, tasks: Iterable[StoredTask], other_sources: Collection[str] = ()
    ) -> None:
        """Find the connections of new senders that could move to another Docker network.

        The senders are `tasks` and `other_sources`. The tasks are also indexed by name, for DNS.
        """
        sources = [name for name in other_sources if name not in self.scenario.endpoints]
        sources += [name for name in other_sources if name in self.model.containers]
        for task in tasks:
            name = self.channel.task_names[task]
            self._tasks_by_name[name] = [task]
            self._tasks_by_name.setdefault(task.service, []).append(task)
            calls = self.model.graph.calls_by_caller[task.service]
            calls_node_port = any(each.target.node for call in calls for each in call.members)
            sends_load = any(x.from_ in (name, task.service) for x in self.scenario.load.values())
            if len(task.spec.networks) > 1 or calls_node_port or sends_load:
                sources.append(name)
        for source, target in _list_client_and_target_pairs(self.model, sources):
            self._add_network_choice(source, target)

    def _add_network_choice(self, source: str, target: Target) -> None:
        if is_chosen_by_dns(self.model, source, target):
            self._add_choice_by_dns(source, target)
            return
        name = target.name
        if name == LOCALHOST:
            name = self.model.graph.get_callee(source, target)
        if source in self.model.containers or name in self.model.containers:
            self._add_choice_by_routes(source, target, name)

    def _add_choice_by_dns(self, source: str, target: Target) -> None:
        model = self.model
        shared = shared_networks(model, model.tasks[source], target.name)
        if len(shared) < 2:
            return
        new = NetworkChoice(source, target, target.name)
        choice = self._choices.setdefault((source, target), new)
        # A network without DNS is used only if no other has the name.
        shared.sort(key=lambda name: not model.networks[name].driver.has_dns)
        choice.candidates = tuple(name for name in shared if find_path(model, source, target, name))
        self._schedule_dns_resolution(source)

    def _add_choice_by_routes(self, source: str, target: Target, name: str) -> None:
        first = find_path(self.model, source, target)
        if first is None or (source, target) in self._routed_choices:
            return
        network = get_path_network(self.model, source, first)
        choice = NetworkChoice(source, target, name, current=network, paths={network: first})
        self._routed_choices[source, target] = choice
        if name in self._changed_containers:  # The source is a new task.
            self.env.call_later(0, partial(self._follow_routes, [choice]), AFTER_OTHER_EVENTS)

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
            self._changed_containers.add(name)
            choices = self._routed_choices.values()
            self._follow_routes([each for each in choices if name in (each.source, each.name)])

    def _follow_routes(self, choices: list[NetworkChoice]) -> None:
        """Apply the containers' present routing tables to open and to new connections."""
        if not choices:
            return
        changed = {
            name: reattach(self.model, self.model.containers[name], self._attached[name])
            for name in self._changed_containers
        }
        model = replace(
            self.model, tasks=self.model.tasks | changed, containers=self.model.containers | changed
        )
        for choice in choices:
            self._break_open_connections(model, choice)
            self._route_new_connections(model, choice)

    def _break_open_connections(self, model: Model, choice: NetworkChoice) -> None:
        for network, path in list(choice.paths.items()):
            state = judge_open_connections(model, choice.source, choice.target, path)
            if state != PathState.OPEN:
                self._send(CommandKind.PATH_STATE, choice, network, state)
                del choice.paths[network]

    def _route_new_connections(self, model: Model, choice: NetworkChoice) -> None:
        source = choice.source
        state = judge_new_connections(model, source, choice.target)
        path = find_path(model, source, choice.target)
        if path is not None and self._has_path_per_network(source):
            network = get_path_network(model, source, path)
            if find_path(self.model, source, choice.target, network):
                self._switch_network(choice, network)
        assert choice.current is not None
        if path is not None and state == PathState.OPEN:
            choice.paths[choice.current] = path
        self._send(CommandKind.PATH_STATE, choice, choice.current, state)

    def _has_path_per_network(self, source: str) -> bool:
        """Return whether a sender's packets follow a change of network.

        The others keep the stages of their first path, because only the target's bridge differs.
        """
        container = self.model.containers.get(source)
        if container is None:
            return source == OUTSIDE_ENDPOINT
        return HOST_NETWORK_NAME not in container.networks

    def _on_dns_record(self, command: DataPlaneCommand) -> None:
        has_record = self._get_nodes_with_dns_record(command.subject, command.network)
        nodes = slice(None) if command.nodes is None else command.nodes
        has_record[nodes] = command.kind == CommandKind.DNS_RECORD_ADD
        self._schedule_dns_resolution(command.subject)

    def _get_nodes_with_dns_record(self, container: str, network: str) -> Bools:
        if (container, network) not in self._has_record:
            is_initial = network in self.model.containers[container].attached_networks
            self._has_record[container, network] = np.full(len(self.model.nodes), is_initial)
        return self._has_record[container, network]

    def _on_backend_change(self, changes: BackendChanges[StoredTask]) -> None:
        if not self._choices:
            return
        for task in changes.tasks:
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
            if choice.source in names or choice.name in names:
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
        if choice.name in self.model.containers or choice.name in self.scenario.containers:
            names = (task.name for task in self.model.tasks_of(choice.name))
            return any(self._get_nodes_with_dns_record(name, network)[node] for name in names)
        return any(
            network in task.spec.networks and self.views.has_backend(node, task)
            for task in reversed(self._tasks_by_name.get(choice.name, ()))
        )

    def _switch_network(self, choice: NetworkChoice, network: str) -> None:
        if network != choice.current:
            choice.current = network
            self._send(CommandKind.CHANGE_CLIENT_NETWORK, choice, network)

    def _send(self, kind: CommandKind, choice: NetworkChoice, network: str, value: int = 0) -> None:
        groups = ((str(choice.target),),)
        now_ps = self.env.now_ps
        self.channel.send(
            DataPlaneCommand(kind, choice.source, now_ps, value, groups=groups, network=network)
        )
