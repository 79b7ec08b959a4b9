"""The tables of IPVS: its services, their destinations, and what is known of a packet.

Rows stand in one memory, which grows; what names one is its place there, -1 for nobody. ``dest_at(tables, dest_id).weight`` is a field
of one, in compiled code and in Python. Names are those of include/net/ip_vs.h where there are such.
"""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds, Row, make_row_accessor, view_ints_at
from netsim.network.linux.linked_list import Linked


class Service(Row, line=False):
    """A virtual service."""

    flags: int  # FALLBACK | BY_PORT
    destinations: QueueEnds  # the newest first (``list_add_rcu`` in net/netfilter/ipvs/ip_vs_ctl.c)
    num_dests: int  # in that list
    last: int  # destination that was chosen last, of schedulers that go round; -1: the head of the list
    sched_data: int  # where the scheduler's own numbers begin
    cells: int  # how many they are
    schedule: int  # addresses of the scheduler's functions; 0: it is rr, or has none
    changed: int
    by_need: int  # whether destinations get rows when somebody gets to them (netsim.network.linux.ipvs.lazy_destinations):
    unmade: int  # how many have none at the head of the list,
    removed: int  # and the last that was taken out of it; the others follow by their `offset`


class Destination(Linked, line=False):
    """A server of a service. When it is taken out of the list it keeps its counters, and its `prev`: round robin steps back to that.

    Among flows, thresholds stand where these have their ports, and are 0 there: so nobody takes such a row for a flow.
    """

    number: int  # what the owner of the tables calls it
    flags: int  # AVAILABLE | OVERLOADED | KEPT
    weight: int  # 0: nothing new goes there
    last_weight: int  # the last one above 0
    addr: int  # 32 bits in host order
    u_threshold: int  # connections at which it is overloaded; 0: never
    l_threshold: int  # below which it is not any more; 0: three quarters of the upper one
    activeconns: int  # connections that are open
    inactconns: int  # that are closing, or carry datagrams
    persistconns: int  # clients that stay with it
    port: int
    offset: int  # in mh's permutation of cells: where its next one is looked for,
    skip: int  # how far it steps on from there,
    turns: int  # and how many it takes in a round
    unmade: int  # how many that follow have no row yet


class Packet(Row, line=False):
    """What a scheduler may know of the first packet of a connection."""

    source: int  # address, 32 bits in host order
    source_port: int
    target: int  # the virtual address
    now: int  # ps
    random: int  # two numbers of 32 bits
    random_2: int


service_at = make_row_accessor(Service)
dest_at = make_row_accessor(Destination)
packet_at = make_row_accessor(Packet)


def sched_data(tables, service):
    """The scheduler's own numbers."""
    return view_ints_at(tables, service.sched_data)


# Service.flags (the kernel calls them SCHED1 and SCHED2), Destination.flags
FALLBACK, BY_PORT = 1, 2
AVAILABLE, OVERLOADED, KEPT = 1, 2, 4

# What a scheduler is told: a service begins, without destinations; one is in the list now, or out of it, or has another weight.
STARTED, ADDED, REMOVED, CHANGED = range(4)
