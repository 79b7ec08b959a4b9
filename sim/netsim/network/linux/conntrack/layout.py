"""The records that hold conntrack, NAT and IPVS connection state.

All records are in one array, which starts with `ConntrackState` and the timer lists. The array
grows, but records never move. The ID of a record is its offset, and `NO_ROW` means none unless a
comment says otherwise.
"""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds, Row, make_root_accessor, make_row_accessor
from netsim.network.linux.linked_list import Linked


class Tables(Row, line=False):
    """The global fields and counters at the start of the conntrack array."""

    next: int  # The earliest time at which a timeout or scan is due.
    now: int  # The time of the operation in progress.
    scan: int  # The next garbage collector scan that a full table waits for, or NEVER.
    tick: int  # The next pass of IPVS's drop_entry, or NEVER.
    free: int  # The first free record. The others are linked by `next`.
    left: int  # The number of free records.
    slots: int  # The offset of the hash table.
    mask: int  # The number of hash slots minus one.
    draws: int  # The number of random numbers drawn.
    packet: int  # The ID of the record that describes a packet to a scheduler.
    cursors: int  # The offset of the clients' ephemeral port cursors.
    cursor_mask: int  # The number of cursors minus one.
    full: int  # The offset of each client's cached result of a failed port search.
    freed: int  # Incremented when a port becomes free, which invalidates those results.
    nodes: int  # The most recently added node, or 0.
    rates: int  # The offset of the nine counters of drop_entry.
    client_time_wait: int  # The duration of TIME_WAIT at a client.
    scan_interval: int  # The time between garbage collector scans.
    idled: int  # IPVS entries that reached the idle timeout.
    broken: int  # Packets of open connections that had no IPVS entry.
    drop: int  # SYNs dropped because the table was full.
    early_drop: int  # Entries evicted to make room.
    insert_failed: int  # SYNs for which NAT found no source port.
    no_port: int  # Connections for which the client had no ephemeral port.
    reused: int  # SYNs that matched the entry of an earlier connection.
    delayed: int  # Those of them that were dropped (conn_reuse_mode 1 before Linux 5.9).
    random_drop: int  # IPVS entries removed by drop_entry.
    evicted: int  # NAT entries in TIME_WAIT that were evicted for a new connection.


class State(Row, line=False):
    """The flows in one state. They share a timeout, so the list is sorted by expiry."""

    timeout: int
    flows: QueueEnds


class Timed(Linked, line=False):
    """A record from the pool that has a due time."""

    due: int


class Entry(Timed, line=False):
    """A record that the hash table can refer to. The most used fields share a cache line."""

    state: int  # One of the states listed below.
    dest_id: int  # The IPVS destination.
    balancer_id: int
    client: int  # Identifies the client or, in a template, its network.
    port: int  # The client's source port, or 0.
    nat_port: int  # The source port after NAT, or 0.


class Flow(Entry, line=False):
    """A TCP connection or UDP flow with its conntrack entries, IPVS entry and NAT tuple."""

    towards: int  # Identifies the server. A port is unique for each client and server.
    space: int  # Identifies the tuples among which `nat_port` is unique. 0 without NAT.
    owned: int  # NOT_CLOSED, CLOSED_BY_CLIENT or CLOSED_BY_SERVER.
    active: int  # 1 if IPVS counts it as active. DELAYED if its first SYN will be dropped.
    held: int  # One bit for each namespace of its set in which it has an entry.
    namespaces: int  # The offset of the IDs of the namespaces that it passes.
    control: int  # Its persistence template.
    source: int  # The client's address, 32 bits in host order.
    in_pkts: int  # The packets from the client that IPVS has counted.
    replaced: int  # The destination that still counts the entry that this flow replaced, or 0.


class Template(Entry, line=False):
    """The destination that a persistent service remembers for a client network."""

    n_control: int  # The number of connections that use it.
    idle_since: int  # When the last of them ended.
    timeout: int  # Its lifetime after the last new connection.


class Change(Timed, line=False):
    """A scheduled change to the destinations of a balancer."""

    what: int  # ADD, WEIGHT, REMOVE
    dest_id: int
    weight: int


class Namespace(Row, line=False):
    """The conntrack counters of one network namespace."""

    count: int
    peak: int
    most: int  # nf_conntrack_max
    sandbox: int  # 1 if IPVS runs in this namespace.
    fragile: int  # The entries that are not assured, which a full table can evict.
    node_id: int
    evicts: int  # 1 if NAT can evict a connection in TIME_WAIT to reuse its port.


class Node(Row, line=False):
    """The conntrack counters of all namespaces on one node."""

    count: int
    peak: int
    before: int  # The node that was added before this one, or 0.
    scan: int  # The next garbage collector scan, or NEVER if no table is full.


class Balancer(Row, line=False):
    """One IPVS virtual service on one node, with its net.ipv4.vs settings."""

    key: int  # The key for its random numbers.
    service_id: int
    dests: int  # The first of its consecutive destinations, or NO_ROW if they are lazy.
    vip: int  # 32 bits in host order.
    conn_reuse_mode: int
    drops_reused: int  # 1 if the kernel drops a SYN that matches an old entry.
    expire_nodest_conn: int
    expire_quiescent_template: int
    drop_entry: int  # 1 if the sysctl is 3, so that entries are always dropped at random.
    lingers: int  # 1 if entries of a removed destination stay until a packet hits them.
    timeout: int  # How long a client keeps its destination. 0 without persistence.
    netmask: int  # The bits of the client address that persistence uses.
    node_id: int
    changes: QueueEnds  # Sorted by due time.
    templates: QueueEnds  # Sorted by due time.


tables_at = make_root_accessor(Tables)
state_at = make_row_accessor(State, Tables.WIDTH, State.WIDTH)
timed_at = make_row_accessor(Timed)
entry_at = make_row_accessor(Entry)
flow_at = make_row_accessor(Flow)
template_at = make_row_accessor(Template)
change_at = make_row_accessor(Change)
namespace_at = make_row_accessor(Namespace)
node_at = make_row_accessor(Node)
balancer_at = make_row_accessor(Balancer)

#: The maximum number of namespaces that one flow passes.
NAMESPACES = 4
#: Who has closed a flow's connection. If the server has, the client's port is free at once.
NOT_CLOSED, CLOSED_BY_CLIENT, PORT_FREE = 1, 0, -1
#: The kinds of `DestinationChange`.
ADD, WEIGHT, REMOVE = range(3)

# The states of a flow that have a timer list.
SYN = 0  # A SYN with an IPVS entry.
OPEN = 1  # An established connection with an IPVS entry.
CLOSED = 2
SENT = 3  # A SYN that only conntrack tracks.
REST = 4  # A SYN whose IPVS entry has expired while its conntrack entries remain.
RESET = 5
STREAM = 6  # A UDP flow.
PAUSED = 7  # A UDP flow whose conntrack entries have expired while its IPVS entry remains.
STATES = 8
# The states without a timer list.
UNTIMED = 8  # Established without IPVS. Conntrack's timeout of five days is not modeled.
LOST = 9  # All entries are gone.
NEW = 10  # No entry exists yet.
TEMPLATE = 11  # The record is a persistence template.
STALE = 12  # A template that lookups no longer find.
#: The states in which conntrack entries are not assured, so that a full table can evict them.
FRAGILE = (SYN, SENT, REST, STREAM)

#: The results of the steps for a SYN.
FINE, NOBODY, FULL, NO_TUPLE, NO_PORT, DELAYED = 0, -1, -2, -3, -4, -5
#: Further results for a datagram.
GONE, UNKNOWN = -6, 1
#: The value of `nat_space` that selects the tuples of the flow's IPVS destination.
NAT_PER_DESTINATION = 1
#: A time later than any in a simulation.
NEVER = 1 << 62
