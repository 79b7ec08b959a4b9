"""Who asks and who answers: clients, servers with their workers, queues of messages, sources of load."""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds, Row


class Client(Row):
    """Who asks. One that can go by several networks has a row more for each: what they say of the way is that network's, and so is cut."""

    node: int
    server: int  # the task that it belongs to
    request: int  # bytes
    response: int
    pooled: int  # 0: each connection is for one request; IN_TURN, IDLE_FIRST
    limit: int  # connections
    requests: int  # for each connection; -1: no end
    idle: int
    tls: int
    timeout: int
    retries: int
    count: int  # of equal calls
    parallel: int  # with the next one
    made: int  # places for connections
    first_free: int  # of them
    last_free: int
    waiting: QueueEnds  # attempts that wait for one
    fifo: int  # its time-outs
    life: int  # odd: its process has ended; one more when it begins anew
    dns: int  # DNS_ONE, ...
    route: int  # that it asks for; of its target's, where their shares are drawn, the first,
    routes: int  # how many these are; 0: none is drawn
    manner: int  # one more than its row of manners; 0: it has none
    # So far the three cache lines that a request on an open connection needs.
    balanced: (
        int  # whether IPVS chooses; MESHED: at a port whose rules are there while anybody serves it
    )
    at_send: int  # whether the back end is chosen as the SYN leaves
    by: int  # the row by which new connections go,
    vias: int  # entries that it may choose among
    answer: int  # and that by which they go once the name is looked up again
    candidates: int
    alike: int  # those of one number have the same ways, from the same node to the same target
    targets: int  # in the lists: for each candidate, who that is (netsim.simulation.dataplane.handlers.route_cache.target_node)
    balancers: int  # in the lists: the service in the tables of flows, for each entry
    backoff: int  # below 0: it does not double, and counts from the begin of the last attempt
    jitter: int  # where it stands in the floats
    has_thread: int
    clients: int  # machines that the outside is
    hash: int  # what flow hashes are drawn from
    flows: int  # that it has had
    host: int  # whether it asks a port in mode host
    entries: int  # in the lists: nodes of the entries, or of the candidates
    dns_cost: int  # a row of lookups
    cache: int  # whether answers are kept for their time to live, or for ever (KEPT)
    record: int  # which address was put first
    known_until: int
    who: int  # has ports of its own; -1: each machine outside
    address: int
    first_port: int
    ports: int
    towards: int  # whom ports are unique, in the lists, for each entry
    cut: int  # netsim.simulation.dataplane.handlers.opcodes.Cut
    control: int  # congestion control
    shares: int  # in the lists: up to which of 2**52 each of its routes goes
    share: int  # of the requests that make this call (of 2**52)
    drawn: int  # of an idle data plane: how many shares were drawn for it,
    routed: int  # and how many routes
    takers: int  # in the lists: of one whose targets managers tell, the client for each of them
    unwaited: int  # whether nobody waits for its answers
    queue: int  # one more than the queue of messages that it takes to a consumer; 0: none
    consumer: int  # server
    free_workers: int  # of that, as the broker knows them
    names: int  # the list of its node that its name is answered from, or the entry's of ports in mode host; -1: what is always there
    at_node: int  # whether the node's kernel answers with RST when nobody has the port
    connect_timeout: int  # after its first SYN; -1: as long as the kernel tries


# Client.dns: not at all, for a virtual address, for one of those of tasks; or a manager has told these
DNS_NONE, DNS_ONE, DNS_PICK, DNS_SHOWN = range(4)
KEPT = 2  # Client.cache
MESHED = 2  # Client.balanced
# Client.pooled: which connection is used: all that there may be in turn, as those of many machines; one that is idle, as in a process
IN_TURN, IDLE_FIRST = 1, 2


class Manner(Row, line=False):
    """Which addresses a client takes and which failed attempts it repeats, where that is not the usual way; of one of the addresses
    that it knows, what became of attempts there."""

    nearest: int  # whether it takes the address that is most like its own, as glibc does
    repeats: int  # AFTER_ANY, ...
    stays: int  # whether it repeats an attempt at the same address
    each: int  # whether each address that it knows may be tried once, however many they are
    max_fails: int  # failures after which an address is left out; 0: never,
    fail_timeout: int  # and for how long
    fails: int
    failed: int  # when the last one was known
    checked: int  # when it was tried again


# Manner.repeats: any failure, also an answer that says so; those without an answer; those without a connection
AFTER_ANY, AFTER_SILENCE, AFTER_CONNECT = range(3)


class Fifo(Row, line=False):
    """Time-outs of one duration, in the order in which they fall due."""

    first: int  # attempt
    last: int
    time: int  # of the next event that looks at them
    key: int


class Lookup(Row, line=False):
    """What looking up a name costs."""

    query: int  # the client's thread,
    tcp: int  # and over TCP
    answer: int  # the engine's thread,
    record: int  # and for each record
    wake: int
    upstream: int  # the outside's answer,
    absent: int  # and for a name without records
    over: int  # the most records over UDP
    race: int  # answers that are lost to a race in the resolver (1/10**9)
    max_forwarded: int  # queries for names outside that the engine has in flight for one container; 0: it is not asked
    patience: int  # how long one waits for its turn


class Server(Row):
    """A task that answers. Each worker has a row when it is first needed."""

    key: int
    node: int
    workers: int  # the most
    blocking: int  # whether a worker is held while others are asked
    backlog: int  # of its listen queue
    waiting: int  # connections, from their SYN until they are accepted
    first_work: int  # what it does for requests of its first route, or for all of them
    cpu_purpose: int  # of draws
    wait_purpose: int
    quota: int
    spare: int  # threads beside the workers'
    station: int
    made: int  # workers that have a row,
    newest: int  # the one that was made last,
    free: int  # and the one that was free last
    queued: QueueEnds  # since when, the attempt, and what is done with it
    listens: int
    life: int  # odd: its process has ended; one more when it begins anew
    silent: int  # whether its address answers no more
    buffer: int  # of a socket for datagrams,
    buffered: int  # and what is in it
    has_to_fit: int  # whether a datagram does
    bound: int  # one more than its row of bounds; 0: it has none


class Bound(Row, line=False):
    """What a task has at once of something that its program or its engine limits."""

    open: int  # connections,
    max_open: int  # and how many it takes; 0: no end
    forwarded: int  # queries for names outside that its engine has in flight or in line


class Work(Row, line=False):
    """What a server does for the requests of one of its routes."""

    cpu_kind: int  # of the distribution, and where it stands in the floats
    cpu: int
    wait_kind: int
    wait: int
    first_call: int  # client
    calls: int
    choosy: int  # whether some calls are not made by every request, or not waited for
    queue: int  # one more than the queue that it puts a message into; 0: none


class MessageQueue(Row):
    """A queue of messages at a broker's task. What is counted is so in the measured period."""

    key: int
    server: int
    station: int
    size: int
    full: int  # REJECT, ...
    depth: int
    messages: QueueEnds  # since when, number, tries
    blocked: QueueEnds  # attempts that wait for room
    number: int  # of the next message
    first_consumer: int  # in the lists: clients
    consumers: int
    turn: int
    published: int
    done: int
    failed: int
    rejected: int
    dropped: int
    lost: int  # since the broker's process ended
    max_depth: int
    oldest: int  # how long a message waited at the most


REJECT, BLOCK, DROP = range(3)


class Worker(Row, line=False):
    """A worker of a server."""

    next: int  # free one
    since: int  # busy; NEVER: it is free
    thread: int
    older: int  # which its server made before


class Workload(Row):
    """Where requests come from, and what has become of them."""

    sources: int  # in the lists: its clients
    clients: int
    key: int
    gap_kind: int  # between two arrivals; -1: it is closed
    gap_key: int
    cv: int  # in the floats, as the line of its rate
    line: int
    think_kind: int
    think: int
    response: int
    begin: int
    end: int
    completed: int  # in the measured period,
    goodput: int  # and bytes
    bulk: int  # bytes of a bulk transfer
    flows: int
    sockets: int  # in the lists; -1: it has none
    jitter: int  # of datagrams: summed differences of latencies,
    jitters: int  # and how many
    write: int  # bytes that a thread of a bulk flow writes at a time
    routes: (
        int  # the row of the first of the same for each route that it asks for; -1: there are none
    )


class Stream(Row):
    """Datagrams of one size at a constant rate over one route."""

    route: int
    bytes: int
    gap: int
    key: int
    until: int
    sent: int
    arrived: int
    lost: int


class Socket(Row):
    """A socket that sends datagrams."""

    client: int
    slot: int
    queued: QueueEnds  # attempts that wait for its thread
    number: int
    bytes: int
    truesize: int  # what a receiver on the same node is charged with,
    truesize_by_card: int  # and one behind a card
    latency: int  # the last one at its receiver; -1: none


class Slot(Row, line=False):
    """A client's place for a connection, and the thread that uses it."""

    number: int
    connection: int
    thread: int
    next: int  # free one
