"""Generic receive offload (GRO): how many packets of a flow are merged into one skb.

Packets of a flow are merged within one NAPI poll (`napi_gro_receive` in net/core/gro.c). What
limits merging is not the number of flows, but whether their packets are interleaved, as they are by
multi-queue NICs and by switch ports with several senders. The constant is in `data/gro.yaml`.
"""

from __future__ import annotations

from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table

#: Hash slots for counting the flows that are interleaved at a transmitter.
CONCURRENT_FLOW_HASH_BUCKETS = 64


@cache
def load_napi_poll_budget() -> int:
    """Return the most packets that the kernel takes from a NIC in one receive (NAPI) poll."""
    return int(extract_data_table_values(load_data_table("gro.yaml"))["poll_packets"])


def hash_to_concurrent_flow_bucket(flow_hash: int) -> int:
    """Map a flow's hash to a bucket, for counting how many flows share a link or receive queue.

    That count limits how many packets generic receive offload (GRO) can merge. The bucket uses
    other bits of the hash than the choice of the receiving CPU, so the two are independent.
    """
    return (flow_hash >> 24) % CONCURRENT_FLOW_HASH_BUCKETS


def count_merged_packets(poll_budget: int, gap_ps: int, window_ps: int, flows: int) -> int:
    """Return how many packets of a flow generic receive offload (GRO) merges into one buffer.

    Args:
        poll_budget: The maximum number of packets in a poll.
        gap_ps: The time between two packets of the flow.
        window_ps: The time between two polls.
        flows: The number of interleaved flows that share the poll.
    """
    return max(1, min(1 + window_ps // gap_ps, poll_budget // flows))
