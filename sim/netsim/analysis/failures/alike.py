"""Decides which events are alike, so that one run can show them all.

1. *Equal* nodes have the same role, tasks and traffic. Only one of them is listed as a case.
2. Crashes form a *class* if their nodes and services are set up alike, screening expects the same
   ending, and they have similar traffic at stake. The busiest one is simulated.
3. If the classes are too many, an event *stands in* for another if it hits every design that the
   other does, is expected to end alike, and has at least as much at stake.

Services are set up alike if they, and the calls to them, differ only in the keys listed here. So a
new key keeps services apart until it is added.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Container, Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypeVar

from netsim.analysis.experiment.case import Case, list_managers
from netsim.core.criteria import MIN_SIGNIFICANT_Z_SCORE
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.ranking import matches_constraint
from netsim.results.records.run_record import RunRecord
from netsim.scenario.call_graph import AnyEdge, get_call_graph
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.schema.types import SchemaModel
from netsim.scenario.time_scales import estimate_handling_ps
from netsim.scenario.variants import cached_per_scenario

#: The keys of a call or workload that only name its callee, or say how much it sends.
CALL_KEYS_THAT_MAY_DIFFER = frozenset(
    ("to", "route", "publish", "calls", "rate", "share", "count", "request_size", "response_size")
)
#: The keys of a service that only name something, that screening judges, or that describe a callee.
#: The time of a request counts only by its order of magnitude.
SERVICE_KEYS_THAT_MAY_DIFFER = frozenset(
    (
        *("image.name", "networks", "ports", "consume", "extension", "unmodeled_options"),
        *("placement", "calls", "routes", "work.cpu", "work.io_wait"),
    )
)
#: No crash depends on these.
UPDATE_KEYS = frozenset(("update_config", "rollback_config"))
#: The copies of a design, as for many tenants, have these in proportion to their load.
SIZE_KEYS = frozenset(("replicas", "update_config.parallelism"))
#: A request that is shorter ends before its task does, however that is stopped.
SHORT_REQUEST_PS = PS_PER_S // 2
#: Nodes are not equal if a service clearly gets this many times the traffic on one of them.
MAX_EQUAL_TRAFFIC_RATIO = 1.25
#: Up to this many distinct crashes of a node each keep their row.
MAX_UNMERGED_NODE_CASES = 8
#: With more workloads, nearly every node would serve another set of them.
MAX_SEPARATED_WORKLOADS = 4
#: The traffic at stake differs by at most this factor within a class.
MAX_STAKE_RATIO = 2
_Item = TypeVar("_Item")


class Outlook(NamedTuple):
    """What is expected of an event before its run.

    Attributes:
        case: The event.
        ending: Equal for events that are expected to end alike.
        stake: Grows with the requests that it can fail.
        is_ongoing: Whether requests fail for good, which outweighs the rest of its harm.
    """

    case: Case
    ending: Hashable
    stake: float
    is_ongoing: bool = False


def group_equal_nodes(
    model: Model, baseline: RunRecord, *, with_constraints: bool, named: Collection[str] = ()
) -> list[tuple[str, ...]]:
    """Group the nodes that have the same role and tasks, and similar traffic in a run."""
    tasks: dict[str, Counter[str]] = defaultdict(Counter)
    for task in model.tasks.values():
        tasks[task.node.name][task.endpoint] += 1
    roles = _group_by_role(model, with_constraints=with_constraints, named=named)
    role_by_node = {node: index for index, nodes in enumerate(roles) for node in nodes}
    keyed = (((role_by_node[x], frozenset(tasks[x].items())), x) for x in model.nodes)
    return list(_split_by_traffic(list(group_by_key(keyed).values()), model, baseline))


def _group_by_role(
    model: Model,
    *,
    with_constraints: bool,
    named: Collection[str] = (),
) -> list[list[str]]:
    """Group the nodes of a node group that get external traffic alike.

    A node that a workload names, directly or through a task, is in a group of its own, as is the
    node of a replica set's primary, and a `named` one. `with_constraints` also separates nodes that
    meet different placement constraints, as one could take over the tasks of another failed node.
    """
    scenario = model.scenario
    services = scenario.services.values() if with_constraints else ()
    rules = {rule for service in services for rule in service.placement.constraints}
    entries = model.entry_nodes()
    is_failover = model.outside.load_balancer.effective_algorithm == "first"
    special = {
        model.tasks[name].node.name if name in model.tasks else name
        for load in scenario.workloads.values()
        for target in load.to.members
        for name in (load.from_, target.host, target.node)
    }
    primaries = map(model.list_initial_primaries, scenario.replica_sets)
    special |= {*named, *(task.node.name for tasks in primaries for task in tasks)}
    receivers = set(entries[:1] if is_failover else entries)
    store = scenario.list_cluster_store_nodes() if scenario.cluster_store else ()
    voters = {*store, *list_managers(model)}
    groups: dict[object, list[str]] = defaultdict(list)
    for name, node in model.nodes.items():
        role = (node.group, name in voters, name in receivers, name in special and name)
        met = frozenset(rule for rule in rules if matches_constraint(node, rule))
        groups[role, met].append(name)
    return list(groups.values())


def _split_by_traffic(
    groups: list[list[str]], model: Model, baseline: RunRecord
) -> Iterator[tuple[str, ...]]:
    """Split groups of nodes so that each service has similar traffic on all nodes of a group.

    Long-lived connections can send all requests of a service to one of its tasks.
    """
    traffic: dict[str, Counter[str]] = defaultdict(Counter)
    for name, task in model.tasks.items():
        traffic[task.node.name][task.endpoint] += count_task_requests(baseline, name) + sum(
            each.connections_by_task.get(name, 0) for each in baseline.sessions.values()
        )
    for nodes in groups:
        while nodes:
            first = traffic[nodes[0]]
            same = [n for n in nodes if all(_is_similar(first[s], traffic[n][s]) for s in first)]
            nodes[:] = [node for node in nodes if node not in same]
            yield tuple(same)


def _is_similar(*counts: int) -> bool:
    noise = MIN_SIGNIFICANT_Z_SCORE * math.sqrt(sum(counts))
    return max(counts) <= MAX_EQUAL_TRAFFIC_RATIO * min(counts) + noise


def count_task_requests(record: RunRecord, task: str) -> int:
    """Return the number of requests and jobs that a task began to serve in a run."""
    pool = record.resources.get(f"{task}/workers")
    return pool.waits if pool else 0


def group_classes(
    model: Model,
    outlooks: Sequence[Outlook],
    named: Container[str],
    workloads_by_service: Mapping[str, Collection[str]],
) -> Iterator[list[Case]]:
    """Yield the cases of each class, with the most at stake first. `named` ones stay apart."""
    scenario = model.scenario
    # The availability is for each workload, so it matters whose tasks a node has.
    is_by_workload = scenario.availability.node and len(scenario.load) <= MAX_SEPARATED_WORKLOADS
    reaching = workloads_by_service if is_by_workload else {}
    groups = _group_by_role(model, with_constraints=False)
    node_roles = {node: index for index, nodes in enumerate(groups) for node in nodes}
    roles = number_roles(scenario)
    unreached = set(list_unreached_services(scenario))
    is_small = sum(x.case.description.kind == "node" for x in outlooks) <= MAX_UNMERGED_NODE_CASES

    def identify(outlook: Outlook) -> Hashable:
        case = outlook.case
        row = case.description
        is_named = any(each in named for each in case.members)
        if not case.nodes or is_named or (is_small and row.kind == "node"):
            return case
        return (
            row.kind,
            row.has_leader,
            frozenset(node_roles[node] for node in case.nodes),
            case.services_only_on_this_node,
            frozenset(roles[name] for name in row.services if name not in unreached),
            frozenset(x for name in row.services for x in reaching.get(name, ())),
            outlook.ending,
        )

    for alike in group_by_key((identify(each), each) for each in outlooks).values():
        yield from split_by_stake({each.case: each.stake for each in alike})


def split_by_stake(stakes: Mapping[_Item, float]) -> Iterator[list[_Item]]:
    """Yield the items in groups with similar stakes, the highest first."""
    items = sorted(stakes, key=lambda each: -round(stakes[each], 9))
    while items:
        similar = [x for x in items if MAX_STAKE_RATIO * stakes[x] >= stakes[items[0]]]
        items = [each for each in items if each not in similar]
        yield similar


def find_stand_ins(
    model: Model, outlooks: Mapping[_Item, Outlook], ratio: float
) -> dict[_Item, _Item]:
    """Return the event that stands for each one, and has up to `ratio` times as much at stake."""
    numbers = number_designs(model.scenario)
    unreached = set(list_unreached_services(model.scenario))

    def list_designs(outlook: Outlook) -> set[int]:
        row = outlook.case.description
        if row.kind == "update":
            return {numbers[row.target]}
        names = () if outlook.is_ongoing else row.services
        return {numbers[name] for name in names if name not in unreached}

    def identify(outlook: Outlook) -> Hashable:
        case = outlook.case
        if case.description.kind not in ("zone", "node", "update") or case.description.unlucky:
            return case
        groups: Hashable = tuple(model.nodes[node].group for node in case.nodes)
        if case.description.kind == "zone":
            groups = (
                frozenset(model.nodes[node].group for node in case.nodes),
                case.services_only_on_this_node,
            )
        return case.description.kind, case.has_leader, groups, outlook.ending

    stand_ins = {}
    designs = {item: list_designs(outlook) for item, outlook in outlooks.items()}
    stakes = {item: outlook.stake for item, outlook in outlooks.items()}
    for alike in group_by_key((identify(x), item) for item, x in outlooks.items()).values():
        chosen = list[_Item]()
        for item in sorted(alike, key=stakes.__getitem__, reverse=True):
            near = (x for x in chosen[::-1] if stakes[x] / ratio <= stakes[item])
            stand_ins[item] = next((x for x in near if designs[x] >= designs[item]), item)
            if stand_ins[item] is item:
                chosen.append(item)
    return stand_ins


@cached_per_scenario
def number_roles(scenario: Scenario) -> dict[str, int]:
    """Return a number for each service and container, which is equal if they crash alike."""
    may_differ = SERVICE_KEYS_THAT_MAY_DIFFER | UPDATE_KEYS
    return _number({x: _describe_service(scenario, x, may_differ) for x in scenario.endpoints})


@cached_per_scenario
def number_designs(scenario: Scenario) -> dict[str, int]:
    """Return a number for each service and container, which is equal for copies of one design.

    Such copies can differ in their size and their load. They agree in how they are updated, and in
    all settings on the way to them.
    """
    graph = get_call_graph(scenario)
    edges = {name: graph.list_edges_to(name) for name in scenario.endpoints}
    sources = {name: {x.source for x in each} & edges.keys() for name, each in edges.items()}
    settings = {name: {_describe_edge(scenario, x) for x in each} for name, each in edges.items()}
    designs: dict[str, Hashable] = {}
    for name, spec in scenario.endpoints.items():
        callers = {name}
        while more := {x for each in callers for x in sources[each]} - callers:
            callers |= more
        designs[name] = (
            _describe_service(scenario, name, SERVICE_KEYS_THAT_MAY_DIFFER | SIZE_KEYS),
            frozenset(x for each in callers for x in settings[each]),
            math.ceil(math.log2(max(1, estimate_handling_ps(scenario, name) / SHORT_REQUEST_PS))),
            isinstance(spec, ServiceSpec) and _describe_size(spec),
            find_replica_set_of(scenario, name) and name,  # Only one member is the primary.
        )
    return _number(designs)


def _number(descriptions: dict[str, Hashable]) -> dict[str, int]:
    numbers: dict[Hashable, int] = {}
    return {name: numbers.setdefault(each, len(numbers)) for name, each in descriptions.items()}


def _describe_service(scenario: Scenario, name: str, may_differ: frozenset[str]) -> Hashable:
    spec = scenario.endpoints[name]
    queue = scenario.queues.get(getattr(spec, "consume", None) or "")
    edges = get_call_graph(scenario).list_edges_to(name)
    return (
        _describe(spec, may_differ),
        frozenset(port.mode for port in spec.ports),
        queue and _describe(queue, frozenset(("at",))),
        find_replica_set_of(scenario, name),
        frozenset(_describe_edge(scenario, edge) for edge in edges),
    )


def _describe_size(spec: ServiceSpec) -> Hashable:
    is_all_at_once = not 0 < spec.update_config.parallelism < spec.replicas
    return is_all_at_once, spec.replicas == 1


def _describe_edge(scenario: Scenario, edge: AnyEdge) -> Hashable:
    addresses = tuple((member.target.is_tasks, bool(member.target.node)) for member in edge.members)
    caller = scenario.endpoints.get(edge.source)
    work = caller and (caller.work.workers, caller.work.blocking, caller.work.on_disconnect)
    spec = edge.spec
    if isinstance(spec, WorkloadSpec) and spec.connection.pool:  # It grows with the clients.
        spec = spec.model_copy(
            update={"connection": spec.connection.model_copy(update={"pool": 1})}
        )
    return _describe(spec, CALL_KEYS_THAT_MAY_DIFFER), addresses, work


def _describe(spec: SchemaModel, may_differ: frozenset[str], prefix: str = "") -> str:
    """Return the values of all keys except some, which can be paths such as `image.name`."""
    values = []
    for key, value in spec:
        path = prefix + key
        if path in may_differ:
            continue
        has_exceptions = any(each.startswith(f"{path}.") for each in may_differ)
        values.append(_describe(value, may_differ, f"{path}.") if has_exceptions else value)
    return repr(values)
