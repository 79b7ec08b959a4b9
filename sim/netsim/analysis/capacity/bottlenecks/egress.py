"""Bottleneck candidates: the NAT gateway, and the limits of external services."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.core.messages import message
from netsim.network.flows import list_flows
from netsim.network.limits import egress, firewalls
from netsim.network.limits.max_connections import check_max_connections
from netsim.network.model.resource_labels import resource_label
from netsim.scenario.schema.external import MAX_GATEWAY_PORTS


def find_gateway_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the NAT gateway's ports, and its idle timeout if connections exceed it."""
    scenario = trial.scenario
    model = trial.metrics.measured_model
    if (gateway := scenario.outside.nat_gateway) is None:
        return
    path = ("outside", "nat_gateway", "ports_per_node" if gateway.ports_per_node else "ports")
    for name, limit in egress.iter_gateway_limits(model):
        has_failed = name in trial.list_places("gateway_ports")
        # If only uneven load has used up the ports, the calculation cannot name the node.
        where = f"{limit.key_path[1]} -> {name}" if has_failed and limit.usage < 1 else limit.where
        yield BottleneckCandidate(
            "gateway_ports",
            name,
            resource_label(f"{where}/gateway_ports"),
            {path: MAX_GATEWAY_PORTS},
            max(limit.usage, has_failed),
            calls=[limit.key_path],
        )
    idle = {x.key_path for x in egress.check_gateway_idle_timeout(model) if x.usage > 1}
    failed = trial.list_places("gateway_timeout")
    pools = egress.iter_internet_pools(model)
    if callers := {
        x.key_path: x.source for x, _, to in pools if to in failed or x.key_path in idle
    }:
        yield BottleneckCandidate(
            "gateway_timeout",
            min(callers.values()),
            message("bottleneck.gateway_timeout"),
            {("outside", "nat_gateway", "idle_timeout"): None},
            1.0,
            calls=list(callers),
        )


def find_firewall_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the limits of the provider's firewall, and its timeout if connections exceed it."""
    model = trial.metrics.measured_model
    for code, kind, rule in (
        ("conntrack", "firewall_connections", firewalls.check_firewall_connections),
        ("link", "firewall_packets", firewalls.check_internet_packet_rate),
        ("link", "public_rate", firewalls.check_public_rate),
    ):
        for limit in rule(model):
            resource = f"{limit.where}/{kind}"
            yield BottleneckCandidate(
                code,
                str(limit.key_path[1]),
                resource_label(resource),
                {limit.key_path: None},
                limit.usage,
                is_utilization_analytical_estimate=True,
                resource=resource,
                node=limit.where,
            )
    failed = trial.list_places("firewall_timeout")
    idle = {x.key_path for x in firewalls.check_firewall_idle_timeout(model) if x.usage > 1}
    flows = (x for x in list_flows(model) if x.member.name in failed or x.key_path in idle)
    if callers := {flow.key_path: flow.source for flow in flows}:
        yield BottleneckCandidate(
            "firewall_timeout",
            min(callers.values()),
            message("bottleneck.firewall_timeout"),
            {("nodes", group, "firewall", "idle_timeout"): None for group in trial.scenario.nodes},
            1.0,
            calls=list(callers),
        )


def find_external_limit_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the limits of external services that have refused requests, or will in the long run."""
    model = trial.metrics.measured_model
    for name, spec in trial.scenario.external.items():
        limits = (*check_max_connections(model), *egress.check_external_rate_limits(model))
        exceeded = {
            x.id: x.usage for x in limits if x.where == name and x.used_at_load > (x.max or 0)
        }
        for key, limit_id in ("connections", "connections"), ("rate_limit", "external-rate"):
            if limit_id in exceeded or name in trial.list_places(key):
                size = spec.connections if key == "connections" else None
                yield BottleneckCandidate(
                    key,
                    name,
                    message("bottleneck.external_limit", service=name, connections=size),
                    {("external", name, key): None},
                    1.0,
                    demand=exceeded.get(limit_id, 0.0),
                )
