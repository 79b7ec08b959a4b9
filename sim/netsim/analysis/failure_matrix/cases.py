"""Lists the distinct node failures and rolling updates of a swarm."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, zip_longest

from netsim.network.model.entities import Model
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import LEADER_TARGET, FailureCase
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.events import OperationSpec
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import TARGET_NODE_SEPARATOR
from netsim.simulation.controlplane.managers.raft import draw_first_leader
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams


@dataclass(frozen=True)
class Case:
    """A node failure or a rolling update that can be added to a scenario.

    Attributes:
        description: How the result names the case.
        subject: The node that crashes, or the service that is updated.
        services_only_on_this_node: The services that get requests and have all their tasks on that
            node.
        sampled_tasks: For an update that is too long to simulate, the only tasks to replace.
        swarm_recovery_s: How long the swarm took to recover in an earlier run, if it did.
    """

    description: FailureCase
    subject: str
    services_only_on_this_node: tuple[str, ...] = ()
    sampled_tasks: tuple[str, ...] = ()
    swarm_recovery_s: float | None = None

    @property
    def label(self) -> str:
        """The name that this failure or update has in a run's record, such as `crash worker-1`."""
        return f"{'crash' if self.description.kind == 'node' else 'update'} {self.subject}"

    def add_to(self, scenario: Scenario, at_ps: int) -> Scenario:
        """Return a copy of a scenario with this case as its only fault or operation."""
        if self.description.kind == "node":
            fault = FaultSpec(crash=self.subject).model_copy(update={"at": at_ps})
            return scenario.model_copy(update={"faults": (fault,), "operations": ()})
        # The new image has the same size and timings, but no node has pulled it yet.
        image = scenario.services[self.subject].image
        change = {"image": image.model_copy(update={"name": f"{image.name}-next"})}
        update = OperationSpec.model_construct(at=at_ps, update={self.subject: change})
        update.limit_update_to_tasks(self.sampled_tasks)
        return scenario.model_copy(update={"faults": (), "operations": (update,)})

    def iter_run_indexes(self, model: Model, seed: int) -> Iterator[int]:
        """Yield the run indexes in which the crashing node has the intended Raft role.

        A manager's crash is simulated separately as the leader and as a follower.

        The first leader of each run is drawn at random.
        """
        managers = _list_managers(model)
        is_free = self.description.kind == "update" or self.subject not in managers
        for index in count():
            if is_free or len(managers) == 1:
                yield index
                continue
            is_leader = draw_first_leader(SwarmRandomStreams(seed, index), managers) == self.subject
            if is_leader == (self.description.target == LEADER_TARGET):
                yield index


def list_cases(model: Model, baseline: RunRecord) -> list[Case]:
    """List the node failures and rolling updates to simulate for the failure matrix.

    Failures and updates alternate, and the riskiest come first. Of several equivalent nodes, only
    one is listed. A manager is listed both as the Raft leader and, unless it is the only manager,
    as a follower.

    Args:
        model: The swarm, without faults or operations.
        baseline: A run of that swarm. Its CPU usage ranks otherwise equal nodes, the busiest first.
    """
    used = set(list_used_endpoints(model.scenario))
    busy_ps = ResourceTable.from_records(baseline.resources).sum_cpu_busy_ps()
    managers, nodes = _list_managers(model), []
    for (node, *others), tasks in _group_equivalent_nodes(model):
        shares = {name: tasks[name] / len(model.tasks_of(name)) for name in tasks if name in used}
        sole = tuple(
            name
            for name in sorted(shares)
            if shares[name] == 1 and not find_replica_set_of(model.scenario, name)
        )
        risk = (max(shares.values(), default=0.0), sum(shares.values()), busy_ps.get(node, 0))
        row = FailureCase(
            kind="node", target=node, equivalent=tuple(others), services=tuple(sorted(tasks))
        )
        if node in managers:
            as_leader = {"target": LEADER_TARGET, "equivalent": (node, *others)}
            nodes.append((risk, Case(row.model_copy(update=as_leader), node, sole)))
        if [node] != managers:
            nodes.append((risk, Case(row, node, sole)))
    nodes.sort(key=lambda pair: pair[0], reverse=True)

    def busy_workers_ps(service: str) -> int:
        pools = (baseline.resources.get(f"{t.name}/workers") for t in model.services[service])
        return sum(pool.busy_ps for pool in pools if pool)

    services = sorted(
        (
            name
            for name, tasks in model.services.items()
            if tasks and not model.scenario.services[name].is_job
        ),
        # Stopping a task fails its requests in progress, or all requests if it is the only one.
        key=lambda name: (name not in used, len(model.services[name]) > 1, -busy_workers_ps(name)),
    )
    updates = [Case(FailureCase(kind="update", target=name), name) for name in services]
    pairs = zip_longest((case for _, case in nodes), updates)
    return [case for pair in pairs for case in pair if case]


def _list_managers(model: Model) -> list[str]:
    """Return the nodes that can be the Raft leader, or none with an external key-value store."""
    if model.scenario.cluster_store is not None:
        return []
    managers = [name for name, node in model.nodes.items() if node.role == "manager"]
    return managers or list(model.nodes)[:1]


def _group_equivalent_nodes(model: Model) -> list[tuple[list[str], Counter[str]]]:
    """Group the nodes whose loss has the same effect.

    Such nodes are in one node group, run the same tasks and get external traffic in the same way. A
    node that a workload names, directly or through a task, is in a group of its own, as is the
    node of a replica set's primary. Each item of the result
    holds a group's node names and the number of tasks per service on one of its nodes.
    """
    scenario = model.scenario
    tasks: dict[str, Counter[str]] = defaultdict(Counter)
    for task in model.tasks.values():
        tasks[task.node.name][task.endpoint] += 1
    entries = model.entry_nodes()
    is_failover = model.outside.load_balancer.effective_algorithm == "first"
    special = {
        model.tasks[name].node.name if name in model.tasks else name
        for load in scenario.workloads.values()
        for name in (
            load.from_,
            load.to.partition(":")[0],
            load.to.partition(TARGET_NODE_SEPARATOR)[2],
        )
    }
    primaries = map(model.find_initial_replica_set_primary, scenario.replica_sets)
    special |= {task.node.name for task in primaries if task}
    receivers = set(entries[:1] if is_failover else entries)
    store = scenario.list_cluster_store_nodes() if scenario.cluster_store else ()
    voters = {*store, *_list_managers(model)}
    groups: dict[object, list[str]] = defaultdict(list)
    for name, node in model.nodes.items():
        role = (node.group, name in voters, name in receivers, name in special and name)
        groups[role, frozenset(tasks[name].items())].append(name)
    return [(names, tasks[names[0]]) for names in groups.values()]
