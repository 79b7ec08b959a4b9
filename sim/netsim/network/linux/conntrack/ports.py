"""A client's ephemeral ports: the search for a free one, and the limit on sockets in TIME_WAIT."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, view_ints_at
from netsim.core.time_units import NEVER_PS
from netsim.network.linux.conntrack.keys import find_flow_by_port, hash_pair
from netsim.network.linux.conntrack.layout import (
    CLOSED_BY_CLIENT_WITH_REUSE,
    PORT_BLOCK_CACHE_SIZE,
    STATE_TIME_WAIT,
    TIME_WAIT_TIME_BUCKET_COUNT,
    ConntrackState,
    TrackedFlow,
    flow_expiry_queue_at,
    time_wait_counter_at,
    tracked_flow_at,
)

#: The next search starts a random 1 to 8 ports of the same parity further on (ca7af0402550, which
#: all maintained kernels have). This scatters the free ports, and so lengthens later searches.
MAX_EPHEMERAL_PORT_SEARCH_STEP = 8
#: A block consists of the even or the odd ports among this many consecutive ones.
PORT_BLOCK_SPAN = 128
#: Most searches end within this many port numbers, and need not look at whole blocks.
SHORT_SEARCH_SPAN = 16
#: The cache is set-associative, so that busy clients do not evict each other's blocks in turn.
CACHE_WAYS = 4
CACHE_SET_COUNT = PORT_BLOCK_CACHE_SIZE // CACHE_WAYS


def _compute_port_free_at_ps(tables: ConntrackState, flow_id: int) -> int:
    """Return when a client can reuse the source port of an earlier flow, or of none (-1).

    It cannot while the earlier connection is open or in TIME_WAIT at the client.
    """
    if flow_id == NULL_ROW_INDEX:
        return -NEVER_PS
    flow = tracked_flow_at(tables, flow_id)
    if flow.closed_by < 0:
        return -NEVER_PS
    if flow.state != STATE_TIME_WAIT:
        return NEVER_PS
    closed_ps = flow.due_ps - flow_expiry_queue_at(tables, STATE_TIME_WAIT).timeout_ps
    if flow.closed_by == CLOSED_BY_CLIENT_WITH_REUSE:
        return closed_ps + tables.time_wait_reuse_delay_ps
    return closed_ps + tables.client_time_wait_ps


def _locate_port_block(tables: ConntrackState, pair: int, port: int) -> int:
    """Return the position of a block's two cache cells: `pair`, and when a port becomes free.

    If the block is not cached, these are the cells that it should replace.
    """
    cache = view_ints_at(tables, tables.port_block_cache_offset)
    number = port // PORT_BLOCK_SPAN * 2 + (port & 1)
    first = 2 * CACHE_WAYS * (((pair >> 1) + number) & (CACHE_SET_COUNT - 1))
    victim = first
    for cell in range(first, first + 2 * CACHE_WAYS, 2):
        if cache[cell] == pair:
            return cell
        if cache[victim] != 0 and (cache[cell] == 0 or cache[cell + 1] < cache[victim + 1]):
            victim = cell
    return victim


def forget_port_block(tables: ConntrackState, flow: TrackedFlow) -> None:
    """Drop what is cached about the block of a flow's port, which may now be free earlier."""
    if tables.has_cached_port_blocks:
        cache = view_ints_at(tables, tables.port_block_cache_offset)
        pair = hash_pair(flow.client, flow.server)
        block = _locate_port_block(tables, pair, flow.port)
        if cache[block] == pair:
            cache[block] = 0


def _compute_block_free_at_ps(
    tables: ConntrackState, client: int, server: int, port: int, first: int, end: int
) -> int:
    """Return when the first port of `port`'s block becomes free, within the client's range."""
    free_at_ps = NEVER_PS
    low = port // PORT_BLOCK_SPAN * PORT_BLOCK_SPAN + (port & 1)
    for other in range(low, min(low + PORT_BLOCK_SPAN, end), 2):
        if other >= first:
            flow_id = find_flow_by_port(tables, client, server, other)
            free_at_ps = min(free_at_ps, _compute_port_free_at_ps(tables, flow_id))
    return free_at_ps


def find_ephemeral_port(
    tables: ConntrackState, client: int, server: int, now_ps: int, first: int, ports: int
) -> tuple[int, int]:
    """Find a source port for a client's new connection, among `ports` ports starting at `first`.

    Even ports are tried first, then odd ones (__inet_hash_connect in net/ipv4/inet_hashtables.c).
    `tables.busy_ports_in_last_port_search` receives the number of ports that the kernel would have
    tried in vain. The simulator finds the same port without that work: it caches until when each
    block of ports is full, and skips such blocks.

    Returns the port, or 0 if none is free, and the ID of the closed flow that last used the port.
    That ID is -1 if there is no such flow.
    """
    cursors = view_ints_at(tables, tables.ephemeral_port_cursors_offset)
    cache = view_ints_at(tables, tables.port_block_cache_offset)
    cursor = client & tables.port_cursor_index_mask
    pair = hash_pair(client, server)
    start = (hash_pair(client, 0) % ports + cursors[cursor]) % ports
    end = first + ports
    for parity in range(2):
        i, open_block = 0, NULL_ROW_INDEX
        while i < ports - parity:
            offset = start + i if start + i < ports else start + i - ports
            port = first + (offset & ~1) + parity
            if i >= SHORT_SEARCH_SPAN and port < end and port // PORT_BLOCK_SPAN != open_block:
                block = _locate_port_block(tables, pair, port)
                if cache[block] != pair or cache[block + 1] <= now_ps:
                    cache[block], tables.has_cached_port_blocks = pair, 1
                    cache[block + 1] = _compute_block_free_at_ps(
                        tables, client, server, port, first, end
                    )
                if cache[block + 1] > now_ps:
                    i += (min(PORT_BLOCK_SPAN - port % PORT_BLOCK_SPAN, ports - offset) + 1) & ~1
                    continue
                open_block = port // PORT_BLOCK_SPAN
            old_id = find_flow_by_port(tables, client, server, port)
            if port < end and _compute_port_free_at_ps(tables, old_id) <= now_ps:
                step = (hash_pair(cursors[cursor], client) >> 8) & (
                    MAX_EPHEMERAL_PORT_SEARCH_STEP - 1
                )
                cursors[cursor] += max(i, 2 * step) + 2
                tables.busy_ports_in_last_port_search = (parity * ports + i) // 2
                return port, old_id
            i += 2
    return 0, NULL_ROW_INDEX


def try_enter_time_wait(tables: ConntrackState, counter_id: int, now_ps: int) -> bool:
    """Put a client's closed socket in TIME_WAIT, unless tcp_max_tw_buckets is reached.

    `counter_id` is the ID of the record that counts this client's sockets in TIME_WAIT.

    Returns:
        False if the socket skips TIME_WAIT, so that its port is free at once (tcp_time_wait in
        net/ipv4/tcp_minisocks.c).
    """
    counter = time_wait_counter_at(tables, counter_id)
    slots = view_ints_at(tables, counter.slots_offset)
    slot_ps = tables.client_time_wait_ps // TIME_WAIT_TIME_BUCKET_COUNT
    while counter.count > 0 and counter.slot_end_ps <= now_ps:
        counter.slot_index = (counter.slot_index + 1) % TIME_WAIT_TIME_BUCKET_COUNT
        counter.slot_end_ps += slot_ps
        counter.count -= slots[counter.slot_index]
        slots[counter.slot_index] = 0
    if counter.count == 0:
        counter.slot_end_ps = now_ps + slot_ps
    if counter.count >= counter.max_count:
        return False
    counter.count += 1
    slots[counter.slot_index] += 1
    return True
