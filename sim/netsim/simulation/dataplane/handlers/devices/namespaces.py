"""The network namespaces that have a conntrack table. Each is created on first use."""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.layout import conntrack_state_at, namespace_at
from netsim.simulation.dataplane.handlers.devices.route_cache import (
    CACHE_KEY_KIND_SHIFT,
    CACHE_KIND_NAMESPACE,
    insert_into_route_cache,
    lookup_route_cache,
)
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import NodeId, ServerId

#: The first kind of namespace that a SYN passes. Higher values are the load balancer sandboxes.
HOST_NAMESPACE = 1


def create_namespace(run: RunState, node_id: NodeId, *, has_ipvs: bool) -> int:
    """Create the conntrack state of a network namespace on a node, and return its ID."""
    tables = conntrack_state_at(run.conntrack_tables_address)
    node = run.nodes[node_id]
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
        if kind == HOST_NAMESPACE:
            namespace = namespace_at(conntrack_state_at(run.conntrack_tables_address), namespace_id)
            namespace.time_wait_ps = run.nodes[node_id].conntrack_time_wait_ps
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
