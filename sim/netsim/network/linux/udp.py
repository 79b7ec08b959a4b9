"""Accounting of UDP receive buffers, with the constants in `data/udp.yaml`.

A datagram is charged with the memory of its skb (truesize), not with its length. That is the
sender's allocation if it stays on one node, and otherwise a buffer of the NIC's ring. Up to Linux
6.17, a datagram is accepted while the charged memory is at most `sk_rcvbuf`
(`__udp_enqueue_schedule_skb` in net/ipv4/udp.c), so the buffer holds one more than fits. Since
6.18, the datagram must fit unless the buffer is empty.
"""

from __future__ import annotations

from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.network.linux.sysctl import parse_kernel_version


@cache
def compute_truesize_bytes(datagram_bytes: int, *, via_nic: bool) -> int:
    """Return how much of a UDP socket's receive buffer a datagram uses, including overhead.

    The kernel calls this truesize. `via_nic` is true if the datagram came from another node.
    """
    constants: dict[str, int] = extract_data_table_values(load_data_table("udp.yaml"))
    if via_nic and datagram_bytes + constants["overhead_bytes"] <= constants["nic_max_frame_bytes"]:
        return constants["skb_bytes"] + constants["nic_buffer_bytes"]
    need = datagram_bytes + constants["overhead_bytes"] + constants["shared_info_bytes"]
    bucket = constants["min_allocation_bytes"]
    while bucket < need:
        bucket *= 2
    return constants["skb_bytes"] + bucket


def requires_whole_datagram_to_fit(version: float) -> bool:
    """Return whether a kernel accepts a datagram only if all of it fits in the buffer."""
    return parse_kernel_version(version) >= (6, 18)


def can_receive_buffer_accept_datagram(
    buffered_bytes: int, truesize: int, buffer_bytes: int, must_fit: int
) -> bool:
    """Return whether a UDP socket's receive buffer accepts another datagram.

    `truesize` is the memory charged for the datagram. `must_fit` is 1 for kernels that require room
    for all of it (Linux 6.18 and later), and 0 for those that only require that the buffer is not
    yet overfull.
    """
    return buffered_bytes == 0 or buffered_bytes + must_fit * truesize <= buffer_bytes
