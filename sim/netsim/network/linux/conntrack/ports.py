"""A client's ephemeral ports: the search for a free one, and the limit on sockets in TIME_WAIT."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, view_ints_at
from netsim.network.linux.conntrack.keys import find_flow_by_port, hash_pair
from netsim.network.linux.conntrack.layout import (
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


def _is_port_reusable(tables: ConntrackState, flow: TrackedFlow, now_ps: int) -> bool:
    """Return whether a client can reuse the source port of an earlier flow for a new connection.

    It cannot while the earlier connection is open or in TIME_WAIT at the client.
    """
    if flow.closed_by < 0:
        return True
    time_wait = flow_expiry_queue_at(tables, STATE_TIME_WAIT).timeout_ps
    return (
        flow.state == STATE_TIME_WAIT
        and flow.due_ps - now_ps <= time_wait - tables.client_time_wait_ps
    )


def find_ephemeral_port(
    tables: ConntrackState, client: int, server: int, now_ps: int, first: int, ports: int
) -> tuple[int, int]:
    """Find a source port for a client's new connection, among `ports` ports starting at `first`.

    Even ports are tried first, then odd ones (__inet_hash_connect in net/ipv4/inet_hashtables.c). A
    failed search is not repeated until a port is freed. `tables.busy_ports_in_last_port_search`
    receives the number of ports that the kernel would have tried in vain.

    Returns the port, or 0 if none is free, and the ID of the closed flow that last used the port.
    That ID is -1 if there is no such flow.
    """
    cursors = view_ints_at(tables, tables.ephemeral_port_cursors_offset)
    cursor = client & tables.port_cursor_index_mask
    full = view_ints_at(tables, tables.failed_port_search_cache_offset)
    pair = hash_pair(hash_pair(client, server), tables.port_search_cache_version)
    if full[cursor] == ~pair:  # Ports of both parities are exhausted.
        return 0, NULL_ROW_INDEX
    start = hash_pair(client, 0) % ports + cursors[cursor]
    for parity in range(1 if full[cursor] == pair else 0, 2):
        closing_ports = 0  # Ports that will become free by themselves.
        for i in range(0, ports - parity, 2):
            port = first + ((start + i) % ports & ~1) + parity
            if port >= first + ports:
                continue
            old_id = find_flow_by_port(tables, client, server, port)
            if old_id == NULL_ROW_INDEX or _is_port_reusable(
                tables, tracked_flow_at(tables, old_id), now_ps
            ):
                step = (hash_pair(cursors[cursor], client) >> 8) & (
                    MAX_EPHEMERAL_PORT_SEARCH_STEP - 1
                )
                cursors[cursor] += max(i, 2 * step) + 2
                tables.busy_ports_in_last_port_search = (parity * ports + i) // 2
                return port, old_id
            if tracked_flow_at(tables, old_id).state == STATE_TIME_WAIT:
                closing_ports += 1
        if closing_ports == 0:
            full[cursor] = pair if parity == 0 else ~pair if full[cursor] == pair else 0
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
