"""Limits on external traffic: concurrent DNS lookups and two known conntrack problems."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connections import (
    estimate_connection_usage,
    find_service_behind_routing_mesh,
    is_masqueraded,
)
from netsim.network.linux.sysctl import marks_late_duplicates_invalid
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.dns import load_dns_constants, plan_dns_lookup
from netsim.network.path.reachability import determine_how_target_is_reached
from netsim.scenario.schema.targets import Target

#: A response of this size has enough packets that some are likely to arrive late.
MIN_RESPONSE_BYTES_FOR_NAT_RESET = 1_000_000


@limit_rule
def check_concurrent_dns_query_limit(model: Model) -> Iterator[Limit]:
    """Count the external DNS queries that dockerd forwards at the same time for one container.

    The limit is maxConcurrent in moby's daemon/libnetwork/resolver.go.
    """
    maximum, rtt_s = load_dns_constants().max_forwarded_queries, model.outside.rtt / PS_PER_S
    for demand in estimate_connection_usage(model):
        tasks = model.tasks_of(demand.source)
        if (
            demand.destination.name != OUTSIDE_ENDPOINT
            or not tasks
            or demand.new_connections_per_s == 0
        ):
            continue
        lookup = plan_dns_lookup(
            model,
            determine_how_target_is_reached(model, tasks[0].name, Target(OUTSIDE_ENDPOINT)),
            tasks[0].name,
            demand.destination,
        )
        if lookup is not None and lookup.uses_embedded_dns:
            used = round(demand.new_connections_per_s * rtt_s / demand.client_count)
            yield make_limit(
                "dns-lookups",
                demand.source,
                used,
                maximum,
                demand.key_path,
                message(
                    "limit.dns_lookups", source=demand.source, used=used, max=maximum, rtt_s=rtt_s
                ),
                message("limit.fix_dns_lookups"),
            )


@limit_rule
def check_udp_sent_before_tasks_start(model: Model) -> Iterator[Limit]:
    """Find UDP workloads that start before their service has a task.

    The first datagram creates a conntrack entry without NAT, and later datagrams keep that entry
    alive (moby#35135).
    """
    for name, load in model.scenario.load.items():
        service = find_service_behind_routing_mesh(model, load.from_, load.to)
        if load.datagram is not None and service is not None and not model.services[service]:
            port = load.to.port or model.ports_of(service)[0].published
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
        tasks = model.tasks_of(load.from_) if load.to.name == OUTSIDE_ENDPOINT else []
        is_large = max(load.response_size, load.bulk or 0) >= MIN_RESPONSE_BYTES_FOR_NAT_RESET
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
