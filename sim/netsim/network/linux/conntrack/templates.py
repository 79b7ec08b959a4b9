"""Persistent services: a client's network stays with its destination (ip_vs_sched_persist in net/netfilter/ipvs/ip_vs_core.c).

A template remembers the destination. It lives for the service's time after its last new connection; if connections that
it holds are open then, for another minute, and so on (ip_vs_conn_expire), and from then on a new connection gives
it a minute only, since that is its time-out now.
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
    """Into a list of rows with times, behind what falls due before."""
    timed_at(tables, row_id).due = due
    before_id = queue.tail
    while before_id >= 0 and timed_at(tables, before_id).due > due:
        before_id = timed_at(tables, before_id).prev
    put_behind(tables, queue, before_id, row_id)


def due_templates(tables, balancer_id, now):
    """Those whose time is over go, if they hold nobody; the others are looked at a minute later."""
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
    """Those of a list go, with what connections know of them."""
    while templates.head >= 0:
        template_id = templates.head
        take_out(tables, templates, template_id)
        _drop(tables, template_id)


def _drop(tables, template_id):
    _stale(tables, template_id)
    dest_at(tables, template_at(tables, template_id).dest_id).persistconns -= 1
    give_back(tables, template_id)


def _stale(tables, template_id):
    """It is not found any more."""
    template = template_at(tables, template_id)
    if template.state == TEMPLATE:
        remove(tables, client_key(template.balancer_id, template.client), template_id)
        template.state = STALE


def template_of(tables, balancer_id, source):
    """The template of a client, or -1. One whose destination was removed, or has weight 0 where
    expire_quiescent_template is set, is found no more (ip_vs_check_template)."""
    balancer = balancer_at(tables, balancer_id)
    template_id = template_of_client(tables, balancer_id, source & balancer.netmask)
    if template_id >= 0:
        dest = dest_at(tables, template_at(tables, template_id).dest_id)
        if not dest.flags & AVAILABLE or (balancer.expire_quiescent_template and dest.weight == 0):
            _stale(tables, template_id)
            return -1
    return template_id


def remember(tables, template_id, balancer_id, source, dest_id, now):
    """A client's network stays with a destination from now on, in an unused row."""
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
    """A template takes a connection, and its time begins anew."""
    template = template_at(tables, template_id)
    templates = balancer_at(tables, template.balancer_id).templates
    template.n_control += 1
    flow_at(tables, flow_id).control = template_id
    take_out(tables, templates, template_id)
    link_by_due(tables, templates, template_id, now + template.timeout)
