"""The first answer about a scenario's capacity, which needs no simulation."""

from __future__ import annotations

from typing import NamedTuple

from netsim.analysis.result_base import get_hostnames
from netsim.network.demand import ResourceDemand, compute_demand
from netsim.network.model.entities import Model
from netsim.network.model.names import find_owner
from netsim.network.model.placement import EQUAL_UTILIZATION_RATIO
from netsim.scenario.load_factor import list_counted_workloads


class FirstEstimate(NamedTuple):
    """What the utilization law says about the peak load. It never shows that a load is sustained.

    Attributes:
        load_rps: The peak load.
        busiest: The resource with the highest expected utilization at that load.
        hostnames: The hostname of each node whose name differs from it.
        group: The node group, if several of its nodes have a resource as busy as `busiest`.
    """

    load_rps: float
    busiest: ResourceDemand
    hostnames: dict[str, str]
    group: str | None = None


def calculate_open_load_rps(model: Model) -> float:
    """Return the peak load, or 0 if it is not a request rate on a fixed set of tasks."""
    scenario = model.scenario
    is_open = all(load.rate for load in scenario.load.values())
    if not is_open or scenario.is_autoscaled:
        return 0.0
    rates = compute_demand(model).rps_by_workload
    return sum(rates[name] for name in list_counted_workloads(scenario))


def estimate_capacity(model: Model) -> FirstEstimate | None:
    """Return the estimate, or None if the load is not a request rate on a fixed set of tasks."""
    rps = calculate_open_load_rps(model)
    resources = compute_demand(model).resources if rps else ()
    if not (resources and resources[0].utilization):
        return None
    busiest = resources[0]
    tied = (x for x in resources if x.utilization * EQUAL_UTILIZATION_RATIO >= busiest.utilization)
    nodes = [find_owner(model, x.name).node for x in tied if x.kind == busiest.kind]
    groups = [node.group if node else None for node in nodes]
    group = groups[0] if groups[0] in groups[1:] else None
    return FirstEstimate(rps, busiest, get_hostnames(model.scenario), group)
