"""The nodes that each question allows a group to have. The questions differ in nothing else."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence

from netsim.analysis.hardware.catalog import MachineType
from netsim.analysis.hardware.size import Equipment
from netsim.analysis.recommend.change import (
    ScenarioChange,
    change_cores,
    keep_managers_odd,
    propose_larger_machine,
)
from netsim.analysis.recommend.proposals.cpu import MAX_RECOMMENDED_CORES, NEXT_SIZE_GROWTH
from netsim.analysis.recommend.proposals.nodes import MAX_MANAGERS
from netsim.scenario.instance_types import find_orderable_type
from netsim.scenario.schema.root import Scenario

#: A group grows at most by this factor, or to the second number of nodes.
MAX_GROWTH, MIN_MAX_NODES, MAX_NODES = 64, 200, 10_000
#: Beyond a few dozen nodes, the counts of a purchase are this factor apart.
COUNT_STEP = 1.03
#: Without a machine type, a node can get these numbers of CPUs.
CORE_COUNTS = (2, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256)

Offers = Mapping[str, Sequence[Equipment]]


def offer_counts(scenario: Scenario, group: str) -> Offers:
    """Offer any number of today's machines to one group."""
    return {group: [Equipment(count) for count in range(1, _find_max_count(scenario, group) + 1)]}


def offer_catalog(scenario: Scenario, group: str, types: Sequence[MachineType]) -> Offers:
    """Offer any number of each type to one group. Two managers tolerate less than one."""
    managers = {name: x.count for name, x in scenario.nodes.items() if x.role == "manager"}
    counts = [
        count
        for count in iter_counts(1, _find_max_count(scenario, group))
        if group not in managers or sum((managers | {group: count}).values()) != 2
    ]
    return {group: [Equipment(count, machine) for machine in types for count in counts]}


def offer_more_nodes(scenario: Scenario) -> Offers:
    """Offer each group more of today's machines."""
    return {
        name: [Equipment(x) for x in list_more_counts(scenario, name)] for name in scenario.nodes
    }


def offer_growth(scenario: Scenario) -> list[Offers]:
    """Offer each group more nodes, and larger ones of its family.

    Returns:
        The offers with a price, those to groups that have none today, and then all.
    """
    everything = {name: list(_iter_growth(scenario, name)) for name in scenario.nodes}
    tiers: list[Offers] = []
    for max_rank in range(3):
        tier = {
            name: [each for each in offers if _rank_price(scenario, name, each) <= max_rank]
            for name, offers in everything.items()
        }
        if not tiers or tier != tiers[-1]:
            tiers.append(tier)
    return tiers


def _rank_price(scenario: Scenario, group: str, offer: Equipment) -> int:
    today = scenario.nodes[group]
    if offer.get_spec(today).price or offer == Equipment(today.count):
        return 0
    return 2 if today.price else 1


def _iter_growth(scenario: Scenario, group: str) -> Iterator[Equipment]:
    counts = list_more_counts(scenario, group)
    today = scenario.nodes[group].machine or ""
    # Today's nodes can stay, even if no more of their type can be ordered.
    yield from map(Equipment, counts if find_orderable_type(today) == today else counts[:1])
    for machine in _list_larger_machines(scenario, group):
        yield from (Equipment(count, machine) for count in counts)


def list_more_counts(scenario: Scenario, group: str) -> list[int]:
    """Return the counts to which a group can grow, starting with today's."""
    spec = scenario.nodes[group]
    most = _find_max_count(scenario, group) if spec.count else 0
    has_workers = any(each.role != "manager" and each.count for each in scenario.nodes.values())
    if spec.role == "manager" and has_workers:
        most = max(spec.count, MAX_MANAGERS)
    return [
        count
        for count in iter_counts(spec.count, most)
        if count == spec.count or keep_managers_odd(scenario, group, count) == count
    ]


def _list_larger_machines(scenario: Scenario, group: str) -> list[MachineType]:
    """Return the larger types of a group's family, and then the sizes that it lacks."""
    spec = scenario.nodes[group]
    changes: dict[str, ScenarioChange] = {}
    for cores in CORE_COUNTS:
        for change in propose_larger_machine(scenario, group, cores):
            changes.setdefault(str(change.instructions[0].params["new"]), change)
    specs = {name: change.apply_to(scenario).nodes[group] for name, change in changes.items()}
    largest = max([spec.cores, *(each.cores for each in specs.values())])
    for cores in CORE_COUNTS:
        if largest < cores <= max(MAX_RECOMMENDED_CORES, NEXT_SIZE_GROWTH * spec.cores):
            change = changes[str(cores)] = change_cores(scenario, group, cores)
            specs[str(cores)] = change.apply_to(scenario).nodes[group]
    return [MachineType(name, specs[name], specs[name].price, x) for name, x in changes.items()]


def _find_max_count(scenario: Scenario, group: str) -> int:
    return min(max(MIN_MAX_NODES, MAX_GROWTH * scenario.nodes[group].count), MAX_NODES)


def iter_counts(least: int, most: int) -> Iterator[int]:
    """Yield the numbers of nodes in a range that differ enough to be worth a test."""
    count = least
    while count <= most:
        yield count
        count = max(count + 1, math.floor(COUNT_STEP * count))
