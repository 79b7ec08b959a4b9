"""Generic receive offload (GRO): how many packets of a flow are merged into one skb.

Packets of a flow are merged within one NAPI poll (`napi_gro_receive` in net/core/gro.c). What
limits merging is not the number of flows, but whether their packets are interleaved, as they are by
multi-queue NICs and by switch ports with several senders. The constant is in `data/gro.yaml`.
"""

from __future__ import annotations

from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table

#: Hash slots for counting the flows that are interleaved at a transmitter.
FLOW_COUNTING_BUCKETS = 64


@cache
def load_napi_poll_budget() -> int:
    """Return the most packets that the kernel takes from a NIC in one receive (NAPI) poll."""
    return int(extract_data_table_values(load_data_table("gro.yaml"))["poll_packets"])


def hash_to_concurrent_flow_bucket(flow_hash: int) -> int:
    """Map a flow to a hash bucket that is used to count the flows sharing a transmitter.

    The bucket comes from hash bits that RSS and RPS do not use, so it is independent of the
    receiving CPU.
    """
    return (flow_hash >> 24) % FLOW_COUNTING_BUCKETS


def count_merged_packets(poll_budget: int, gap_ps: int, window_ps: int, flows: int) -> int:
    """Return how many packets of a flow generic receive offload (GRO) merges into one buffer.

    Args:
        poll_budget: The maximum number of packets in a poll.
        gap_ps: The time between two packets of the flow.
        window_ps: The time between two polls.
        flows: The number of interleaved flows that share the poll.
    """
    return max(1, min(1 + window_ps // gap_ps, poll_budget // flows))
