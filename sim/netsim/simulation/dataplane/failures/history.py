"""Records when each task could serve requests, from the commands that the data plane receives."""

from __future__ import annotations

from array import array
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate, islice

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.network.model.names import parse_task_name
from netsim.scenario.fan_out import list_indispensable_endpoints
from netsim.simulation.dataplane.commands import (
    FROZEN_STEAL_PPM,
    CommandKind,
    DataPlaneCommand,
    build_backend_command,
)
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER

_GOSSIPED_KINDS = (CommandKind.BACKEND_ADD, CommandKind.BACKEND_WEIGHT, CommandKind.BACKEND_REMOVE)


@dataclass(slots=True)
class TaskLife:
    """The times at which a task's state changed. The defaults describe an initial task.

    Attributes:
        listening_ps: It began to accept connections.
        listed_ps: The first load balancer learned of it.
        stopped_ps: It stopped accepting connections.
        removed_ps: The first node removed it from IPVS and DNS.
        unlisted_ps: The Swarm API stopped listing it as running.
        lost_node: Whether it stopped because its node lost power.
        earlier_periods_ps: For a restarted container, when it served before the latest restart.
    """

    listening_ps: int = -NEVER
    listed_ps: int = -NEVER
    stopped_ps: int = NEVER
    removed_ps: int = NEVER
    unlisted_ps: int = NEVER
    lost_node: bool = False
    earlier_periods_ps: list[tuple[int, int]] = field(default_factory=list)

    def restart(self, now_ps: int) -> None:
        """Note that a container accepts connections again."""
        start_ps = max(self.listening_ps, self.listed_ps)
        self.earlier_periods_ps.append((start_ps, min(self.stopped_ps, now_ps)))
        self.listening_ps = now_ps

    @property
    def latest_period_ps(self) -> tuple[int, int]:
        """When it last began to serve, and when that ended. The period can be empty."""
        if self.stopped_ps < self.listening_ps < NEVER:  # It has run since its latest restart.
            return self.listening_ps, NEVER
        return max(self.listening_ps, self.listed_ps), self.stopped_ps

    def serves_at(self, time_ps: int) -> bool:
        """Return whether the task could be found and accepted connections at that time."""
        for start_ps, end_ps in self.earlier_periods_ps:
            if start_ps <= time_ps < end_ps:
                return True
        start_ps, end_ps = self.latest_period_ps
        return start_ps <= time_ps < end_ps


def _is_on(periods_ps: Mapping[str, Sequence[tuple[int, int]]], node: str) -> bool:
    return node in periods_ps and periods_ps[node][-1][1] == NEVER


def _set_state(
    periods_ps: dict[str, list[tuple[int, int]]], node: str, now_ps: int, *, is_on: bool
) -> None:
    """Begin or end a period of a node, unless it is in that state already."""
    if is_on and not _is_on(periods_ps, node):
        periods_ps.setdefault(node, []).append((now_ps, int(NEVER)))
    elif not is_on and _is_on(periods_ps, node):
        since_ps, _ = periods_ps[node].pop()
        periods_ps[node].append((since_ps, now_ps))


class TaskHistory:
    """The lives of all tasks so far.

    Attributes:
        lives: By task name.
        change_times_ps: When anything in this history changed, in ascending order.
        out_of_rotation_ps: When the external load balancer stopped using a node.
        partition: The sides of the latest network partition.
        freezes_ps: The start and end of each freeze by node. The end of the last can be `NEVER`.
        power_losses_ps: The same for the times without power.
    """

    def __init__(self, topology: Topology) -> None:
        self._topology = topology
        self.lives: dict[str, TaskLife] = defaultdict(TaskLife)
        self.change_times_ps = array("q")
        self.out_of_rotation_ps: dict[str, int] = {}
        self.partition: tuple[tuple[str, ...], ...] = ()
        self.freezes_ps: dict[str, list[tuple[int, int]]] = {}
        self.power_losses_ps: dict[str, list[tuple[int, int]]] = {}
        self._primaries = {key: [(int(-NEVER), task)] for key, task in topology.primaries.items()}
        self._steals: dict[str, list[tuple[int, float]]] = defaultdict(lambda: [(-NEVER, 0.0)])
        self._tasks_by_endpoint: dict[str, list[str]] = defaultdict(list)
        self._indexed_count = 0
        self._starting: list[str] = []  # The new tasks that had not listened at the last look.
        self._latest_by_subject: dict[str, tuple[CommandKind, int]] = {}
        # A fault's current delay by task, and until when requests can still be in an earlier one.
        self._delays_ps: dict[str, int] = {}
        self._hung_until_ps: dict[str, int] = {}
        self._needed_by_workload: dict[str, list[str]] = {}
        self._serving_examples: dict[str, TaskLife] = {}  # By service.
        # Valid until the next change.
        self._serving_counts: dict[tuple[str, int], int] = {}
        self._last_lost: dict[str, str] = {}

    def has_starting_tasks(self) -> bool:
        """Return whether a container has started, but does not accept connections yet.

        Those of a job or a crash loop do not count, because one of them nearly always has.
        """
        specs = self._topology.scenario.services
        lives = self.lives
        self._starting = [
            x for x in self._starting if lives[x].listening_ps == lives[x].stopped_ps == NEVER
        ]
        services = (specs.get(name.partition(".")[0]) for name in self._starting)
        return any(not (spec and spec.exits_by_itself) for spec in services)

    def iter_news(self, command: DataPlaneCommand) -> Iterator[DataPlaneCommand]:
        """Yield the parts of a command that do more than bring a known change to further nodes.

        Each must be passed to `observe` before the next is taken.
        """
        latest = self._latest_by_subject
        if changes := command.backends:
            for index, (kind, task) in enumerate(zip(changes.kinds, changes.tasks, strict=True)):
                if task not in latest or latest[task][0] is not kind:
                    yield build_backend_command(kind, task, command.at_ps, changes.get_nodes(index))
            return
        is_known = latest.get(command.subject) == (command.kind, command.value)
        if not is_known or command.kind not in _GOSSIPED_KINDS:
            yield command

    def observe(self, command: DataPlaneCommand, now_ps: int) -> None:
        """Take note of a command that is about to be applied."""
        self._latest_by_subject[command.subject] = command.kind, command.value
        is_change = self._observe_task(command, now_ps) or self._observe_cluster(command, now_ps)
        if not is_change:
            return
        self.change_times_ps.append(now_ps)
        self._serving_counts.clear()
        self._last_lost.clear()

    def _observe_task(self, command: DataPlaneCommand, now_ps: int) -> bool:
        """Record a step in the life of a task. Return whether the command is one."""
        name = command.subject
        lives = self.lives
        match command.kind:
            case CommandKind.TASK_CREATED:
                has_check = command.task and getattr(command.task.spec, "enabled_healthcheck", None)
                lives[name] = TaskLife(NEVER, NEVER if has_check else now_ps)
                self._starting.append(name)
            case CommandKind.TASK_LISTENING if lives[name].stopped_ps == NEVER:
                lives[name].listening_ps = now_ps
            case CommandKind.TASK_RESTARTED:
                lives[name].restart(now_ps)
            case (
                CommandKind.BACKEND_ADD
                | CommandKind.HOST_PORT_ADD
                | CommandKind.DISCOVERED_BACKEND_ADD
            ):
                lives[name].listed_ps = min(lives[name].listed_ps, now_ps)
                if lives[name].stopped_ps == NEVER:
                    lives[name].removed_ps = lives[name].unlisted_ps = NEVER
            case CommandKind.BACKEND_REMOVE | CommandKind.BACKEND_WEIGHT if not command.value:
                lives[name].removed_ps = min(lives[name].removed_ps, now_ps)
            case CommandKind.DISCOVERED_BACKEND_REMOVE:
                lives[name].unlisted_ps = now_ps
            case CommandKind.TASK_STOPPING | CommandKind.TASK_EXITED | CommandKind.SANDBOX_REMOVED:
                self._stop(name, now_ps, lost_node=False)
            case _:
                return False
        return True

    def _observe_cluster(self, command: DataPlaneCommand, now_ps: int) -> bool:
        """Record a fault, or a change of a node or a primary. Return whether there is one."""
        name = command.subject
        match command.kind:
            case CommandKind.NODE_UP:
                _set_state(self.power_losses_ps, name, now_ps, is_on=False)
            case CommandKind.NODE_DOWN:
                _set_state(self.power_losses_ps, name, now_ps, is_on=True)
                for task in self._topology.tasks_by_node.get(name, ()):
                    self._stop(task, now_ps, lost_node=True)
            case CommandKind.EXTERNAL_LB_REMOVE:
                self.out_of_rotation_ps[name] = now_ps
            case CommandKind.EXTERNAL_LB_ADD:
                self.out_of_rotation_ps.pop(name, None)
            case CommandKind.PARTITION if command.groups:
                self.partition = command.groups
            case CommandKind.CPU_STEAL:
                stolen_fraction = command.value / 1e6  # The value is in parts per million.
                self._steals[name].append((now_ps, stolen_fraction))
                _set_state(self.freezes_ps, name, now_ps, is_on=command.value == FROZEN_STEAL_PPM)
            case CommandKind.TASK_DEGRADED if command.degradation:
                self._set_delay(name, command.degradation.delay_ps, now_ps)
            case CommandKind.PRIMARY_CHANGED:
                replica_set = command.groups[0][0]
                primary = name if command.value else None
                self._primaries[replica_set, command.shard].append((now_ps, primary))
            case _:
                return False
        return True

    def _set_delay(self, task: str, delay_ps: int, now_ps: int) -> None:
        if earlier_ps := self._delays_ps.get(task):
            name = task if task in self._topology.servers else parse_task_name(task).endpoint
            self._hung_until_ps[name] = now_ps + earlier_ps
        self._delays_ps[task] = delay_ps

    def may_hold_delayed_calls(self, name: str, time_ps: int) -> bool:
        """Return whether calls to a task or an external service can still hang in a past fault."""
        return time_ps < self._hung_until_ps.get(name, -NEVER)

    def find_periods(self, times_ps: Int64Array) -> Int64Array:
        """Return a number for each time that is equal for times with the same state."""
        periods = np.frombuffer(self.change_times_ps, np.int64).searchsorted(times_ps, "right")
        for until_ps in self._hung_until_ps.values():
            periods += times_ps >= until_ps
        return periods

    def _stop(self, task: str, now_ps: int, *, lost_node: bool) -> None:
        life = self.lives[task]
        if life.stopped_ps == NEVER or life.serves_at(now_ps):
            life.stopped_ps, life.lost_node = now_ps, lost_node

    def list_tasks(self, endpoint: str) -> list[str]:
        """Return all tasks that a service or container has had."""
        servers = self._topology.servers
        if self._indexed_count < len(servers):
            newest_first = islice(reversed(servers.values()), len(servers) - self._indexed_count)
            for server in reversed(list(newest_first)):
                self._tasks_by_endpoint[server.task.endpoint].append(server.name)
            self._indexed_count = len(servers)
        return self._tasks_by_endpoint[endpoint]

    def has_serving(self, endpoint: str, time_ps: int) -> bool:
        """Return whether any task of a service could serve at that time."""
        # The task that was found last time usually still serves, which saves the search.
        known = self._serving_examples.get(endpoint)
        if known is not None and known.serves_at(time_ps):
            return True
        if not self.count_serving(endpoint, time_ps):
            return False
        for task in self.list_tasks(endpoint):
            if self.lives[task].serves_at(time_ps):
                self._serving_examples[endpoint] = self.lives[task]
                break
        return True

    def count_serving(self, endpoint: str, time_ps: int) -> int:
        """Return how many tasks of a service could serve at that time."""
        key = endpoint, bisect_right(self.change_times_ps, time_ps)
        if key not in self._serving_counts:
            lives = (self.lives[task] for task in self.list_tasks(endpoint))
            self._serving_counts[key] = sum(life.serves_at(time_ps) for life in lives)
        return self._serving_counts[key]

    def trace_serving_counts(self) -> dict[str, list[tuple[int, int]]]:
        """Return `RunRecord.serving_tasks`."""
        if not self.change_times_ps:
            return {}
        counts = {}
        for endpoint in self._topology.scenario.endpoints:
            changes = Counter({int(-NEVER): 0})
            for task in self.list_tasks(endpoint):
                for start_ps, end_ps in self._list_answering_periods_ps(task, endpoint):
                    if start_ps < end_ps:
                        changes[start_ps] += 1
                        changes[end_ps] -= 1
            times_ps = sorted(int(each) for each in changes if each < NEVER)
            if len(times_ps) > 1:
                totals = accumulate(changes[each] for each in times_ps)
                counts[endpoint] = list(zip(times_ps, totals, strict=True))
        return counts

    def _list_answering_periods_ps(self, task: str, endpoint: str) -> list[tuple[int, int]]:
        """Return when a task served and was not frozen. Some of the periods can be empty."""
        life = self.lives[task]
        periods_ps = [*life.earlier_periods_ps, life.latest_period_ps]
        for since_ps, until_ps in self.freezes_ps.get(self._topology.servers[task].node, ()):
            starts_ps = (self.lives[each].listening_ps for each in self.list_tasks(endpoint))
            is_replaced = any(since_ps < start_ps < until_ps for start_ps in starts_ps)
            # After that, it only waits for its stop.
            is_over = is_replaced and life.listening_ps < since_ps and life.stopped_ps < NEVER
            periods_ps = [
                part
                for start_ps, end_ps in periods_ps
                for part in (
                    (start_ps, min(end_ps, since_ps)),
                    (NEVER if is_over else max(start_ps, until_ps), end_ps),
                )
                if part[0] < part[1]
            ]
        return periods_ps

    def list_downtime_ps(self) -> dict[str, list[tuple[int, int]]]:
        """Return `RunRecord.downtime_ps`."""
        return {
            node: [*self.power_losses_ps.get(node, ()), *self.freezes_ps.get(node, ())]
            for node in (*self.power_losses_ps, *self.freezes_ps)
        }

    def find_last_lost(self, endpoint: str) -> str:
        """Return the task of a service that most recently stopped or was removed, or ""."""
        if endpoint not in self._last_lost:
            lives = ((self.lives[task], task) for task in self.list_tasks(endpoint))
            ends = ((min(life.stopped_ps, life.removed_ps), task) for life, task in lives)
            self._last_lost[endpoint] = max((x for x in ends if x[0] < NEVER), default=(0, ""))[1]
        return self._last_lost[endpoint]

    def find_missing_service(self, workload: str, time_ps: int) -> str:
        """Return a service that all requests of a workload need and that had lost its tasks."""
        if not self.change_times_ps:
            return ""
        if workload not in self._needed_by_workload:
            scenario = self._topology.scenario
            needed = list_indispensable_endpoints(scenario, workload)
            self._needed_by_workload[workload] = needed
        for service in self._needed_by_workload[workload]:
            if not self.has_serving(service, time_ps) and self.find_last_lost(service):
                return service
        return ""

    def is_start_premature(self, endpoint: str, time_ps: int) -> bool:
        """Return whether a health check could have kept requests at tasks that were ready.

        It could not if the service had already lost all of those when the starting ones appeared.
        """
        if self.has_serving(endpoint, time_ps):
            return True
        for task in self.list_tasks(endpoint):
            life = self.lives[task]
            is_starting = life.listed_ps <= time_ps < min(life.listening_ps, life.stopped_ps)
            is_new = not life.earlier_periods_ps
            if is_starting and is_new and self.has_serving(endpoint, life.listed_ps):
                return True
        return False

    def is_entry_closed(self, node: str) -> bool:
        """Return whether a node is down now, or fails the load balancer's check of the node."""
        balancer = self._topology.model.outside.load_balancer
        check = None if balancer.vrrp else balancer.healthcheck  # A standby has failed no check.
        checks_node = check is not None and not check.through_mesh
        is_down = _is_on(self.power_losses_ps, node)
        return is_down or (checks_node and node in self.out_of_rotation_ps)

    def has_primary(self, replica_set: str, time_ps: int) -> bool:
        """Return whether a replica set had a running primary for each shard at that time."""
        for (name, _), changes in self._primaries.items():
            task = [task for at_ps, task in changes if at_ps <= time_ps][-1]
            if name == replica_set and (task is None or not self.lives[task].serves_at(time_ps)):
                return False
        return True

    def find_peak_steal(self, node: str, since_ps: int) -> float:
        """Return the largest fraction of a node's CPU time that has been stolen since that time."""
        steals = self._steals[node]
        first = bisect_right(steals, since_ps, key=lambda each: each[0]) - 1
        return max(fraction for _, fraction in steals[first:])
