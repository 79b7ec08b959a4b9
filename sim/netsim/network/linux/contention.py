"""The extra CPU time of receive stages under contention for conntrack's hash table.

Sources: XDP bench01 for the contention between cores (550 ns per packet with conntrack and 301 ns
without on one core; 687 ns and 308 ns on each of six), and net/netfilter/nf_conntrack_core.c for
the buckets, which all namespaces of a node share. Only receive work is affected.
"""

from __future__ import annotations


def compute_cpu_time_with_contention_ps(
    cost_ps: int,
    per_core_slowdown_per_mille: int,
    other_cores: int,
    chain_ps: int,
    entries: int,
    buckets: int,
) -> int:
    """Return the CPU time of a packet processing step, including contention for conntrack.

    Args:
        cost_ps: The CPU time without contention.
        per_core_slowdown_per_mille: The increase for each other core in receive work, in parts per
            thousand.
        other_cores: The number of other cores of the node that are in receive work.
        chain_ps: The increase for an average of one conntrack entry per bucket.
        entries: The number of conntrack entries on the node.
        buckets: The number of buckets in the conntrack hash table.
    """
    # Most stages do no lookup, and division is slow.
    in_chain_ps = chain_ps * entries // buckets if chain_ps else 0
    return cost_ps + cost_ps * per_core_slowdown_per_mille * other_cores // 1000 + in_chain_ps
