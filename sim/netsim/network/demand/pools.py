"""How many connections a pool holds, and how often it replaces them, after a long time."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.time_units import PS_PER_S
from netsim.network.demand.compute import compute_demand
from netsim.network.demand.times import ResponseTimes
from netsim.network.flows import Flow, share_by_node
from netsim.network.limits.connections import peak_request_rate
from netsim.network.limits.conntrack import estimate_table_usage
from netsim.network.limits.pools import estimate_high_water_mark, get_growth_time_s
from netsim.network.model.entities import Model, cached_per_model
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.load import ArrivalRate, WorkloadSpec
from netsim.scenario.schema.work import CallSpec, WorkSpec

#: The kinds of `ResourceDemand` that make requests wait, and so slow a closed loop down.
QUEUEING_KINDS = ("cpu", "cpu_limit", "threads", "workers", "pool", "nic_tx", "switch")
#: The ratio of the response times that `estimate_hot_response_s` tries.
_STEP = 1.05


class InitialLoad(NamedTuple):
    """The load of a flow at t = 0, over all its senders.

    Attributes:
        flow: The workload or call.
        rps: Its requests per second.
        response_time_s: How long each holds a connection, without queueing.
        max_concurrency: The most requests that a sender has in progress, or inf. Parallel calls
            can exceed it, and then open further connections during the run.
        is_regular: Whether all its requests stem from one workload with constant intervals.
        table_usage: The share that it needs of its fullest connection table or range of ports.
        peak_table_usage: The same at its highest rate.
    """

    flow: Flow
    rps: float
    response_time_s: float
    max_concurrency: float
    is_regular: bool
    table_usage: float
    peak_table_usage: float


@cached_per_model
def compute_initial_loads(model: Model) -> dict[PathTuple, list[InitialLoad]]:
    """Return the TCP flows that have requests at t = 0, by scenario key and with callers first."""
    times = ResponseTimes(model, is_lower_bound=False)
    specs = model.scenario.load
    rates = {name: _get_initial_rps(model, name) for name in specs}
    has_churn = any(x.client.connection.connects_per_request for x in times.transits)
    usage = estimate_table_usage(_hold_rates(model, rates)) if has_churn else {}
    peak_usage = estimate_table_usage(model) if has_churn else {}
    loads: dict[PathTuple, list[InitialLoad]] = {}
    for flow in times.transits:
        path = flow.key_path
        rps = flow.compute_rps(rates)
        if rps and len(flow.message_bytes) > 1:
            origins = [specs[name] for name in flow.visits]
            load = InitialLoad(
                flow,
                rps,
                max(times.get_response_time_s(flow), 1 / PS_PER_S),
                min(sum(map(_get_max_concurrency, origins)), _get_call_limit(model, flow)),
                [spec.rate and spec.rate.kind for spec in origins] == ["constant"],
                usage.get(path, 0.0),
                max(usage.get(path, 0.0), peak_usage.get(path, 0.0)),
            )
            loads.setdefault(path, []).append(load)
    return loads


def merge_loads(calls: list[InitialLoad]) -> InitialLoad:
    """Return the load of a pool that these flows of one sender share."""
    if len(calls) == 1:
        return calls[0]
    flow = calls[0].flow
    backends = {each.flow.member.name: each.flow.stops[-1] for each in calls}
    stops = (*flow.stops[:-1], [name for names in backends.values() for name in names])
    rps = sum(each.rps for each in calls)
    return calls[0]._replace(
        flow=replace(flow, stops=stops),
        rps=rps,
        response_time_s=sum(each.rps * each.response_time_s for each in calls) / rps,
        max_concurrency=max(each.max_concurrency for each in calls),
    )


def _get_initial_rps(model: Model, workload: str) -> float:
    load = model.scenario.load[workload]
    # Users without a think time are a benchmark that begins with the run, like a bulk transfer.
    if load.start or not peak_request_rate(load):
        return 0.0
    return load.rate.points[0][1] if load.rate else estimate_closed_loop_rps(model, workload)


def estimate_closed_loop_rps(model: Model, workload: str) -> float:
    """Return the rate of a workload's users, whom the busiest resource can slow down."""
    demand = compute_demand(model)
    utilizations = (x.utilization for x in demand.resources if x.kind in QUEUEING_KINDS)
    return demand.rps_by_workload[workload] / max(1.0, next(utilizations, 0.0))


def _get_max_concurrency(load: WorkloadSpec) -> float:
    is_total = not (load.client or load.connection.is_channel)
    return min(load.users or math.inf, (is_total and load.connection.pool) or math.inf)


def _get_call_limit(model: Model, flow: Flow) -> float:
    call = flow.client
    if isinstance(call, WorkloadSpec):
        return math.inf
    return count_max_calls(model.tasks[flow.stops[0][0]].spec.work, call)


def count_max_calls(work: WorkSpec, call: CallSpec) -> float:
    """Return how often a task can have a call in progress, or inf, unless the call is parallel."""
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

    `time_s` is how long a request holds its connection.
    """
    # Rare peaks are a Poisson process, so an exponential draw decides whether there has been one.
    requests = np.minimum(rps * get_growth_time_s(policy), policy.requests or math.inf)
    requests /= rng.standard_exponential(len(rps))
    peaks = [
        estimate_high_water_mark(rate, time_s, count / rate) if count > 1 else 0
        for rate, count in zip(rps.tolist(), requests.tolist(), strict=True)
    ]
    return np.array(peaks, np.int64).clip(max=limit)


def estimate_overflow_share(busy: float, max_idle: int, limit: int) -> float:
    """Return the share of requests that must connect because a pool keeps only `max_idle`.

    The number in use is that of an M/M/infinity queue with the mean `busy`. With n in use, none is
    idle if that number was n - `max_idle` more recently than n + 1. The queue is reversible, so
    this is a gambler's ruin problem (Doyle and Snell, Random Walks and Electric Networks, 1984).
    """
    counts = np.arange(min(limit, math.ceil(busy + 6 * math.sqrt(busy)) + 6))
    if max_idle >= len(counts) or not busy:
        return 0.0
    log_probabilities = _compute_log_poisson(counts, busy)
    resistances = np.exp(-log_probabilities.clip(-100))
    return float((1 / np.convolve(resistances, np.ones(max_idle + 1), "valid")).sum())


def estimate_connects_per_s(
    policy: ConnectionPolicy, rps: Float64Array, sizes: Int64Array, overflow_share: float
) -> Float64Array:
    """Estimate how often pools replace a connection for other reasons than an idle timeout."""
    share = max(overflow_share, policy.connects_per_request)
    # A connection that has reached its age waits half a turn for the request that replaces it.
    aged_uses = rps.clip(1e-12) * (policy.max_age or math.inf) / PS_PER_S / sizes.clip(1) + 0.5
    return np.asarray(np.minimum(rps, rps * np.maximum(share, 1 / aged_uses)))


def estimate_expiries_per_s(
    policy: ConnectionPolicy, rps: Float64Array, time_s: float, limit: int
) -> Float64Array:
    """Estimate how often the idle timeout closes the nth connection of pools that open on demand.

    The result has a row for each pool. A connection expires if the Poisson process of the requests
    that need it has a gap. A FIFO pool instead shrinks if a whole turn takes too long, and so stays
    at the size at which that happens as often as it grows.
    """
    rates = rps.clip(1e-12)[:, None]
    idle_s = (policy.idle or 0) / PS_PER_S
    busy = rates * time_s
    counts = np.arange(min(limit, math.ceil(busy.max() + 6 * math.sqrt(busy.max())) + 6))
    in_use = _compute_log_poisson(counts, busy)
    if policy.order == "first_free":  # Erlang's loss formula gives the requests that get this far.
        needs = rates * np.exp(in_use - np.logaddexp.accumulate(in_use, axis=1))
    else:
        needs = rates * np.exp(in_use) * (counts + 1 > busy)
    if policy.order != "fifo":
        return np.asarray(needs * np.exp(-needs * idle_s))
    slow_turns = np.exp(_compute_log_poisson(counts, busy + rates * idle_s)).cumsum(axis=1)
    return np.asarray(np.minimum(needs, rates * slow_turns))


def _compute_log_poisson(counts: Int64Array, mean: Float64Array | float) -> Float64Array:
    return np.asarray(counts * np.log(mean) - mean - np.log(counts.clip(1)).cumsum())


def estimate_hot_response_s(
    model: Model, load: InitialLoad, policy: ConnectionPolicy, pool_count: int, limit: int
) -> float:
    """Return the response time at which pools behind aligned round robins stop growing.

    They reach only as many tasks as one node has connections. Requests queue there, so the pools
    open more connections, which reach further tasks. The wait is that of an M/M/c queue
    (Sakasegawa, Annals of the Institute of Statistical Mathematics 29, 1977).
    """
    task = model.tasks[load.flow.stops[-1][0]]
    tasks = len(load.flow.stops[-1])
    work = task.spec.work
    time_s = load.response_time_s
    nodes = len(share_by_node(model, load.flow.stops[-2]))
    cpus = min(filter(None, (task.node.cores, work.threads, task.spec.resources.limits.cpus)))
    handlers = model.graph.list_handlers(task.endpoint, load.flow.client.route)
    cpu_s = sum(share * model.graph.get_handler(key).cpu.mean for key, share in handlers) / PS_PER_S
    queues = [(cpus, cpu_s), (work.workers, time_s if work.blocking else cpu_s)]
    while time_s < get_growth_time_s(policy):
        size = estimate_high_water_mark(load.rps / pool_count, time_s, get_growth_time_s(policy))
        reached = max(1.0, size * pool_count / nodes)
        wait_s = 0.0
        for servers, service_s in queues:
            used = load.rps / reached * service_s / servers
            share = min(1.0, used) ** (math.sqrt(2 * servers + 2) - 1) / servers
            wait_s = max(wait_s, service_s * share / (1 - used) if used < 1 else math.inf)
        if reached >= tasks or size >= limit or load.response_time_s + wait_s <= _STEP * time_s:
            break
        time_s *= _STEP
    return time_s
