"""The machines that a plan buys, and what they cost."""

from __future__ import annotations

import math

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.hardware.ladder import MIN_GAIN, Ladder
from netsim.analysis.hardware.search import HardwareSearch
from netsim.analysis.hardware.size import Size
from netsim.analysis.plan.result import OrderLine, PurchaseAlternative
from netsim.core.prices import HOURS_PER_MONTH, Price, parse_price, sum_prices
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.schema.nodes import NodeGroup
from netsim.scenario.schema.root import Scenario


def list_order_lines(before: Scenario, after: Scenario) -> tuple[OrderLine, ...]:
    """Return a line for each group that gets more, fewer or other machines."""
    lines = []
    for name, new in after.nodes.items():
        old = before.nodes[name]
        if (old.machine, old.cores, old.memory) != (new.machine, new.cores, new.memory):
            replaced = _describe(name, old, old.count)
            lines.append(_describe(name, new, new.count).model_copy(update={"replaces": replaced}))
        elif new.count > old.count:
            lines.append(_describe(name, new, new.count - old.count))
        elif new.count < old.count:
            canceled = _describe(name, old, old.count - new.count)
            lines.append(_describe(name, new, 0).model_copy(update={"replaces": canceled}))
    return tuple(lines)


def _describe(name: str, group: NodeGroup, quantity: int) -> OrderLine:
    source = find_price_source(group)
    listed = load_machine_catalog().get(group.machine or "", {}).get("cores")
    return OrderLine(
        group=name,
        quantity=quantity,
        machine=group.machine if listed and listed.value == group.cores else None,
        cores=group.cores,
        memory_bytes=group.memory,
        unit_monthly_cost=_round_monthly(group.price) if group.price else None,
        price_date=source.rpartition(" as of ")[2] if source and " as of " in source else None,
    )


def find_price_source(group: NodeGroup) -> str | None:
    """Return where a group's price comes from, if it is that of the built-in catalog."""
    listed = load_machine_catalog().get(group.machine or "", {}).get("price")
    return listed.source if listed and parse_price(listed.value) == group.price else None


def measure_monthly_cost(scenario: Scenario) -> float | None:
    """Return the cost of the nodes that the user has stated, or None if one has no price."""
    assumed = {each.path[1] for each in scenario.assumptions if each.path[::2] == ("nodes", "role")}
    groups = [spec for name, spec in scenario.nodes.items() if name not in assumed]
    if sum_prices([(each.count, each.price) for each in groups]) is None:
        return None
    return math.fsum(each.count * _round_monthly(each.price) for each in groups if each.price)


def _round_monthly(price: Price) -> float:
    """Return a price for a month in whole cents, so that the lines of an order add up."""
    return round(price.per_h * HOURS_PER_MONTH, 2)


def measure_added_cost(before: Scenario, after: Scenario) -> float | None:
    """Return what the changed hardware costs more in a month, or None if any of it has no price."""
    if (before.fabric, before.hypervisors) != (after.fabric, after.hypervisors):
        return None
    added = 0.0
    for name, new in after.nodes.items():
        old = before.nodes[name]
        keys = ("count", "machine", "cores", "memory", "nic")
        if all(getattr(old, key) == getattr(new, key) for key in keys):
            continue
        if not (old.price and new.price):
            return None
        added += new.count * _round_monthly(new.price) - old.count * _round_monthly(old.price)
    return added


def find_alternative(search: HardwareSearch, chosen: Size) -> PurchaseAlternative | None:
    """Return the cheapest size of the other kind that is calculated to be as fast as a plan's."""
    today = search.today.system
    bought = chosen.list_purchases(today)
    is_larger = any(chosen.groups[name].machine for name in bought)
    offers = {
        name: [x for x in offered if bool(x.machine) != is_larger]
        if name in bought
        else offered[:1]
        for name, offered in search.tiers[0].items()
    }
    if not bought or not any(offers[name] for name in bought):
        return None
    offers = {name: offered or search.tiers[0][name] for name, offered in offers.items()}
    ladder = Ladder(today, search.estimate, offers)
    size = next((x for x in ladder.sizes if x.delay <= (1 + MIN_GAIN) * chosen.delay), None)
    swarm = size.equip(search.today) if size and ladder.fits else None
    if not isinstance(swarm, Experiment):
        return None
    cost = measure_added_cost(today, swarm.system)
    order = list_order_lines(today, swarm.system)
    return (
        PurchaseAlternative(order=order, monthly_cost=cost) if order and cost is not None else None
    )
