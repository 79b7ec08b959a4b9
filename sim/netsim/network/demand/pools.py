"""How many connections a pool holds, and how often it replaces them, after a long time.

A pool that grows on demand opens connection n + 1 when a request finds n in use. For Poisson
arrivals, Erlang's loss formula gives the share of such requests for any distribution of the
response time (Cooper, Introduction to Queueing Theory, 1981, section 3.3).
"""

from __future__ import annotations

import math
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.compute import compute_demand
from netsim.network.demand.times import ResponseTimes
from netsim.network.flows import Flow
from netsim.network.limits.conntrack import estimate_admitted_shares
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps
from netsim.network.model.entities import Model, cached_per_model
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.load import ArrivalRate, WorkloadSpec

#: The kinds of `ResourceDemand` that make requests wait, and so slow a closed loop down.
QUEUEING_KINDS = ("cpu", "cpu_limit", "threads", "workers", "pool", "nic_tx", "switch")


class InitialLoad(NamedTuple):
    """The load of a flow at t = 0, over all its senders.

    Attributes:
        flow: The workload or call.
        rps: Its requests per second.
        response_time_s: How long each holds a connection, without queueing.
        max_concurrency: The most requests that a sender has in progress, or inf. Parallel calls
            can exceed it, and then open further connections during the run.
        is_regular: Whether all its requests stem from one workload with constant intervals.
        admitted_share: The share of its new connections for which tables and ports have room.
    """

    flow: Flow
    rps: float
    response_time_s: float
    max_concurrency: float
    is_regular: bool
    admitted_share: float


@cached_per_model
def compute_initial_loads(model: Model) -> dict[PathTuple, InitialLoad]:
    """Return the TCP flows that have requests at t = 0, by scenario key and with callers first."""
    times, specs = ResponseTimes(model, is_lower_bound=False), model.scenario.load
    rates = {name: _get_initial_rps(model, name) for name in specs}
    has_churn = any(x.client.connection.connects_per_request for x in times.flows.values())
    shares = estimate_admitted_shares(_hold_rates(model, rates)) if has_churn else {}
    loads = {}
    for path, flow in times.flows.items():
        if (rps := flow.compute_rps(rates)) and len(flow.message_bytes) > 1:
            origins = [specs[name] for name in flow.visits]
            loads[path] = InitialLoad(
                flow,
                rps,
                times.get_response_time_s(flow),
                min(sum(map(_get_max_concurrency, origins)), _get_call_limit(model, flow)),
                [spec.rate and spec.rate.kind for spec in origins] == ["constant"],
                shares.get(path, 1.0),
            )
    return loads


def merge_loads(calls: list[InitialLoad]) -> InitialLoad:
    """Return the load of a pool that these calls of one service share."""
    rps = sum(each.rps for each in calls)
    return calls[0]._replace(
        rps=rps,
        response_time_s=sum(each.rps * each.response_time_s for each in calls) / rps,
        max_concurrency=max(each.max_concurrency for each in calls),
        admitted_share=min(each.admitted_share for each in calls),
    )


def _get_initial_rps(model: Model, workload: str) -> float:
    load = model.scenario.load[workload]
    if load.start or load.bulk is not None:
        return 0.0
    if load.rate is not None:
        return load.rate.points[0][1]
    demand = compute_demand(model)
    utilizations = (x.utilization for x in demand.resources if x.kind in QUEUEING_KINDS)
    return demand.rps_by_workload[workload] / max(1.0, next(utilizations, 0.0))


def _get_max_concurrency(load: WorkloadSpec) -> float:
    is_total = not (load.client or load.connection.is_channel)
    return min(load.users or math.inf, (is_total and load.connection.pool) or math.inf)


def _get_call_limit(model: Model, flow: Flow) -> float:
    if isinstance(call := flow.client, WorkloadSpec):
        return math.inf
    work = model.tasks[flow.stops[0][0]].spec.work
    sizes = (x.size for x in call.limits if x.kind == "concurrency_limit")
    return min([work.workers if work.blocking and call.wait else math.inf, *sizes])


def _hold_rates(model: Model, rates: dict[str, float]) -> Model:
    """Return the model with these peak rates, for which the limit rules then apply."""
    loads = model.scenario.load
    changed = {
        name: load.model_copy(update={"rate": ArrivalRate("poisson", ((0, rates[name]),))})
        for name, load in loads.items()
        if load.rate is None or load.rate.peak_per_s != rates[name]
    }
    scenario = model.scenario.model_copy(update={"load": {**loads, **changed}})
    return replace(model, scenario=scenario) if changed else model


def sample_pool_sizes(
    policy: ConnectionPolicy, rps: Float64Array, time_s: float, limit: int, rng: np.random.Generator
) -> Int64Array:
    """Draw the highest recent concurrency, up to `limit`, of pools with these request rates.

    A peak leaves its connections until the pool closes them, or IPVS would have forgotten them.
    `time_s` is how long a request holds its connection.
    """
    memory_s = min(policy.idle or math.inf, load_conntrack_timeouts_ps()["idle"]) / PS_PER_S
    requests = np.minimum(rps * memory_s, policy.requests or math.inf)
    # Rare peaks are a Poisson process, so an exponential draw decides whether there has been one.
    peaks = requests / rng.standard_exponential(len(rps))
    sizes, erlangs, all_busy = np.zeros(len(rps), np.int64), rps * time_s, np.ones(len(rps))
    for size in range(1, limit + 1):
        if not (grows := peaks * all_busy > 1).any():
            break
        sizes += grows
        all_busy = erlangs * all_busy / (size + erlangs * all_busy)
    return sizes


def estimate_overflow_share(erlangs: float, max_idle: int, limit: int) -> float:
    """Estimate the share of requests that must connect because a pool keeps only `max_idle`.

    While the pool's size is constant, the number in use stays in a range of that width. This takes
    the range to be centered on the mean, `erlangs`, and returns the probability of its upper end.
    """
    low, all_busy = max(0, round(erlangs - max_idle / 2)), 1.0
    if low + max_idle >= limit:
        return 0.0
    for size in range(low + 1, low + max_idle + 1):
        all_busy = erlangs * all_busy / (size + erlangs * all_busy)
    return all_busy


def estimate_connects_per_s(
    policy: ConnectionPolicy, rps: Float64Array, sizes: Int64Array, overflow_share: float
) -> Float64Array:
    """Estimate how often pools with these request rates and sizes replace a connection."""
    share = max(overflow_share, policy.connects_per_request)
    per_s = np.maximum(share * rps, sizes * PS_PER_S / (policy.max_age or math.inf))
    in_turn = 1 if policy.order == "lifo" else sizes
    expires = policy.idle is not None and in_turn > rps * policy.idle / PS_PER_S
    return np.where(expires, rps, np.minimum(rps, per_s))
