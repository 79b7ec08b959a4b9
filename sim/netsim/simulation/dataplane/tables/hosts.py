"""What nodes have that requests contend for: cores with threads, cards, switch ports, receive rings."""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds, Row


class Station(Row):
    """What is counted at a station."""

    busy: int  # serving, in the measured period
    waited: int  # all who arrived then, together
    waits: int  # how many they are
    arrived: int
    served: int
    bytes: int  # sent in the measured period
    part: int  # under which waiting here stands in the parts of a request's time
    sliced: int  # of busy, what stands in the time slices already
    drops: int  # in the measured period
    dropped: int
    computed: int  # of cores: what threads that compute have had
    daemon: int  # the same of dockerd's threads


class Link(Row):
    """A transmitter. What every skb needs stands first. The newest skb is in the row itself, until it leaves."""

    station: int
    limits: int  # LIMIT_ bits: without any, the fields from packet on are not looked at
    buffer: int  # -1: none
    ring: int  # packets; -1: no end
    free_at: int  # when the newest skb has left
    bytes: int  # that wait or are being sent
    packets: int
    newest: int  # its packets; 0: it has left
    newest_bytes: int
    wire: int  # of which an skb was asked last,
    service: int  # and how long it took
    queued: QueueEnds  # when it has left, its bytes and packets
    rate: int  # bit/s; 0: never a bottleneck
    delay: int  # of a link in trouble
    node: int
    port: int  # whether it is a switch port
    cut: int
    loss: int  # in units of 2**-52
    apart: int  # whether what comes from another side of a partition is lost
    packet: int  # the least for each wire packet
    baseline: int  # bytes per second beside burst credit, which is in millionths of a byte
    max_credit: int
    credit: int
    credit_since: int
    credit_out: int  # when somebody waited for credit first
    shared: int  # the buffer that it shares
    lanes: int  # transmitters side by side that are used, from this one on,
    lane: int  # and which is used in this one's place
    turns: int  # one more than its row of times until when each flow has something here; 0: nobody asks
    alternate: int  # packets of so many flows alternate at the most
    fair: int  # one more than where the same stands for each of its queues that take turns; 0: it has none
    queues: int
    ahead_at: int  # when those that went ahead are done


# Link.limits
LIMIT_PACKETS, LIMIT_CREDIT, LIMIT_SHARED, LIMIT_TURNS, LIMIT_FAIR = 1, 2, 4, 8, 16


class SharedBuffer(Row, line=False):
    """The memory of a switch. What is used counts skbs that have left by now until their port is settled."""

    size: int
    alpha: int  # thousandths
    used: int
    first_link: int  # in the lists
    links: int


class Core(Row):
    """A core with the threads that wait for it, in order of their deadlines."""

    key: int
    station: int
    softirq_until: int  # when the receive work known so far is done
    first_waiting: int  # thread
    last_waiting: int
    waiting: int  # how many
    thread: int  # that runs
    grant: int  # what it may have now
    end: int  # when it has had that
    serial: int  # of grants: an end of an older one means nothing
    last: int  # thread whose work ended here last and before its turn,
    last_at: int  # and when
    count: int  # threads, running and waiting
    zero: int  # from which their vruntimes are counted
    total: int  # of these
    protected: int  # until its thread has had so much, who wakes waits


class Node(Row):
    """A node: which cores and receive rings are its own."""

    first_core: int  # of its machine
    cores: int
    first_ring: int
    rings: int
    quantum: int  # time slice
    tls: int  # of one side of a handshake
    tls_record: int  # to encrypt or decrypt, for each message,
    tls_record_fs: int  # and for each byte (fs)
    key: int
    spare: int  # threads made for processes on the node itself
    down: int
    steal: int  # of its processor time
    group: int  # side of a partition
    out: int  # whether the entry leaves it out
    core_shift: int  # its first core is so many behind the machine's first,
    core_wrap: int  # and after so many they begin anew
    shared: int  # whether other nodes run on its cores
    smt: int  # what two hardware threads of a core lose to each other; 0: there is one
    tracked: int  # its row in the tables of flows
    buckets: int  # of its conntrack
    rfs: int
    softirq_until: int  # none of its cores has receive work of its own after that
    queues: int  # rings of its card; those behind them are the backlogs of its cores
    socket: int  # of a connection that a task there accepts
    like: int  # nodes of one number differ by their names only, and by
    place: int  # rack and site,
    machine: int  # and hypervisor. Its links, as `netsim.simulation.dataplane.setup.route_patterns` names them:
    card: int
    port: int
    rack_up: int
    rack_down: int
    site_wan: int
    host_card: int
    host_port: int
    max_tracked: int  # nf_conntrack_max
    evicts: int  # netsim.network.linux.conntrack.layout.ConntrackNamespace
    strict: int  # whether conntrack takes packets for invalid that come late


class Ring(Row):
    """A receive ring, or the backlog of a core."""

    station: int
    size: int  # packets
    core: int  # that takes from it
    packets: int
    queued: QueueEnds  # until when, how many packets, whose turn
    raised: int  # its last interrupt
    moderation: int


class Quota(Row, line=False):
    """Processor time that a task may use in each 100 ms."""

    budget: int
    left: int
    period: int


class Thread(Row):
    """Something that runs on a core. ``a`` and ``b`` go with what follows its work, ``kind``."""

    key: int
    quota: int
    core: int  # on which it ran last; -1: none
    remaining: int
    cost: int  # of its work,
    since: int  # which came then
    kind: int  # Op.DID_WORK, ...
    a: int
    b: int
    next: int  # that waits for the same core
    node: int
    server: int  # -1: the node's own
    vruntime: int
    deadline: int
    lag: int  # what it lacked when it slept
    slice: int
