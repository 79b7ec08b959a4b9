"""The records that hold conntrack, NAT and IPVS connection state.

All records are in one array, which starts with `ConntrackState` and the timer lists. The array
grows, but records never move. The ID of a record is its offset, and -1 means none unless a
comment says otherwise.
"""

from __future__ import annotations

from netsim.core.jit.records import (
    Row,
    WideLinkedQueue,
    make_root_struct_accessor,
    make_row_accessor,
)
from netsim.network.linux.linked_list import ListNode


class ConntrackState(Row, line=False):
    """The global settings and counters of the simulated connection tracking (conntrack).

    This record is the header of the array that holds all other conntrack and IPVS records.
    """

    next_timeout_or_scan_ps: int  # The earliest time at which a timeout or scan is due.
    now_ps: int  # The time of the operation in progress.
    #: 0 until a backend change is scheduled or applied. Until then, every destination is available.
    has_destination_changes: int
    #: The next garbage collector scan that a full table waits for, or NEVER_PS.
    next_gc_scan_ps: int
    next_ipvs_drop_entry_scan_ps: int  # The next pass of IPVS's drop_entry, or NEVER_PS.
    first_free_record_id: int  # The first free record. The others are linked by `next`.
    free_record_count: int  # The number of free records.
    is_short_of_space: int  # See `FlowTable.restore_spare_space`.
    hash_table_offset: int  # The offset of the hash table.
    hash_slot_mask: int  # The number of hash slots minus one.
    random_draw_count: int  # The number of random numbers drawn.
    packet_id: int  # The ID of the record that describes a packet to a scheduler.
    ephemeral_port_cursors_offset: int  # The offset of the clients' ephemeral port cursors.
    port_cursor_index_mask: int  # The number of cursors minus one.
    port_block_cache_offset: int  # See `ports.find_ephemeral_port`.
    has_cached_port_blocks: int
    #: The ports that the latest search for a source port found in use.
    busy_ports_in_last_port_search: int
    last_added_node_id: int  # The most recently added node, or 0.
    drop_entry_counters_offset: int  # The offset of the nine counters of drop_entry.
    client_time_wait_ps: int  # The duration of TIME_WAIT at a client.
    time_wait_reuse_delay_ps: int  # The part of it that remains with tcp_tw_reuse.
    gc_scan_interval_ps: int  # The time between garbage collector scans.
    gc_scan_phase_ps: int  # The time of one of them.
    entries_per_flow: int  # The `entry_count` of new flows.
    packets_without_ipvs_entry_count: int  # Packets of open connections that had no IPVS entry.
    empty_namespace_list_offset: int
    grow_callback_address: int  # The `PythonCallback` that adds free records.
    last_full_node_id: int  # The node whose full table has dropped the latest packet.
    first_time_wait_cursor_id: int  # Or 0.


class FlowExpiryQueue(Row, line=False):
    """The list of all tracked flows that are in one conntrack state, such as TIME_WAIT.

    All flows in a state have the same timeout, so appending keeps the list sorted by expiry time.
    """

    timeout_ps: int
    flows: WideLinkedQueue


class RecordWithDueTime(ListNode, line=False):
    """Base of the conntrack records that expire or take effect at a certain time."""

    due_ps: int


class HashIndexedRecord(RecordWithDueTime, line=False):
    """Base of the records that the conntrack hash table indexes: flows and persistence templates.

    The most frequently used fields are here, so that they share a CPU cache line.
    """

    state: int  # One of the states listed below.
    dest_id: int  # The IPVS destination.
    balancer_id: int
    client: int  # Identifies the client or, in a template, its network.
    port: int  # The client's source port, or 0.
    nat_source_port: int  # The source port after NAT, or 0.


class TrackedFlow(HashIndexedRecord, line=False):
    """A TCP connection or UDP flow with its conntrack entries, IPVS entry and NAT tuple."""

    tunnel_refresh_ps: int  # See `side_flows.track_tunnel_packets`.
    client_packet_count: int  # The packets from the client that IPVS has counted.
    server: int  # Identifies the server. A port is unique for each client and server.
    #: Identifies the tuples among which `nat_source_port` is unique. 0 without NAT.
    nat_port_pool_id: int
    closed_by: int  # NOT_CLOSED or one of the CLOSED_* constants.
    active: int  # 1 if IPVS counts it as active. RESULT_SYN_DELAYED if its SYN is dropped.
    # One bit for each namespace of its set in which it has an entry.
    namespaces_with_entry_bitmask: int
    #: Its entries in each of them: 1, unless it stands for several flows from before the run.
    entry_count: int
    namespaces: int  # The offset of the IDs of the namespaces that it passes.
    client_namespace_id: int  # Or 0. It is not in that list, which the tasks of a node share.
    template_id: int  # Its persistence template.
    source: int  # The client's address, 32 bits in host order.
    #: The destination that still counts the entry that this flow replaced, or 0.
    backend_id_of_replaced_ipvs_entry: int
    gateway_flow_id: int  # While its connection is open: its record at the NAT gateway, or 0.


class PersistenceTemplate(HashIndexedRecord, line=False):
    """The backend that IPVS remembers for a client network, to keep its sessions sticky."""

    connection_count: int  # The number of connections that use it.
    idle_since_ps: int  # When the last of them ended.
    timeout_ps: int  # Its lifetime after the last new connection.


class DestinationChange(RecordWithDueTime, line=False):
    """A scheduled addition, removal or weight change of one backend of an IPVS virtual service."""

    kind: int  # One of the CHANGE_* constants.
    dest_number: int
    weight: int


class ConntrackNamespace(Row, line=False):
    """The conntrack counters of one network namespace.

    It can share memory with flow records. Its `node_id` lies where a flow stores its state, and is
    larger than any state, so a scan for flows never mistakes it for one.
    """

    count: int
    max_entries: int  # nf_conntrack_max
    has_ipvs: int  # 1 if IPVS runs in this namespace.
    node_id: int
    unassured_entry_count: int  # The entries that are not assured, which a full table can evict.
    #: 1 if NAT can evict a connection in TIME_WAIT to reuse its port.
    can_reuse_time_wait_nat_ports: int
    masquerade_port_count: int  # The size of the port range for outbound connections. 0: all.
    refreshes_ipvs_entries: int  # 1 if its TCP keepalive probes come within IPVS's idle timeout.
    time_wait_ps: int  # For a host: its nf_conntrack_tcp_timeout_time_wait. Otherwise 0.


class TimeWaitCursor(Row, line=False):
    """Follows the flows in TIME_WAIT, for the hosts that have one timeout below the default."""

    timeout_ps: int
    flow_id: int  # The oldest flow that has not reached this timeout.
    next_id: int  # The cursor of another timeout, or 0.


class TimeWaitCounter(Row, line=False):
    """Counts the sockets that one client has in TIME_WAIT, to enforce tcp_max_tw_buckets."""

    count: int
    max_count: int
    slot_index: int  # The slot for the sockets that close now.
    slot_end_ps: int
    #: The offset of a ring of `TIME_WAIT_TIME_BUCKET_COUNT` counts, by closing time.
    slots_offset: int


class ConntrackNode(Row, line=False):
    """The conntrack counters of all namespaces on one node."""

    count: int
    peak: int
    previously_added_node_id: int  # The node that was added before this one, or 0.
    next_gc_scan_ps: int  # The next garbage collector scan, or NEVER_PS if no table is full.
    scheduled_connection_count: int  # By its IPVS services, in the measured period.
    namespace_peak: int  # The most entries that one of its namespaces has had.
    # The packets that it has dropped since the warm-up.
    table_full_count: int
    no_nat_port_count: int


class IpvsBalancer(Row, line=False):
    """One IPVS virtual service on one node, with its net.ipv4.vs settings."""

    random_key: int  # The key for its random numbers.
    virtual_service_id: int  # -1 for one of the `address_lists`.
    #: The offset of the IDs of its destinations, or of an address list's entries. It includes those
    #: that are not in the virtual service now. -1 if destinations are allocated on first use.
    backend_id_list_offset: int
    dest_count: int  # The length of that list.
    listed_count: int  # For an address list: the entries that have a DNS record.
    vip: int  # 32 bits in host order.
    #: 1 for nftables. A flow then keeps its backend exactly as long as conntrack knows it.
    is_plain_nat: int
    conn_reuse_mode: int
    drops_syn_with_reused_port: int  # 1 if the kernel drops a SYN that matches an old entry.
    expire_nodest_conn: int
    expire_quiescent_template: int
    drop_entry: int  # 1 if the sysctl is 3, so that entries are always dropped at random.
    #: 1 if entries of a removed destination stay until a packet hits them.
    keeps_entries_of_removed_backends: int
    timeout_ps: int  # How long a client keeps its destination. 0 without persistence.
    persistence_netmask: int  # The bits of the client address that persistence uses.
    node_id: int
    changes: WideLinkedQueue  # Sorted by due time.
    templates: WideLinkedQueue  # Sorted by due time.


conntrack_state_at = make_root_struct_accessor(ConntrackState)
flow_expiry_queue_at = make_row_accessor(
    FlowExpiryQueue, ConntrackState.WIDTH, FlowExpiryQueue.WIDTH
)
get_record_with_due_time = make_row_accessor(RecordWithDueTime)
hashed_record_at = make_row_accessor(HashIndexedRecord)
tracked_flow_at = make_row_accessor(TrackedFlow)
persistence_template_at = make_row_accessor(PersistenceTemplate)
destination_change_at = make_row_accessor(DestinationChange)
namespace_at = make_row_accessor(ConntrackNamespace)
conntrack_node_at = make_row_accessor(ConntrackNode)
time_wait_counter_at = make_row_accessor(TimeWaitCounter)
time_wait_cursor_at = make_row_accessor(TimeWaitCursor)
balancer_at = make_row_accessor(IpvsBalancer)

#: The position of the server's namespace in a flow's list, after those of hosts and load balancers.
#: Unused positions hold 0. A second list follows, with the namespaces of the flow's tunnel packets.
SERVER_NAMESPACE_INDEX, NAMESPACE_LIST_LENGTH = 4, 5
#: The maximum number of namespaces that one flow passes. The last is the client's.
MAX_NAMESPACES_PER_FLOW = NAMESPACE_LIST_LENGTH + 1
#: How a flow's connection was closed. With a negative value, the client's port is free at once.
NOT_CLOSED = 1
CLOSED_BY_CLIENT = 0
CLOSED_BY_SERVER = -1
CLOSED_WITHOUT_TIME_WAIT = -2
CLOSED_BY_CLIENT_WITH_REUSE = 2  # tcp_tw_reuse applies to its socket in TIME_WAIT.
#: The number of port blocks that are cached. A client and a server with all ports in use need 442.
PORT_BLOCK_CACHE_SIZE = 1 << 16
#: The number of intervals into which a `TimeWaitCounter` divides the duration of TIME_WAIT.
TIME_WAIT_TIME_BUCKET_COUNT = 60
#: The kinds of `DestinationChange`.
CHANGE_ADD_DESTINATION, CHANGE_SET_WEIGHT, CHANGE_REMOVE_DESTINATION = range(3)

# The states of a flow that have a timer list.
STATE_SYN_RECV = 0  # A SYN with an IPVS entry.
STATE_ESTABLISHED = 1  # An established connection with an IPVS entry.
STATE_TIME_WAIT = 2
STATE_SYN_SENT = 3  # A SYN that only conntrack tracks.
#: A SYN whose IPVS entry has expired while its conntrack entries remain.
STATE_SYN_CONNTRACK_ONLY = 4
STATE_CLOSE = 5
STATE_UDP_ACTIVE = 6  # A UDP flow.
#: A UDP flow whose conntrack entries have expired while its IPVS entry remains.
STATE_UDP_IPVS_ONLY = 7
STATE_GATEWAY_OPEN, STATE_GATEWAY_CLOSED = 8, 9  # A connection that holds a NAT gateway's port.
TIMED_STATE_COUNT = 10
# The states without a timer list.
#: Established without IPVS. Conntrack's timeout of five days is not modeled.
STATE_ESTABLISHED_NO_TIMEOUT = 10
STATE_UNTRACKED = 11  # All entries are gone.
STATE_NEW = 12  # No entry exists yet.
STATE_PERSISTENCE_TEMPLATE = 13  # The record is a persistence template.
STATE_STALE_TEMPLATE = 14  # A template that lookups no longer find.
#: The states of a TCP connection whose SYN has not been answered.
HANDSHAKE_STATES = (STATE_SYN_RECV, STATE_SYN_SENT, STATE_SYN_CONNTRACK_ONLY)
#: The states in which conntrack entries are not assured, so that a full table can evict them.
UNASSURED_STATES = (*HANDSHAKE_STATES, STATE_UDP_ACTIVE)

#: The results of the steps for a SYN.
RESULT_ACCEPTED = 0
RESULT_NO_DESTINATION = -1
RESULT_TABLE_FULL = -2
RESULT_NO_NAT_PORT = -3
RESULT_NO_EPHEMERAL_PORT = -4
RESULT_SYN_DELAYED = -5
#: Further results for a datagram.
RESULT_DESTINATION_REMOVED = -6
RESULT_NO_CONNTRACK_ENTRY = 1
#: The value of `nat_port_pool_id` that selects the tuples of the flow's IPVS destination.
NAT_PORT_POOL_PER_BACKEND = 1
