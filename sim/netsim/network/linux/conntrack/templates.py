"""Persistence templates, which keep a client network on one destination (ip_vs_sched_persist).

A template lives for the service's persistence timeout after its last new connection. While
connections still use it, it is extended by one minute at a time (ip_vs_conn_expire). After such an
extension, a new connection also extends it by only one minute.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, WideLinkedQueue, init_row
from netsim.network.linux.conntrack.free_rows import free_record
from netsim.network.linux.conntrack.keys import (
    find_persistence_template,
    insert_into_hash_table,
    make_persistence_template_key,
    remove_from_hash_table,
)
from netsim.network.linux.conntrack.layout import (
    STATE_PERSISTENCE_TEMPLATE,
    STATE_STALE_TEMPLATE,
    ConntrackState,
    balancer_at,
    get_record_with_due_time,
    persistence_template_at,
    tracked_flow_at,
)
from netsim.network.linux.ipvs.layout import DEST_FLAG_AVAILABLE, dest_at
from netsim.network.linux.linked_list import insert_after, remove_from_list

TEMPLATE_LIFETIME_EXTENSION_PS = 60_000_000_000_000


def insert_by_due_time(
    tables: ConntrackState, queue: WideLinkedQueue, row_id: int, due_ps: int
) -> None:
    """Insert a record into a list that is sorted by due time."""
    get_record_with_due_time(tables, row_id).due_ps = due_ps
    before_id = queue.tail
    while (
        before_id != NULL_ROW_INDEX and get_record_with_due_time(tables, before_id).due_ps > due_ps
    ):
        before_id = get_record_with_due_time(tables, before_id).prev
    insert_after(tables, queue, before_id, row_id)


def expire_persistence_templates(tables: ConntrackState, balancer_id: int, now_ps: int) -> None:
    """Remove an IPVS balancer's expired persistence templates (sticky session records).

    A template that connections still use is extended instead.
    """
    templates = balancer_at(tables, balancer_id).templates
    while (
        templates.head != NULL_ROW_INDEX
        and persistence_template_at(tables, templates.head).due_ps <= now_ps
    ):
        template_id = templates.head
        template = persistence_template_at(tables, template_id)
        remove_from_list(tables, templates, template_id)
        held_until = now_ps + 1 if template.connection_count else template.idle_since_ps
        due_ps = template.due_ps
        while due_ps <= now_ps and due_ps < held_until:
            due_ps += TEMPLATE_LIFETIME_EXTENSION_PS
            template.timeout_ps = TEMPLATE_LIFETIME_EXTENSION_PS
        if due_ps <= now_ps:
            _drop_template(tables, template_id)
        else:
            insert_by_due_time(tables, templates, template_id, due_ps)


def drop_all_persistence_templates(tables: ConntrackState, templates: WideLinkedQueue) -> None:
    """Remove all IPVS persistence templates (remembered client-to-backend mappings) in a list."""
    while templates.head != NULL_ROW_INDEX:
        template_id = templates.head
        remove_from_list(tables, templates, template_id)
        _drop_template(tables, template_id)


def _drop_template(tables: ConntrackState, template_id: int) -> None:
    _mark_template_stale(tables, template_id)
    dest_at(tables, persistence_template_at(tables, template_id).dest_id).persistconns -= 1
    free_record(tables, template_id)


def _mark_template_stale(tables: ConntrackState, template_id: int) -> None:
    """Remove an IPVS sticky session record from the hash table, so that lookups miss it."""
    template = persistence_template_at(tables, template_id)
    if template.state == STATE_PERSISTENCE_TEMPLATE:
        remove_from_hash_table(
            tables,
            make_persistence_template_key(template.balancer_id, template.client),
            template_id,
        )
        template.state = STATE_STALE_TEMPLATE


def find_valid_persistence_template(tables: ConntrackState, balancer_id: int, source: int) -> int:
    """Return the ID of the record in which IPVS remembers a client's backend.

    Returns -1 if there is none, or if the backend was removed. With
    expire_quiescent_template, a backend with weight 0 counts as removed (ip_vs_check_template).
    """
    balancer = balancer_at(tables, balancer_id)
    template_id = find_persistence_template(
        tables, balancer_id, source & balancer.persistence_netmask
    )
    if template_id != NULL_ROW_INDEX:
        dest = dest_at(tables, persistence_template_at(tables, template_id).dest_id)
        if not dest.flags & DEST_FLAG_AVAILABLE or (
            balancer.expire_quiescent_template and dest.weight == 0
        ):
            _mark_template_stale(tables, template_id)
            return NULL_ROW_INDEX
    return template_id


def init_persistence_template(
    tables: ConntrackState,
    template_id: int,
    balancer_id: int,
    source: int,
    dest_id: int,
    now_ps: int,
) -> None:
    """Initialize a persistence template, which keeps a client's network on one IPVS backend."""
    balancer = balancer_at(tables, balancer_id)
    template = persistence_template_at(tables, template_id)
    init_row(
        template,
        state=STATE_PERSISTENCE_TEMPLATE,
        client=source & balancer.persistence_netmask,
        balancer_id=balancer_id,
        dest_id=dest_id,
        idle_since_ps=now_ps,
        timeout_ps=balancer.timeout_ps,
    )
    dest_at(tables, dest_id).persistconns += 1
    insert_into_hash_table(
        tables, make_persistence_template_key(balancer_id, template.client), template_id
    )
    insert_by_due_time(tables, balancer.templates, template_id, now_ps + balancer.timeout_ps)


def bind_flow_to_persistence_template(
    tables: ConntrackState, template_id: int, flow_id: int, now_ps: int
) -> None:
    """Link a connection to its IPVS persistence template (sticky session record).

    The template's timeout starts again.
    """
    template = persistence_template_at(tables, template_id)
    templates = balancer_at(tables, template.balancer_id).templates
    template.connection_count += 1
    tracked_flow_at(tables, flow_id).template_id = template_id
    remove_from_list(tables, templates, template_id)
    insert_by_due_time(tables, templates, template_id, now_ps + template.timeout_ps)
