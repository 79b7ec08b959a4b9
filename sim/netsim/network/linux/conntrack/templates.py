"""Persistence templates, which keep a client network on one destination (ip_vs_sched_persist).

A template lives for the service's persistence timeout after its last new connection. While
connections still use it, it is extended by one minute at a time (ip_vs_conn_expire). After such an
extension, a new connection also extends it by only one minute.
"""

from __future__ import annotations

from netsim.network.linux.conntrack.free_rows import give_back
from netsim.network.linux.conntrack.keys import client_key, put, remove, template_of_client
from netsim.network.linux.conntrack.layout import (
    STALE,
    TEMPLATE,
    balancer_at,
    flow_at,
    template_at,
    timed_at,
)
from netsim.network.linux.ipvs.layout import AVAILABLE, dest_at
from netsim.network.linux.linked_list import put_behind, take_out

AGAIN_PS = 60_000_000_000_000


def link_by_due(tables, queue, row_id, due):
    """Insert a record into a list that is sorted by due time."""
    timed_at(tables, row_id).due = due
    before_id = queue.tail
    while before_id >= 0 and timed_at(tables, before_id).due > due:
        before_id = timed_at(tables, before_id).prev
    put_behind(tables, queue, before_id, row_id)


def due_templates(tables, balancer_id, now):
    """Remove a balancer's expired templates, and extend those that are still in use."""
    templates = balancer_at(tables, balancer_id).templates
    while templates.head >= 0 and template_at(tables, templates.head).due <= now:
        template_id = templates.head
        template = template_at(tables, template_id)
        take_out(tables, templates, template_id)
        held_until = now + 1 if template.n_control else template.idle_since
        due = template.due
        while due <= now and due < held_until:
            due += AGAIN_PS
            template.timeout = AGAIN_PS
        if due <= now:
            _drop(tables, template_id)
        else:
            link_by_due(tables, templates, template_id, due)


def drop_all(tables, templates):
    """Remove all templates in a list."""
    while templates.head >= 0:
        template_id = templates.head
        take_out(tables, templates, template_id)
        _drop(tables, template_id)


def _drop(tables, template_id):
    _stale(tables, template_id)
    dest_at(tables, template_at(tables, template_id).dest_id).persistconns -= 1
    give_back(tables, template_id)


def _stale(tables, template_id):
    """Remove a template from the hash table, so that lookups no longer find it."""
    template = template_at(tables, template_id)
    if template.state == TEMPLATE:
        remove(tables, client_key(template.balancer_id, template.client), template_id)
        template.state = STALE


def template_of(tables, balancer_id, source):
    """Return a client's valid template, or `NO_ROW` (ip_vs_check_template).

    A template is invalid if its destination was removed or, with expire_quiescent_template, has
    weight 0.
    """
    balancer = balancer_at(tables, balancer_id)
    template_id = template_of_client(tables, balancer_id, source & balancer.netmask)
    if template_id >= 0:
        dest = dest_at(tables, template_at(tables, template_id).dest_id)
        if not dest.flags & AVAILABLE or (balancer.expire_quiescent_template and dest.weight == 0):
            _stale(tables, template_id)
            return -1
    return template_id


def remember(tables, template_id, balancer_id, source, dest_id, now):
    """Initialize a free record as the template that maps a client network to a destination."""
    balancer, template = balancer_at(tables, balancer_id), template_at(tables, template_id)
    template.state = TEMPLATE
    template.client = source & balancer.netmask
    template.balancer_id = balancer_id
    template.dest_id = dest_id
    template.port = 0
    template.nat_port = 0
    template.n_control = 0
    template.idle_since = now
    template.timeout = balancer.timeout
    dest_at(tables, dest_id).persistconns += 1
    put(tables, client_key(balancer_id, template.client), template_id)
    link_by_due(tables, balancer.templates, template_id, now + balancer.timeout)


def hold(tables, template_id, flow_id, now):
    """Attach a connection to a template and restart the template's timeout."""
    template = template_at(tables, template_id)
    templates = balancer_at(tables, template.balancer_id).templates
    template.n_control += 1
    flow_at(tables, flow_id).control = template_id
    take_out(tables, templates, template_id)
    link_by_due(tables, templates, template_id, now + template.timeout)
