"""What is under way: requests with their attempts, connections, messages over them, and the skbs of these."""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds, Row
from netsim.network.linux.congestion.window import CongestionState


class Skb(Row):
    """An skb on its way: as the kernel handles it, up to 64 KiB in one or several wire packets."""

    route: int
    at: int  # which visit is next
    payload: int
    packets: int
    key: int
    flow: int  # hash
    last_in: int  # when its last packet is there
    accounted: int  # up to when its time is split
    kind: int  # netsim.simulation.dataplane.handlers.opcodes.Carried
    owner: int  # attempt, transfer, connection or stream
    size: int  # bytes of a transfer that it carries; of a SYN, its number
    code: int  # of data: its number * 64 + how often it was lost; of a datagram that is lost, where
    split: int  # whether its time is taken apart; SPLIT_QUEUED
    sent: int  # its stamp in the transfer
    turns: int  # time between two of its packets at the slowest transmitter so far, and in the last bits how many flows' alternate there
    skbs: int  # in which it came off a card


TURN_BITS = 7  # of Skb.turns
SPLIT_QUEUED = (
    2  # Skb.split of an skb whose time is split and that counts as in its sender's own queues
)
# Of a datagram that is lost, in Skb.code: where no station had room, nobody told, or by the tables
BY_STATION, BY_NOBODY, BY_TABLES = range(3)


class Attempt(Row):
    """One attempt of a request, at the client and at the server; or a bulk flow, a datagram, or a message between daemons."""

    request: int
    key: int
    accounted: int  # up to when its time is
    slot: int
    connection: int
    over: int  # whether the client has stopped waiting
    outcome: int  # that the client will see
    worker: int
    next_call: int
    served_outcome: int  # of its calls so far
    route: int  # of its request
    queued: int  # when it came to its server's workers
    pending: int  # time in the parts already that a thread has still to spend
    client: int
    refs: int  # who names this row
    left_slot: int  # that it was left with when the client gave up
    timed: int  # whether it has a time-out
    due: int
    due_key: int
    before: int  # in the row of time-outs
    after: int
    kind: int  # REQUEST, DATAGRAM, or of a bulk flow its workload + 1
    ends: int  # one more than how it ends as soon as its caller's thread is done with what it is at; 0: it does not
    depth: int  # of its request
    # So far the three cache lines that a request on an open connection needs.
    sent: int  # when the first SYN left
    calls_left: int  # of a row of parallel ones
    looking_up: int  # one more than the records of the name that is being looked up
    bytes: int  # of a bulk flow
    ways: int  # of a datagram
    held: int  # whether a datagram waits at its task, or that is at work on it: the server's life then, plus one
    socket: int  # of a datagram,
    charged: int  # and what a receive buffer is charged with
    opening: int  # whether it has no connection yet
    forwarded: int  # whether its engine asks outside for the name


REQUEST, DATAGRAM = 0, -1


class Request(Row):
    """A request with all its attempts."""

    client: int
    key: int
    parent: int  # the attempt that it is a call of
    call: int
    copy: int
    workload: int
    user: (
        int  # of a call: the client by which it went last, where its caller knows several addresses
    )
    index: int
    accounted: int  # up to when its time is
    start: int
    tries: int
    counted: int  # whether it started in the measured period,
    serial: int  # and which it was
    life: int  # of its client then
    route: int  # that it asks for, by its number among the target's
    depth: int  # calls that led to it


class Connection(Row):
    """A TCP connection, or the flow of a socket for datagrams."""

    ways: int
    hash: int
    srtt: int
    last: int  # when it was used
    served: int  # requests; of a socket's flow: until when conntrack sends it where nobody was as it began
    closed: int
    accepted: int
    server: int
    backlog_full: int
    via: int  # entry
    client: int  # the row by which it went
    flow: int  # in the tables of flows
    refs: int
    key: int
    attempt: int  # that uses it
    peer: int  # netsim.simulation.dataplane.handlers.opcodes.Peer
    stage: int  # netsim.simulation.dataplane.handlers.opcodes.Serving
    met: int  # what its last SYN met in the tables
    writer: int  # transfer that a worker writes
    too_large: int  # whether a packet of it was
    life: int  # of its server then
    candidate: int
    there: CongestionState  # from the client
    back: CongestionState


class Transfer(Row):
    """One message over a connection."""

    connection: int
    back: int  # whether it goes to the client
    size: int
    key: int
    kind: int  # netsim.simulation.dataplane.handlers.opcodes.Content
    attempt: int
    sent: int  # bytes that have left for the first time
    in_flight: int
    arrived: int
    count: int  # skbs
    refs: int
    thread: int  # that writes; -1: all is in the kernel
    sending: int  # whether it is at an skb
    number: int  # of that
    writes: int  # whether a worker is held by it
    reader: int  # thread that reads a bulk flow
    unread: QueueEnds  # size and skbs, code, stamp
    unknown: QueueEnds  # lost, but the sender does not know: size, code, stamp
    lost: QueueEnds  # to be sent again: size, code
    holes: int  # bytes that are lost and not sent again
    armed: int  # when its timer fires,
    timers: int  # and how many it has had
    waits: int  # whether it waits to go on,
    waited: int  # and how often it has
    begun: int  # bytes that are left of the skb that its thread is at
    write: int  # bytes that its thread writes at a time; 0: an skb at the least
    heard: int  # the last acknowledgement
    probed: int  # the last tail loss probe
    backoff: int  # time-outs since the last acknowledgement
    small: int  # what may be in its own host's queues; 0: anything
    queued: int  # what is there
    leaving: QueueEnds  # when it has left, and its bytes
    stuck: int  # whether it waits for an skb that has not got to its card
