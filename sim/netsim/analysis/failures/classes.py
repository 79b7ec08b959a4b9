"""Merges crashes into a class if they hit the same calls, or calls that are set up alike."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TypeVar

from netsim.analysis.experiment.case import Case, list_managers
from netsim.analysis.failures.cases import group_nodes_by_role
from netsim.analysis.failures.screening import Prediction, Screener
from netsim.core.grouping import group_by_key
from netsim.network.model.entities import Model
from netsim.scenario.roles import number_roles

#: Up to this many distinct crashes of a node each keep their row.
MAX_UNMERGED_NODE_CASES = 8
#: With more workloads, nearly every node would serve another set of them.
MAX_SEPARATED_WORKLOADS = 4
#: The traffic at stake differs by at most this factor within a class.
MAX_EXPOSURE_RATIO = 2
#: From this expected utilization on, uneven balancing can saturate a resource, and its backlog can
#: grow too slowly to show within seconds.
NEARLY_FULL = 0.9

_Item = TypeVar("_Item")


def group_similar_cases(
    screener: Screener, predictions: Mapping[Case, Prediction], named: Container[str]
) -> Iterator[list[Case]]:
    """Yield the cases of each class, starting with the one that has the most at stake.

    Crashes are alike if their nodes and their services have the same roles, the same services go
    down, screening expects the same outcome, and they carry similar traffic. The `named` ones stay
    on their own.
    """
    model = screener.model
    # The availability is for each workload, so it matters whose tasks a node has.
    is_by_workload = (
        model.scenario.availability.node and len(model.scenario.load) <= MAX_SEPARATED_WORKLOADS
    )
    reaching = screener.traffic.workloads if is_by_workload else {}
    groups = group_nodes_by_role(model, defaultdict(Counter), with_constraints=False)
    roles = {node: index for index, nodes in enumerate(groups) for node in nodes}
    service_roles = number_roles(model.scenario)
    is_small = sum(x.description.kind == "node" for x in predictions) <= MAX_UNMERGED_NODE_CASES

    def identify(case: Case) -> Hashable:
        row = case.description
        prediction = predictions[case]
        is_named = any(each in named for each in case.members)
        if not case.nodes or is_named or (is_small and row.kind == "node"):
            return case
        return (
            row.kind,
            row.has_leader,
            frozenset(roles[node] for node in case.nodes),
            case.services_only_on_this_node,
            frozenset(service_roles[x] for x in row.services if x not in screener.unreached),
            frozenset(x for name in row.services for x in reaching.get(name, ())),
            prediction.outcome.state,
            prediction.lost_data,
            prediction.cause and prediction.cause.code,
            prediction.screening.utilization >= NEARLY_FULL,
            "outage" in prediction.screening.doubts,
        )

    for cases in group_by_key((identify(case), case) for case in predictions).values():
        yield from split_by_traffic({x: predictions[x].screening.requests_at_risk for x in cases})


def split_by_traffic(traffic: Mapping[_Item, float]) -> Iterator[list[_Item]]:
    """Yield the items in groups with similar traffic, the busiest first."""
    items = sorted(traffic, key=lambda each: -round(traffic[each], 9))
    while items:
        similar = [x for x in items if MAX_EXPOSURE_RATIO * traffic[x] >= traffic[items[0]]]
        items = [each for each in items if each not in similar]
        yield similar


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
