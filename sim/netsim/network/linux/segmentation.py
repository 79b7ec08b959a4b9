"""How TCP splits an application's writes into skbs.

TCP fills an skb with full segments (`tcp_xmit_size_goal` in net/ipv4/tcp.c) and sends it as soon as
it is full (`tcp_push_one`). The end of a write is pushed as it is (`tcp_push`). Its full segments
go into one skb and the remainder into another, because `tcp_mss_split_point` splits it there while
an earlier small packet is unacknowledged. Nagle's algorithm would delay the remainder until that
ACK arrives, but between nearby hosts it nearly always has.
"""

from __future__ import annotations

from netsim.core.jit.compiled import entry_point


@entry_point
def compute_skb_bytes(offset_bytes: int, write_bytes: int, max_bytes: int, mss: int) -> int:
    """Return the size in bytes of the TCP send buffer (skb) that starts at a stream offset.

    If an skb holds only one segment, as on loopback, the end of a write waits for the next write to
    fill it (tcp_nagle_check in net/ipv4/tcp_output.c).

    Args:
        offset_bytes: The position in the stream.
        write_bytes: The size of each write, or 0 if more than one skb is always waiting.
        max_bytes: The maximum size of an skb, a multiple of `mss`.
        mss: The maximum segment size.
    """
    if write_bytes <= 0 or mss >= max_bytes:
        return max_bytes
    remaining_bytes = write_bytes - offset_bytes % write_bytes
    if remaining_bytes >= max_bytes:
        return max_bytes
    return remaining_bytes // mss * mss if remaining_bytes > mss else remaining_bytes


@entry_point
def is_rest_of_write_split_in_two_skbs(
    offset_bytes: int, write_bytes: int, max_bytes: int, mss: int
) -> bool:
    """Return whether TCP splits the rest of a write, from `offset_bytes` on, into two buffers.

    This happens if the rest is smaller than a full buffer (`max_bytes`) and consists of full
    segments plus a partial one. The partial segment is sent in its own buffer.
    """
    remaining_bytes = write_bytes - offset_bytes % write_bytes if write_bytes > 0 else max_bytes
    return mss < remaining_bytes < max_bytes and remaining_bytes % mss > 0
