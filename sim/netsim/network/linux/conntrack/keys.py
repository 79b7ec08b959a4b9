"""An open-addressing hash table that finds flows by client port or NAT tuple, and templates."""

from __future__ import annotations

import numpy as np

from netsim.core.jit.compiled import wraps_at_64_bits
from netsim.core.jit.records import NULL_ROW_INDEX, view_ints_at
from netsim.core.jit.splitmix import mix64
from netsim.network.linux.conntrack.layout import (
    STATE_PERSISTENCE_TEMPLATE,
    ConntrackState,
    hashed_record_at,
    tracked_flow_at,
)

KEY_KIND_CLIENT_PORT, KEY_KIND_NAT_TUPLE, KEY_KIND_PERSISTENCE_TEMPLATE = 1, 2, 3
#: A slot holds a 31-bit fingerprint of its key, which gives its home position, and a record ID.
RECORD_ID_BITS = 32
RECORD_ID_MASK = (1 << RECORD_ID_BITS) - 1
FINGERPRINT_MASK = (1 << 31) - 1


@wraps_at_64_bits
def hash_pair(a: int, b: int) -> int:
    """Hash two integers to a positive, odd 62-bit integer."""
    both = (
        np.uint64(a) * np.uint64(0x9E3779B97F4A7C15) + np.uint64(b) + np.uint64(0x632BE59BD9B4E019)
    )
    return np.int64(mix64(both) >> np.uint64(2)) | 1  # type: ignore[return-value]


def draw_random(tables: ConntrackState, key: int) -> int:
    """Return a 62-bit pseudorandom number, by hashing `key` with a counter of the draws so far."""
    tables.random_draw_count += 1
    return hash_pair(tables.random_draw_count, key)


def make_client_port_key(client: int, server: int, port: int) -> int:
    """Return the hash table key of a connection, given its client, server and source port."""
    return hash_pair(hash_pair(client, server), (port << 2) | KEY_KIND_CLIENT_PORT)


def make_nat_tuple_key(nat_port_pool_id: int, port: int) -> int:
    """Return the hash table key that finds the connection to which NAT gave a source port.

    `nat_port_pool_id` identifies the group of connections within which the port must be unique.
    """
    return hash_pair(nat_port_pool_id, (port << 2) | KEY_KIND_NAT_TUPLE)


def make_persistence_template_key(balancer_id: int, network: int) -> int:
    """Return the hash table key under which IPVS remembers the backend for a client network."""
    return hash_pair(hash_pair(balancer_id, network), KEY_KIND_PERSISTENCE_TEMPLATE)


def _matches_key(
    tables: ConntrackState, entry_id: int, kind: int, first_part: int, second_part: int, port: int
) -> bool:
    """Return whether the record `entry_id` has the given hash table key.

    `kind` is a `KEY_KIND_*` constant. `first_part` and `second_part` are the client and server of a
    flow, or the client network and load balancer of a sticky session. For a NAT port, `first_part`
    identifies the group of connections within which `port` is unique.
    """
    if kind == KEY_KIND_CLIENT_PORT:
        flow = tracked_flow_at(tables, entry_id)
        return flow.client == first_part and flow.server == second_part and flow.port == port
    if kind == KEY_KIND_NAT_TUPLE:
        return (
            tracked_flow_at(tables, entry_id).nat_port_pool_id == first_part
            and tracked_flow_at(tables, entry_id).nat_source_port == port
        )
    entry = hashed_record_at(tables, entry_id)
    return (
        entry.state == STATE_PERSISTENCE_TEMPLATE
        and entry.client == first_part
        and entry.balancer_id == second_part
    )


def _find_record(
    tables: ConntrackState, key: int, kind: int, first_part: int, second_part: int, port: int
) -> int:
    """Look up `key` in the conntrack hash table and return its record's ID, or -1 if absent.

    `kind` selects the type of key: client port, NAT port or sticky session. `first_part`,
    `second_part` and `port` are the values that were hashed, such as a client, a server and a
    source port. They are compared with the record to rule out hash collisions.
    """
    slots = view_ints_at(tables, tables.hash_table_offset)
    mask = tables.hash_slot_mask
    fingerprint = key >> 1 & FINGERPRINT_MASK
    i = fingerprint & mask
    while slots[i]:
        if slots[i] >> RECORD_ID_BITS == fingerprint and _matches_key(
            tables, slots[i] & RECORD_ID_MASK, kind, first_part, second_part, port
        ):
            return slots[i] & RECORD_ID_MASK
        i = (i + 1) & mask
    return NULL_ROW_INDEX


def find_flow_by_port(tables: ConntrackState, client: int, server: int, port: int) -> int:
    """Return the ID of the flow from a client's source port to a server.

    Returns -1 if there is no such flow.
    """
    return _find_record(
        tables,
        make_client_port_key(client, server, port),
        KEY_KIND_CLIENT_PORT,
        client,
        server,
        port,
    )


def find_flow_by_nat_tuple(tables: ConntrackState, nat_port_pool_id: int, port: int) -> int:
    """Return the ID of the flow to which NAT has assigned a source port, or -1 if none.

    `nat_port_pool_id` identifies the group of connections within which the port is unique.
    """
    return _find_record(
        tables,
        make_nat_tuple_key(nat_port_pool_id, port),
        KEY_KIND_NAT_TUPLE,
        nat_port_pool_id,
        0,
        port,
    )


def find_persistence_template(tables: ConntrackState, balancer_id: int, network: int) -> int:
    """Return the ID of the record in which IPVS remembers the backend for a client network.

    Returns -1 if there is no such record.
    """
    return _find_record(
        tables,
        make_persistence_template_key(balancer_id, network),
        KEY_KIND_PERSISTENCE_TEMPLATE,
        network,
        balancer_id,
        0,
    )


def insert_into_hash_table(tables: ConntrackState, key: int, entry_id: int) -> None:
    """Add a record to the conntrack hash table, under a key that is not in the table yet."""
    fingerprint = key >> 1 & FINGERPRINT_MASK
    insert_slot(tables, fingerprint << RECORD_ID_BITS | entry_id)


def insert_slot(tables: ConntrackState, slot: int) -> None:
    """Store a slot at the first free position from its home on."""
    slots = view_ints_at(tables, tables.hash_table_offset)
    mask = tables.hash_slot_mask
    i = slot >> RECORD_ID_BITS & mask
    while slots[i]:
        i = (i + 1) & mask
    slots[i] = slot


def remove_from_hash_table(tables: ConntrackState, key: int, entry_id: int) -> None:
    """Delete a key from the conntrack hash table.

    Colliding keys that follow it are moved back to close the gap, so that lookups still find them.
    """
    slots = view_ints_at(tables, tables.hash_table_offset)
    mask = tables.hash_slot_mask
    fingerprint = key >> 1 & FINGERPRINT_MASK
    i = fingerprint & mask
    slot = fingerprint << RECORD_ID_BITS | entry_id
    while slots[i] != slot:
        if slots[i] == 0:
            return
        i = (i + 1) & mask
    j = i
    while True:
        j = (j + 1) & mask
        row_id = slots[j]
        if row_id == 0:
            break
        home = row_id >> RECORD_ID_BITS & mask
        if (j - home) & mask >= (j - i) & mask:
            slots[i] = row_id
            i = j
    slots[i] = 0
