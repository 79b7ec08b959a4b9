"""The limits beyond the nodes: a NAT gateway's ports and idle timeout, and providers' rates."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import Flow, list_flows, share_by_node
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connection_usage import ConnectionUsageEstimate
from netsim.network.limits.connections import (
    estimate_connection_usage,
    peak_request_rate,
)
from netsim.network.limits.pools import estimate_held_connections
from netsim.network.model.entities import Model
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.external import ExternalSpec


def iter_internet_pools(model: Model) -> Iterator[tuple[Flow, ConnectionUsageEstimate, str]]:
    """Yield each pool of TCP connections to the internet, once for each of its destinations."""
    for demand in estimate_connection_usage(model):
        flow = demand.flow
        if flow and flow.message_bytes[1:] and model.scenario.is_on_internet(demand.member.name):
            yield flow, demand, demand.member.name


def estimate_gateway_ports(model: Model) -> dict[tuple[str, str], dict[PathTuple, float]]:
    """Return the ports that each pool holds, by destination and node ("" if nodes share them)."""
    scenario = model.scenario
    if (gateway := scenario.outside.nat_gateway) is None:
        return {}
    ranges = defaultdict[tuple[str, str], dict[PathTuple, float]](dict)
    for flow, demand, name in iter_internet_pools(model):
        spec = scenario.external.get(name, ExternalSpec.defaults())
        open_ps = 0.0
        policy = flow.client.connection
        if policy.kind == "new":
            round_trips = 3 if policy.tls else 2
            open_ps = round_trips * scenario.get_external_rtt_ps(name) + spec.response_time.mean
        hold_ps = min(open_ps, flow.client.timeout or math.inf) + gateway.reuse_delay
        count = demand.new_connections_per_s * hold_ps / PS_PER_S
        count += estimate_held_connections(model, demand)
        count /= spec.addresses
        shares = share_by_node(model, flow.stops[0]) if gateway.ports_per_node else {"": 1.0}
        for node, share in shares.items():
            ranges[name, node][flow.key_path] = share * count
    return ranges


@limit_rule
def check_gateway_ports(model: Model) -> Iterator[Limit]:
    """Check the NAT gateway's fullest range of ports for each destination."""
    return (limit for _, limit in iter_gateway_limits(model))


def iter_gateway_limits(model: Model) -> Iterator[tuple[str, Limit]]:
    """Yield each destination behind the NAT gateway, with its fullest range of ports."""
    if (gateway := model.scenario.outside.nat_gateway) is None:
        return
    ranges = sorted(estimate_gateway_ports(model).items(), key=lambda x: sum(x[1].values()))
    for name, (node, counts) in {name: (node, x) for (name, node), x in ranges}.items():
        used = round(sum(counts.values()))
        path = max(counts, key=counts.__getitem__)
        detail = message(
            "limit.gateway_ports",
            node=node,
            destination=name,
            used=used,
            max=gateway.port_count,
            delay_s=gateway.reuse_delay / PS_PER_S,
        )
        where = f"{node or 'swarm'} -> {name}"
        fix = message("limit.fix_gateway_ports")
        yield name, make_limit("gateway-ports", where, used, gateway.port_count, path, detail, fix)


@limit_rule
def check_gateway_idle_timeout(model: Model) -> Iterator[Limit]:
    """Compare the mean silence on a connection with the NAT gateway's idle timeout."""
    gateway = model.scenario.outside.nat_gateway
    if gateway is None or gateway.idle_timeout is None:
        return
    for flow, demand, name in iter_internet_pools(model):
        task = model.tasks.get(flow.stops[0][0])
        idle_s = estimate_silence_s(model, flow, demand)
        if idle_s is None or (task and task.sends_keepalive_within(gateway.idle_timeout)):
            continue
        where = f"{flow.source} -> {name}"
        max_s = gateway.idle_timeout / PS_PER_S
        detail = message("limit.gateway_idle", path=where, idle_s=idle_s, timeout_s=max_s)
        fix = message("limit.fix_gateway_idle")
        yield make_limit("gateway-idle", where, idle_s, max_s, flow.key_path, detail, fix)


def estimate_silence_s(
    model: Model, flow: Flow, demand: ConnectionUsageEstimate, *, counts_pauses: bool = True
) -> float | None:
    """Return the mean silence on a connection to an external host, or None without requests.

    Without `counts_pauses`, only the wait for a response counts.
    """
    policy = flow.client.connection
    rps = demand.on_demand[1] if demand.on_demand else _compute_peak_rps(model, flow)
    if not rps:
        return None
    in_turn = estimate_held_connections(model, demand)
    if policy.order == "lifo":
        in_turn = min(in_turn, demand.client_count)
    pause_ps = min([in_turn / rps * PS_PER_S, *filter(None, (policy.idle, policy.max_age))])
    spec = model.scenario.external.get(demand.member.name, ExternalSpec.defaults())
    probe_ps = policy.keepalive.interval if policy.keepalive else math.inf
    return round(
        min(max(counts_pauses * pause_ps, spec.response_time.mean), probe_ps) / PS_PER_S, 1
    )


def _compute_peak_rps(model: Model, flow: Flow) -> float:
    return flow.compute_rps({name: peak_request_rate(x) for name, x in model.scenario.load.items()})


@limit_rule
def check_external_rate_limits(model: Model) -> Iterator[Limit]:
    """Compare the requests to each external service with its rate limit."""
    for name, spec in model.scenario.external.items():
        if spec.rate_limit:
            flows = (flow for flow in list_flows(model) if flow.member.name == name)
            used = sum(_compute_peak_rps(model, flow) for flow in flows)
            path = ("external", name, "rate_limit")
            rate = spec.rate_limit.rate
            detail = message("limit.external_rate", service=name, used=used, max=rate)
            fix = message("limit.fix_external_rate")
            yield make_limit("external-rate", name, used, rate, path, detail, fix)
