"""Determines which network new connections use as containers and services join and leave networks.

The control plane runs first, so all endpoints and the times at which each node learns each name are
known. The result is a list of `CHANGE_CLIENT_NETWORK` commands for the data plane.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import groupby
from operator import itemgetter

from netsim.network.model.entities import Model
from netsim.network.path.network_choices import (
    NetworkSelectionMethod,
    find_default_route_network,
    get_network_selection_method,
    initial_networks,
    list_networks_reaching_target,
)
from netsim.network.path.reachability import can_publish_ports, strip_tasks_prefix
from netsim.scenario.call_graph import iter_calls
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind, DataPlaneCommand

#: A time (ps), a network, and the change in a number of endpoints or names on that network.
NetworkCountChange = tuple[int, str, int]


def build_connection_network_change_commands(
    model: Model, commands: Sequence[DataPlaneCommand], start_ps: int
) -> Iterator[DataPlaneCommand]:
    """Yield a command whenever a client's connections to a target move to another network.

    Args:
        model: The model, including the tasks that start during the run.
        commands: The control plane's journal.
        start_ps: The start of the warm-up.
    """
    if not any(
        o.connect or o.disconnect or o.list_network_updates() for o in model.scenario.operations
    ):
        return
    history = _NetworkAttachmentHistory(model, commands, start_ps)
    for source, target in dict.fromkeys(_list_client_and_destination_pairs(model)):
        selector = get_network_selection_method(model, source, target)
        if selector == NetworkSelectionMethod.FIXED:
            continue
        if selector == NetworkSelectionMethod.DNS_NAME:
            moves = history.list_dns_resolved_network_changes(source, target)
        else:
            is_port = selector == NetworkSelectionMethod.PUBLISHED_PORT
            moves = history.list_default_route_network_changes(
                source, target, is_published_port=is_port
            )
        for at_ps, network in moves:
            yield DataPlaneCommand(
                CommandKind.CHANGE_CLIENT_NETWORK,
                source,
                max(at_ps, start_ps),
                network=network,
                groups=((target,),),
            )


def _list_client_and_destination_pairs(model: Model) -> Iterator[tuple[str, str]]:
    for load in model.scenario.load.values():
        sources = [task.name for task in model.services.get(load.from_, ())] or [load.from_]
        yield from ((source, load.to) for source in sources)
    for task in model.tasks.values():
        yield from ((task.name, call.to) for _, call in iter_calls(task.spec))


class _NetworkAttachmentHistory:
    """The networks of each container, and the names that each node can resolve, over time."""

    def __init__(self, model: Model, commands: Sequence[DataPlaneCommand], start_ps: int) -> None:
        self.model = model
        self.start_ps = start_ps
        self._attachments: dict[str, list[NetworkCountChange]] = {}
        self._name_commands: dict[str, list[DataPlaneCommand]] = {}
        self._backend_commands: dict[str, list[DataPlaneCommand]] = {}
        for command in commands:
            if command.kind in (CommandKind.NETWORK_CONNECT, CommandKind.NETWORK_DISCONNECT):
                change = (
                    command.at_ps,
                    command.network,
                    1 if command.kind == CommandKind.NETWORK_CONNECT else -1,
                )
                self._attachments.setdefault(command.subject, []).append(change)
            elif command.kind in (CommandKind.DNS_RECORD_ADD, CommandKind.DNS_RECORD_REMOVE):
                self._name_commands.setdefault(command.subject, []).append(command)
            elif command.kind in (CommandKind.BACKEND_ADD, CommandKind.BACKEND_REMOVE):
                self._backend_commands.setdefault(command.subject, []).append(command)

    def list_default_route_network_changes(
        self, source: str, target: str, *, is_published_port: bool
    ) -> Iterator[tuple[int, str]]:
        """Yield the time and new network whenever a container's default route changes networks.

        Normally the container is `source`, whose outbound traffic follows its default route. If
        `is_published_port` is True, it is `target`, whose published ports follow its default route.
        An empty network name then means that the ports are no longer published.
        """
        container = target.partition(":")[0] if is_published_port else source
        candidates = list_networks_reaching_target(self.model, source, target)
        attached, current = initial_networks(self.model, container), candidates[0]
        for at_ps, network, delta in sorted(
            self._attachments.get(container, ()), key=itemgetter(0)
        ):
            attached = attached | {network} if delta > 0 else attached - {network}
            route = find_default_route_network(self.model, container, attached)
            if route not in candidates or (
                is_published_port and not can_publish_ports(self.model, route)
            ):
                route = ""
            if route != current and (route or is_published_port):
                current = route
                yield at_ps, route

    def list_dns_resolved_network_changes(
        self, source: str, target: str
    ) -> Iterator[tuple[int, str]]:
        """Yield the time and new network whenever `source` resolves `target` on another network."""
        candidates = list_networks_reaching_target(self.model, source, target)
        if len(candidates) < 2:
            return
        name = strip_tasks_prefix(self.model, target.partition(":")[0])
        task, endpoints, names = self.model.tasks[source], Counter[str](), Counter[str]()
        initial = initial_networks(self.model, source) if task.service is None else task.networks
        changes = [(self.start_ps, network, 1, endpoints) for network in set(initial)]
        changes += [(*change, endpoints) for change in self._attachments.get(source, ())]
        changes += [
            (*change, names) for change in self._list_dns_record_changes(task.node.index, name)
        ]
        current = candidates[0]
        for at_ps, simultaneous in groupby(sorted(changes, key=itemgetter(0)), itemgetter(0)):
            for _, network, delta, counts in simultaneous:
                counts[network] += delta
            first = next((n for n in candidates if endpoints[n] > 0 and names[n] > 0), current)
            if first != current:
                current = first
                yield at_ps, first

    def _list_dns_record_changes(self, node: int, name: str) -> Iterator[NetworkCountChange]:
        """Yield a change whenever a node adds or removes a DNS record for a name.

        Each change is the time, the network, and +1 for an addition or -1 for a removal. A service
        has one record for each of its tasks.
        """
        model = self.model
        if name in model.containers:
            yield from ((self.start_ps, network, 1) for network in initial_networks(model, name))
            for command in self._name_commands.get(name, ()):
                at_ps = command.at_ps if command.times_ps is None else int(command.times_ps[node])
                if at_ps < NEVER_PS:
                    yield (
                        at_ps,
                        command.network,
                        1 if command.kind == CommandKind.DNS_RECORD_ADD else -1,
                    )
            return
        for task in [model.tasks[name]] if name in model.tasks else model.tasks_of(name):
            deltas = sorted(
                (int(command.times_ps[node]), 1 if command.kind == CommandKind.BACKEND_ADD else -1)
                for command in self._backend_commands.get(task.name, ())
                if command.times_ps is not None and command.times_ps[node] < NEVER_PS
            )
            is_known = not deltas or deltas[0][1] < 0  # A runtime task begins with an addition.
            yield from ((self.start_ps, network, int(is_known)) for network in task.networks)
            for at_ps, delta in deltas:
                if is_known != (delta > 0):
                    is_known = delta > 0
                    yield from ((at_ps, network, delta) for network in task.networks)
