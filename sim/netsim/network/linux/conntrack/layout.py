"""The tables of connections: what their rows are, and what their fields mean.

All stand in one memory: `Tables` first, then the states, then whatever was asked for, in that order: namespaces, nodes, balancers with
their IPVS services, flows, the hash table. It grows, and nothing moves; what names a row is its place, -1 for nobody where nothing else is
said. Times are picoseconds on the scenario's clock.
"""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds, Row, make_root_accessor, make_row_accessor
from netsim.network.linux.linked_list import Linked


class Tables(Row, line=False):
    """What there is once."""

    next: int  # when a flow times out, or something is to be looked at: nothing happens before
    now: int  # when what is being done happens
    scan: int  # the next scan of conntrack's garbage collector that somebody waits for; NEVER: none
    tick: int  # the next look for entries to drop at random; NEVER: none
    free: int  # row for a flow; the others follow by their `next`
    left: int  # how many they are
    slots: int  # where the hash table begins
    mask: int  # how many slots it has, less one
    draws: int  # random numbers so far
    packet: int  # what a scheduler may know (netsim.network.linux.ipvs.layout.Packet)
    cursors: int  # where the clients' begin, for their ports,
    cursor_mask: int  # and how many they are, less one
    full: int  # where it stands for each of them whether all ports are taken towards whom they asked last
    freed: int  # how often a port became free, or will be
    nodes: int  # the last node made; 0: none
    rates: int  # where the nine counters of drop_entry begin
    client_time_wait: int  # how long a client's TIME_WAIT is
    scan_interval: int  # between two scans
    idled: int  # IPVS entries that were idle for too long
    broken: int  # packets of open connections that no IPVS entry knew
    drop: int  # SYNs that a full table dropped
    early_drop: int  # entries dropped early to make room
    insert_failed: int  # SYNs for which no source port was found
    no_port: int  # connections for which the client had no port
    reused: int  # SYNs that met the entry of an earlier connection,
    delayed: int  # and were dropped for it (conn_reuse_mode 1 of kernels before 5.9)
    random_drop: int  # IPVS entries that drop_entry took
    evicted: int  # translated connections in TIME_WAIT that made room for a new one


class State(Row, line=False):
    """Flows of one state. They have one time-out, so they stand in the order in which they fall due."""

    timeout: int
    flows: QueueEnds


class Timed(Linked, line=False):
    """A row of the flows' table."""

    due: int  # when it times out


class Entry(Timed, line=False):
    """One that the hash table may name. First what a row in a list is asked for, then what names it, so that most steps touch few cache lines."""

    state: int  # SYN, ...
    dest_id: int  # IPVS's destination
    balancer_id: int
    client: int  # who asks; of a template, a network of clients
    port: int  # the client's; 0: none
    nat_port: int  # after translation; 0: none


class Flow(Entry, line=False):
    """One TCP connection, or a socket that sends datagrams, with all entries that it has: conntrack's in up to four namespaces, IPVS's,
    the tuple of a translated source."""

    towards: int  # whom the client asks: its port is unique for both
    space: int  # whose tuples its translated source is one of; 0: not translated
    owned: int  # 1: its connection is not closed yet; 0: the client closed it first; PORT_FREE: the server did
    active: int  # whether IPVS counts it as an active connection; DELAYED: its first SYN will be dropped
    held: int  # in which namespaces of its set it has an entry: a bit each
    namespaces: int  # where the set begins, whose conntrack it passes
    control: int  # the template of a persistent service that holds it
    source: int  # the client's address, 32 bits in host order
    in_pkts: int  # packets from the client that IPVS counted
    replaced: (
        int  # destination of the entry that its first SYN met, where that is still counted; 0: none
    )


class Template(Entry, line=False):
    """The destination of a client of a persistent service."""

    n_control: int  # connections that it holds
    idle_since: int  # when the last of them went
    timeout: int  # how long it lives after its last use


class Change(Timed, line=False):
    """A change of a balancer's list that is to come."""

    what: int  # ADD, WEIGHT, REMOVE
    dest_id: int
    weight: int


class Namespace(Row, line=False):
    """The conntrack of a network namespace. Numbers count entries."""

    count: int
    peak: int
    most: int  # nf_conntrack_max
    sandbox: int  # whether IPVS is in it
    fragile: int  # that are not assured: a full table may drop them
    node_id: int
    evicts: (
        int  # whether its kernel lets a translated connection in TIME_WAIT make room for a new one
    )


class Node(Row, line=False):
    """All namespaces of a node."""

    count: int  # entries
    peak: int
    before: int  # the node that was made before; 0: none
    scan: int  # its next scan by the garbage collector; NEVER: nobody waits for one


class Balancer(Row, line=False):
    """One IPVS service on one node, with its settings of net.ipv4.vs."""

    key: int  # its name in draws
    service_id: int
    dests: int  # the first destination; the others follow. -1: they get rows by need
    vip: int  # the virtual address, 32 bits in host order
    conn_reuse_mode: int
    drops_reused: int  # whether the kernel drops the SYN that meets an old entry
    expire_nodest_conn: int
    expire_quiescent_template: int
    drop_entry: int  # whether it is 3: entries are dropped at random always
    lingers: int  # whether the kernel keeps the entries of a destination that is gone until a packet meets them
    timeout: int  # how long a client stays with its destination; 0: the service is not persistent
    netmask: int  # which bits of a client's address count for that
    node_id: int
    changes: QueueEnds  # in the order of their times
    templates: QueueEnds  # in the order in which they fall due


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

NAMESPACES = 4  # of a set
PORT_FREE = -1  # Flow.owned
ADD, WEIGHT, REMOVE = range(3)  # Change.what

# States of a flow that time out: a SYN that IPVS knows (SYN_RECV), a connection that it knows, a closed one, a SYN that
# only conntrack knows (SYN_SENT), what conntrack keeps of a SYN when IPVS has forgotten it, one that was reset (CLOSE), a stream of
# datagrams, and what IPVS keeps of one when conntrack has forgotten it.
# Then those in no list: UNTIMED lives as long as conntrack's five days, LOST has no entries any more, NEW none yet. A
# TEMPLATE is no flow; a STALE one is not found any more.
SYN, OPEN, CLOSED, SENT, REST, RESET, STREAM, PAUSED, UNTIMED, LOST, NEW, TEMPLATE, STALE = range(
    13
)
STATES = UNTIMED
#: States whose entries in conntrack are not assured: a full table may drop them.
FRAGILE = (SYN, SENT, REST, STREAM)

# Answers
FINE, NOBODY, FULL, NO_TUPLE, NO_PORT, DELAYED = 0, -1, -2, -3, -4, -5
# Of a datagram: its entry's destination is gone; it has no entry
GONE, UNKNOWN = -6, 1
NEVER = 1 << 62
