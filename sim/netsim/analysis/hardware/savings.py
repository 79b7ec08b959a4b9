"""The offers for `--cheapest` without a group: other machines and counts for every group.

No run shows how much memory a service needs. A group with a service that states none therefore
keeps its nodes and the memory of each. Managers and the nodes of local data keep their number too.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence

from netsim.analysis.hardware.catalog import MachineType, load_machine_types
from netsim.analysis.hardware.offers import Offers, iter_counts, list_more_counts
from netsim.analysis.hardware.size import Equipment
from netsim.analysis.recommend.node_counts import resize_group
from netsim.core.messages import Message, message
from netsim.network.model.entities import Model
from netsim.network.model.ranking import can_host
from netsim.scenario.safety import NODE_BOUND_STORAGE, get_storage
from netsim.scenario.schema.nodes import NodeGroup
from netsim.scenario.schema.root import Scenario

#: Smaller machines may take this many times today's nodes. More would not cost less.
MAX_COUNT_FACTOR = 4


def offer_savings(
    model: Model, catalog: str | os.PathLike[str] | None, load_factor: float
) -> tuple[Offers, list[Message]]:
    """Offer each group with a price the types of its provider, and return notes on those left out.

    Raises:
        EngineError: The catalog does not exist, has no prices, or mixes currencies.
    """
    scenario = model.scenario
    offers = {}
    notes = []
    for name, today in scenario.nodes.items():
        more = list_more_counts(scenario, name)
        most = MAX_COUNT_FACTOR * max(1.0, load_factor) * today.count
        counts = [count for count in more if count <= most]
        offers[name] = [Equipment(count) for count in counts]
        types = _list_comparable_types(catalog, today) if today.count else []
        if not types:
            notes += [message("saving.no_price", group=name)] if today.count else []
            continue
        if unmeasured := _list_unmeasured_services(model, name):
            notes.append(message("saving.unknown_memory", group=name, services=unmeasured))
            types = [x for x in types if today.memory and (x.spec.memory or 0) >= today.memory]
        elif today.role != "manager" and not list_local_stores(model, name):
            counts += _iter_fewer_counts(scenario, name)
        machines = [None, *_drop_dominated(types, today)]
        offers[name] = [Equipment(count, machine) for machine in machines for count in counts]
    return offers, notes


def _list_comparable_types(
    catalog: str | os.PathLike[str] | None, today: NodeGroup
) -> list[MachineType]:
    """Return the types whose price can be compared with today's."""
    if today.price is None:
        return []
    types, _ = load_machine_types(catalog, today)
    currencies = (today.price.currency, None)
    return [x for x in types if x.price and (x.price.currency in currencies or not currencies[0])]


def _list_services(model: Model, group: str) -> list[str]:
    nodes = [node for node in model.nodes.values() if node.group == group]
    specs = model.scenario.services
    return [name for name in model.services if any(can_host(x, specs[name]) for x in nodes)]


def _list_unmeasured_services(model: Model, group: str) -> list[str]:
    """Return the services and containers that may run in a group, and state no need for memory."""
    containers = (x.endpoint for x in model.containers.values() if x.node.group == group)
    specs = model.scenario.endpoints
    return [
        name
        for name in dict.fromkeys((*_list_services(model, group), *containers))
        if not (specs[name].resources.reservations.memory or specs[name].resources.limits.memory)
        if not specs[name].memory.base
    ]


def list_local_stores(model: Model, group: str) -> list[str]:
    """Return the services with a task in a group whose data stays on its node."""
    hosted = (x for x, tasks in model.services.items() if any(t.node.group == group for t in tasks))
    return [name for name in hosted if get_storage(model.scenario, name) in NODE_BOUND_STORAGE]


def _iter_fewer_counts(scenario: Scenario, group: str) -> Iterator[int]:
    for count in iter_counts(1, scenario.nodes[group].count - 1):
        smaller, _ = resize_group(scenario, group, count)
        if isinstance(smaller, Scenario):
            yield count


def _drop_dominated(types: Sequence[MachineType], today: NodeGroup) -> list[MachineType]:
    """Return the types than which no other, and not today's, has as much for no higher price."""
    kept = []
    offered = [_measure(today)]
    for machine in sorted(types, key=lambda each: _measure(each.spec), reverse=True):
        values = _measure(machine.spec)
        if not any(all(a >= b for a, b in zip(x, values, strict=True)) for x in offered):
            kept.append(machine)
            offered.append(values)
    return kept


def _measure(spec: NodeGroup) -> tuple[float, ...]:
    """Return what makes a machine better. A faster NIC rarely does, so it is left to the runs."""
    assert spec.price is not None
    return -spec.price.per_h, spec.cores * spec.cpu_baseline, spec.cores, spec.memory or 0
