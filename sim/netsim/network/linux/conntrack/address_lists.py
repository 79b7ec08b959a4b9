"""Lists of a service's addresses that no scheduler reads, such as a node's DNS records.

Every node has its own copy, so an entry is a single integer: the backend's IPv4 address, its number
and its state. The list is an `IpvsBalancer` without a virtual service, and changes like any other.
"""

from __future__ import annotations

from netsim.core.jit.records import view_ints_at
from netsim.network.linux.conntrack.layout import (
    CHANGE_ADD_DESTINATION,
    CHANGE_REMOVE_DESTINATION,
    ConntrackState,
    IpvsBalancer,
)

ABSENT, DRAINED, LISTED = range(3)
STATE_MASK, NUMBER_SHIFT, ADDRESS_SHIFT = 3, 2, 31


def pack_entry(address: int, number: int, state: int) -> int:
    """Return the entry of a backend. Only one that is `LISTED` has a DNS record."""
    return address << ADDRESS_SHIFT | number << NUMBER_SHIFT | state


def read_entry(
    tables: ConntrackState, records: IpvsBalancer, position: int
) -> tuple[int, int, int]:
    """Return the address, number and state of the backend at a position in the order of answers."""
    entry = view_ints_at(tables, records.backend_id_list_offset)[position]
    number = (entry & (1 << ADDRESS_SHIFT) - 1) >> NUMBER_SHIFT
    return entry >> ADDRESS_SHIFT, number, entry & STATE_MASK


def find_position(tables: ConntrackState, records: IpvsBalancer, number: int) -> int:
    """Return the position of a backend's entry, which in most lists is its number."""
    position = number
    while True:
        _, found, _ = read_entry(tables, records, position)
        if found == number:
            return position
        position = (position + 1) % records.dest_count


def change_entry(
    tables: ConntrackState, records: IpvsBalancer, number: int, kind: int, weight: int
) -> None:
    """Apply `destinations.change_destination` to an address list."""
    position = find_position(tables, records, number)
    address, _, old = read_entry(tables, records, position)
    if (old == ABSENT) == (kind == CHANGE_ADD_DESTINATION):
        if kind == CHANGE_REMOVE_DESTINATION:
            new = ABSENT
        elif weight > 0:
            new = LISTED
        else:
            new = DRAINED
        entries = view_ints_at(tables, records.backend_id_list_offset)
        entries[position] = pack_entry(address, number, new)
        records.listed_count += int(new == LISTED) - int(old == LISTED)
