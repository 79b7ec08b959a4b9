"""Report text about where drains and other events leave the tasks."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice

from netsim.core.formatting import format_quantity, join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.report.messages import render
from netsim.results.schema.failure_matrix import Imbalance
from netsim.results.schema.summary import Summary

MAX_NAMES = 3
#: A smaller growth of the fullest node's tasks, or of the highest utilization, is not mentioned.
MIN_NAMED_TASK_RATIO = 1.2
MIN_NAMED_UTILIZATION_RISE = 0.05


def describe_placement_after_drains(imbalance: Imbalance | None) -> str:
    """Return a sentence on where a drain leaves the tasks, or "" if it changes little."""
    if imbalance is None:
        return ""
    crowding = list(_iter_crowding(imbalance))
    if not crowding:
        return ""
    clauses = join_with_conjunction([*_iter_empty_places(imbalance), *crowding])
    return f"Swarm does not rebalance after the drains: {clauses}."


def describe_final_state(summary: Summary) -> str:
    """Say where the scenario's own events leave the tasks, or return "" if that is even."""
    imbalance = summary.final_placement
    if imbalance is None:
        return ""
    clauses = [*_iter_empty_places(imbalance)]
    services_by_node = group_by_key((node, x) for x, node in imbalance.services_on_one_node.items())
    for node, services in islice(services_by_node.items(), MAX_NAMES):
        clauses.append(
            f"{node} runs every task of {join_with_conjunction(services, limit=MAX_NAMES)}"
        )
    clauses += _iter_crowding(imbalance)
    text = f"Swarm does not rebalance afterward: {join_with_conjunction(clauses)}."
    if not summary.missed_in_final_state:
        return text
    check = summary.missed_in_final_state[0]
    name = f'"{render(check.implicit)}"' if check.implicit else check.text
    value = "" if check.value is None else f", with {format_quantity(check.value, check.unit)}"
    return f"{text} That state misses the threshold {name}{value}."


def _iter_empty_places(imbalance: Imbalance) -> Iterator[str]:
    if places := imbalance.emptied_zones or imbalance.emptied_nodes:
        verb = "stay" if len(places) > 1 else "stays"
        yield f"{join_with_conjunction(places, limit=MAX_NAMES)} {verb} empty"


def _iter_crowding(imbalance: Imbalance) -> Iterator[str]:
    before = imbalance.max_tasks_before
    after = imbalance.max_tasks_after
    if after > MIN_NAMED_TASK_RATIO * before:
        yield f"the fullest node has {after} tasks instead of {before}"
    old = round(imbalance.utilization_before, 2)
    new = round(imbalance.utilization_after, 2)
    if old and new > old + MIN_NAMED_UTILIZATION_RISE:
        yield f"the busiest node has about {new / old - 1:.0%} more work"
