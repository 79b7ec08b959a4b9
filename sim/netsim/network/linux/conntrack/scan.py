"""Early removal of entries by conntrack's garbage collector and by IPVS's drop_entry."""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, view_ints_at
from netsim.core.time_units import NEVER_PS, PS_PER_S
from netsim.network.linux.conntrack.keys import draw_random
from netsim.network.linux.conntrack.layout import (
    MAX_NAMESPACES_PER_FLOW,
    STATE_CLOSE,
    STATE_ESTABLISHED,
    STATE_SYN_RECV,
    STATE_TIME_WAIT,
    STATE_UDP_ACTIVE,
    STATE_UDP_IPVS_ONLY,
    UNASSURED_STATES,
    ConntrackState,
    TrackedFlow,
    balancer_at,
    conntrack_node_at,
    flow_expiry_queue_at,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.namespaces import (
    get_flow_namespace,
    is_almost_full,
    remove_conntrack_entry,
)
from netsim.network.linux.conntrack.timers import (
    drop_established_entry,
    evict_flow,
    free_nat_tuple,
    remove_all_flow_entries,
)

#: IPVS scans 1/32 of its buckets each second, drawn with replacement (ip_vs_random_dropentry), so
#: it sees an entry with probability 1 - exp(-1/32). Scaled to 62 bits.
RANDOM_DROP_SCAN_PROBABILITY = int(0.030766766 * (1 << 62))
#: An open connection can be dropped after this idle time, if it has few packets (todrop_entry).
RANDOM_DROP_MIN_IDLE_PS = 60 * PS_PER_S
RANDOM_DROP_MAX_PACKETS = 8


def run_gc_scan(tables: ConntrackState) -> None:
    """Run conntrack's garbage collector on every node whose scheduled scan time has come."""
    due_ps, tables.next_gc_scan_ps = tables.next_gc_scan_ps, NEVER_PS
    node_id = tables.last_added_node_id
    while node_id:
        node = conntrack_node_at(tables, node_id)
        if node.next_gc_scan_ps <= due_ps:
            for state in (*UNASSURED_STATES, STATE_TIME_WAIT, STATE_CLOSE):
                _evict_entries_in_state(tables, node_id, state)
            node.next_gc_scan_ps = NEVER_PS
        tables.next_gc_scan_ps = min(tables.next_gc_scan_ps, node.next_gc_scan_ps)
        node_id = node.previously_added_node_id


def _evict_entries_in_state(tables: ConntrackState, node_id: int, state: int) -> None:
    """Evict conntrack entries in a given state, such as TIME_WAIT, from a node (gc_worker).

    Entries are evicted only from tables that are at least 95% full.
    """
    flow_id = flow_expiry_queue_at(tables, state).flows.head
    while flow_id != NULL_ROW_INDEX:
        flow = tracked_flow_at(tables, flow_id)
        after_id = flow.next
        for i in range(MAX_NAMESPACES_PER_FLOW):
            if flow.namespaces_with_entry_bitmask >> i & 1:
                namespace = get_flow_namespace(tables, flow, i)
                if namespace.node_id == node_id and is_almost_full(namespace):
                    if state != STATE_TIME_WAIT and state != STATE_CLOSE:
                        evict_flow(tables, flow_id)
                        break
                    remove_conntrack_entry(tables, flow, i, 0)
                    if namespace.has_ipvs or flow.dest_id == NULL_ROW_INDEX:
                        free_nat_tuple(tables, flow_id)
        if (
            state in (STATE_TIME_WAIT, STATE_CLOSE)
            and flow.namespaces_with_entry_bitmask == 0
            and flow.dest_id == NULL_ROW_INDEX
        ):
            remove_all_flow_entries(tables, flow_id)
        flow_id = after_id


def drop_random_ipvs_entries(tables: ConntrackState) -> None:
    """Drop randomly chosen IPVS entries, as the `drop_entry` overload defense does once per second.

    The kernel's function is ip_vs_random_dropentry in ip_vs_conn.c.
    """
    now_ps = tables.next_ipvs_drop_entry_scan_ps
    tables.next_ipvs_drop_entry_scan_ps += PS_PER_S
    for state in (STATE_SYN_RECV, STATE_ESTABLISHED, STATE_UDP_IPVS_ONLY):
        timeout_ps = flow_expiry_queue_at(tables, state).timeout_ps + (
            flow_expiry_queue_at(tables, STATE_UDP_ACTIVE).timeout_ps
            if state == STATE_UDP_IPVS_ONLY
            else 0
        )
        flow_id = flow_expiry_queue_at(tables, state).flows.head
        while flow_id != NULL_ROW_INDEX and (
            state == STATE_SYN_RECV
            or tracked_flow_at(tables, flow_id).due_ps - timeout_ps + RANDOM_DROP_MIN_IDLE_PS
            <= now_ps
        ):
            flow = tracked_flow_at(tables, flow_id)
            after_id = flow.next
            if _is_sampled_by_drop_entry_scan(tables, flow) and (
                state == STATE_SYN_RECV or _should_drop_idle_entry(tables, flow.client_packet_count)
            ):
                if state == STATE_ESTABLISHED:
                    drop_established_entry(tables, flow_id)
                else:
                    remove_all_flow_entries(tables, flow_id)
            flow_id = after_id


def _is_sampled_by_drop_entry_scan(tables: ConntrackState, flow: TrackedFlow) -> bool:
    """Decide at random whether the IPVS `drop_entry` overload defense examines a flow now."""
    if flow.balancer_id == NULL_ROW_INDEX:  # It is a bookmark of `early_drop`.
        return False
    balancer = balancer_at(tables, flow.balancer_id)
    return (
        balancer.drop_entry != 0
        and draw_random(tables, balancer.random_key) < RANDOM_DROP_SCAN_PROBABILITY
    )


def _should_drop_idle_entry(tables: ConntrackState, packets: int) -> bool:
    """Decide whether the IPVS `drop_entry` defense drops an idle entry (todrop_entry).

    Of the entries that have seen n packets, every n-th is dropped. Entries with more than 8 packets
    are always kept.
    """
    if packets < 1 or packets > RANDOM_DROP_MAX_PACKETS:
        return False
    rates = view_ints_at(tables, tables.drop_entry_counters_offset)
    rates[packets] -= 1
    if rates[packets] > 0:
        return False
    rates[packets] = packets
    return True
