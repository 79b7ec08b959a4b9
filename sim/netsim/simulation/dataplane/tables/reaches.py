"""The row that tells the network where a socket is, and how it gets to its destination."""

from netsim.core.jit.records import Row
from netsim.simulation.dataplane.tables.ids import NodeId, Ps, ServerId

# The value of `Reach.ipvs_mode` for a port of the routing mesh. Its NAT rules exist only
# while the service has tasks.
IPVS_MODE_VIP, IPVS_MODE_ROUTING_MESH = 1, 2


class Reach(Row):
    """How the sockets of one network namespace reach one destination over one network.

    It is the run-time form of a `Reachability`, together with the sysctls of the namespace.
    """

    node_id: NodeId  # Of the source. `NULL_ROW_INDEX` for external hosts.
    server_id: ServerId  # The task that has the namespace, if any.
    ipvs_mode: int  # 0 without IPVS, `IPVS_MODE_VIP` or `IPVS_MODE_ROUTING_MESH`.
    is_backend_chosen_by_sender: int  # Whether the backend is known when the SYN leaves.
    ingress_node_count: int  # Nodes that the external load balancer can choose from.
    backend_count: int  # Backends that may serve a connection.
    shared_routes_group_id: int  # Rows of one class have equal routes between the same nodes.
    backend_list_offset: int  # For each candidate, see `route_cache.get_target_node`.
    ipvs_service_list_offset: int  # For each ingress node, its IPVS service.
    uses_host_port: int  # Whether the target publishes its port in host mode.
    ingress_node_list_offset: int  # The ingress nodes, or else the nodes of the candidates.
    destination_hashes_offset: int  # For each ingress node, the key of its virtual service.
    disconnect_flags: int  # See `opcodes.DisconnectFlag`.
    connects_to_node_address: int  # If so, the node refuses SYNs when the task is gone.
    has_own_source_address: int  # Whether frames carry the client's address, and not its node's.
    has_own_target_address: int  # Likewise for the server.
    reuses_time_wait: int  # Whether tcp_tw_reuse applies to its connections.
    dns_mode: int  # What the destination's name resolves to on this network: a `DNS_MODE_*`.
    # The DNS records or host ports to choose from. Static: `NULL_ROW_INDEX`.
    dns_address_list_id: int
    is_in_use: int  # 0 while the source's new connections take another one.
    external_client_host_count: int  # The number of external machines that this row stands for.
    ephemeral_port_range_key: int  # Names its ephemeral port range. Negative: one for each machine.
    source_address: int
    first_ephemeral_port: int
    ephemeral_port_count: int
    time_wait_counter_id: int  # A record of the flow tables, if tcp_max_tw_buckets can matter.
    syn_linear_timeouts: int  # The SYN retries before the timeout starts to double.
    send_window_bytes: int  # The limits that the socket buffers set on the data in flight.
    receive_window_bytes: int
    keeps_idle_window: int  # Whether tcp_slow_start_after_idle is off.
    vip_neighbor_expiry_ps: Ps  # When it forgets the MAC address of a removed VIP. Otherwise 0.
    firewall_idle_ps: Ps  # The silence after which the provider drops a connection, or `NEVER`.
    firewall_reopens: int  # Whether the client's next packet restores such a connection.
    network_index: int  # Its position among the model's networks.
    active_since_ps: Ps  # When the source began to send, or `-NEVER` if before the run.
