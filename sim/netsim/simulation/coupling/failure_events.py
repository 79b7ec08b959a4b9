"""Finds the fault or operation that caused a failure, from the task or the node of its cause.

The managers know why each task started and stopped. A packet that was dropped belongs to a fault
of the kind that drops it, at one of the nodes concerned. A cause that leads to neither, such as a
full CPU while all tasks run, has no event.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable

from netsim.core.cause import CauseCode
from netsim.core.time_units import PS_PER_S
from netsim.results.records.failures import Mechanism
from netsim.scenario.schema.fault_spec import Damage, list_faults_with
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.recovery.failover_timeline import FailoverRecord
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.tables import NEVER

_ROLLOUTS = ("update", "rollback")
_POWER_FAULTS = list_faults_with(Damage.POWER)
#: These can make gossip drop a node whose tasks run.
_GOSSIP_FAULTS = list_faults_with(
    Damage.DAEMON_EXIT | Damage.ISOLATION | Damage.FILTER | Damage.LINK_QUALITY | Damage.CPU
)
_VERBS_BY_CAUSE = {
    CauseCode.PARTITION: list_faults_with(Damage.PARTITION),
    CauseCode.LINK_DOWN: list_faults_with(Damage.CARRIER),
    CauseCode.PACKET_LOSS: list_faults_with(Damage.LINK_QUALITY),
    CauseCode.LINK: list_faults_with(Damage.LINK_QUALITY),
    CauseCode.BLOCKED: list_faults_with(Damage.FILTER | Damage.TUNNEL),
    CauseCode.DOCKERD: list_faults_with(Damage.DAEMON_EXIT | Damage.DAEMON_HANG),
    CauseCode.DEGRADED_TASK: list_faults_with(Damage.TASK_ERRORS),
    CauseCode.UNDETECTED_NODE: _POWER_FAULTS,
    CauseCode.NO_ENTRY_NODE: list_faults_with(Damage.SHUTDOWN | Damage.DAEMON_HANG),
    CauseCode.UNREACHABLE: ("connect", "disconnect"),
}
_GOSSIP_CAUSES = (CauseCode.MISSING_ENTRY, CauseCode.DNS)
_NO_TASK_CAUSES = (CauseCode.SINGLE_REPLICA, CauseCode.NO_BACKEND)

_Event = FailoverRecord | None


class EventFinder:
    """The first `event_count` events of a run, and the tasks that they started and stopped."""

    def __init__(self, swarm: SwarmCluster, history: TaskHistory, event_count: int) -> None:
        self._history = history
        self._node_names = swarm.underlay.names
        records = swarm.failovers.records[:event_count]
        self._indexes = {record: index for index, record in enumerate(records)}
        self._hit_nodes = {record: self._list_hit_nodes(record) for record in records}
        self._names = swarm.channel.task_names
        self._stop_events: dict[StoredTask, _Event] = {}
        self._missing: dict[tuple[str, int], list[_Event]] = {}
        self._tasks = {name: task for task, name in self._names.items()}

    def find(self, failure: NamedFailure, second: int) -> tuple[int, ...]:
        """Return the index of the event behind the failures of a second, if that is known.

        A further index is that of another event without which they would not have failed so.
        """
        events = self._list_events(failure, (second + 1) * PS_PER_S - 1)
        if not events or events[0] is None:
            return ()
        return tuple(self._indexes[each] for each in dict.fromkeys(events) if each)[:2]

    def _list_events(self, failure: NamedFailure, time_ps: int) -> list[_Event]:
        code = failure.cause.code
        where = failure.cause.where
        task = self._tasks.get(failure.task)
        if code in _GOSSIP_CAUSES and failure.mechanism is not Mechanism.RESOLVER_LIMIT:
            nodes = failure.nodes or self._list_nodes_of(*self._list_tasks(where))
            fault = self._find_gossip_fault(nodes, time_ps)
            return [fault, self._find_start_since(task, fault)]
        if failure.mechanism in (Mechanism.FROZEN, Mechanism.CPU_STEAL):
            return [self._find_fault(list_faults_with(Damage.CPU), [where], time_ps)]
        if code in _VERBS_BY_CAUSE:
            fault = self._find_fault(_VERBS_BY_CAUSE[code], (where, *failure.nodes), time_ps)
            if task is not None and not self._has_listened(task, time_ps - PS_PER_S):
                return [self._find_start_event(task) or fault]  # It would have refused anyway.
            return [fault]
        if code == CauseCode.NOT_READY:
            return [self._find_start_event(task or self._find_starting_task(where, time_ps))]
        if code == CauseCode.OVERLOAD:
            return self._list_events_of_missing_tasks(where, time_ps)
        if code == CauseCode.NO_BACKEND and not failure.task:  # The caller knew no task at all.
            fault = self._find_gossip_fault(self._list_nodes_of(*self._list_tasks(where)), time_ps)
            return self._list_events_of_missing_tasks(where, time_ps) or [fault]
        if task is None:
            return [self._find_exit_of_container(failure.task, time_ps)]
        if code not in _NO_TASK_CAUSES:
            return [self._find_stop_event(task)]
        # A request that was already sent can run into the loss of its task.
        is_kept = self._get_loss_ps(task) > time_ps + PS_PER_S
        if is_kept and self._history.count_serving(where, time_ps):
            return [self._find_gossip_fault(self._list_nodes_of(task), time_ps)]
        return [self._find_stop_event(task), *self._list_events_of_missing_tasks(where, time_ps)]

    def _find_fault(self, verbs: Collection[str], nodes: Collection[str], time_ps: int) -> _Event:
        """Return the event of some kinds that best explains what happened at these nodes."""
        faults = (x for x in self._indexes if x.verb in verbs)
        return self._choose(
            (x for x in faults if x.blocked_traffic not in ("control", "gossip")), nodes, time_ps
        )

    def _find_gossip_fault(self, nodes: Collection[str], time_ps: int) -> _Event:
        faults = (x for x in self._indexes if x.verb in _GOSSIP_FAULTS and x.at_ps <= time_ps)
        return self._choose(
            (x for x in faults if x.blocked_traffic in (None, "gossip")), nodes, time_ps
        )

    def _choose(
        self, records: Iterable[FailoverRecord], nodes: Collection[str], time_ps: int
    ) -> _Event:
        """Prefer an event that has begun, hits these nodes and goes on, and then the nearest."""

        def rank(record: FailoverRecord) -> tuple[bool, bool, bool, bool, int]:
            ended_ps = record.fault_ended_at_ps
            return (
                # A request that was already sent can run into an event.
                record.at_ps <= time_ps + PS_PER_S,
                not self._hit_nodes[record].isdisjoint(nodes),
                ended_ps is None or time_ps < ended_ps + PS_PER_S,
                record.at_ps <= time_ps,
                -abs(record.at_ps - time_ps),
            )

        return max(records, key=rank, default=None)

    def _list_hit_nodes(self, record: FailoverRecord) -> set[str]:
        names = {self._node_names[node] for node in record.failed_nodes | record.drained_nodes}
        return names | {record.subject, *record.blocked_nodes}

    def _list_nodes_of(self, *tasks: StoredTask) -> tuple[str, ...]:
        return tuple(self._node_names[task.node] for task in tasks if task.node is not None)

    def _has_listened(self, task: StoredTask, time_ps: int) -> bool:
        if task not in self._names:
            return False
        return self._history.lives[self._names[task]].listening_ps <= time_ps

    def _find_latest(self, verbs: Collection[str], service: str, time_ps: int) -> _Event:
        for record in reversed(self._indexes):
            if record.verb in verbs and record.target == service and record.at_ps <= time_ps:
                return record
        return None

    def _find_exit_of_container(self, name: str, time_ps: int) -> _Event:
        verbs = list_faults_with(Damage.TASK_EXIT)
        return self._find_latest(verbs, name, time_ps) if name else None

    def _get_loss_ps(self, task: StoredTask) -> int:
        """Return when a task stopped or left the load balancers for good, or `NEVER`."""
        life = self._history.lives[self._names[task]]
        return min(life.stopped_ps, life.removed_ps)

    def _find_stop_event(self, task: StoredTask) -> _Event:
        """Return the event that took a task away.

        A task that never served leaves its slot as empty as it was, and one that fails by itself
        has no such event. Both belong to the event that started them.
        """
        if task not in self._stop_events:
            self._stop_events[task] = self._find_own_stop(task) or self._find_start_event(task)
        return self._stop_events[task]

    def _find_own_stop(self, task: StoredTask) -> _Event:
        if not self._has_listened(task, NEVER - 1):
            return None
        lost_ps = self._get_loss_ps(task)
        nodes = self._list_nodes_of(task)
        for verbs, ordered_ps in (
            (_ROLLOUTS, task.times.outdated_ps),
            (("scale", "update"), task.times.scaled_down_ps),
        ):
            if ordered_ps is not None and ordered_ps <= lost_ps:
                return self._find_latest(verbs, task.service, ordered_ps)
        life = self._history.lives[self._names[task]]
        if life.lost_node and life.stopped_ps == lost_ps:
            return self._find_fault(_POWER_FAULTS, nodes, lost_ps)
        if life.removed_ps < (task.times.lost_ps or NEVER):  # It ran on for a while.
            return self._find_gossip_fault(nodes, lost_ps)
        for record in reversed(self._indexes):
            is_hit = task.node in record.failed_nodes | record.drained_nodes
            if task.node in record.nodes_returned and task.id > record.max_task_id_before_fault:
                is_hit = False
            is_killed = record.verb not in _ROLLOUTS and task in record.ended_tasks
            is_killed |= task in record.dependent_tasks
            if record.at_ps <= lost_ps and (is_hit or is_killed):
                return record
        return None

    def _find_start_event(self, task: StoredTask | None) -> _Event:
        if task is None:
            return None
        while task.restarted_task is not None:  # A crash loop can be too long for recursion.
            task = task.restarted_task
            if task in self._stop_events or self._find_own_stop(task):
                return self._find_stop_event(task)
        if task.times.created_ps is None:
            return None
        verbs = _ROLLOUTS if task.is_from_rollout else ("scale", "update")
        return self._find_latest(verbs, task.service, task.times.created_ps)

    def _find_start_since(self, task: StoredTask | None, fault: _Event) -> _Event:
        """Return the event that started a task too late for its peers' ARP caches, if any."""
        if task is None or fault is None or (task.times.started_ps or -NEVER) < fault.at_ps:
            return None
        return self._find_start_event(task)

    def _list_tasks(self, service: str) -> list[StoredTask]:
        names = self._history.list_tasks(service)
        return [self._tasks[name] for name in names if name in self._tasks]

    def _find_starting_task(self, service: str, time_ps: int) -> StoredTask | None:
        for task in reversed(self._list_tasks(service)):
            life = self._history.lives[self._names[task]]
            if life.listed_ps <= time_ps < life.listening_ps + PS_PER_S:
                return task
        return None

    def _list_events_of_missing_tasks(self, service: str, time_ps: int) -> list[_Event]:
        """Return the events that had emptied slots of a service, that with the most first."""
        key = service, time_ps
        if key not in self._missing:
            last_lost: dict[int, StoredTask] = {}
            filled_slots = set()
            for task in self._list_tasks(service):
                life = self._history.lives[self._names[task]]
                if self._get_loss_ps(task) <= time_ps:
                    last_lost[task.slot] = task
                elif life.serves_at(time_ps - PS_PER_S):
                    filled_slots.add(task.slot)
            missing = (task for slot, task in last_lost.items() if slot not in filled_slots)
            counts = Counter(map(self._find_stop_event, missing))
            self._missing[key] = [event for event, _ in counts.most_common()]
        return self._missing[key]
