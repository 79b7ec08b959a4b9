"""An open-addressing hash table that finds flows by client port or NAT tuple, and templates."""

from __future__ import annotations

import numpy as np

from netsim.core.jit.compiled import wraps_at_64_bits
from netsim.core.jit.records import view_ints_at
from netsim.core.jit.splitmix import mix64
from netsim.network.linux.conntrack.layout import TEMPLATE, entry_at, flow_at

PORT, TUPLE, CLIENT = 1, 2, 3
#: A slot holds a 31-bit fingerprint of its key, which gives its home position, and a record ID.
ROW_BITS = 32
ROW, SHORT = (1 << ROW_BITS) - 1, (1 << 31) - 1


@wraps_at_64_bits
def mix(a, b):
    """Hash two integers to a positive, odd 62-bit integer."""
    both = (
        np.uint64(a) * np.uint64(0x9E3779B97F4A7C15) + np.uint64(b) + np.uint64(0x632BE59BD9B4E019)
    )
    return np.int64(mix64(both) >> np.uint64(2)) | 1


def draw(tables, key):
    """Return the next 62-bit random number."""
    tables.draws += 1
    return mix(tables.draws, key)


def port_key(client, towards, port):
    """Return the hash key of a client's port toward a server."""
    return mix(mix(client, towards), (port << 2) | PORT)


def tuple_key(space, port):
    """Return the hash key of a translated source port."""
    return mix(space, (port << 2) | TUPLE)


def client_key(balancer_id, network):
    """Return the hash key of a client network's persistence template."""
    return mix(mix(balancer_id, network), CLIENT)


def _is(tables, entry_id, kind, a, b, port):
    if kind == PORT:
        flow = flow_at(tables, entry_id)
        return flow.client == a and flow.towards == b and flow.port == port
    if kind == TUPLE:
        return flow_at(tables, entry_id).space == a and flow_at(tables, entry_id).nat_port == port
    entry = entry_at(tables, entry_id)
    return entry.state == TEMPLATE and entry.client == a and entry.balancer_id == b


def _find(tables, key, kind, a, b, port):
    """Return the record for a key, or `NO_ROW`. The last arguments are the key's parts."""
    slots, mask, short = view_ints_at(tables, tables.slots), tables.mask, key >> 1 & SHORT
    i = short & mask
    while slots[i]:
        if slots[i] >> ROW_BITS == short and _is(tables, slots[i] & ROW, kind, a, b, port):
            return slots[i] & ROW
        i = (i + 1) & mask
    return -1


def flow_of_port(tables, client, towards, port):
    """Return the flow that uses a client's port toward a server, or `NO_ROW`."""
    return _find(tables, port_key(client, towards, port), PORT, client, towards, port)


def flow_of_tuple(tables, space, port):
    """Return the flow that uses a translated source port, or `NO_ROW`."""
    return _find(tables, tuple_key(space, port), TUPLE, space, 0, port)


def template_of_client(tables, balancer_id, network):
    """Return the persistence template of a client network, or `NO_ROW`."""
    return _find(tables, client_key(balancer_id, network), CLIENT, network, balancer_id, 0)


def put(tables, key, entry_id):
    """Insert a key that is not in the hash table yet."""
    slots, mask, short = view_ints_at(tables, tables.slots), tables.mask, key >> 1 & SHORT
    i = short & mask
    while slots[i]:
        i = (i + 1) & mask
    slots[i] = short << ROW_BITS | entry_id


def remove(tables, key, entry_id):
    """Delete a key, shifting later entries back so that no tombstone is needed."""
    slots, mask, short = view_ints_at(tables, tables.slots), tables.mask, key >> 1 & SHORT
    i, slot = short & mask, short << ROW_BITS | entry_id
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
        home = row_id >> ROW_BITS & mask
        if (j - home) & mask >= (j - i) & mask:
            slots[i] = row_id
            i = j
    slots[i] = 0
