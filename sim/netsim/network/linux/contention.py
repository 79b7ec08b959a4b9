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
    """Return the CPU time of a packet processing step, including the effects of load.

    The step gets slower if other cores process packets too, or if the conntrack hash table is
    crowded.

    Args:
        cost_ps: The CPU time on an otherwise idle node.
        per_core_slowdown_per_mille: The increase for each of `other_cores`, in parts per thousand.
        other_cores: The number of the node's other cores that are processing received packets.
        chain_ps: The extra lookup time for each entry in an average conntrack hash bucket.
        entries: The number of conntrack entries on the node.
        buckets: The number of buckets in the conntrack hash table.
    """
    # Most stages do no lookup, and division is slow.
    in_chain_ps = chain_ps * entries // buckets if chain_ps else 0
    return cost_ps + cost_ps * per_core_slowdown_per_mille * other_cores // 1000 + in_chain_ps
