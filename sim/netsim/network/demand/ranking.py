"""The multiple of the load at which each kind of resource is full."""

from __future__ import annotations

import re
from collections import Counter
from typing import NamedTuple

from netsim.network.demand.compute import compute_demand
from netsim.network.demand.times import ResponseTimes
from netsim.network.demand.usage import ASYMPTOTIC_LOAD_FACTOR, TABLE_KINDS, Usage
from netsim.network.model.entities import Model
from netsim.network.model.names import parse_resource_name


class Saturation(NamedTuple):
    """The first of some like resources to be full, and the multiple of the load that fills it.

    `service` is the one that the resource belongs to, or that uses most of a node's CPUs.
    """

    factor: float
    resource: str
    service: str | None = None


def find_saturations(model: Model, swarm: Model) -> dict[tuple[str, str], Saturation]:
    """Return the saturations by kind of resource and by node group, service or switch.

    Args:
        model: A swarm with all nodes up, at one peak of its load.
        swarm: The same model, or what survives a crash of it.
    """
    demand = compute_demand(model)
    scale = ASYMPTOTIC_LOAD_FACTOR
    rates = {k: scale * x for k, x in demand.rps_by_workload.items() if k in swarm.scenario.load}
    usage = Usage(ResponseTimes(swarm, is_lower_bound=False), rates)
    tables = {x.name: x.utilization for x in demand.resources if x.kind in TABLE_KINDS}
    found: dict[tuple[str, str], Saturation] = {}
    for (name, kind, _, unit), utilization in usage.iter_utilizations():
        # Open connections take a part of a table that does not grow with the load.
        slope = utilization / scale
        factor = round(max(0.0, 1 - max(0.0, tables.get(name, 0.0) - slope)) / slope, 9)
        kind = {"bits": "link", "packets": "packet_rate"}.get(str(unit), kind)
        key = kind, _find_owner(swarm, name)
        if key not in found or factor < found[key].factor:
            found[key] = Saturation(factor, name)
    for (kind, owner), each in found.items():
        place = parse_resource_name(each.resource).place
        if place in swarm.tasks:
            found[kind, owner] = each._replace(service=owner)
        elif kind in ("cpu", "cpu_credits"):
            counts = Counter(x.endpoint for x in swarm.tasks.values() if x.node.name == place)
            cpus = {
                k: n * usage.cpus_by_name[k] / len(swarm.tasks_of(k)) for k, n in counts.items()
            }
            found[kind, owner] = each._replace(
                service=max(cpus, key=cpus.__getitem__, default=None)
            )
    return found


def _find_owner(model: Model, resource: str) -> str:
    name = parse_resource_name(resource)
    place = name.site
    if task := model.tasks.get(place):
        return task.endpoint
    if name.port and place not in model.nodes:
        if re.search(r"\.wan\d*$", place):
            return "wan"
        return "spine" if "." in place else place
    # The name of a range of ports can contain a node.
    return " ".join(model.nodes[x].group if x in model.nodes else x for x in place.split(" "))
