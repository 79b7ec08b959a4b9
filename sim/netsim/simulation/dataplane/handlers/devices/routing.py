"""Creates the routes between two endpoints when a connection first needs them.

Routes are instantiated from a template, which holds for all nodes of the same classes. A template's
hops name a role (source, entry or target) instead of a node. Python builds each template once, in
`setup.route_templates`. The results are kept in `route_cache`.
"""

from typing import Any

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import (
    NULL_ROW_INDEX,
    Table,
    init_row,
    view_as_int64_array,
    view_ints_at,
    view_memory_after_struct,
)
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import hash_pair
from netsim.network.linux.conntrack.layout import (
    NAMESPACE_LIST_LENGTH,
    SERVER_NAMESPACE_INDEX,
    conntrack_state_at,
)
from netsim.network.linux.flow_hash import add_container_hash, pack_host_hashes
from netsim.simulation.dataplane.handlers.devices.namespaces import (
    HOST_NAMESPACE,
    get_node_namespace_id,
    get_task_namespace_id,
)
from netsim.simulation.dataplane.handlers.devices.route_cache import (
    CACHE_KEY_KIND_SHIFT,
    CACHE_KIND_HOP,
    CACHE_KIND_NODE_SPECIFIC_TEMPLATE,
    CACHE_KIND_ROUTES_BETWEEN_NODES,
    are_route_tables_full,
    get_ingress_node,
    get_target_node,
    insert_into_route_cache,
    lookup_route_cache,
    make_source_cache_key,
    make_target_cache_key,
    make_target_node_cache_key,
    make_template_cache_key,
)
from netsim.simulation.dataplane.handlers.engine.primitives import copy_ints
from netsim.simulation.dataplane.tables import (
    FIRST_PER_NODE_SNAT_POOL_CODE,
    ConnectionRoutesRow,
    HopRow,
    NodeRow,
    Reach,
    RouteIdsByPacketKind,
    RouteRow,
    RouteTemplate,
    RunState,
)
from netsim.simulation.dataplane.tables.ids import (
    ConnectionId,
    ConnectionRoutesId,
    HopId,
    NodeId,
    ReachId,
    RouteId,
    ServerId,
)
from netsim.simulation.dataplane.tables.routes import FIRST_EXTERNAL_TARGET, HOP_IDS_PER_ROUTE_ROW

#: Where a template's hop is. `HOP_ON_NODE_LINK_FIRST_CODE + i` is the node's link field i, counted
#: from `nic_link_id`.
HOP_SAME_FOR_ALL_NODES, HOP_ON_NODE_CPU, HOP_ON_NODE_LINK_FIRST_CODE = range(3)
# Source, entry and target. `TEMPLATE_NODE_PLACEHOLDER_COUNT + node_id` stands for a specific node.
TEMPLATE_NODE_PLACEHOLDER_COUNT = 3
ENCODED_HOP_LOCATION_BIT_WIDTH, ENCODED_HOP_NODE_ROLE_BIT_WIDTH = 6, 2
NODE_ROW_LINK_IDS_OFFSET = NodeRow.PLACES["nic_link_id"]
ROUTE_TEMPLATE_NAMESPACES_OFFSET = RouteTemplate.PLACES["first_namespace_kind"]


def get_connection_routes(run: RunState, conn_id: ConnectionId) -> ConnectionRoutesRow:
    """Return the packet routes that a connection uses in both directions."""
    return run.connection_routes_table[run.connections[conn_id].connection_routes_id]


def find_or_create_connection_routes(
    run: RunState, reach_id: ReachId, ingress_node_index: int, backend_index: int
) -> ConnectionRoutesId:
    """Return the ID of the packet routes between a client and one of its backends.

    The two indexes are positions in the client's lists of ingress nodes and of backends. On first
    use, the routes are copied from a template, which is a set of routes with placeholder nodes. If
    that is not possible, the result is `NULL_ROW_INDEX`, and the arguments are saved in `run` so
    that `DataPlaneMemory.build_routes` can build the routes.
    """
    reach = run.reaches[reach_id]
    entry_node_id = get_ingress_node(run, reach, ingress_node_index)
    target = run.int_lists[reach.backend_list_offset + backend_index]
    connection_routes_id = lookup_route_cache(
        run, make_target_cache_key(reach, target), make_source_cache_key(reach, entry_node_id)
    )
    if connection_routes_id == NULL_ROW_INDEX:
        connection_routes_id = instantiate_connection_routes(run, reach, entry_node_id, target)
        if connection_routes_id >= 0:
            insert_into_route_cache(
                run,
                make_target_cache_key(reach, target),
                make_source_cache_key(reach, entry_node_id),
                connection_routes_id,
            )
    if connection_routes_id < 0:
        run.missing_route.reach_id = reach_id
        run.missing_route.ingress_index = ingress_node_index
        run.missing_route.backend_index = backend_index
        return NULL_ROW_INDEX
    return connection_routes_id


def is_route_missing(run: RunState) -> bool:
    """Return whether the current operation must wait until Python has built its packet routes."""
    return run.missing_route.reach_id != NULL_ROW_INDEX


def append_rows(table: Table[Any, Any], count: int) -> Any:
    """Append rows to a table that never frees any, and return the ID of the first."""
    assert count <= table.left, "a table of routes is full"
    first_row_id = table.free
    table.free += count
    table.left -= count
    return first_row_id


def get_destination_hash(run: RunState, target: int) -> int:
    """Return the key of the task, node or external host that `target` encodes."""
    if get_target_node(run, target) == NULL_ROW_INDEX:
        return target
    return (
        run.servers[ServerId(target)].entity_key
        if target >= 0
        else run.nodes[NodeId(-2 - target)].entity_key
    )


def instantiate_connection_routes(
    run: RunState, reach: Reach, entry_node_id: NodeId, target: int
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
    source_key = make_source_cache_key(reach, entry_node_id)
    existing_id = lookup_route_cache(
        run,
        make_target_node_cache_key(CACHE_KIND_ROUTES_BETWEEN_NODES, reach, target_node_id),
        source_key,
    )
    if existing_id == NULL_ROW_INDEX:
        key_high, key_low = make_template_cache_key(run, reach, entry_node_id, target_node_id)
        template_id = lookup_route_cache(run, key_high, key_low)
        if template_id == NULL_ROW_INDEX:
            template_id = lookup_route_cache(
                run,
                make_target_node_cache_key(
                    CACHE_KIND_NODE_SPECIFIC_TEMPLATE, reach, target_node_id
                ),
                source_key,
            )
        if template_id == NULL_ROW_INDEX:
            return NULL_ROW_INDEX
    else:
        template_id = run.connection_routes_table[existing_id].template_id
    connection_routes_id = append_rows(run.connection_routes_table, 1)
    route_set = run.connection_routes_table[connection_routes_id]
    template = run.route_templates[template_id]
    init_row(
        route_set,
        created_ps=run.now_ps,
        template_id=template_id,
        server_id=max(target, NULL_ROW_INDEX),
        external_host_id=max(FIRST_EXTERNAL_TARGET - target, NULL_ROW_INDEX),
        crosses_nic=reach.node_id != target_node_id,
        host_hashes=pack_host_hashes(run.random_key, reach.node_id, entry_node_id, target_node_id),
        destination_hash=get_destination_hash(run, target),
        nat_port_pool_id=template.nat_port_pool_id,
        conntrack_namespace_list_id=store_syn_conntrack_namespaces(
            run, template, reach.node_id, entry_node_id, target
        ),
    )
    if existing_id == NULL_ROW_INDEX:
        for index in range(RouteIdsByPacketKind.WIDTH):
            view_as_int64_array(route_set)[index] = instantiate_route(
                run,
                view_as_int64_array(template)[index],
                reach.node_id,
                entry_node_id,
                target_node_id,
            )
        insert_into_route_cache(
            run,
            make_target_node_cache_key(CACHE_KIND_ROUTES_BETWEEN_NODES, reach, target_node_id),
            source_key,
            connection_routes_id,
        )
    else:
        copy_ints(
            view_as_int64_array(route_set),
            view_as_int64_array(run.connection_routes_table[existing_id]),
            RouteIdsByPacketKind.WIDTH,
        )
    if template.nat_port_pool_id >= FIRST_PER_NODE_SNAT_POOL_CODE:
        route_set.nat_port_pool_id = hash_pair(
            resolve_template_node_placeholder(
                template.nat_port_pool_id - FIRST_PER_NODE_SNAT_POOL_CODE,
                reach.node_id,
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
    new_route_id = append_rows(run.routes, 2 + (hop_count - 1) // HOP_IDS_PER_ROUTE_ROW)
    route = run.routes[route_id]
    new_route = run.routes[new_route_id]
    copy_ints(view_as_int64_array(new_route), view_as_int64_array(route), RouteRow.WIDTH)
    old = view_memory_after_struct(route)
    new = view_memory_after_struct(new_route)
    for index in range(hop_count):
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
    set_id = allocate_record(tables)
    template_cells = view_as_int64_array(template)
    ids = view_ints_at(tables, set_id)
    target_node_id = get_target_node(run, target)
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


@entry_point
def create_connection_routes(
    run: RunState, reach_id: ReachId, ingress_node_index: int, target: int
) -> ConnectionRoutesId:
    """Create the packet routes from a caller to a task, node or external host (`target`).

    Python calls this when the event loop lacks these routes. Return their ID, or `NULL_ROW_INDEX`
    if the generic routes to copy them from have not been built yet or there is no space for them.
    """
    reach = run.reaches[reach_id]
    return instantiate_connection_routes(
        run, reach, get_ingress_node(run, reach, ingress_node_index), target
    )


def hash_addresses(run: RunState, reach: Reach, routes_id: ConnectionRoutesId) -> int:
    """Return the bits of a new connection's flow hash that depend on its frames' addresses."""
    routes = run.connection_routes_table[routes_id]
    if not (reach.has_own_source_address or reach.has_own_target_address):
        return routes.host_hashes
    # Containers are numbered after the nodes.
    source = int(reach.node_id)
    if reach.has_own_source_address:
        source = run.nodes.rows + reach.server_id
    target = -1
    if reach.has_own_target_address:
        target = run.nodes.rows + routes.server_id
    elif routes.server_id != NULL_ROW_INDEX:
        target = int(run.servers[routes.server_id].node_id)
    return add_container_hash(routes.host_hashes, run.random_key, source, target)
