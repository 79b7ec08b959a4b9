"""The first answer about a scenario's capacity, which needs no simulation."""

from __future__ import annotations

import math
from typing import NamedTuple

from netsim.analysis.experiment.steady_state import (
    list_workloads_counted_in_total_rps,
)
from netsim.analysis.result_base import get_hostnames
from netsim.network.demand import ResourceDemand, compute_demand
from netsim.network.model.entities import Model


class FirstEstimate(NamedTuple):
    """What the utilization law says about the peak load. It never shows that a load is sustained.

    Attributes:
        load_rps: The peak load.
        busiest: The resource with the highest expected utilization at that load.
        bound_rps: The load that no balancing of the requests can exceed, or None if there is none.
        hostnames: The hostname of each node whose name differs from it.
    """

    load_rps: float
    busiest: ResourceDemand
    bound_rps: float | None
    hostnames: dict[str, str]


def estimate_capacity(model: Model) -> FirstEstimate | None:
    """Return the estimate, or None if the load is not a request rate on a fixed set of tasks."""
    scenario = model.scenario
    is_open = all(load.rate for load in scenario.load.values())
    if not is_open or any(spec.autoscale for spec in scenario.services.values()):
        return None
    demand = compute_demand(model)
    rps = sum(demand.rps_by_workload[k] for k in list_workloads_counted_in_total_rps(scenario))
    if not (rps and demand.resources and demand.resources[0].utilization):
        return None
    bound = rps * demand.max_load_factor if demand.max_load_factor < math.inf else None
    return FirstEstimate(rps, demand.resources[0], bound, get_hostnames(scenario))
