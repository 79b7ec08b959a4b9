"""Finds the resources that could limit the load, with a relief that tests each.

`base` defines a candidate. Each other module covers one kind of resource. To add a kind, write a
finder, list it in `BOTTLENECK_FINDERS` and add its cause code to
`data/causes.yaml`.
"""

from __future__ import annotations

from netsim.analysis.capacity.bottlenecks import (
    blockages,
    call_limits,
    connections,
    cpu,
    delays,
    egress,
    health_checks,
    links,
    memory,
    packet_costs,
    timeouts,
    transfers,
    workers,
)
from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements

BOTTLENECK_FINDERS = (
    blockages.find_blocked_traffic_bottlenecks,
    call_limits.find_call_limit_bottlenecks,
    connections.find_client_pool_bottlenecks,
    connections.find_service_pool_bottlenecks,
    connections.find_connection_cap_bottlenecks,
    connections.find_port_and_conntrack_limits,
    connections.find_port_reuse_bottlenecks,
    cpu.find_node_cpu_bottlenecks,
    cpu.find_cpu_credit_bottlenecks,
    cpu.find_cpu_limit_bottlenecks,
    delays.find_delay_bottlenecks,
    egress.find_gateway_bottlenecks,
    egress.find_firewall_bottlenecks,
    egress.find_external_limit_bottlenecks,
    health_checks.find_health_check_bottlenecks,
    links.find_node_link_bottlenecks,
    links.find_fabric_link_bottlenecks,
    links.find_ipsec_bottlenecks,
    links.find_buffer_bottlenecks,
    links.find_cloud_baseline_rate_bottlenecks,
    links.find_receive_queue_bottlenecks,
    memory.find_memory_limit_bottlenecks,
    packet_costs.find_packet_cost_bottlenecks,
    timeouts.find_timeout_bottlenecks,
    timeouts.find_late_response_bottlenecks,
    timeouts.find_retry_storm_bottlenecks,
    timeouts.find_dns_query_loss_bottlenecks,
    timeouts.find_mtu_mismatch_bottlenecks,
    transfers.find_transfer_bottlenecks,
    workers.find_thread_bottlenecks,
    workers.find_worker_pool_bottlenecks,
    workers.find_listen_backlog_bottlenecks,
)


def find_bottleneck_candidates(trial: TrialMeasurements) -> list[BottleneckCandidate]:
    """Return the resources and settings that could limit a simulated load, the busiest first."""
    candidates = [candidate for find in BOTTLENECK_FINDERS for candidate in find(trial)]
    return sorted(
        candidates, key=lambda each: (-each.utilization, each.cause_code, each.owner_name)
    )
