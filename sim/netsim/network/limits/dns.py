"""Limits on external traffic: upstream DNS lookups and two known conntrack problems."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import Flow, share_by_node
from netsim.network.limits.base import Limit, busiest_node_per_group, limit_rule, make_limit
from netsim.network.limits.connections import (
    estimate_connection_usage,
    is_masqueraded,
    iter_mesh_workloads,
)
from netsim.network.linux.sysctl import marks_late_duplicates_invalid
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.dns import load_dns_constants, plan_dns_lookup
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.targets import Target

#: A response of this size has enough packets that some are likely to arrive late.
MIN_RESPONSE_BYTES_FOR_NAT_RESET = 1_000_000


def _iter_upstream_lookups(model: Model) -> Iterator[tuple[Flow, float]]:
    """Yield each flow that looks up an external name for every connection, with that rate."""
    for demand in estimate_connection_usage(model):
        is_external = model.scenario.is_external(demand.member.name)
        flow = demand.flow if is_external and demand.new_connections_per_s else None
        if flow and not flow.client.dns.keeps_answer:
            yield flow, demand.new_connections_per_s


@limit_rule
def check_resolver_rate_limit(model: Model) -> Iterator[Limit]:
    """Compare the DNS queries of the busiest node in each group with its resolver's limit."""
    queries: dict[str, dict[PathTuple, float]] = defaultdict(lambda: defaultdict(float))
    for flow, per_s in _iter_upstream_lookups(model):
        for name, share in share_by_node(model, flow.stops[0]).items():
            queries[name][flow.key_path] += per_s * share * (1 + flow.client.dns.aaaa)
    totals = {name: sum(each.values()) for name, each in queries.items()}
    for node, used in busiest_node_per_group(model, totals):
        if maximum := model.scenario.nodes[node.group].resolver.qps:
            yield make_limit(
                "dns-rate",
                node.name,
                round(used, 1),
                maximum,
                max(queries[node.name], key=queries[node.name].__getitem__),
                message("limit.dns_rate", node=node.name, used=round(used), max=maximum),
                message("limit.fix_dns_rate"),
            )


@limit_rule
def check_concurrent_dns_query_limit(model: Model) -> Iterator[Limit]:
    """Count the external DNS queries that dockerd forwards at the same time for one container.

    The limit is maxConcurrent in moby's daemon/libnetwork/resolver.go.
    """
    maximum = load_dns_constants().max_forwarded_queries
    for flow, per_s in _iter_upstream_lookups(model):
        lookup = plan_dns_lookup(model, flow.reachability, flow.stops[0][0], flow.member.target)
        if lookup is not None and lookup.uses_embedded_dns:
            rtt_s = lookup.upstream_ps / PS_PER_S
            used = round(per_s * rtt_s / len(flow.stops[0]))
            yield make_limit(
                "dns-lookups",
                flow.source,
                used,
                maximum,
                flow.key_path,
                message(
                    "limit.dns_lookups", source=flow.source, used=used, max=maximum, rtt_s=rtt_s
                ),
                message("limit.fix_dns_lookups"),
            )


@limit_rule
def check_udp_sent_before_tasks_start(model: Model) -> Iterator[Limit]:
    """Find UDP workloads that start before their service has a task.

    The first datagram creates a conntrack entry without NAT, and later datagrams keep that entry
    alive (moby#35135).
    """
    for name, load, (service, target, _) in iter_mesh_workloads(model):
        if load.datagram is not None and not model.services[service]:
            port = target.port or model.ports_of(service)[0].published
            yield make_limit(
                "udp-before-service",
                f"{name} -> {service}",
                0,
                None,
                ("load", name),
                message("limit.udp_before_service", workload=name, service=service),
                message("limit.fix_udp_before_service", port=port),
            )


@limit_rule
def check_nat_resets_on_late_packets(model: Model) -> Iterator[Limit]:
    """Find large downloads through NAT, which older kernels reset if a packet arrives late."""
    for name, load in model.scenario.load.items():
        is_external = any(map(model.scenario.is_external, model.graph.workloads[name].callees))
        tasks = model.tasks_of(load.from_) if is_external else []
        is_large = max(load.response_size.mean, load.bulk or 0) >= MIN_RESPONSE_BYTES_FOR_NAT_RESET
        if tasks and is_large and is_masqueraded(model, tasks[0].name, Target(OUTSIDE_ENDPOINT)):
            node = tasks[0].node
            kernel = node.profile.kernel["version"]
            is_reset = marks_late_duplicates_invalid(node.profile.kernel)
            yield make_limit(
                "invalid-packets",
                f"{name} on {node.name}",
                0,
                None if is_reset else 1,
                ("load", name),
                message("limit.late_packets", workload=name, node=node.name, kernel=str(kernel))
                if is_reset
                else message("limit.late_packets_accepted", node=node.name, kernel=str(kernel)),
                message("limit.fix_late_packets"),
            )
