"""Creates and caches the routes between two endpoints when a connection first needs them.

Routes are instantiated from a pattern, which holds for all nodes of the same classes. A pattern's
hops name a role (source, entry or target) instead of a node. Python builds each pattern once, in
`setup.route_patterns`. Routes, patterns, hops and namespaces share one hash table, whose keys have
two words.
"""

from __future__ import annotations

from typing import Any

from netsim.core.arrays import Ints
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NO_ROW, Table, clear_row, view_ints, view_ints_at
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import hash_pair
from netsim.network.linux.conntrack.layout import MAX_NAMESPACES, namespace_at, tables_at
from netsim.simulation.dataplane.handlers.primitives import copy_ints
from netsim.simulation.dataplane.tables import (
    NAT_SPACE_OF_ROLE,
    ClientRow,
    HopRow,
    NodeRow,
    RouteIds,
    RoutePattern,
    RouteRow,
    RunState,
)

# The kinds of cache entry: the routes to a target or between two nodes, the pattern of node classes
# or of specific nodes, a hop at a location, and a network namespace.
TARGET_ROUTES, NODE_PAIR_ROUTES, CLASS_PATTERN, NODE_PATTERN, LOCATED_HOP, NAMESPACE_ENTRY = range(
    1, 7
)
KIND_SHIFT, ROUTE_CLASS_SHIFT = (
    60,
    40,
)  # The bit positions of the entry kind and the route class in the high key word.
#: A cached value that sends every lookup to Python; see `dataplane.address_holders`.
ASK_PYTHON = -2
#: The free rows that one new route set may need in each table.
MIN_FREE_ROUTES, MIN_FREE_HOPS, MIN_FREE_CACHE_ENTRIES = 256, 256, 512
#: The kinds of namespace that a SYN passes. Higher values are the load balancer sandboxes.
HOST_NAMESPACE, TASK_NAMESPACE = 1, 2
#: Where a pattern's hop is. `AT_LINK + i` is the node's link field i, counted from `nic_link_id`.
AT_FIXED_LOCATION, AT_NODE, AT_LINK = range(3)
ROLE_COUNT = 3  # Source, entry and target. `ROLE_COUNT + node_id` stands for a specific node.
LOCATION_BITS, ROLE_BITS = 6, 2
FIRST_LINK_OFFSET, NAMESPACE_PAIRS_OFFSET = (
    NodeRow.PLACES["nic_link_id"],
    RoutePattern.PLACES["namespace_pairs"],
)
ESP_HASH_MASK = (1 << 30) - 1


def find_cache_index(run: RunState, key_high: int, key_low: int) -> int:
    """Return the index of the cache entry that has this key or would receive it."""
    mask = run.route_cache.rows - 1
    index = hash_pair(key_high, key_low) >> 1 & mask  # The lowest bit of the hash is always 1.
    while run.route_cache[index].key_high != 0:
        entry = run.route_cache[index]
        if entry.key_high == key_high and entry.key_low == key_low:
            break
        index = (index + 1) & mask
    return index


def cache_get(run: RunState, key_high: int, key_low: int) -> int:
    """Return the cached value for a key, or `NO_ROW`."""
    entry = run.route_cache[find_cache_index(run, key_high, key_low)]
    return entry.value if entry.key_high else NO_ROW


def cache_put(run: RunState, key_high: int, key_low: int, value: int) -> None:
    """Store a value in the cache."""
    entry = run.route_cache[find_cache_index(run, key_high, key_low)]
    if entry.key_high == 0:
        run.route_cache.left -= 1
    entry.key_high = key_high
    entry.key_low = key_low
    entry.value = value


def append_rows(table: Table[Any], count: int) -> int:
    """Append rows to a table that never frees any, and return the ID of the first."""
    first_row_id = table.free
    table.free += count
    table.left -= count
    return first_row_id


def get_target_node(run: RunState, target: int) -> int:
    """Return the node of a target, or `NO_ROW` if the target is external.

    A target is a server ID, -1 for an external host, or `-2 - node_id` for a node itself.
    """
    return run.servers[target].node_id if target >= 0 else -2 - target


def make_target_key(client: ClientRow, target: int) -> int:
    """Return the high key word for a client's routes to a target."""
    return (
        TARGET_ROUTES << KIND_SHIFT
        | client.route_class << ROUTE_CLASS_SHIFT
        | target + (1 << (ROUTE_CLASS_SHIFT - 1))
    )


def make_node_key(entry_kind: int, client: ClientRow, target_node_id: int) -> int:
    """Return the high key word for an entry that depends only on the target's node."""
    return entry_kind << KIND_SHIFT | client.route_class << ROUTE_CLASS_SHIFT | target_node_id + 1


def make_source_key(client: ClientRow, entry_node_id: int) -> int:
    """Return the low key word, which identifies the source node and the entry node."""
    return client.node_id + 1 << 32 | entry_node_id + 1


def get_entry_node(run: RunState, client: ClientRow, entry_index: int) -> int:
    """Return the entry node at this index, or `NO_ROW` if the client connects directly."""
    return (
        run.int_lists[client.entry_nodes_offset + entry_index]
        if client.entry_node_count
        else NO_ROW
    )


def find_route_set(run: RunState, client_id: int, entry_index: int, candidate_index: int) -> int:
    """Return the route set from a client to a candidate, creating it from a cached pattern.

    Without one, note the request in `run` for `DataPlaneMemory.build_routes` and return `NO_ROW`.
    """
    client = run.clients[client_id]
    entry_node_id, target = (
        get_entry_node(run, client, entry_index),
        run.int_lists[client.targets_offset + candidate_index],
    )
    route_set_id = cache_get(
        run, make_target_key(client, target), make_source_key(client, entry_node_id)
    )
    if route_set_id == NO_ROW:
        route_set_id = instantiate_route_set(run, client, entry_node_id, target)
        if route_set_id >= 0:
            cache_put(
                run,
                make_target_key(client, target),
                make_source_key(client, entry_node_id),
                route_set_id,
            )
    if route_set_id < 0:
        run.missing_client_id = client_id
        run.missing_entry_index = entry_index
        run.missing_candidate_index = candidate_index
        return NO_ROW
    return route_set_id


def are_route_tables_full(run: RunState) -> bool:
    """Return whether the route tables may lack space for one more route set."""
    return (
        run.route_sets.left < 2
        or run.route_patterns.left < 2
        or run.routes.left < MIN_FREE_ROUTES
        or run.hops.left < MIN_FREE_HOPS
        or run.route_cache.left < MIN_FREE_CACHE_ENTRIES
    )


def compute_colocation_bits(run: RunState, first_node_id: int, second_node_id: int) -> int:
    """Return three bits that say whether two nodes are identical, co-located or co-hosted."""
    if first_node_id == NO_ROW or second_node_id == NO_ROW:
        return 0
    first_node, second_node = run.nodes[first_node_id], run.nodes[second_node_id]
    return (
        (first_node_id == second_node_id)
        + 2 * (first_node.location_index == second_node.location_index)
        + 4 * (first_node.hypervisor_index == second_node.hypervisor_index)
    )


def make_pattern_key(
    run: RunState, client: ClientRow, entry_node_id: int, target_node_id: int
) -> tuple[int, int]:
    """Return the cache key of the pattern for a client, an entry node and a target node."""
    entry_class = 0 if entry_node_id == NO_ROW else run.nodes[entry_node_id].node_class
    target_class = 0 if target_node_id == NO_ROW else run.nodes[target_node_id].node_class
    source_node_id = client.node_id
    colocation_bits = (
        compute_colocation_bits(run, source_node_id, entry_node_id)
        + 8 * compute_colocation_bits(run, source_node_id, target_node_id)
        + 64 * compute_colocation_bits(run, entry_node_id, target_node_id)
    )
    return (
        CLASS_PATTERN << KIND_SHIFT
        | client.route_class << ROUTE_CLASS_SHIFT
        | entry_class << 20
        | target_class,
        colocation_bits,
    )


def instantiate_route_set(run: RunState, client: ClientRow, entry_node_id: int, target: int) -> int:
    """Create a route set from its pattern. Return `NO_ROW` if the pattern or space is missing."""
    if are_route_tables_full(run):
        return NO_ROW
    target_node_id, source_key = (
        get_target_node(run, target),
        make_source_key(client, entry_node_id),
    )
    existing_id, pattern_id = (
        cache_get(run, make_node_key(NODE_PAIR_ROUTES, client, target_node_id), source_key),
        NO_ROW,
    )
    if existing_id == NO_ROW:
        key_high, key_low = make_pattern_key(run, client, entry_node_id, target_node_id)
        pattern_id = cache_get(run, key_high, key_low)
        if pattern_id == NO_ROW:
            pattern_id = cache_get(
                run, make_node_key(NODE_PATTERN, client, target_node_id), source_key
            )
        if pattern_id == NO_ROW:
            return NO_ROW
    else:
        pattern_id = run.route_sets[existing_id].pattern_id
    route_set_id = append_rows(run.route_sets, 1)
    route_set, pattern = run.route_sets[route_set_id], run.route_patterns[pattern_id]
    if existing_id == NO_ROW:
        for index in range(RouteIds.WIDTH):
            view_ints(route_set)[index] = instantiate_route(
                run, view_ints(pattern)[index], client.node_id, entry_node_id, target_node_id
            )
        cache_put(
            run, make_node_key(NODE_PAIR_ROUTES, client, target_node_id), source_key, route_set_id
        )
    else:
        copy_ints(view_ints(route_set), view_ints(run.route_sets[existing_id]), RouteIds.WIDTH)
    route_set.pattern_id = pattern_id
    route_set.server_id = max(target, NO_ROW)
    route_set.crosses_nic = 1 if client.node_id != target_node_id else 0
    route_set.esp_flow_hash = 0
    if pattern.hides_ports and route_set.crosses_nic:
        route_set.esp_flow_hash = 1 + (
            hash_pair(client.node_id + 1, target_node_id + 1) >> 1 & ESP_HASH_MASK
        )
    if target >= 0:
        route_set.destination_key = run.servers[target].key
    else:
        route_set.destination_key = (
            run.nodes[target_node_id].key if target_node_id != NO_ROW else NO_ROW
        )
    route_set.namespace_set_id = create_namespace_set(
        run, pattern, client.node_id, entry_node_id, target
    )
    route_set.nat_space = pattern.nat_space
    if pattern.nat_space >= NAT_SPACE_OF_ROLE:
        route_set.nat_space = hash_pair(
            resolve_role(
                pattern.nat_space - NAT_SPACE_OF_ROLE, client.node_id, entry_node_id, target_node_id
            ),
            route_set.destination_key,
        )
    return route_set_id


def resolve_role(role: int, source_node_id: int, entry_node_id: int, target_node_id: int) -> int:
    """Return the node that has this role in a route."""
    if role >= ROLE_COUNT:
        return role - ROLE_COUNT
    if role == 0:
        return source_node_id
    return entry_node_id if role == 1 else target_node_id


def instantiate_route(
    run: RunState, route_id: int, source_node_id: int, entry_node_id: int, target_node_id: int
) -> int:
    """Copy a pattern's route for specific nodes, and return the new route's ID."""
    hop_count = run.routes[route_id].hop_count
    new_route_id = append_rows(run.routes, 1 + (hop_count + RouteRow.WIDTH - 1) // RouteRow.WIDTH)
    old, new = view_ints(run.routes[route_id]), view_ints(run.routes[new_route_id])
    copy_ints(new, old, RouteRow.WIDTH)
    for index in range(RouteRow.WIDTH, RouteRow.WIDTH + hop_count):
        new[index] = resolve_hop(run, old[index], source_node_id, entry_node_id, target_node_id)
    return new_route_id


def resolve_hop(
    run: RunState, hop_code: int, source_node_id: int, entry_node_id: int, target_node_id: int
) -> int:
    """Return the ID of a pattern's hop at specific nodes, creating the hop on first use.

    From high bits to low, `hop_code` holds the template hop's ID, the kind of location, and the
    role.
    """
    hop_id, role = hop_code >> LOCATION_BITS, hop_code & ((1 << ROLE_BITS) - 1)
    location_kind = hop_code >> ROLE_BITS & ((1 << (LOCATION_BITS - ROLE_BITS)) - 1)
    if location_kind == AT_FIXED_LOCATION:
        return hop_id
    location_id = resolve_role(role, source_node_id, entry_node_id, target_node_id)
    if location_kind >= AT_LINK:
        location_id = view_ints(run.nodes[location_id])[FIRST_LINK_OFFSET + location_kind - AT_LINK]
    located_hop_id = cache_get(run, LOCATED_HOP << KIND_SHIFT | hop_id, location_id)
    if located_hop_id == NO_ROW:
        located_hop_id = append_rows(run.hops, 1)
        copy_ints(view_ints(run.hops[located_hop_id]), view_ints(run.hops[hop_id]), HopRow.WIDTH)
        run.hops[located_hop_id].location_id = location_id
        cache_put(run, LOCATED_HOP << KIND_SHIFT | hop_id, location_id, located_hop_id)
    return located_hop_id


def create_namespace_set(
    run: RunState, pattern: RoutePattern, source_node_id: int, entry_node_id: int, target: int
) -> int:
    """Create the flow-table record that lists the namespaces that a SYN passes."""
    tables = tables_at(run.flow_tables_address)
    set_id, pattern_cells = allocate_record(tables), view_ints(pattern)
    ids = view_ints_at(tables, set_id)
    for i in range(MAX_NAMESPACES):
        kind = pattern_cells[NAMESPACE_PAIRS_OFFSET + 2 * i]
        ids[i] = 0
        if kind:
            node = resolve_role(
                pattern_cells[NAMESPACE_PAIRS_OFFSET + 2 * i + 1],
                source_node_id,
                entry_node_id,
                get_target_node(run, target),
            )
            ids[i] = get_namespace_id(run, kind, node, target)
    return set_id


def get_namespace_id(run: RunState, kind: int, node_id: int, target: int) -> int:
    """Return the ID of a conntrack namespace, creating it on first use."""
    key_high, key_low = (
        NAMESPACE_ENTRY << KIND_SHIFT | kind,
        target if kind == TASK_NAMESPACE else node_id,
    )
    namespace_id = cache_get(run, key_high, key_low)
    if namespace_id == NO_ROW:
        tables, node = tables_at(run.flow_tables_address), run.nodes[node_id]
        namespace_id = allocate_record(tables)
        row = namespace_at(tables, namespace_id)
        clear_row(row)
        row.max_entries = node.conntrack_max
        row.node_id = node.conntrack_node_id
        row.can_evict_nat = node.can_evict_nat
        row.has_ipvs = 1 if kind > TASK_NAMESPACE else 0
        cache_put(run, key_high, key_low, namespace_id)
    return namespace_id


@entry_point
def create_route_set(run: RunState, client_id: int, entry_index: int, target: int) -> int:
    """Create a route set for Python. Return `NO_ROW` if the pattern or space is missing."""
    client = run.clients[client_id]
    return instantiate_route_set(run, client, get_entry_node(run, client, entry_index), target)


@entry_point
def cache_route_entry(
    run: RunState, client_id: int, entry_index: int, target: int, entry_kind: int, row_id: int
) -> None:
    """Cache a route set (`TARGET_ROUTES`) or a pattern (`CLASS_PATTERN`, `NODE_PATTERN`)."""
    client = run.clients[client_id]
    entry_node_id, target_node_id = (
        get_entry_node(run, client, entry_index),
        get_target_node(run, target),
    )
    if entry_kind == TARGET_ROUTES:
        cache_put(
            run, make_target_key(client, target), make_source_key(client, entry_node_id), row_id
        )
    elif entry_kind == NODE_PATTERN:
        cache_put(
            run,
            make_node_key(NODE_PATTERN, client, target_node_id),
            make_source_key(client, entry_node_id),
            row_id,
        )
    else:
        key_high, key_low = make_pattern_key(run, client, entry_node_id, target_node_id)
        cache_put(run, key_high, key_low, row_id)


@entry_point
def rehash_cache(run: RunState, old_entries: Ints) -> None:
    """Insert the entries of the previous, smaller cache, given as a flat array."""
    for i in range(0, len(old_entries), 3):
        if old_entries[i]:
            cache_put(run, old_entries[i], old_entries[i + 1], old_entries[i + 2])
