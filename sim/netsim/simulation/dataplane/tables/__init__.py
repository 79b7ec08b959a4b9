"""Every table of the data plane's memory: what its rows are, and what their fields mean.

Times are picoseconds on the scenario's clock, sizes bytes, shares millionths, where nothing else is said; a field that names a row
of another table holds its number there, -1 for none. `Run` stands first in memory: counters, settings, and where the tables
begin. The rows are in `machines`, `routes`, `parties` and `traffic`, and all are to be had here: handlers get `Run` as ``run``, and rows by their
number, ``run.attempts[attempt_id].due``.
"""

# mypy: disable-error-code="valid-type,type-arg,misc"
# ruff: noqa: F401, I001
from __future__ import annotations

from netsim.results.records.latency_components import COMPONENT_COUNT
from netsim.simulation.dataplane.tables.hosts import (
    LIMIT_CREDIT,
    LIMIT_FAIR,
    LIMIT_PACKETS,
    LIMIT_SHARED,
    LIMIT_TURNS,
    Core,
    Link,
    Node,
    Quota,
    Ring,
    SharedBuffer,
    Station,
    Thread,
)
from netsim.simulation.dataplane.tables.applications import (
    AFTER_ANY,
    AFTER_CONNECT,
    AFTER_SILENCE,
    BLOCK,
    DNS_NONE,
    DNS_ONE,
    DNS_PICK,
    DNS_SHOWN,
    DROP,
    IDLE_FIRST,
    IN_TURN,
    KEPT,
    MESHED,
    REJECT,
    Bound,
    Client,
    Fifo,
    Lookup,
    Manner,
    MessageQueue,
    Server,
    Slot,
    Socket,
    Stream,
    Work,
    Worker,
    Workload,
)
from netsim.simulation.dataplane.tables.routes import (
    BY_DESTINATION,
    NO_SPACE,
    SPACE_OF,
    Known,
    Pattern,
    Route,
    Routes,
    Stage,
    Visit,
    Ways,
)
from netsim.simulation.dataplane.tables.in_flight import (
    BY_NOBODY,
    BY_STATION,
    BY_TABLES,
    DATAGRAM,
    REQUEST,
    SPLIT_QUEUED,
    TURN_BITS,
    Attempt,
    Connection,
    Request,
    Skb,
    Transfer,
)
from netsim.simulation.dataplane.request_stats import W_ROW
from netsim.network.linux.congestion.window import CongestionState as CongestionState
from netsim.network.linux.gro import INTERLEAVE_SLOTS
from netsim.core.jit.records import CELLS_PER_CACHE_LINE, QueueEnds, Row, Table, make_root_accessor

NEVER = 1 << 62
#: Of an skb, an attempt or a request: the parts of its time, in whole cache lines.
W_PARTS = -(-COMPONENT_COUNT // CELLS_PER_CACHE_LINE) * CELLS_PER_CACHE_LINE
W_HEAP = 3  # time, order, event


class Queued(Row, line=False):
    """Three numbers that wait somewhere, and who is next."""

    first: int
    second: int
    third: int
    next: int


class Operation(Row, line=False):
    """An operation with its three arguments."""

    operation: int
    a: int
    b: int
    c: int


class Event(Operation):
    """The same, and when it is due."""

    time: int
    order: int  # phase and key
    next: int
    where: int  # NOWHERE, ...


NOWHERE, WHEEL, HEAP, TIE = range(4)


class Run(Row):
    """What stands first in memory. The fields from ``stations`` on are the tables, in their order."""

    now: int
    in_heap: int  # events
    visits: int  # of stations, so far
    stack_depth: int
    duration: int
    slice: int  # length of a time slice,
    slices: int
    slice_now: int  # which it is now,
    slice_from: int
    slice_to: int
    until: int
    open_requests: int
    started: int
    ended_count: int
    chance: int  # what draws are made from
    even: int  # whether shares are spread evenly over requests: an idle data plane that a few ask tells means
    need_client: int  # ways that have to be made
    need_via: int
    need_candidate: int
    entry_kind: int  # how the entry in front of the swarm chooses
    entry_turn: int  # how often it has
    entry_key: int
    entry_holder: (
        int  # 0: it is no address that moves; -1: nobody has it; else the node's number + 1
    )
    entries_out: int
    outside_loss: int  # of packets from outside, in units of 2**-52,
    outside_late: int  # and those that come when they were sent again
    initial_window: int  # packets
    unit_bytes: int  # of the largest skb
    window_bytes: int  # of a receiver
    send_buffer_bytes: int
    rto_min: int
    rto_max: int
    tlp_min: int
    syn_timeout: int
    syn_retries: int
    retries2: int
    tls_hello_bytes: int
    tls_answer_bytes: int
    poll_packets: int
    card_units: int
    closing: int  # whether connections cost anything to close
    dns_ttl: int
    dns_retry: int
    dns_tries: int
    deepest: int  # calls of calls that are made where a circle of them never ends; 0: there is none
    troubles: int  # links in trouble
    gone: int  # packets of the skb at hand that found no room,
    lost: int  # and that the wire lost
    other_receivers: int  # cores, beside the one at hand
    flow_table: int  # addresses
    histograms: int
    floats: int
    bulk_code: int
    trouble_code: int
    datagram_code: int
    choice_code: int
    queue_code: int
    lookahead_code: int
    bucket_shift: int  # the width of a bucket of the wheel, as a power of two
    words: int  # which words of bits have any
    until_tuning: int  # events
    tuned_at: int
    first_tied: int  # events of one picosecond, and their time
    tied: int
    tied_time: int
    looked_until: int  # up to when the rows of events have been fetched (`handlers.lookahead`)
    asked: int  # rows that are being fetched
    retimed: int  # how often skbs under way have got other times
    stations: Table[Station]
    slices_busy: Table[1]
    links: Table[Link]
    cores: Table[Core]
    nodes: Table[Node]
    rings: Table[Ring]
    routes: Table[Route]
    visit_rows: Table[Visit]
    stages: Table[Stage]
    ways: Table[Ways]
    patterns: Table[Pattern]
    known: Table[Known]
    clients: Table[Client]
    manners: Table[Manner]
    lists: Table[int]
    lookups: Table[Lookup]
    servers: Table[Server]
    bounds: Table[Bound]
    works: Table[Work]
    message_queues: Table[MessageQueue]
    workers: Table[Worker]
    quotas: Table[Quota]
    workloads: Table[Workload]
    fifos: Table[Fifo]
    streams: Table[Stream]
    sockets: Table[Socket]
    shared: Table[SharedBuffer]
    turns: Table[INTERLEAVE_SLOTS]
    fair: Table[1]
    skbs: Table[Skb]
    skb_parts: Table[W_PARTS]
    attempts: Table[Attempt]
    attempt_parts: Table[W_PARTS]
    requests: Table[Request]
    request_parts: Table[W_PARTS]
    transfers: Table[Transfer]
    connections: Table[Connection]
    slots: Table[Slot]
    threads: Table[Thread]
    queued: Table[Queued]
    events: Table[Event]
    heap: Table[W_HEAP]
    buckets: Table[1]
    bits: Table[1]
    ties: Table[1]
    upcoming: Table[Operation]
    stack: Table[Operation]
    ended: Table[W_ROW]


#: What waits to be read (`Transfer.unread`): its size, and above these bits into how many skbs it came.
READ_BITS = 32
NEAR = 1 << 12  # buckets of the wheel of events
TIES = 1 << 8  # events of one picosecond that are sorted at once
AHEAD = 1 << 10  # rows that are fetched together
VECTOR = 8  # numbers that are compared together

run_at = make_root_accessor(Run)
