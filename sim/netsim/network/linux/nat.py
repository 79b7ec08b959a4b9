"""Source port selection for NAT (nf_nat_l4proto_unique_tuple in net/netfilter/nf_nat_core.c)."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.keys import draw_random, find_flow_by_nat_tuple
from netsim.network.linux.conntrack.layout import (
    STATE_CLOSE,
    STATE_TIME_WAIT,
    ConntrackState,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.timers import remove_all_flow_entries

#: The number of ports tried in the first round, and the round size at which the search ends.
MAX_PORT_SEARCH_ATTEMPTS, MIN_PORT_SEARCH_ATTEMPTS = 128, 16
#: Newer kernels evict closing connections in a round's last attempts (NF_NAT_HARDER_THRESH).
PORT_SEARCH_ATTEMPTS_WITH_EVICTION = 32
HIGHEST_PORT_NUMBER = 65_535
#: The bit of a random number that serves as a coin flip. Bit 0 of `draw_random` is always set.
COIN_FLIP_BIT_MASK = 1 << 1
#: The low bits of a random number, including those two, are not used to pick a port.
PORT_CHOICE_RANDOM_SHIFT_BITS = 8


def try_evict_closing_flow(tables: ConntrackState, flow_id: int, port: int) -> bool:
    """Try to free a NAT source port by evicting the connection in TIME_WAIT or CLOSE that holds it.

    The kernel evicts the connection if the new sequence number is ahead of the old one. Initial
    sequence numbers of different sources are unrelated (net/core/secure_seq.c), so this happens
    half of the time.

    Returns:
        True if the connection was evicted and the port is now free.
    """
    random_bits = draw_random(tables, port)
    state = tracked_flow_at(tables, flow_id).state
    if (state != STATE_TIME_WAIT and state != STATE_CLOSE) or random_bits & COIN_FLIP_BIT_MASK:
        return False
    remove_all_flow_entries(tables, flow_id)
    return True


def get_nat_port_range(port: int) -> tuple[int, int]:
    """Return the lowest and highest port to which a source port can be translated."""
    if port < 512:
        return 1, 511
    return (600, 1023) if port < 1024 else (1024, HIGHEST_PORT_NUMBER)


def choose_nat_port(
    tables: ConntrackState, nat_port_pool_id: int, port: int, can_evict: int, port_count: int = 0
) -> int:
    """Choose a free source port for a connection that is translated by source NAT.

    The original port is kept if it is free. Otherwise, up to 128 ports are tried from a random
    start, then half as many from another start, until a round of fewer than 16 fails.

    Args:
        tables: The conntrack state.
        nat_port_pool_id: Identifies the group of NAT connections within which the port must be
            unique.
        port: The original source port.
        can_evict: Nonzero if closing connections can be evicted, as they can since Linux 6.5.
        port_count: The size to which the NAT rule limits the range, or 0.

    Returns:
        The port, or 0 if the search failed and the packet is dropped.
    """
    low, high = get_nat_port_range(port)
    size = min(high - low + 1, port_count or HIGHEST_PORT_NUMBER)
    is_free = find_flow_by_nat_tuple(tables, nat_port_pool_id, port) == NULL_ROW_INDEX
    if is_free and port < low + size:
        return port
    attempts = min(size, MAX_PORT_SEARCH_ATTEMPTS)
    while True:
        start = draw_random(tables, port) >> PORT_CHOICE_RANDOM_SHIFT_BITS
        for i in range(attempts):
            candidate = low + (start + i) % size
            flow_id = find_flow_by_nat_tuple(tables, nat_port_pool_id, candidate)
            if flow_id == NULL_ROW_INDEX or (
                can_evict
                and attempts - i <= PORT_SEARCH_ATTEMPTS_WITH_EVICTION
                and try_evict_closing_flow(tables, flow_id, candidate)
            ):
                return candidate
        if attempts >= size or attempts < MIN_PORT_SEARCH_ATTEMPTS:
            return 0
        attempts //= 2
