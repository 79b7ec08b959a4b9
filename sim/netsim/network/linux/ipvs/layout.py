"""The records of IPVS: virtual services, their destinations, and the packet being scheduled.

All records are in one growing array, and the ID of a record is its offset there. For example,
`dest_at(tables, dest_id).weight` works in compiled code and in Python. Field names follow
include/net/ip_vs.h where possible.
"""

from __future__ import annotations

from netsim.core.jit.records import (
    IntView,
    MemoryBlockReference,
    Row,
    WideLinkedQueue,
    make_row_accessor,
    view_ints_at,
)
from netsim.network.linux.linked_list import ListNode


class VirtualService(Row, line=False):
    """An IPVS virtual service: its list of backends and its scheduler (struct ip_vs_service)."""

    flags: int  # A combination of the SCHEDULER_FLAG_* constants.
    # The newest first (list_add_rcu in net/netfilter/ipvs/ip_vs_ctl.c).
    destinations: WideLinkedQueue
    num_dests: int
    last_dest_id: int  # The destination that rr or wrr chose last, or -1 for the list head.
    sched_data: int  # The offset of the scheduler's private integers.
    sched_data_size: int  # The number of those integers.
    schedule: int  # The address of the scheduler's `schedule` function, or 0 for rr.
    changed: int  # The address of its `changed` function, or 0 if it has none.
    # The remaining fields are for lists that allocate records on first use (`lazy_destinations`).
    initial_count: int  # The destinations below this number were in the list at the start.
    next_unallocated_position: int  # The first place in that list that round robin has not reached.
    #: The offset of their numbers in list order, followed by their positions. 0 if they ascend.
    initial_order_offset: int
    dest_states_offset: int  # The offset of the destinations' states.
    backend_state_capacity: int  # The number of states that fit there.
    #: The most recently removed destination. `next_removed_backend_id` links the others.
    last_removed_backend_id: int


class Destination(ListNode, line=False):
    """A backend of an IPVS virtual service, with its weight and connection counts (ip_vs_dest).

    A removed backend keeps its counters and its link to the previous list item, so that the
    round-robin scheduler can continue from there.

    The field order matters, because backends that are allocated on first use share memory with flow
    records. Their `u_threshold` and `port` are 0 and lie where a flow stores its ports. A scan for
    flows skips records with port 0, so it never mistakes a backend for a flow.
    """

    number: int  # The caller's identifier of this destination.
    flags: int  # A combination of the DEST_FLAG_* constants.
    weight: int  # With 0, the destination gets no new connections.
    last_weight: int  # The most recent weight above 0.
    addr: int  # 32 bits in host order.
    u_threshold: int  # The connection count at which it is overloaded. 0 means never.
    port: int
    activeconns: int  # Established connections.
    inactconns: int  # Closing connections and UDP flows.
    persistconns: int  # Persistence templates that point to it.
    offset: int  # mh: the next cell in its preference list.
    skip: int  # mh: the step between the cells in that list.
    turns: int  # mh: the number of cells that it takes in each round.
    next_removed_backend_id: int  # The next entry in the service's list of removed destinations.


class FirstPacket(Row, line=False):
    """The properties of a connection's first packet that a scheduler can use."""

    source: int  # The source address, 32 bits in host order.
    source_port: int
    target: int  # The VIP.
    now_ps: int  # In picoseconds.
    random: int  # Two independent random numbers of 32 bits.
    random_2: int


virtual_service_at = make_row_accessor(VirtualService)
dest_at = make_row_accessor(Destination)
first_packet_at = make_row_accessor(FirstPacket)


def view_scheduler_state(tables: MemoryBlockReference, service: VirtualService) -> IntView:
    """Return the integer array in which a virtual service's scheduler keeps its own state."""
    return view_ints_at(tables, service.sched_data)


# Flags of a service. The kernel calls them SCHED1 and SCHED2.
SCHEDULER_FLAG_FALLBACK, SCHEDULER_FLAG_HASH_PORT = 1, 2
# Flags of a destination.
DEST_FLAG_AVAILABLE, DEST_FLAG_OVERLOADED, DEST_FLAG_IN_REMOVED_LIST = 1, 2, 4

# The events that a scheduler's `changed` function receives.
EVENT_SERVICE_STARTED = 0
EVENT_DESTINATION_ADDED, EVENT_DESTINATION_REMOVED, EVENT_DESTINATION_CHANGED = 1, 2, 3
