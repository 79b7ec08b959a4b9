"""The tasks that can answer a client's connections, including those created during the run."""

from __future__ import annotations

from array import array
from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import replace

from netsim.network.build import find_new_task_networks
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, Task
from netsim.network.path.attachments import reachability_depends_on_source_node
from netsim.network.path.reachability import (
    Reachability,
    UnreachableError,
    determine_how_target_is_reached,
    uses_node_address,
)
from netsim.scenario.schema.targets import Target


def _copy_model_with_only_these_tasks(model: Model, service: str, tasks: list[Task]) -> Model:
    """Return a model in which a service has only these tasks, and the other services have none."""
    return replace(model, services={name: [] for name in model.services} | {service: tasks})


def _find_target_service(model: Model, source: str, target: Target) -> str | None:
    """Return the service that a destination such as `web:80` refers to.

    Return None if it refers to something else, such as a single task or container.
    """
    endpoint = model.graph.get_callee(source, target)
    return endpoint if endpoint in model.services and target.host not in model.tasks else None


def resolve_target(model: Model, source: str, target: Target, network: str | None) -> Reachability:
    """Return how a sender reaches a destination, such as through a VIP or a published port.

    Unlike `determine_how_target_is_reached`, this also works for a service that has no reachable
    task yet. `network` is the Docker network to use, or None for the default choice.
    """
    try:
        reach = determine_how_target_is_reached(model, source, target, network)
    except UnreachableError:
        if (service := _find_target_service(model, source, target)) is None:
            raise
        empty = _copy_model_with_only_these_tasks(model, service, [])
        return determine_how_target_is_reached(empty, source, target, network)
    service = target.host
    if source == OUTSIDE_ENDPOINT and reach.kind == "host" and model.services.get(service) == []:
        # The network of a host-mode port is that of the task, so ask about a task that may come.
        spec = model.scenario.services[service]
        node = next(iter(model.nodes.values()))
        gateway = find_new_task_networks(model, service, spec)[1]
        task = Task(f"{service}.1", service, 1, node, spec, spec.networks, gateway)
        view = replace(
            _copy_model_with_only_these_tasks(model, service, [task]), tasks={task.name: task}
        )
        with suppress(UnreachableError):
            return replace(determine_how_target_is_reached(view, source, target), candidates=())
    return reach


class BackendSet:
    """The numbered list of all tasks that can or once could serve connections to one target.

    The set only grows, so connections and caches can refer to a backend by its number. The IPVS and
    DNS lists in `flow_tables` decide which backends currently get new connections.

    Attributes:
        source: The name of one of the tasks or hosts that call the target and share this set.
        target: The destination as the scenario names it, such as `web:80`.
        endpoint: The service or container that the backends belong to, if any.
        reach: How `source` reaches the target, such as through a VIP.
        names: The backends' names by number. For a target that is not a task, its own name.
        numbers: The number of each backend, by name.
        order: The numbers in the order in which DNS and the external load balancer list them.
        reach_ids: The rows of `RunState.reaches` that use the set.
    """

    def __init__(
        self, source: str, target: Target, endpoint: str, reach: Reachability, names: list[str]
    ) -> None:
        self.endpoint = endpoint
        self.source, self.target, self.reach, self.names = source, target, reach, names
        self.numbers = {name: number for number, name in enumerate(names)}
        self.order = list(range(len(names)))
        self.reach_ids = array("q")

    def add_if_reachable(self, model: Model, task: Task) -> bool:
        """Add a new task as a backend if the callers can reach it, and return whether they can."""
        if self.reach.balancer is None and not self._can_reach(model, task):
            return False
        self.order.insert(self._find_insertion_index(model, task), len(self.names))
        self.numbers[task.name] = len(self.names)
        self.names.append(task.name)
        return True

    def _can_reach(self, model: Model, task: Task) -> bool:
        view = _copy_model_with_only_these_tasks(model, task.endpoint, [task])
        network = self.reach.network if self.reach.kind == "direct" else None
        with suppress(UnreachableError):
            reach = determine_how_target_is_reached(view, self.source, self.target, network)
            is_alike = reach.kind == self.reach.kind and reach.obstacle == self.reach.obstacle
            return is_alike and task.name in reach.candidates
        return False

    def _find_insertion_index(self, model: Model, task: Task) -> int:
        """Return the index at which a new task appears in the ordered list of backends."""
        if self.reach.balancer is not None:
            return 0
        if uses_node_address(model, self.reach):
            for position in range(len(self.order), 0, -1):
                if model.tasks[self.names[self.order[position - 1]]].node is task.node:
                    return position
        return len(self.order)


class BackendSets:
    """The lists of possible backend tasks for all destinations that are called in one run.

    Callers that reach a destination in the same way share one list.

    Args:
        model: The run's own model.
        runtime_tasks: The names of the tasks that have been added to that model so far.
    """

    def __init__(self, model: Model, runtime_tasks: Collection[str]) -> None:
        self.model, self.runtime_tasks = model, runtime_tasks
        self._sets: dict[tuple[object, ...], BackendSet] = {}
        self._sets_by_service: dict[str | None, list[BackendSet]] = {}

    def get_or_create(self, source: str, target: Target, reach: Reachability) -> BackendSet:
        """Return the list of the tasks that may serve connections from `source` to `target`.

        `reach` says how the target is reached, such as through a VIP. The list is created on first
        use, and shared by all callers that reach the target in the same way.
        """
        key: tuple[object, ...] = (target,)
        if reach.balancer is None:
            origin = source
            if source in self.model.tasks and reach.candidates != (source,):
                is_local = reachability_depends_on_source_node(self.model, reach.network)
                origin = self.model.tasks[source].node.name if is_local else ""
            key += (reach.kind, reach.network, origin)
        if key not in self._sets:
            service = _find_target_service(self.model, source, target)
            task = self.model.tasks.get(target.host)
            endpoint = service or ("" if task is None else task.endpoint)
            if reach.balancer is None:
                backends = BackendSet(source, target, endpoint, reach, list(reach.candidates))
            else:
                # All IPVS services of a target number its tasks alike, whatever their network.
                tasks = self.model.tasks_of(endpoint)
                initial = [task.name for task in tasks if task.name not in self.runtime_tasks]
                # A first packet follows the route to backend 0 until IPVS has chosen a backend. If
                # the service starts without tasks, a node stands in, and no list ever has it.
                names = initial[::-1] or [next(iter(self.model.nodes))]
                backends = BackendSet(source, target, endpoint, reach, names)
                for task in tasks[len(initial) :]:
                    backends.add_if_reachable(self.model, task)
            self._sets[key] = backends
            self._sets_by_service.setdefault(service, []).append(backends)
        return self._sets[key]

    def add_task(self, task: Task) -> list[BackendSet]:
        """Add a new task to the backend lists of its service, and return the lists that grew."""
        sets = self._sets_by_service.get(task.endpoint, ())
        return [backends for backends in sets if backends.add_if_reachable(self.model, task)]

    def find_sets_containing_task(self, name: str) -> Iterator[BackendSet]:
        """Yield the backend lists that contain the task with this name."""
        return (backends for backends in self._sets.values() if name in backends.numbers)
