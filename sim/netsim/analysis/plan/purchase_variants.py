"""Variants of a plan that buy less, or a little more."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_node_count,
    count_additions,
    propose_larger_machine,
    scale_additions,
)
from netsim.analysis.recommend.search import Changes
from netsim.core.cause import get_cause_kind
from netsim.scenario.schema.root import Scenario

#: Free changes are sought in place of this share of a purchase. A smaller gain is lost in noise.
CUT_SHARE = 0.125
#: A group gets fewer, larger nodes only if it keeps more than this many, so a crash stays small.
MIN_NODES_TO_REPLACE = 10
#: If only a lucky run has passed, these multiples of the new nodes are tried. The first is one step
#: of the bisection that has found their number.
TOP_UP_FACTORS = (1.08, 1.25)


def evens_load(change: ScenarioChange) -> bool:
    """Return whether a change spreads the load more evenly, so that fewer nodes may sustain it."""
    kinds = ("replicas", *get_cause_kind("imbalance").proposals)
    return all(step.code.removeprefix("change.") in kinds for step in change.instructions)


def iter_topped_up_plans(system: Scenario, changes: Changes) -> Iterator[Changes]:
    """Yield the changes with a few more new nodes each time."""
    for factor in TOP_UP_FACTORS:
        yield tuple(
            scale_additions(x, system, factor) if _can_scale(system, x) else x for x in changes
        )


def iter_cheaper_plans(system: Scenario, changes: Changes) -> Iterator[Changes]:
    """Yield the changes with fewer new nodes, and with larger ones, whose queues are shorter."""
    for bought in changes:
        if _can_scale(system, bought):
            others = tuple(each for each in changes if each is not bought)
            yield from ((*others, *cheaper) for cheaper in _iter_instead(system, bought, others))


def _can_scale(system: Scenario, change: ScenarioChange) -> bool:
    """The number of managers must stay odd."""
    adds_nodes = change.adds_nodes and count_additions(change) > 0
    return adds_nodes and system.nodes[_name_group(change)].role != "manager"


def _name_group(change: ScenarioChange) -> str:
    return str(next(iter(change.values_by_key_path))[1])


def _iter_instead(system: Scenario, bought: ScenarioChange, others: Changes) -> Iterator[Changes]:
    name = _name_group(bought)
    group = system.nodes[name]
    count = group.count + math.floor((1 - CUT_SHARE) * count_additions(bought))
    yield (change_node_count(system, name, count),) if count > group.count else ()
    if any(("nodes", name, "cores") in each.values_by_key_path for each in others):
        return
    for larger in propose_larger_machine(system, name, group.cores + 1):
        old, new = group.price, larger.apply_to(system).nodes[name].price
        fewer = math.floor(round(count * old.per_h / new.per_h, 9)) if old and new else 0
        if fewer > group.count:
            yield larger, change_node_count(system, name, fewer)
        elif fewer == group.count:
            yield (larger,)
        elif fewer > MIN_NODES_TO_REPLACE:  # Without the lower count, it would cost more.
            yield (larger.combine(change_node_count(system, name, fewer))._replace(parts=()),)
