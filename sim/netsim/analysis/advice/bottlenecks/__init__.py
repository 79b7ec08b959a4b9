"""Finds the resources that could limit the load, with a relief and possible changes for each.

`base` defines a candidate. Each other module covers one kind of resource. To add a kind, write a
finder, list it in `FINDERS` and add its cause code to `root_cause.CAUSAL_ORDER`.
"""

from __future__ import annotations

from netsim.analysis.advice.bottlenecks import connections, cpu, links, memory, timeouts, workers
from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate, TrialMeasurements

FINDERS = (
    connections.find_workload_pools,
    connections.find_service_pools,
    connections.find_port_and_conntrack_limits,
    cpu.find_node_cpus,
    cpu.find_cpu_limits,
    links.find_node_links,
    links.find_fabric_links,
    links.find_burst_baselines,
    links.find_receive_queues,
    memory.find_memory_limits,
    timeouts.find_short_timeouts,
    timeouts.find_lost_dns_queries,
    timeouts.find_oversized_packets,
    workers.find_worker_pools,
    workers.find_listen_backlogs,
)


def find_candidates(trial: TrialMeasurements) -> list[BottleneckCandidate]:
    """Return all bottleneck candidates of a trial, by decreasing utilization."""
    candidates = [candidate for find in FINDERS for candidate in find(trial)]
    return sorted(candidates, key=lambda each: (-each.utilization, each.code, each.where))
