"""Creates and caches the routes between two endpoints when a connection first needs them.

Routes are instantiated from a template, which holds for all nodes of the same classes. A template's
hops name a role (source, entry or target) instead of a node. Python builds each template once, in
`setup.route_templates`. Routes, templates, hops and namespaces share one hash table, whose keys
have two words.
"""

from __future__ import annotations

from typing import Any

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import (
    NULL_ROW_INDEX,
    Table,
    init_row,
    view_as_int64_array,
    view_ints_at,
)
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import hash_pair
from netsim.network.linux.conntrack.layout import (
    NAMESPACE_LIST_LENGTH,
    SERVER_NAMESPACE_INDEX,
    conntrack_state_at,
    namespace_at,
)
from netsim.simulation.dataplane.handlers.primitives import copy_ints
from netsim.simulation.dataplane.tables import (
    FIRST_PER_NODE_SNAT_POOL_CODE,
    ClientRow,
    HopRow,
    NodeRow,
    RouteIdsByPacketKind,
    RouteRow,
    RouteTemplate,
    RunState,
)
from netsim.simulation.dataplane.tables.ids import (
    ClientId,
    ConnectionRoutesId,
    HopId,
    NodeId,
    RouteId,
    ServerId,
)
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
#: A cached value that sends every lookup to Python; see `dataplane.address_holders`.
CACHE_ENTRY_INVALIDATED = -2
#: The free rows that one new route set may need in each table.
MIN_FREE_ROUTE_TABLE_ROWS, MIN_FREE_HOP_TABLE_ROWS, MIN_FREE_CACHE_ENTRIES = 256, 256, 512
#: The first kind of namespace that a SYN passes. Higher values are the load balancer sandboxes.
HOST_NAMESPACE = 1
#: Where a template's hop is. `HOP_ON_NODE_LINK_FIRST_CODE + i` is the node's link field i, counted
#: from `nic_link_id`.
HOP_SAME_FOR_ALL_NODES, HOP_ON_NODE_CPU, HOP_ON_NODE_LINK_FIRST_CODE = range(3)
# Source, entry and target. `TEMPLATE_NODE_PLACEHOLDER_COUNT + node_id` stands for a specific node.
TEMPLATE_NODE_PLACEHOLDER_COUNT = 3
ENCODED_HOP_LOCATION_BIT_WIDTH, ENCODED_HOP_NODE_ROLE_BIT_WIDTH = 6, 2
NODE_ROW_LINK_IDS_OFFSET = NodeRow.PLACES["nic_link_id"]
ROUTE_TEMPLATE_NAMESPACES_OFFSET = RouteTemplate.PLACES["first_namespace_kind"]
IPSEC_FLOW_HASH_MASK = (1 << 30) - 1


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
        run.route_cache.left -= 1
    init_row(entry, key_high=key_high, key_low=key_low, value=value)


def append_rows(table: Table[Any, Any], count: int) -> Any:
    """Append rows to a table that never frees any, and return the ID of the first."""
    first_row_id = table.free
    table.free += count
    table.left -= count
    return first_row_id


def get_target_node(run: RunState, target: int) -> NodeId:
    """Return the ID of the node on which a destination runs, or `NULL_ROW_INDEX` if it is external.

    `target` encodes the destination: a task's server ID, -1 for `outside`, `-2 - node_id` for a
    node itself, or `FIRST_EXTERNAL_TARGET - external_host_id`.
    """
    if target <= FIRST_EXTERNAL_TARGET:
        return NULL_ROW_INDEX
    return run.servers[ServerId(target)].node_id if target >= 0 else NodeId(-2 - target)


def get_destination_hash(run: RunState, target: int) -> int:
    """Return the key of the task, node or external host that `target` encodes."""
    if get_target_node(run, target) == NULL_ROW_INDEX:
        return target
    return (
        run.servers[ServerId(target)].entity_key
        if target >= 0
        else run.nodes[NodeId(-2 - target)].entity_key
    )


def make_target_cache_key(client: ClientRow, target: int) -> int:
    """Return the upper half of the key under which the packet routes to a destination are cached.

    It combines the kind of caller with `target`, the integer code of a task, node or external host.
    """
    return (
        CACHE_KIND_ROUTES_TO_TARGET << CACHE_KEY_KIND_SHIFT
        | client.target.shared_routes_group_id << CACHE_KEY_CLIENT_GROUP_BIT_OFFSET
        | target + (1 << (CACHE_KEY_CLIENT_GROUP_BIT_OFFSET - 1))
    )


def make_target_node_cache_key(entry_kind: int, client: ClientRow, target_node_id: NodeId) -> int:
    """Return the upper half of the key under which the packet routes to a node are cached.

    All tasks on that node share the entry. `entry_kind` is a `CACHE_KIND_*` constant that says
    whether it holds finished routes or a template for them.
    """
    return (
        entry_kind << CACHE_KEY_KIND_SHIFT
        | client.target.shared_routes_group_id << CACHE_KEY_CLIENT_GROUP_BIT_OFFSET
        | target_node_id + 1
    )


def make_source_cache_key(client: ClientRow, entry_node_id: NodeId) -> int:
    """Return the lower half of the key under which a caller's packet routes are cached.

    It combines the caller's node with `entry_node_id`, the ingress node that its traffic enters by.
    """
    return client.node_id + 1 << 32 | entry_node_id + 1


def get_ingress_node(run: RunState, client: ClientRow, ingress_node_index: int) -> NodeId:
    """Return the ID of one of the routing mesh nodes through which a caller can connect.

    `ingress_node_index` is the position in its list of such nodes. Return `NULL_ROW_INDEX` if the
    caller does not use the routing mesh.
    """
    return (
        run.int_lists[client.target.ingress_node_list_offset + ingress_node_index]
        if client.target.ingress_node_count
        else NULL_ROW_INDEX
    )


def get_first_node(run: RunState, client: ClientRow, ingress_node_index: int) -> NodeId:
    """Return the ID of a connection's ingress node, or else of the node on which its client runs.

    Return `NULL_ROW_INDEX` for an external client that uses no ingress node.
    """
    return (
        get_ingress_node(run, client, ingress_node_index)
        if client.target.ingress_node_count
        else client.node_id
    )


def find_or_create_connection_routes(
    run: RunState, client_id: ClientId, ingress_node_index: int, backend_index: int
) -> ConnectionRoutesId:
    """Return the ID of the packet routes between a client and one of its backends.

    The two indexes are positions in the client's lists of ingress nodes and of backends. On first
    use, the routes are copied from a template, which is a set of routes with placeholder nodes. If
    that is not possible, the result is `NULL_ROW_INDEX`, and the arguments are saved in `run` so
    that `DataPlaneMemory.build_routes` can build the routes.
    """
    client = run.clients[client_id]
    entry_node_id = get_ingress_node(run, client, ingress_node_index)
    target = run.int_lists[client.target.backend_list_offset + backend_index]
    connection_routes_id = lookup_route_cache(
        run, make_target_cache_key(client, target), make_source_cache_key(client, entry_node_id)
    )
    if connection_routes_id == NULL_ROW_INDEX:
        connection_routes_id = instantiate_connection_routes(run, client, entry_node_id, target)
        if connection_routes_id >= 0:
            insert_into_route_cache(
                run,
                make_target_cache_key(client, target),
                make_source_cache_key(client, entry_node_id),
                connection_routes_id,
            )
    if connection_routes_id < 0:
        run.missing_route.client_id = client_id
        run.missing_route.ingress_index = ingress_node_index
        run.missing_route.backend_index = backend_index
        return NULL_ROW_INDEX
    return connection_routes_id


def is_route_missing(run: RunState) -> bool:
    """Return whether the current operation must wait until Python has built its packet routes."""
    return run.missing_route.client_id != NULL_ROW_INDEX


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
    first_node, second_node = run.nodes[first_node_id], run.nodes[second_node_id]
    return (
        (first_node_id == second_node_id)
        + 2 * (first_node.rack_and_site_index == second_node.rack_and_site_index)
        + 4 * (first_node.hypervisor_index == second_node.hypervisor_index)
    )


def make_template_cache_key(
    run: RunState, client: ClientRow, entry_node_id: NodeId, target_node_id: NodeId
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
    source_node_id = client.node_id
    colocation_bits = (
        compute_node_colocation_bitmask(run, source_node_id, entry_node_id)
        + 8 * compute_node_colocation_bitmask(run, source_node_id, target_node_id)
        + 64 * compute_node_colocation_bitmask(run, entry_node_id, target_node_id)
    )
    return (
        CACHE_KIND_SHARED_TEMPLATE << CACHE_KEY_KIND_SHIFT
        | client.target.shared_routes_group_id << CACHE_KEY_CLIENT_GROUP_BIT_OFFSET
        | entry_class << 20
        | target_class,
        colocation_bits,
    )


def instantiate_connection_routes(
    run: RunState, client: ClientRow, entry_node_id: NodeId, target: int
) -> ConnectionRoutesId:
    """Create a connection's packet routes by filling specific nodes into a template.

    A template is a set of routes with placeholders for the caller's node, the ingress node
    (`entry_node_id`) and the node of `target`, which encodes a task, node or external host.

    Returns:
        The ID of the new routes, or `NULL_ROW_INDEX` if there is no template yet or the tables are
        full.
    """
    if are_route_tables_full(run):
        return NULL_ROW_INDEX
    target_node_id = get_target_node(run, target)
    source_key = make_source_cache_key(client, entry_node_id)
    existing_id = lookup_route_cache(
        run,
        make_target_node_cache_key(CACHE_KIND_ROUTES_BETWEEN_NODES, client, target_node_id),
        source_key,
    )
    if existing_id == NULL_ROW_INDEX:
        key_high, key_low = make_template_cache_key(run, client, entry_node_id, target_node_id)
        template_id = lookup_route_cache(run, key_high, key_low)
        if template_id == NULL_ROW_INDEX:
            template_id = lookup_route_cache(
                run,
                make_target_node_cache_key(
                    CACHE_KIND_NODE_SPECIFIC_TEMPLATE, client, target_node_id
                ),
                source_key,
            )
        if template_id == NULL_ROW_INDEX:
            return NULL_ROW_INDEX
    else:
        template_id = run.connection_routes_table[existing_id].template_id
    connection_routes_id = append_rows(run.connection_routes_table, 1)
    route_set, template = (
        run.connection_routes_table[connection_routes_id],
        run.route_templates[template_id],
    )
    init_row(
        route_set,
        template_id=template_id,
        server_id=max(target, NULL_ROW_INDEX),
        external_host_id=max(FIRST_EXTERNAL_TARGET - target, NULL_ROW_INDEX),
        crosses_nic=client.node_id != target_node_id,
        destination_hash=get_destination_hash(run, target),
        nat_port_pool_id=template.nat_port_pool_id,
        conntrack_namespace_list_id=store_syn_conntrack_namespaces(
            run, template, client.node_id, entry_node_id, target
        ),
    )
    if existing_id == NULL_ROW_INDEX:
        for index in range(RouteIdsByPacketKind.WIDTH):
            view_as_int64_array(route_set)[index] = instantiate_route(
                run,
                view_as_int64_array(template)[index],
                client.node_id,
                entry_node_id,
                target_node_id,
            )
        insert_into_route_cache(
            run,
            make_target_node_cache_key(CACHE_KIND_ROUTES_BETWEEN_NODES, client, target_node_id),
            source_key,
            connection_routes_id,
        )
    else:
        copy_ints(
            view_as_int64_array(route_set),
            view_as_int64_array(run.connection_routes_table[existing_id]),
            RouteIdsByPacketKind.WIDTH,
        )
    if template.are_ports_hidden_by_ipsec and route_set.crosses_nic:
        route_set.esp_flow_hash = 1 + (
            hash_pair(client.node_id + 1, target_node_id + 1) >> 1 & IPSEC_FLOW_HASH_MASK
        )
    if template.nat_port_pool_id >= FIRST_PER_NODE_SNAT_POOL_CODE:
        route_set.nat_port_pool_id = hash_pair(
            resolve_template_node_placeholder(
                template.nat_port_pool_id - FIRST_PER_NODE_SNAT_POOL_CODE,
                client.node_id,
                entry_node_id,
                target_node_id,
            ),
            route_set.destination_hash,
        )
    return connection_routes_id


def resolve_template_node_placeholder(
    role: int, source_node_id: NodeId, entry_node_id: NodeId, target_node_id: NodeId
) -> NodeId:
    """Return the ID of the node that a placeholder in a route template stands for.

    `role` is 0 for the source node, 1 for the ingress node and 2 for the target node. A higher
    value is a specific node's ID plus `TEMPLATE_NODE_PLACEHOLDER_COUNT`.
    """
    if role >= TEMPLATE_NODE_PLACEHOLDER_COUNT:
        return NodeId(role - TEMPLATE_NODE_PLACEHOLDER_COUNT)
    if role == 0:
        return source_node_id
    return entry_node_id if role == 1 else target_node_id


def instantiate_route(
    run: RunState,
    route_id: RouteId,
    source_node_id: NodeId,
    entry_node_id: NodeId,
    target_node_id: NodeId,
) -> RouteId:
    """Copy a packet route that has placeholders for its nodes, and fill in the given nodes.

    `entry_node_id` is the ingress node, if there is one. Return the ID of the copy.
    """
    hop_count = run.routes[route_id].hop_count + 1  # Including the sender's hop.
    new_route_id = append_rows(run.routes, 1 + (hop_count + RouteRow.WIDTH - 1) // RouteRow.WIDTH)
    old = view_as_int64_array(run.routes[route_id])
    new = view_as_int64_array(run.routes[new_route_id])
    copy_ints(new, old, RouteRow.WIDTH)
    for index in range(RouteRow.WIDTH, RouteRow.WIDTH + hop_count):
        new[index] = instantiate_template_hop(
            run, old[index], source_node_id, entry_node_id, target_node_id
        )
    return new_route_id


def instantiate_template_hop(
    run: RunState,
    hop_code: int,
    source_node_id: NodeId,
    entry_node_id: NodeId,
    target_node_id: NodeId,
) -> HopId:
    """Return the ID of the hop that a template's hop becomes on specific nodes.

    From its high bits to its low bits, `hop_code` holds the ID of the template's hop, the kind of
    device (a node or one of its links), and which node it belongs to (source, ingress or target).
    """
    hop_id = HopId(hop_code >> ENCODED_HOP_LOCATION_BIT_WIDTH)
    role = hop_code & ((1 << ENCODED_HOP_NODE_ROLE_BIT_WIDTH) - 1)
    location_kind = hop_code >> ENCODED_HOP_NODE_ROLE_BIT_WIDTH & (
        (1 << (ENCODED_HOP_LOCATION_BIT_WIDTH - ENCODED_HOP_NODE_ROLE_BIT_WIDTH)) - 1
    )
    if location_kind == HOP_SAME_FOR_ALL_NODES:
        return hop_id
    link_or_node_id = resolve_template_node_placeholder(
        role, source_node_id, entry_node_id, target_node_id
    )
    if location_kind >= HOP_ON_NODE_LINK_FIRST_CODE:
        link_or_node_id = view_as_int64_array(run.nodes[link_or_node_id])[
            NODE_ROW_LINK_IDS_OFFSET + location_kind - HOP_ON_NODE_LINK_FIRST_CODE
        ]
    located_hop_id = lookup_route_cache(
        run, CACHE_KIND_HOP << CACHE_KEY_KIND_SHIFT | hop_id, link_or_node_id
    )
    if located_hop_id == NULL_ROW_INDEX:
        located_hop_id = append_rows(run.hops, 1)
        copy_ints(
            view_as_int64_array(run.hops[located_hop_id]),
            view_as_int64_array(run.hops[hop_id]),
            HopRow.WIDTH,
        )
        run.hops[located_hop_id].link_or_node_id = link_or_node_id
        insert_into_route_cache(
            run, CACHE_KIND_HOP << CACHE_KEY_KIND_SHIFT | hop_id, link_or_node_id, located_hop_id
        )
    return located_hop_id


def store_syn_conntrack_namespaces(
    run: RunState,
    template: RouteTemplate,
    source_node_id: NodeId,
    entry_node_id: NodeId,
    target: int,
) -> int:
    """Store the list of network namespaces in which a new connection gets conntrack entries.

    `template` lists them with placeholders for the source, ingress (entry) and target nodes, which
    are filled in here. Return the ID of the stored list.
    """
    tables = conntrack_state_at(run.conntrack_tables_address)
    set_id, template_cells = allocate_record(tables), view_as_int64_array(template)
    ids, target_node_id = view_ints_at(tables, set_id), get_target_node(run, target)
    for i in range(2 * NAMESPACE_LIST_LENGTH):
        ids[i] = 0
    for i in range(SERVER_NAMESPACE_INDEX):
        kind = template_cells[ROUTE_TEMPLATE_NAMESPACES_OFFSET + 2 * i]
        if kind:
            role = template_cells[ROUTE_TEMPLATE_NAMESPACES_OFFSET + 2 * i + 1]
            node = resolve_template_node_placeholder(
                role, source_node_id, entry_node_id, target_node_id
            )
            ids[i] = get_node_namespace_id(run, kind, node)
    if template.enters_server_namespace:
        ids[SERVER_NAMESPACE_INDEX] = get_task_namespace_id(run, ServerId(target))
    sender_id = source_node_id if entry_node_id == NULL_ROW_INDEX else entry_node_id
    for i in range(template.tunnel_direction_count):  # Each has its sender first.
        ids[NAMESPACE_LIST_LENGTH + 3 * i] = get_node_namespace_id(run, HOST_NAMESPACE, sender_id)
        ids[NAMESPACE_LIST_LENGTH + 1 + i] = get_node_namespace_id(
            run, HOST_NAMESPACE, target_node_id
        )
    return set_id


def create_namespace(run: RunState, node_id: NodeId, *, has_ipvs: bool) -> int:
    """Create the conntrack state of a network namespace on a node, and return its ID."""
    tables, node = conntrack_state_at(run.conntrack_tables_address), run.nodes[node_id]
    namespace_id = allocate_record(tables)
    init_row(
        namespace_at(tables, namespace_id),
        max_entries=node.conntrack_max,
        node_id=node.conntrack_node_id,
        can_reuse_time_wait_nat_ports=node.can_reuse_time_wait_nat_ports,
        masquerade_port_count=node.masquerade_port_count,
        has_ipvs=has_ipvs,
    )
    return namespace_id


def get_node_namespace_id(run: RunState, kind: int, node_id: NodeId) -> int:
    """Return the ID of a node's host namespace or of a load balancer sandbox, as `kind` says."""
    key_high = CACHE_KIND_NAMESPACE << CACHE_KEY_KIND_SHIFT | kind
    namespace_id = lookup_route_cache(run, key_high, node_id)
    if namespace_id == NULL_ROW_INDEX:
        namespace_id = create_namespace(run, node_id, has_ipvs=kind > HOST_NAMESPACE)
        insert_into_route_cache(run, key_high, node_id, namespace_id)
    return namespace_id


def get_task_namespace_id(run: RunState, server_id: ServerId) -> int:
    """Return the ID of a task's namespace, or 0 if there is no task or it tracks no connections."""
    if server_id < 0:
        return 0
    server = run.servers[server_id]
    if server.conntrack_namespace_id == NULL_ROW_INDEX:
        server.conntrack_namespace_id = create_namespace(run, server.node_id, has_ipvs=False)
        tables = conntrack_state_at(run.conntrack_tables_address)
        namespace = namespace_at(tables, server.conntrack_namespace_id)
        namespace.refreshes_ipvs_entries = server.refreshes_ipvs_entries
    return server.conntrack_namespace_id


@entry_point
def create_connection_routes(
    run: RunState, client_id: ClientId, ingress_node_index: int, target: int
) -> ConnectionRoutesId:
    """Create the packet routes from a caller to a task, node or external host (`target`).

    Python calls this when the event loop lacks these routes. Return their ID, or `NULL_ROW_INDEX`
    if the generic routes to copy them from have not been built yet or there is no space for them.
    """
    client = run.clients[client_id]
    return instantiate_connection_routes(
        run, client, get_ingress_node(run, client, ingress_node_index), target
    )


@entry_point
def store_in_route_cache(
    run: RunState,
    client_id: ClientId,
    ingress_node_index: int,
    target: int,
    entry_kind: int,
    row_id: int,
) -> None:
    """Remember the packet routes from a caller to a destination (`target`) for later connections.

    `row_id` is the ID of either finished routes or a template for them, which has placeholders for
    the nodes. `entry_kind` is the `CACHE_KIND_*` constant that says which.
    """
    client = run.clients[client_id]
    entry_node_id = get_ingress_node(run, client, ingress_node_index)
    target_node_id = get_target_node(run, target)
    if entry_kind == CACHE_KIND_ROUTES_TO_TARGET:
        insert_into_route_cache(
            run,
            make_target_cache_key(client, target),
            make_source_cache_key(client, entry_node_id),
            row_id,
        )
    elif entry_kind == CACHE_KIND_NODE_SPECIFIC_TEMPLATE:
        insert_into_route_cache(
            run,
            make_target_node_cache_key(CACHE_KIND_NODE_SPECIFIC_TEMPLATE, client, target_node_id),
            make_source_cache_key(client, entry_node_id),
            row_id,
        )
    else:
        key_high, key_low = make_template_cache_key(run, client, entry_node_id, target_node_id)
        insert_into_route_cache(run, key_high, key_low, row_id)


@entry_point
def rehash_route_cache(run: RunState, old_entries: Int64Array) -> None:
    """Insert all entries of the old route cache into the new, larger hash table."""
    for i in range(0, len(old_entries), 3):
        if old_entries[i]:
            insert_into_route_cache(run, old_entries[i], old_entries[i + 1], old_entries[i + 2])
