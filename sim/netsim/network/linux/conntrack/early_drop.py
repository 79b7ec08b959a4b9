"""Chooses the entry that a full conntrack table evicts (`early_drop` in nf_conntrack_core.c).

The victim is a namespace's oldest unassured entry, but all namespaces share the timer lists. Once a
full table has evicted its old entries, each search would pass those of all other tables again. So a
long search leaves a bookmark in the list, before which the namespace has no entry. That stays true,
because a flow moves to the end of a list whenever it gains entries.

A bookmark is a flow without entries, so it expires like the flow before it.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import (
    draw_random,
    find_flow_by_port,
    insert_into_hash_table,
    make_client_port_key,
)
from netsim.network.linux.conntrack.layout import (
    CLOSED_WITHOUT_TIME_WAIT,
    STATE_SYN_CONNTRACK_ONLY,
    STATE_SYN_RECV,
    STATE_SYN_SENT,
    STATE_UDP_ACTIVE,
    ConntrackState,
    flow_expiry_queue_at,
    namespace_at,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.namespaces import has_entry_in_namespace
from netsim.network.linux.conntrack.timers import cancel_flow_timeout
from netsim.network.linux.linked_list import insert_after

#: early_drop searches 8 buckets (NF_CT_EVICTION_RANGE). An entry is hashed once for each direction,
#: and a full table of the default size has as many entries as buckets.
EARLY_DROP_ENTRIES_SEARCHED = 16
#: In the hash table, a bookmark has this client, its namespace as the server, and its state plus 1
#: as the port. No other flow has this client.
BOOKMARK_CLIENT = -2
#: A shorter search is not worth a new bookmark.
MIN_FLOWS_BEFORE_BOOKMARK = 16


def find_early_drop_victim(tables: ConntrackState, namespace_id: int) -> int:
    """Choose a flow to evict from a namespace's full conntrack table, and return its ID.

    Only unassured entries, which have seen no reply, can be evicted, and older ones are preferred.
    The kernel searches just 8 hash buckets, so the search fails with probability (1 - unassured
    fraction) ** 16. It then returns -1.
    """
    namespace = namespace_at(tables, namespace_id)
    if namespace.unassured_entry_count <= 0:
        return NULL_ROW_INDEX
    others = namespace.count - namespace.unassured_entry_count
    none = 1.0
    for _ in range(EARLY_DROP_ENTRIES_SEARCHED):
        none *= others / namespace.count
    if draw_random(tables, namespace.count) < none * (1 << 62):
        return NULL_ROW_INDEX
    for state in (STATE_SYN_CONNTRACK_ONLY, STATE_UDP_ACTIVE, STATE_SYN_RECV, STATE_SYN_SENT):
        flow_id = _find_oldest_flow(tables, namespace_id, state)
        if flow_id != NULL_ROW_INDEX:
            return flow_id
    return NULL_ROW_INDEX


def _find_oldest_flow(tables: ConntrackState, namespace_id: int, state: int) -> int:
    """Return the ID of the first flow in a state that has an entry in a namespace, or -1."""
    flow_id = flow_expiry_queue_at(tables, state).flows.head
    if flow_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    bookmark_id = find_flow_by_port(tables, BOOKMARK_CLIENT, namespace_id, state + 1)
    if bookmark_id != NULL_ROW_INDEX:
        flow_id = tracked_flow_at(tables, bookmark_id).next
    passed_id = NULL_ROW_INDEX
    passed_count = 0
    while flow_id != NULL_ROW_INDEX:
        flow = tracked_flow_at(tables, flow_id)
        if has_entry_in_namespace(tables, flow, namespace_id):
            break
        passed_id = flow_id
        passed_count += 1
        flow_id = flow.next
    if bookmark_id != NULL_ROW_INDEX:
        if passed_count > 0:
            cancel_flow_timeout(tables, bookmark_id)
            _insert_bookmark(tables, bookmark_id, passed_id)
    elif passed_count >= MIN_FLOWS_BEFORE_BOOKMARK:
        _insert_bookmark(tables, _create_bookmark(tables, namespace_id, state), passed_id)
    return flow_id


def _create_bookmark(tables: ConntrackState, namespace_id: int, state: int) -> int:
    """Create a namespace's bookmark for the timer list of a state, and return its ID."""
    bookmark_id = allocate_record(tables)
    init_row(
        tracked_flow_at(tables, bookmark_id),
        state=state,
        closed_by=CLOSED_WITHOUT_TIME_WAIT,  # Nothing else holds the record.
        client=BOOKMARK_CLIENT,
        server=namespace_id,
        port=state + 1,
        balancer_id=NULL_ROW_INDEX,
        dest_id=NULL_ROW_INDEX,
        template_id=NULL_ROW_INDEX,
        namespaces=tables.empty_namespace_list_offset,
    )
    key = make_client_port_key(BOOKMARK_CLIENT, namespace_id, state + 1)
    insert_into_hash_table(tables, key, bookmark_id)
    return bookmark_id


def _insert_bookmark(tables: ConntrackState, bookmark_id: int, flow_id: int) -> None:
    """Put a bookmark right after a flow, with the same due time, so that the list stays sorted."""
    bookmark = tracked_flow_at(tables, bookmark_id)
    bookmark.due_ps = tracked_flow_at(tables, flow_id).due_ps
    insert_after(tables, flow_expiry_queue_at(tables, bookmark.state).flows, flow_id, bookmark_id)
