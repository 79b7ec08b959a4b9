"""How messages get from one task to another: stages at stations, in the order in which they are met."""

from __future__ import annotations

from netsim.core.jit.records import Row


class Route(Row):
    """A way of skbs. Which visits it has stands behind its row, in as many rows as they need."""

    visits: int
    mss: int
    first_send: int  # stage of the sending thread
    sends: int
    first_recv: int  # and of the receiving one
    recvs: int
    pieces: int  # wire packets of a bulk flow that go on together; 0: a whole skb
    queue: int  # what its sender may have in its own host's queues


class Visit(Row):
    """Consecutive stages at one station."""

    context: int  # LINK, SOFTIRQ, or a delay
    where: int  # link or node
    lanes: int  # transmitters side by side
    overhead: int  # of each wire packet, when it leaves
    chooses: int  # whether a balancer chooses here
    max_bytes: int  # an skb of more bytes is too large, or has been cut into fragments
    crowded: int  # whether some stage takes longer beside others
    first_stage: int
    stages: int
    poll: int  # of an interrupt
    fragments: int
    steered: int  # to the backlog of another core: as one skb (1) or as packets (2)
    again: int  # what each further skb of a unit costs
    payload: int  # of which the cost was asked last
    packets: int
    cost: int


class Stage(Row):
    """What a stage costs."""

    part: int  # of a request's time
    fixed: int
    per_packet: int
    per_byte_fs: int
    per_core: int  # more for each other core that receives (1/10**12)
    chain: int  # for each entry that is looked at in a full table
    over: int  # bytes up to which it does nothing
    quiet: int  # of a thread: once for a message, since it was at something else before
    held: int  # for the end of a write that is cut in two


class Routes(Row, line=False):
    """The route of each thing that goes over a connection."""

    syn: int
    syn_ack: int
    request: int
    reply: int
    request_ack: int
    reply_ack: int


class Ways(Routes):
    """The routes of connections between one source and one destination, and what their SYNs meet."""

    server: int
    namespaces: int  # in the tables of flows
    space: int  # of translated ports
    towards: int  # whom ports are unique
    card: int  # whether it is between different nodes
    hidden: int  # the hash that all its connections have since ESP hides their ports; 0: each has its own
    pattern: int


class Pattern(Routes, behind=7):
    """All ways between nodes that are like these. Visits of its routes are numbers of `netsim.simulation.dataplane.handlers.route_cache.placed`."""

    hides: int  # whether ESP hides the ports of connections between two nodes
    space: int  # of translated ports: NO_SPACE, BY_DESTINATION, or SPACE_OF + at whose address
    passed: int  # namespaces that a SYN passes: of which kind, and at which node; up to four pairs begin here


# Pattern.space
NO_SPACE, BY_DESTINATION, SPACE_OF = range(3)


class Known(Row, line=False):
    """What is known under two numbers, in a hash table."""

    first: int  # 0: nothing stands here
    second: int
    value: int
