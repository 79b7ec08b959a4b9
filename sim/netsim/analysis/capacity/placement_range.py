"""Estimates the maximum load with the other placements that Swarm may choose."""

from __future__ import annotations

from statistics import fmean

from netsim.core.cause import CauseCode
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.network.demand import compute_demand
from netsim.network.demand.draws import sample_placements
from netsim.network.model.cpu_load import CpuLoad
from netsim.network.model.entities import Model
from netsim.results.schema.summary import Capacity, CapacityRange


def add_placement_range(capacity: Capacity, model: Model) -> Capacity:
    """Return a copy of the simulated capacity of a model, with its range across placements.

    The maximum load is taken to be reached at the same utilization of the busiest resource in every
    placement. If the bottleneck is not in the demand model, a placement matters only once it
    saturates a node. Only CPU time moves with the tasks, so there is no range if a link is the
    bottleneck.
    """
    factor = capacity.factor.value
    rps = capacity.rps.value
    code = capacity.cause.code if capacity.cause else None
    if not (factor and rps) or code in (CauseCode.LINK, CauseCode.BURST_CREDIT):
        return capacity
    demand = compute_demand(model)
    load = CpuLoad(model.scenario, model.nodes, demand.cpus)
    others = (x.utilization for x in demand.resources if x.kind not in ("cpu", "cpu_credits"))
    fixed = max(others, default=0.0)
    own = max(fixed, load.compute_peak(model.placement))
    is_limiting = code == CauseCode.CPU or own * factor >= BUSY_UTILIZATION
    peaks = [max(fixed, load.compute_peak(each)) for each in sample_placements(model).values()]
    peaks = [peak for peak in peaks if peak]
    if not peaks:
        ratios = [1.0]
    elif is_limiting:
        ratios = [own / peak for peak in peaks]
    else:
        ratios = [min(1.0, 1 / (peak * factor)) for peak in peaks]
    update = {
        "placement_range_rps": CapacityRange(low=rps * min(1, *ratios), high=rps * max(1, *ratios)),
        "overloaded_placement_share": fmean(ratio * factor < 1 for ratio in ratios),
    }
    return capacity.model_copy(update=update)
