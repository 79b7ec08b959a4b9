"""The hash table of routes, templates, hops and namespaces, and its keys of two words."""

from __future__ import annotations

from typing import Any

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack.keys import hash_pair
from netsim.simulation.dataplane.tables import Reach, RunState
from netsim.simulation.dataplane.tables.ids import NodeId, ReachId, ServerId
from netsim.simulation.dataplane.tables.routes import FIRST_EXTERNAL_TARGET

# The kinds of cache entry: the routes to a target or between two nodes, the template of node
# classes or of specific nodes, a hop at a location, and a network namespace.
CACHE_KIND_ROUTES_TO_TARGET = 1
CACHE_KIND_ROUTES_BETWEEN_NODES = 2
CACHE_KIND_SHARED_TEMPLATE = 3
CACHE_KIND_NODE_SPECIFIC_TEMPLATE = 4
CACHE_KIND_HOP = 5
CACHE_KIND_NAMESPACE = 6
# The bit positions of the entry's kind and the client's equivalence class in the high key word.
CACHE_KEY_KIND_SHIFT, CACHE_KEY_CLIENT_GROUP_BIT_OFFSET = 60, 40
#: A cached value that sends every lookup to Python; see `dataplane.control.address_holders`.
CACHE_ENTRY_INVALIDATED = -2
#: The free rows that one new route set may need in each table.
MIN_FREE_ROUTE_TABLE_ROWS, MIN_FREE_HOP_TABLE_ROWS, MIN_FREE_CACHE_ENTRIES = 256, 256, 512


def find_route_cache_bucket(run: RunState, key_high: int, key_low: int) -> int:
    """Return the position of a key in the hash table that stores the packet routes built so far.

    The key consists of two integers. If it is absent, return the empty position at which it would
    be inserted.
    """
    mask = run.route_cache.rows - 1
    index = hash_pair(key_high, key_low) >> 1 & mask  # The lowest bit of the hash is always 1.
    while run.route_cache[index].key_high != 0:
        entry = run.route_cache[index]
        if entry.key_high == key_high and entry.key_low == key_low:
            break
        index = (index + 1) & mask
    return index


def lookup_route_cache(run: RunState, key_high: int, key_low: int) -> Any:
    """Look up the ID of an already built packet route, or of a part of one, in a hash table.

    `key_high` and `key_low` together form one 128-bit key, which encodes the kind of entry and its
    endpoints. Return `NULL_ROW_INDEX` if there is no entry.
    """
    entry = run.route_cache[find_route_cache_bucket(run, key_high, key_low)]
    return entry.value if entry.key_high else NULL_ROW_INDEX


def insert_into_route_cache(run: RunState, key_high: int, key_low: int, value: int) -> None:
    """Store the ID of a packet route, or of a part of one, in a hash table for later reuse.

    `key_high` and `key_low` together form one 128-bit key, which encodes the kind of entry and its
    endpoints. `value` is the ID.
    """
    entry = run.route_cache[find_route_cache_bucket(run, key_high, key_low)]
    if entry.key_high == 0:
        assert run.route_cache.left > 0, "the route cache is full"
        run.route_cache.left -= 1
    init_row(entry, key_high=key_high, key_low=key_low, value=value)


def get_target_node(run: RunState, target: int) -> NodeId:
    """Return the ID of the node on which a destination runs, or `NULL_ROW_INDEX` if it is external.

    `target` encodes the destination: a task's server ID, -1 for `outside`, `-2 - node_id` for a
    node itself, or `FIRST_EXTERNAL_TARGET - external_host_id`.
    """
    if target <= FIRST_EXTERNAL_TARGET:
        return NULL_ROW_INDEX
    return run.servers[ServerId(target)].node_id if target >= 0 else NodeId(-2 - target)


def make_target_cache_key(reach: Reach, target: int) -> int:
    """Return the upper half of the key under which the packet routes to a destination are cached.

    It combines the kind of caller with `target`, the integer code of a task, node or external host.
    """
    return (
        CACHE_KIND_ROUTES_TO_TARGET << CACHE_KEY_KIND_SHIFT
        | reach.shared_routes_group_id << CACHE_KEY_CLIENT_GROUP_BIT_OFFSET
        | target + (1 << (CACHE_KEY_CLIENT_GROUP_BIT_OFFSET - 1))
    )


def make_target_node_cache_key(entry_kind: int, reach: Reach, target_node_id: NodeId) -> int:
    """Return the upper half of the key under which the packet routes to a node are cached.

    All tasks on that node share the entry. `entry_kind` is a `CACHE_KIND_*` constant that says
    whether it holds finished routes or a template for them.
    """
    return (
        entry_kind << CACHE_KEY_KIND_SHIFT
        | reach.shared_routes_group_id << CACHE_KEY_CLIENT_GROUP_BIT_OFFSET
        | target_node_id + 1
    )


def make_source_cache_key(reach: Reach, entry_node_id: NodeId) -> int:
    """Return the lower half of the key under which a caller's packet routes are cached.

    It combines the caller's node with `entry_node_id`, the ingress node that its traffic enters by.
    """
    return reach.node_id + 1 << 32 | entry_node_id + 1


def get_ingress_node(run: RunState, reach: Reach, ingress_node_index: int) -> NodeId:
    """Return the ID of one of the routing mesh nodes through which a caller can connect.

    `ingress_node_index` is the position in its list of such nodes. Return `NULL_ROW_INDEX` if the
    caller does not use the routing mesh.
    """
    return (
        run.int_lists[reach.ingress_node_list_offset + ingress_node_index]
        if reach.ingress_node_count
        else NULL_ROW_INDEX
    )


def get_first_node(run: RunState, reach: Reach, ingress_node_index: int) -> NodeId:
    """Return the ID of a connection's ingress node, or else of the node on which its client runs.

    Return `NULL_ROW_INDEX` for an external client that uses no ingress node.
    """
    return (
        get_ingress_node(run, reach, ingress_node_index)
        if reach.ingress_node_count
        else reach.node_id
    )


def are_route_tables_full(run: RunState) -> bool:
    """Return whether the arrays that store packet routes must grow before more can be added."""
    return (
        run.connection_routes_table.left < 2
        or run.route_templates.left < 2
        or run.routes.left < MIN_FREE_ROUTE_TABLE_ROWS
        or run.hops.left < MIN_FREE_HOP_TABLE_ROWS
        or run.route_cache.left < MIN_FREE_CACHE_ENTRIES
    )


def compute_node_colocation_bitmask(
    run: RunState, first_node_id: NodeId, second_node_id: NodeId
) -> int:
    """Return a bit mask that says how close two nodes are to each other.

    It is the sum of 1 if they are the same node, 2 if they share a rack and 4 if they share a
    hypervisor. It is 0 if either ID is `NULL_ROW_INDEX`.
    """
    if first_node_id == NULL_ROW_INDEX or second_node_id == NULL_ROW_INDEX:
        return 0
    first_node = run.nodes[first_node_id]
    second_node = run.nodes[second_node_id]
    return (
        (first_node_id == second_node_id)
        + 2 * (first_node.rack_and_site_index == second_node.rack_and_site_index)
        + 4 * (first_node.hypervisor_index == second_node.hypervisor_index)
    )


def make_template_cache_key(
    run: RunState, reach: Reach, entry_node_id: NodeId, target_node_id: NodeId
) -> tuple[int, int]:
    """Return the two-part cache key of the generic packet routes that suit a connection's nodes.

    Routes are built once, with placeholders, for all nodes that have the same hardware and relative
    location. The key therefore describes the caller's node, the ingress node (`entry_node_id`) and
    the target node only by these properties.
    """
    entry_class = (
        0
        if entry_node_id == NULL_ROW_INDEX
        else run.nodes[entry_node_id].identical_hardware_group_id
    )
    target_class = (
        0
        if target_node_id == NULL_ROW_INDEX
        else run.nodes[target_node_id].identical_hardware_group_id
    )
    source_node_id = reach.node_id
    colocation_bits = (
        compute_node_colocation_bitmask(run, source_node_id, entry_node_id)
        + 8 * compute_node_colocation_bitmask(run, source_node_id, target_node_id)
        + 64 * compute_node_colocation_bitmask(run, entry_node_id, target_node_id)
    )
    return (
        CACHE_KIND_SHARED_TEMPLATE << CACHE_KEY_KIND_SHIFT
        | reach.shared_routes_group_id << CACHE_KEY_CLIENT_GROUP_BIT_OFFSET
        | entry_class << 20
        | target_class,
        colocation_bits,
    )


@entry_point
def store_in_route_cache(
    run: RunState,
    reach_id: ReachId,
    ingress_node_index: int,
    target: int,
    entry_kind: int,
    row_id: int,
) -> None:
    """Remember the packet routes from a caller to a destination (`target`) for later connections.

    `row_id` is the ID of either finished routes or a template for them, which has placeholders for
    the nodes. `entry_kind` is the `CACHE_KIND_*` constant that says which.
    """
    reach = run.reaches[reach_id]
    entry_node_id = get_ingress_node(run, reach, ingress_node_index)
    target_node_id = get_target_node(run, target)
    if entry_kind == CACHE_KIND_ROUTES_TO_TARGET:
        insert_into_route_cache(
            run,
            make_target_cache_key(reach, target),
            make_source_cache_key(reach, entry_node_id),
            row_id,
        )
    elif entry_kind == CACHE_KIND_NODE_SPECIFIC_TEMPLATE:
        insert_into_route_cache(
            run,
            make_target_node_cache_key(CACHE_KIND_NODE_SPECIFIC_TEMPLATE, reach, target_node_id),
            make_source_cache_key(reach, entry_node_id),
            row_id,
        )
    else:
        key_high, key_low = make_template_cache_key(run, reach, entry_node_id, target_node_id)
        insert_into_route_cache(run, key_high, key_low, row_id)


@entry_point
def rehash_route_cache(run: RunState, old_entries: Int64Array) -> None:
    """Insert all entries of the old route cache into the new, larger hash table."""
    for i in range(0, len(old_entries), 3):
        if old_entries[i]:
            insert_into_route_cache(run, old_entries[i], old_entries[i + 1], old_entries[i + 2])
