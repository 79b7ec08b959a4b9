"""The connections that pools hold at a given load.

A pool opens a connection only if all others are busy, and then keeps it. Its size is therefore the
highest number of concurrent calls so far, which is the high-water mark of an M/G/infinity queue.
"""

from __future__ import annotations

import math

from netsim.core.time_units import PS_PER_S
from netsim.network.limits.connection_usage import ConnectionUsageEstimate
from netsim.network.model.entities import Model
from netsim.scenario.clients import get_effective_policy
from netsim.scenario.fan_out import get_endpoint_fan_out
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.work import CallSpec

#: How long the load is assumed to last: the busy hour of traffic engineering (ITU-T E.500). The
#: high-water mark grows more slowly than the logarithm of this time.
POOL_GROWTH_HORIZON_S = 3600
#: Queueing and the network make a call last longer than its work. This is the factor of an M/M/1
#: CPU at 75% utilization, and a generous round trip within a data center.
_RESPONSE_TO_CPU_RATIO, _ROUND_TRIP_S = 4, 0.001


def estimate_held_connections(model: Model, demand: ConnectionUsageEstimate) -> int:
    """Return the connections that all clients of a workload or call keep open at their load."""
    if demand.on_demand is None:
        return demand.keep_alive_connection_count
    call, rps = demand.on_demand
    fan_out = get_endpoint_fan_out(model.scenario, demand.member.name, call.route)
    work_ps = _RESPONSE_TO_CPU_RATIO * fan_out.cpu_ps + fan_out.wait_ps
    response_s = work_ps / PS_PER_S + _ROUND_TRIP_S
    batch = call.count if isinstance(call, CallSpec) and call.parallel else 1
    rps = min(rps, demand.keep_alive_connection_count / response_s)  # This fills the pools.
    policy = get_effective_policy(model.scenario, call)
    batches_per_s = rps / batch / demand.client_count
    peak = estimate_high_water_mark(batches_per_s, response_s, get_growth_time_s(policy))
    if isinstance(call, CallSpec) and call.wait:
        work = model.scenario.endpoints[demand.source].work
        peak = min(peak, work.workers) if work.blocking else peak
    # A client has no connection if it has not made a call within the idle timeout.
    active = (
        -math.expm1(-batches_per_s * (policy.idle / PS_PER_S + response_s)) if policy.idle else 1
    )
    held = math.ceil(demand.client_count * max(batch * peak * active, call.connection.min_size))
    return min(held, demand.keep_alive_connection_count)


def get_growth_time_s(pool: ConnectionPolicy) -> float:
    """Return for how long a pool keeps the connections that it opened in a burst."""
    # A FIFO pool uses its connections in turn, which keeps them from reaching the idle timeout.
    lifetimes_ps = (pool.max_age, pool.idle if pool.order != "fifo" else None)
    return min([POOL_GROWTH_HORIZON_S, *(each / PS_PER_S for each in lifetimes_ps if each)])


def estimate_high_water_mark(rps: float, response_s: float, duration_s: float) -> int:
    """Return the number of concurrent calls that is expected to be exceeded less than once.

    An arrival finds a Poisson distributed number of calls in progress, whose mean follows from
    Little's law. Each arrival that finds exactly `peak` of them exceeds `peak`.
    """
    if not rps:
        return 0
    busy = rps * response_s
    log_arrivals = math.log(rps * duration_s)
    peak = math.ceil(busy)
    while log_arrivals + peak * math.log(busy) - busy - math.lgamma(peak + 1) >= 0:
        peak += 1
    return peak
