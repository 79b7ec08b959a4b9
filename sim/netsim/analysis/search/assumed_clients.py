"""Measures how much the max load rests on assumed connection pools and an assumed load balancer."""

from __future__ import annotations

from netsim.analysis.advice.catalog import get_proposed_max_age_ps
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.search.capacity import MaxLoad
from netsim.analysis.search.gain import find_higher_max_load
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.compute import compute_demand
from netsim.network.limits.alignment import (
    find_aligned_entry,
    list_hot_spots,
)
from netsim.network.model.entities import Model
from netsim.results.schema.summary import RenewedConnections
from netsim.scenario.call_graph import list_callers_of
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.work import CallSpec

#: Balancing sets the max load if renewed connections raise it by this factor.
MIN_GAIN = 1.25
#: Aligned entry nodes each send one request in a row to a task, which can absorb a few.
MIN_ALIGNED_NODES = 16


def search_with_renewed_connections(
    runner: Runner, found: MaxLoad, load_rps: float
) -> RenewedConnections | None:
    """Return the max load with renewed connections, if unnamed clients' hot spots limit it.

    If the assumed round robin of the load balancer causes a hot spot, that is replaced too.
    """
    metrics = found.evidence[1.0].metrics
    system = found.limiting_peak.system
    if not (metrics and found.factor.value):
        return None
    age_ps = get_proposed_max_age_ps()
    policies: dict[PathTuple, object] = {
        (*path, "connection"): call.connection.replace(max_age=age_ps)
        for spot in list_hot_spots(metrics.model)
        if not spot.may_fade
        for path, call in list_callers_of(system, spot.service)
        if isinstance(call, CallSpec) and not (call.client or call.connection.is_channel)
        if call.connection.max_kept_connections and call.discovery is None
    }
    callers = tuple(dict.fromkeys(str(path[1]) for path in policies))
    at_limit = metrics
    failure = found.lowest_failure
    if failure and failure.metrics:
        at_limit = failure.metrics
    is_aligned = _is_aligned_by_default(at_limit.model)
    if is_aligned:
        policies["outside", "load_balancer", "algorithm"] = "random"
    needed = MIN_GAIN * found.sustained
    if not policies or compute_demand(metrics.model).max_load_factor < needed:
        return None
    peaks = [each.with_values(policies) for each in found.peaks]
    renewed = find_higher_max_load(runner, found, peaks, MIN_GAIN)
    if renewed is None:
        return None
    rps = renewed.compute_rps(load_rps)
    return RenewedConnections(
        callers=callers, max_age_s=age_ps / PS_PER_S, has_random_entry=is_aligned, rps=rps
    )


def _is_aligned_by_default(model: Model) -> bool:
    """Return whether an assumed load balancer makes many nodes choose the same task at a time."""
    if "algorithm" in model.outside.load_balancer.model_fields_set:
        return False
    flow = find_aligned_entry(model)
    return bool(
        flow and flow.client.connection.kind == "new" and len(flow.stops[1]) >= MIN_ALIGNED_NODES
    )
