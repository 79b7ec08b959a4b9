"""Accounting of UDP receive buffers, with the constants in `data/udp.yaml`.

A datagram is charged with the memory of its skb (truesize), not with its length. That is the
sender's allocation if it stays on one node, and otherwise a buffer of the NIC's ring. Up to Linux
6.17, a datagram is accepted while the charged memory is at most `sk_rcvbuf`
(`__udp_enqueue_schedule_skb` in net/ipv4/udp.c), so the buffer holds one more than fits. Since
6.18, the datagram must fit unless the buffer is empty.
"""

from __future__ import annotations

from functools import cache

from netsim.core.data_files import extract_values, load_data_table
from netsim.network.linux.sysctl import numbers


@cache
def truesize_bytes(datagram_bytes: int, *, by_card: bool) -> int:
    """Return the memory charged for a datagram. `via_nic` is true if it came from another node."""
    known: dict[str, int] = extract_values(load_data_table("udp.yaml"))
    if by_card and datagram_bytes + known["around_bytes"] <= known["card_most_bytes"]:
        return known["skb_bytes"] + known["card_bytes"]
    need = datagram_bytes + known["around_bytes"] + known["shared_info_bytes"]
    bucket = known["least_bytes"]
    while bucket < need:
        bucket *= 2
    return known["skb_bytes"] + bucket


def has_to_fit(version: float) -> bool:
    """Return whether a kernel accepts a datagram only if all of it fits in the buffer."""
    return numbers(version) >= (6, 18)


def takes(buffered: int, truesize: int, buffer: int, fit: int) -> bool:
    """Return whether a receive buffer accepts a datagram. `must_fit` is 1 since Linux 6.18."""
    return buffered == 0 or buffered + fit * truesize <= buffer


def holds(buffer_bytes: int, truesize: int, fit: int) -> int:
    """Return the maximum number of equally sized datagrams in a receive buffer."""
    return max(1, buffer_bytes // truesize + 1 - fit)
