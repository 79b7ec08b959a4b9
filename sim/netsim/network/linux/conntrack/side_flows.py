"""The UDP flows that a connection causes besides its own: DNS queries and VXLAN packets.

Their entries never become assured, so a full table evicts them to make room for connections. While
a table is full, netsim adds no further ones, but Linux replaces an older one or drops the packet.
"""

from __future__ import annotations

from netsim.core.jit.records import NULL_ROW_INDEX, init_row, view_ints_at
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.keys import (
    find_flow_by_port,
    hash_pair,
    insert_into_hash_table,
    make_client_port_key,
)
from netsim.network.linux.conntrack.layout import (
    CLOSED_WITHOUT_TIME_WAIT,
    NAMESPACE_LIST_LENGTH,
    STATE_UDP_ACTIVE,
    ConntrackState,
    TrackedFlow,
    tracked_flow_at,
)
from netsim.network.linux.conntrack.namespaces import add_conntrack_entries, has_room
from netsim.network.linux.conntrack.timers import (
    cancel_flow_timeout,
    set_flow_state_and_start_timeout,
)

#: The default of ip_local_port_range, from which resolvers and `udp_flow_src_port` take a port.
SOURCE_PORT_COUNT = 61_000 - 32_768
#: A busy connection renews the entries of its tunnel only this often, which saves the lookups.
TUNNEL_REFRESH_INTERVAL_PS = 2 * PS_PER_S


def track_tunnel_packets(tables: ConntrackState, flow: TrackedFlow) -> None:
    """Create or renew the entries of a flow's outer packets on both nodes, if it has any.

    The outer source port is a hash of the inner flow, and the destination port is fixed, so the two
    directions are separate flows. One record stands for both.
    """
    if tables.now_ps < flow.tunnel_refresh_ps:
        return
    flow.tunnel_refresh_ps = tables.now_ps + TUNNEL_REFRESH_INTERVAL_PS
    namespaces = flow.namespaces + NAMESPACE_LIST_LENGTH
    ids = view_ints_at(tables, namespaces)
    if ids[0]:
        key = make_client_port_key(flow.client, flow.server, flow.port)
        _track(tables, hash_pair(ids[0], ids[1]) ^ hash_pair(ids[2], ids[3]), key, namespaces, 0)


def track_dns_query(tables: ConntrackState, namespace_id: int, key: int) -> None:
    """Create the entry of a query in a container. `key` determines its random source port."""
    _track(tables, namespace_id, key, tables.empty_namespace_list_offset, namespace_id)


def _track(
    tables: ConntrackState, ends: int, key: int, namespaces: int, client_namespace_id: int
) -> None:
    """Create or renew a flow between the two addresses that `ends` identifies."""
    # `ends` derives from memory offsets, on which no result may depend.
    port = 1 + (hash_pair(key, 0) >> 1) % max(1, SOURCE_PORT_COUNT // tables.entries_per_flow)
    flow_id = find_flow_by_port(tables, NULL_ROW_INDEX, ends, port)
    if flow_id != NULL_ROW_INDEX:
        cancel_flow_timeout(tables, flow_id)
    elif has_room(tables, namespaces, client_namespace_id):
        flow_id = allocate_record(tables)
        init_row(
            tracked_flow_at(tables, flow_id),
            closed_by=CLOSED_WITHOUT_TIME_WAIT,  # Nothing else holds the record.
            client=NULL_ROW_INDEX,
            server=ends,
            port=port,
            balancer_id=NULL_ROW_INDEX,
            dest_id=NULL_ROW_INDEX,
            template_id=NULL_ROW_INDEX,
            namespaces=namespaces,
            client_namespace_id=client_namespace_id,
        )
        insert_into_hash_table(tables, make_client_port_key(NULL_ROW_INDEX, ends, port), flow_id)
        add_conntrack_entries(tables, tracked_flow_at(tables, flow_id))
    else:
        return
    set_flow_state_and_start_timeout(tables, flow_id, STATE_UDP_ACTIVE, tables.now_ps)
