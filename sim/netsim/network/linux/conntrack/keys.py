"""The hash table of flows: a client's port, a translated tuple, and a persistent client each name one row. Open addressing."""

from __future__ import annotations

import numpy as np

from netsim.core.jit.compiled import wraps_at_64_bits
from netsim.core.jit.records import view_ints_at
from netsim.core.jit.splitmix import mix64
from netsim.network.linux.conntrack.layout import TEMPLATE, entry_at, flow_at

PORT, TUPLE, CLIENT = 1, 2, 3
#: A slot holds 31 bits of its key (the lowest is always 1), from which its place follows, and its row.
ROW_BITS = 32
ROW, SHORT = (1 << ROW_BITS) - 1, (1 << 31) - 1


@wraps_at_64_bits
def mix(a, b):
    """A positive number of 62 bits from two."""
    both = (
        np.uint64(a) * np.uint64(0x9E3779B97F4A7C15) + np.uint64(b) + np.uint64(0x632BE59BD9B4E019)
    )
    return np.int64(mix64(both) >> np.uint64(2)) | 1


def draw(tables, key):
    """A random number of 62 bits."""
    tables.draws += 1
    return mix(tables.draws, key)


def port_key(client, towards, port):
    """Of a client's port towards somebody."""
    return mix(mix(client, towards), (port << 2) | PORT)


def tuple_key(space, port):
    """Of a translated source port towards somebody."""
    return mix(space, (port << 2) | TUPLE)


def client_key(balancer_id, network):
    """Of a client's network towards a persistent service."""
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
    """The row of a key, or -1. ``a``, ``b`` and ``port`` are what the key was made of."""
    slots, mask, short = view_ints_at(tables, tables.slots), tables.mask, key >> 1 & SHORT
    i = short & mask
    while slots[i]:
        if slots[i] >> ROW_BITS == short and _is(tables, slots[i] & ROW, kind, a, b, port):
            return slots[i] & ROW
        i = (i + 1) & mask
    return -1


def flow_of_port(tables, client, towards, port):
    """The flow of a client's port towards somebody, or -1."""
    return _find(tables, port_key(client, towards, port), PORT, client, towards, port)


def flow_of_tuple(tables, space, port):
    """The flow of a translated source port towards somebody, or -1."""
    return _find(tables, tuple_key(space, port), TUPLE, space, 0, port)


def template_of_client(tables, balancer_id, network):
    """The template of a client's network, or -1."""
    return _find(tables, client_key(balancer_id, network), CLIENT, network, balancer_id, 0)


def put(tables, key, entry_id):
    """A key that is not there yet."""
    slots, mask, short = view_ints_at(tables, tables.slots), tables.mask, key >> 1 & SHORT
    i = short & mask
    while slots[i]:
        i = (i + 1) & mask
    slots[i] = short << ROW_BITS | entry_id


def remove(tables, key, entry_id):
    """Take a row's key out; what stands behind it moves up, so that no marks are left."""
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
