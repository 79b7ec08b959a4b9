"""Ports, conntrack tables and connection limits as a result reports them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from netsim.core.grouping import group_by_key
from netsim.core.stats.intervals import Estimate
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.conntrack import LOAD_LIMIT_RULES
from netsim.network.limits.max_connections import enforced_connection_limits
from netsim.network.model.entities import Model, list_peak_models
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.resources import Bottleneck
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.distributions import Distribution

#: Below this usage, a table is of no interest even if the CPUs are less busy still.
MIN_LIMIT_USAGE_FOR_BOTTLENECK = 0.01


def add_response_time_to_think_time(
    model: Model, workloads: Mapping[str, WorkloadMetrics]
) -> Model:
    """Return a model in which each closed-loop user's think time includes the response time.

    The capacity limit checks derive the request rate from the think time alone, which overstates
    it. Adding the mean simulated response time from `workloads` gives them the true rate.
    """
    think_times: dict[PathTuple, Distribution] = {}
    for name, load in model.scenario.load.items():
        if load.users and load.think_time.mean:
            response_ps = round((workloads[name].latency_s["mean"].value or 0) * PS_PER_S)
            cycle = Distribution("constant", load.think_time.mean + response_ps)
            think_times["load", name, "think_time"] = cycle
    if not think_times:
        return model
    return replace(model, scenario=replace_values(model.scenario, think_times))


def add_measured_connects(model: Model, records: Sequence[RunRecord]) -> Model:
    """Return a model that knows how many connections the pools of some runs have replaced.

    A table that takes minutes to fill is judged by that rate, because a run ends before it is full.
    Runs with events are left out: the connections that these break are replaced only once.
    """
    no_fault = [each for each in records if not each.failovers]
    policies = defaultdict[tuple[str, ...], list[ConnectionPolicy]](list)
    for name, load in model.scenario.load.items():
        policies[name,].append(load.connection)
    for call in model.graph.calls:
        policies[call.source, call.callee_label].append(call.spec.connection)
    usage = group_by_key(
        ((place.caller, place.name) if place.caller else (place.name,), each)
        for record in no_fault
        for place, each in record.connections.items()
    )
    shares: dict[tuple[str, ...], float] = {}
    for client, runs in usage.items():
        # Of calls that share both ends, those that connect by their settings are indistinguishable.
        rates = {each.connects_per_request for each in policies[client]}
        senders = len(model.tasks_of(client[0])) if client[1:] else 1
        kept = senders * sum(each.max_kept_connections for each in policies[client])
        replaced = sum(max(0, each.opened - kept) for each in runs)
        if replaced and len(rates) == 1 and kept:
            shares[client] = replaced / max(replaced, sum(each.requests for each in runs))
    return replace(model, measured_connects=shares) if shares else model


def find_exhausted_limit(model: Model) -> Bottleneck | None:
    """Return the table or range of ports that the load exceeds most, or None if all suffice."""
    full = Bottleneck(resource=None, utilization=Estimate(1.0), headroom=Estimate(0.0))
    return find_connection_limit_bottleneck(model, full)


def find_connection_limit_bottleneck(model: Model, busiest: Bottleneck) -> Bottleneck | None:
    """Return the fullest connection limit if its utilization is higher than that of `busiest`.

    `busiest` is the most utilized resource in the simulation, such as a CPU. The limits are SNAT
    ports, ephemeral ports, conntrack tables and each server's maximum number of connections. Return
    None if no limit is both fuller than `busiest` and full enough to matter.

    Port and conntrack usage comes from a formula, because a run is too short to fill them. A
    server's maximum counts only if it is exceeded, because its connection count depends on its
    callers' pool sizes and does not grow with the load.
    """
    peaks = list_peak_models(model)
    if len(peaks) > 1:
        candidates = [find_connection_limit_bottleneck(each, busiest) for each in peaks]
        found = [each for each in candidates if each is not None]
        return min(found, key=lambda each: each.headroom.value or 0.0, default=None)
    exceeded = (limit for limit in enforced_connection_limits(model) if limit.usage > 1)
    limits = [*((kind, rule(model)) for kind, rule in LOAD_LIMIT_RULES), ("connections", exceeded)]
    tightest = None
    highest_usage = max(busiest.utilization.value or 0, MIN_LIMIT_USAGE_FOR_BOTTLENECK)
    for kind, limits_of_kind in limits:
        for limit in limits_of_kind:
            usage = limit.usage
            if usage > highest_usage:
                highest_usage = usage
                utilization = min(usage, 1.0)
                headroom = 1 / usage - 1
                line, column = model.scenario.get_position(limit.key_path)
                tightest = Bottleneck(
                    resource=f"{limit.where}/{kind}",
                    utilization=Estimate(utilization, utilization, utilization),
                    headroom=Estimate(headroom, headroom, headroom),
                    line=line,
                    column=column,
                )
    return tightest
