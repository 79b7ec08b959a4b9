"""The services, tasks and nodes in SwarmKit's replicated object store."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from enum import IntEnum
from typing import NamedTuple

import simpy

from netsim.network.model.entities import Model
from netsim.network.model.ranking import TaskPlacementRanker, meets_constraints
from netsim.scenario.schema.services import ServiceSpec

#: The tasks that Swarm keeps for each slot, by default (`docker swarm init --task-history-limit`).
TASK_HISTORY_LIMIT = 5


class TaskState(IntEnum):
    """The modeled task states of SwarmKit's api/types.proto. A task's state only increases."""

    NEW = 0
    PENDING = 64
    ASSIGNED = 192
    PREPARING = 320
    READY = 384
    RUNNING = 512
    COMPLETE = 576
    SHUTDOWN = 640
    FAILED = 704
    REJECTED = 768
    ORPHANED = 832


class UnmetNeed(NamedTuple):
    """A service that a task did not reach. `key` is `image` for its start, or `healthcheck`."""

    need: str
    key: str
    at_ps: int


@dataclass(slots=True)
class WriteTimes:
    """When a write to the store was first asked for, and when it was committed, if it was."""

    submitted_ps: int
    committed_ps: int | None = None


@dataclass(slots=True)
class TaskTimes:
    """When a task reached each step of its life, or None. Only the reports use these times.

    Attributes:
        created_ps: The managers created it. None if it has run since the start.
        delayed_until_ps: Its restart delay ended.
        assigned_ps: Its agent began to prepare it.
        pulled_ps: Its node had the image.
        started_ps: Its process started.
        ready_ps: Its process finished its startup.
        lost_ps: It exited, lost power or was taken out of load balancing.
        exited_ps: Its process ended.
        stopped_ps: An orderly stop was complete.
        outdated_ps: An update or a rollback shut it down.
        scaled_down_ps: Scaling down removed its slot.
        was_killed: Whether an orderly stop ended with SIGKILL.
        unmet_need: The last time that its start or its health check did not reach a service.
        remote_writes: The writes that it waited for while a majority of the managers was not near.
    """

    created_ps: int | None = None
    delayed_until_ps: int | None = None
    assigned_ps: int | None = None
    pulled_ps: int | None = None
    started_ps: int | None = None
    ready_ps: int | None = None
    lost_ps: int | None = None
    exited_ps: int | None = None
    stopped_ps: int | None = None
    outdated_ps: int | None = None
    scaled_down_ps: int | None = None
    was_killed: bool = False
    unmet_need: UnmetNeed | None = None
    remote_writes: tuple[WriteTimes, ...] = ()


@dataclass(eq=False, slots=True)
class StoredTask:
    """A task's record in the managers' store, with its desired and last reported state.

    Attributes:
        id: A number that counts all tasks of the run from 1.
        name: The name that replacements share, such as `web.3` or `agent.worker-1`.
        service: The name of the task's service.
        slot: The replica number, or the node index for a global service.
        spec_version: The version of the service's spec that the task was created from.
        spec: That version of the spec.
        node: The index of the assigned node.
        state: The latest state that was reported and committed.
        desired_state: The state that the managers want the task to reach.
        started_at_ps: When the container became ready to serve.
        ended_at_ps: When the managers learned that the task had ended.
        start_delay: The process that waits for its restart delay and its predecessor's exit.
        needs_replacement: Whether the task must itself be replaced after that wait.
        has_succeeded: Whether the task exited with code 0 while it was meant to run.
        is_removed: Whether scaling down has removed it. It leaves the store once it has stopped.
        is_published_as_backend: Whether the task's node advertises it as a backend in NetworkDB.
        is_from_rollout: Whether an update or a rollback created it.
        restarted_task: The task that it replaces under the restart policy, if any.
        times: When it reached each step of its life.
    """

    id: int
    name: str
    service: str
    slot: int
    spec_version: int
    spec: ServiceSpec
    node: int | None = None
    state: TaskState = TaskState.NEW
    desired_state: TaskState = TaskState.RUNNING
    started_at_ps: int | None = None
    ended_at_ps: int | None = None
    start_delay: simpy.Process | None = None
    needs_replacement: bool = False
    has_succeeded: bool = False
    is_removed: bool = False
    is_published_as_backend: bool = False
    is_from_rollout: bool = False
    restarted_task: StoredTask | None = field(default=None, repr=False)
    times: TaskTimes = field(default_factory=TaskTimes)

    @property
    def is_runnable(self) -> bool:
        """Whether the task has not ended and is not being shut down."""
        return self.desired_state <= TaskState.RUNNING and self.state <= TaskState.RUNNING

    @property
    def has_service_binding(self) -> bool:
        """Whether the task is announced to other nodes as a backend of its service.

        This is the case if it is attached to a network or publishes a port on the routing mesh.
        """
        return bool(self.spec.networks) or any(port.mode == "ingress" for port in self.spec.ports)


@dataclass(eq=False, slots=True)
class JobIteration:
    """The progress of one execution of a Swarm job, whose tasks run to completion.

    Attributes:
        completed_task_count: The number of tasks that succeeded.
        failed_task_count: The number of tasks that failed or were rejected.
        completed_at_ps: When the last required task succeeded.
        active_tasks: The tasks that should run and have not succeeded yet.
        highest_used_slot: The highest slot that has had a task.
        free_slots: A heap of the used slots whose task failed and was not restarted.
    """

    completed_task_count: int = 0
    failed_task_count: int = 0
    completed_at_ps: int | None = None
    active_tasks: set[StoredTask] = field(default_factory=set)
    highest_used_slot: int = 0
    free_slots: list[int] = field(default_factory=list)


class ServiceRevision(NamedTuple):
    """One version of a service. Versions with the same `template` run the same containers."""

    spec: ServiceSpec
    replicas: int
    template: int

    def has_same_settings(self, other: ServiceRevision) -> bool:
        """Return whether Docker would find the specs of two versions equal."""
        return (self.template, self.replicas) == (other.template, other.replicas) and all(
            getattr(self.spec, key) == getattr(other.spec, key)
            for key in ("placement", "update_config", "rollback_config")
        )


@dataclass(eq=False, slots=True)
class StoredService:
    """A service's record in the managers' store, with its spec and tasks.

    Attributes:
        replicas: The desired number of tasks, or of completions for a job.
        spec_version: The index of the current revision.
        previous_version: The version that a rollback would restore.
        revisions: The first version, and one for each update or scaling.
        update_state: The `UpdateStatus.State` of the Docker API, such as "rollback_started".
        tasks: The service's tasks. Old tasks that have ended are pruned from time to time.
        running_tasks: The tasks that are reported as running and should keep running.
        restart_count: How many tasks were restarted after exiting, since the warm-up.
        failure_times_ps: When tasks failed, by node and version.
        task_count_by_slot: The number of tasks that each slot has had.
        tasks_by_slot: The tasks of each slot that Swarm still keeps, oldest first.
        job: The current iteration, if the service is a job.
    """

    name: str
    spec: ServiceSpec
    replicas: int
    spec_version: int = 0
    previous_version: int | None = None
    revisions: list[ServiceRevision] = field(init=False)
    update_state: str | None = None
    tasks: list[StoredTask] = field(default_factory=list)
    running_tasks: set[StoredTask] = field(default_factory=set)
    restart_count: int = 0
    failure_times_ps: dict[tuple[int, int], list[int]] = field(default_factory=dict)
    task_count_by_slot: Counter[int] = field(default_factory=Counter)
    tasks_by_slot: dict[int, list[StoredTask]] = field(default_factory=dict)
    job: JobIteration = field(default_factory=JobIteration)

    def __post_init__(self) -> None:
        """Record the first version."""
        self.revisions = [ServiceRevision(self.spec, self.replicas, 0)]

    @property
    def job_concurrency(self) -> int:
        """The number of tasks that this service should be running now, if it is a Swarm job."""
        if self.spec.is_global:
            return len(self.job.active_tasks)
        remaining = self.replicas - self.job.completed_task_count
        return min(remaining, self.spec.max_concurrent or remaining)

    def revise(self, spec: ServiceSpec, *, keeps_containers: bool = False) -> None:
        """Make a new version from a spec and the current `replicas`."""
        version = len(self.revisions)
        template = self.revisions[self.spec_version].template if keeps_containers else version
        self.revisions.append(ServiceRevision(spec, self.replicas, template))
        self.switch_to(version)

    def switch_to(self, version: int) -> None:
        """Make a version the current one, and the current one the previous one."""
        self.previous_version, self.spec_version = self.spec_version, version
        self.spec, self.replicas, _ = self.revisions[version]

    def list_slot_tasks(self, slot: int) -> list[StoredTask]:
        """Return the tasks of a slot, without those that were removed and have no container."""
        return [
            task
            for task in self.tasks_by_slot.get(slot, ())
            if not task.is_removed or TaskState.ASSIGNED <= task.state <= TaskState.RUNNING
        ]

    def add_to_slot(self, task: StoredTask) -> None:
        """Add a task to its slot, and delete the oldest ones that were shut down."""
        attempts = self.spec.restart_policy.max_attempts
        limit = attempts + 1 if attempts else TASK_HISTORY_LIMIT
        tasks = [*self.list_slot_tasks(task.slot), task]
        still_wanted = [x for x in tasks[:-limit] if x.desired_state <= TaskState.RUNNING]
        self.tasks_by_slot[task.slot] = still_wanted + tasks[-limit:]


@dataclass(eq=False, slots=True)
class StoredNode:
    """A node's record in the managers' store: its state, availability and assigned tasks."""

    state: str = "ready"  # ready, down or unknown
    availability: str = "active"  # active, pause or drain
    tasks: set[StoredTask] = field(default_factory=set)

    def list_tasks(self) -> list[StoredTask]:
        """Return the tasks assigned to the node, oldest first."""
        return sorted(self.tasks, key=lambda task: task.id)

    @property
    def accepts_tasks(self) -> bool:
        """Whether the scheduler may assign new tasks to the node."""
        return self.state == "ready" and self.availability == "active"

    @property
    def is_down_or_drained(self) -> bool:
        """Whether the node is down or drained, so that its tasks must move to other nodes."""
        return self.state == "down" or self.availability == "drain"


class SwarmStore:
    """The cluster state that the managers have committed. All managers share this one copy.

    Attributes:
        nodes: The nodes, by index.
        services: The services, by name.
        ranking: The placement rules, with the resources and ports in use on each node.
        last_task_id: The ID of the newest task.
        task_history: Every task of the run, oldest first.
    """

    def __init__(self, model: Model) -> None:
        self.nodes = [StoredNode(availability=x.availability) for x in model.nodes.values()]
        self.services: dict[str, StoredService] = {}
        # The availability can change during a run, so the scheduler checks it for each task.
        self.ranking = TaskPlacementRanker(model.nodes.values(), with_inactive=True)
        self.last_task_id = 0
        self.task_history: list[StoredTask] = []

    def add_task(self, service: StoredService, slot: int) -> StoredTask:
        """Create a task in the state NEW from the current spec of a service, and return it.

        `slot` is the task's replica number, or its node index for a global service.
        """
        self.last_task_id += 1
        suffix = self.ranking.nodes[slot].name if service.spec.is_global else slot
        name = f"{service.name}.{suffix}"
        task = StoredTask(
            self.last_task_id, name, service.name, slot, service.spec_version, service.spec
        )
        service.tasks.append(task)
        self.task_history.append(task)
        service.task_count_by_slot[slot] += 1
        service.add_to_slot(task)
        return task

    def is_outdated(self, task: StoredTask) -> bool:
        """Return whether an update must replace a task (orchestrator/task.go, IsTaskDirty)."""
        service = self.services[task.service]
        old = service.revisions[task.spec_version]
        new = service.revisions[service.spec_version]
        if old.template != new.template:
            return True
        if old.spec.placement == new.spec.placement:
            return False
        return task.node is None or not self.meets_constraints(task.node, new.spec)

    def meets_constraints(self, node: int, spec: ServiceSpec) -> bool:
        """Return whether the node with this index meets the placement constraints of a spec."""
        return meets_constraints(self.ranking.nodes[node], spec)

    def find_eligible_nodes(self, service: StoredService) -> set[int]:
        """Return the nodes that accept tasks and meet a service's placement constraints."""
        allowed = self.ranking.eligible_nodes(service.spec)
        return {node.index for node in allowed if self.nodes[node.index].accepts_tasks}

    def find_services_running_on_nodes(self, nodes: frozenset[int]) -> set[str]:
        """Return the names of the services that have running tasks on any of the nodes."""
        return {
            name
            for name, service in self.services.items()
            if any(task.node in nodes for task in service.running_tasks)
        }

    def is_job_complete(self, service: StoredService) -> bool:
        """Return whether all required tasks of a job have succeeded."""
        is_global = service.spec.is_global
        required = len(self.find_eligible_nodes(service)) if is_global else service.replicas
        return not service.job.active_tasks and service.job.completed_task_count >= required

    def is_on_drained_node(self, task: StoredTask) -> bool:
        """Return whether a task is assigned to a node whose availability is "drain"."""
        return task.node is not None and self.nodes[task.node].availability == "drain"

    def has_stopping_tasks(self, service: StoredService) -> bool:
        """Return whether any task of a service is being shut down on a node that is Ready."""
        running = TaskState.RUNNING  # Reading an enum's member takes longer than the test.
        return any(
            task.desired_state > running
            and TaskState.ASSIGNED <= task.state <= running
            and task.node is not None
            and self.nodes[task.node].state == "ready"
            for task in service.tasks
        )
