"""Lists the distinct crashes, rolling updates and outages of a swarm, and its drain.

- A manager crashes as a follower, except in the leader's row.
- The outage of an external service lasts longer than its callers keep trying.
- A drained node that alone can run a service is activated after a minute or more.
- A cold start counts from the return of the first node, and comes last if it recovers.
- A `block` or `link` fault that holds from the start and never ends is a part of the system, and
  stays. The max load keeps it too.
- Clients on a lost node stop, and their requests are not counted.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import combinations_with_replacement

from netsim.analysis.experiment.case import Case, list_managers
from netsim.analysis.failures.alike import group_equal_nodes
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.demand import compute_demand
from netsim.network.flows import list_flows
from netsim.network.model.entities import Model
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import ALL_NODES_TARGET, LEADER_TARGET, FailureCase
from netsim.scenario.call_graph import iter_callers, list_called_externals
from netsim.scenario.fabric_parts import list_spines
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.needs import iter_needs, list_providers
from netsim.scenario.problems import format_key_path
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import (
    is_assumed_service,
)
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Selector
from netsim.scenario.unknowns import is_assumed_external
from netsim.scenario.validation.unsupported import iter_features_unsupported_with_task_changes

#: More sets of nodes that crash together would take hours to simulate.
MAX_NODE_SETS = 500
#: An external service hangs for this many times as long as its callers keep trying, within limits.
OUTAGE_TO_PATIENCE_RATIO, MIN_EXTERNAL_OUTAGE_S, MAX_EXTERNAL_OUTAGE_S = 3, 30, 600


def explain_unsupported(scenario: Scenario) -> Message | None:
    """Return why no failure can be simulated in a scenario, or None if one can."""
    if all(load.bulk is not None for load in scenario.workloads.values()):
        return message("matrix.no_requests")
    if scenario.has_warmup_events:
        return message("matrix.warmup_events")
    crash = FaultSpec.model_construct(crash=Selector(scenario.node_names()[0]))
    with_fault = scenario.model_copy(update={"faults": (crash,)})
    for feature in iter_features_unsupported_with_task_changes(with_fault):
        return message("matrix.unsupported", key=format_key_path(feature.path))
    return None


def list_cases(model: Model, baseline: RunRecord, named: Collection[str] = ()) -> list[Case]:
    """List the node failures and rolling updates to simulate for the failure matrix.

    Args:
        model: The swarm, without faults or operations.
        baseline: A run of that swarm. Its CPU usage ranks otherwise equal nodes, the busiest first.
        named: The nodes that stand for no other.
    """
    updates = [
        Case(FailureCase(kind="update", target=name), name)
        for name, tasks in model.services.items()
        if tasks and not model.scenario.services[name].is_job and not is_assumed_service(name)
    ]
    return list_node_failures(model, baseline, named=named) + updates


def list_node_failures(
    model: Model,
    baseline: RunRecord,
    size: int = 1,
    *,
    with_followers: bool = True,
    named: Collection[str] = (),
) -> list[Case]:
    """List every distinct way in which `size` nodes can crash together, the riskiest first.

    Of several equivalent sets of nodes, only one is listed. A set with a manager is listed with
    the Raft leader in it. `with_followers` also lists it without, unless it has all managers.

    Raises:
        EngineError: There are more than `MAX_NODE_SETS` sets of several nodes.
    """
    used = set(list_used_endpoints(model.scenario))
    managers = set(list_managers(model))
    busy_ps = ResourceTable.from_records(baseline.resources).sum_cpu_busy_ps()
    tasks_by_node: dict[str, Counter[str]] = defaultdict(Counter)
    for task in model.tasks.values():
        tasks_by_node[task.node.name][task.endpoint] += 1
    alike = group_equal_nodes(model, baseline, with_constraints=size > 1, named=named)
    cases = []
    for groups in combinations_with_replacement(alike, size):
        nodes = [node for group, n in Counter(groups).items() for node in group[:n]]
        if len(nodes) < size:
            continue
        tasks = sum((tasks_by_node[node] for node in nodes), Counter[str]())
        shares = {name: tasks[name] / len(model.tasks_of(name)) for name in tasks if name in used}
        sole = tuple(
            name
            for name in sorted(shares)
            if shares[name] == 1 and not find_replica_set_of(model.scenario, name)
        )
        risk = (max(shares.values(), default=0.0), sum(shares.values()), busy_ps.get(nodes[0], 0))
        row = FailureCase(
            kind="node",
            target=",".join(nodes),
            equivalent=groups[0][1:] if size == 1 else (),
            services=tuple(sorted(name for name in tasks if not is_assumed_service(name))),
            is_node_assumed=model.scenario.are_nodes_assumed,
        )
        if has_manager := not managers.isdisjoint(nodes):
            as_leader = {
                "target": LEADER_TARGET,
                "equivalent": (row.target, *row.equivalent),
                "has_leader": True,
            }
            # Losing the quorum is as risky as losing all tasks of a service.
            loses_quorum = bool(explain_lost_quorum(managers, nodes))
            leader = Case(row.model_copy(update=as_leader), row.target, sole)
            cases.append(((max(risk[0], loses_quorum), *risk[1:]), leader))
        if not has_manager or (with_followers and managers.difference(nodes)):
            cases.append((risk, Case(row, row.target, sole)))
        if size > 1 and len(cases) > MAX_NODE_SETS:
            raise EngineError(
                f"--n-plus {size} gives more than {MAX_NODE_SETS} different sets of failed nodes; "
                "use a smaller number"
            )
    return [case for _, case in sorted(cases, key=lambda pair: pair[0], reverse=True)]


def list_zone_failures(model: Model) -> list[Case]:
    """List the loss of each zone. One with a manager comes with and without the Raft leader."""
    used = list_used_endpoints(model.scenario)
    managers = set(list_managers(model))
    hosts = {name: {x.node.name for x in model.tasks_of(name)} for name in model.scenario.endpoints}
    cases = []
    for zone, nodes in group_nodes_by_zone(model).items():
        services = tuple(sorted(name for name in hosts if not hosts[name].isdisjoint(nodes)))
        sole = tuple(
            name
            for name in services
            if name in used
            and hosts[name].issubset(nodes)
            and not find_replica_set_of(model.scenario, name)
        )
        for has_leader in sorted({x in nodes for x in managers} or {False}, reverse=True):
            row = FailureCase(kind="zone", target=zone, services=services, has_leader=has_leader)
            cases.append(Case(row, ",".join(nodes), sole))
    return cases


def list_external_outages(model: Model) -> list[Case]:
    """List an outage of each external service that is called."""
    cases = []
    for name in list_called_externals(model.scenario):
        if is_assumed_external(model.scenario, name):
            continue  # Nothing says how its callers behave while it is silent.
        time_s = estimate_settled_outage_s(model, name) or MIN_EXTERNAL_OUTAGE_S
        cases.append(Case(FailureCase(kind="external", target=name, duration_s=time_s), name))
    return cases


def estimate_settled_outage_s(model: Model, external: str) -> int | None:
    """Return how long a hang must last to show its lasting effect, or None if that is too long.

    Until the calls give up, retries hide failures, and more and more workers wait. Calls that never
    give up have had their effect once they hold all workers of their service.
    """
    scenario = model.scenario
    patience_s = 0.0
    for _, client in iter_callers(scenario):
        if client.retries.max and client.timeout:
            patience_s = max(patience_s, client.patience_ps / PS_PER_S)
    rates = compute_demand(model).rps_by_workload
    for flow in list_flows(model):
        rps = flow.compute_rps(rates)
        if flow.member.name != external or not rps:
            continue
        caller = scenario.endpoints.get(flow.source)
        wait_s = flow.client.patience_ps / PS_PER_S
        if caller and wait_s > MAX_EXTERNAL_OUTAGE_S / OUTAGE_TO_PATIENCE_RATIO:
            wait_s = min(wait_s, len(flow.stops[0]) * caller.work.workers / rps)
        patience_s = max(patience_s, wait_s)
    time_s = max(MIN_EXTERNAL_OUTAGE_S, OUTAGE_TO_PATIENCE_RATIO * patience_s)
    return math.ceil(time_s) if time_s <= MAX_EXTERNAL_OUTAGE_S else None


def list_spine_failures(model: Model) -> list[Case]:
    """List the loss of one spine, which stands for all."""
    names = list_spines(model.scenario)
    if not names:
        return []
    first, *others = names
    return [Case(FailureCase(kind="spine", target=first, equivalent=tuple(others)), first)]


def list_drains(model: Model) -> list[Case]:
    """List the drain of every node in turn, unless no task could move to another node."""
    specs = model.scenario.services
    services = tuple(sorted(x for x in specs if model.services[x] and not specs[x].is_job))
    active = [node for node in model.nodes.values() if node.is_active]
    if len(active) < 2 or not services or model.scenario.cluster_store is not None:
        return []
    first = min(task.node.index for name in services for task in model.services[name])
    row = FailureCase(kind="drain", target=ALL_NODES_TARGET, services=services)
    return [Case(row, ",".join(node.name for node in active if node.index >= first))]


def list_cold_starts(model: Model) -> list[Case]:
    """List the start of all tasks at once after a power cut, if one needs another service."""
    scenario = model.scenario
    if not any(list_providers(scenario, need) for _, _, need in iter_needs(scenario)):
        return []
    names = (name for name, tasks in model.services.items() if tasks)
    services = tuple(sorted(name for name in names if not is_assumed_service(name)))
    row = FailureCase(kind="cold_start", target=ALL_NODES_TARGET, services=services)
    return [Case(row, ALL_NODES_TARGET)]


def explain_lost_quorum(managers: Collection[str], down: Collection[str]) -> Message | None:
    """Return a message if the managers have no majority left without some nodes."""
    left = len(set(managers).difference(down))
    is_lost = managers and 2 * left <= len(managers)
    return (
        message("analysis.quorum_lost", remaining=left, managers=len(managers)) if is_lost else None
    )


def merge_cases(cases: Sequence[Case]) -> Case:
    """Return the first case, with the members of the others among its equivalents."""
    row = cases[0].description
    others = (*row.equivalent, *(name for case in cases[1:] for name in case.members))
    return replace(cases[0], description=row.model_copy(update={"equivalent": others}))


def count_occurrences(model: Model, case: Case) -> float:
    """Return the members of a case, each weighted by its chance to have the case's Raft role."""
    managers = set(list_managers(model))
    chance = len(managers.intersection(case.nodes)) / (len(managers) or 1)
    return len(case.members) * (chance if case.has_leader else 1 - chance)
