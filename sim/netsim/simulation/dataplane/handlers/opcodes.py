"""What events, skbs and messages are, by number."""


class Op:
    """Operations: at stations up to ``CORE_END``, other events, and what follows from them at the same time. ``DID_``: a thread has done its work
    on that. From ``START_TRANSFER`` on their first argument is a transfer, from ``REFUSED`` on an attempt: rows that stay as long as an
    operation names them."""

    (
        LINK,
        SOFTIRQ,
        DATAGRAM,
        CORE_END,
        ARRIVED,
        ENQUEUE,
        ARRIVAL,
        USER_ASK,
        TIMEOUT,
        RETRY,
        ATTEMPT,
        RELEASE_SLOT,
        RELEASE_WORKER,
        LOST,
        FLOW,
        NOTHING,
        DID_COMPUTE,
        DID_DAEMON_WORK,
        START_TRANSFER,
        RTO,
        PACE,
        ACKED,
        ABORT,
        DID_PAY,
        DID_READ_SKB,
        REFUSED,
        SYN_RETRY,
        WAITED,
        WITH_SLOT,
        SEND,
        SERVE,
        START_SERVICE,
        END,
        OWNER_ENDED,
        NEXT_CALLS,
        CALL,
        BACK,
        ANSWER,
        SYN,
        DID_SYN,
        DID_HELLO,
        DID_SERVER_TLS,
        DID_CLIENT_TLS,
        DID_SEND,
        DID_READ,
        DID_WORK,
        DID_WRITE,
        DID_ASK_NAME,
        DID_ANSWER_NAME,
        ADDRESS,
        SENDMSG,
        DID_SENDMSG,
    ) = range(52)


class Carried:
    """What is in an skb. Up to ``REFUSED`` its first number is an attempt, then a transfer; from ``RESET`` on it is a connection, and of a ``DATAGRAM`` its stream."""

    SYN, SYN_ACK, UDP, REFUSED, DATA, ACK, DATAGRAM, RESET, FIN = range(9)


class Content:
    """What a transfer is."""

    HELLO, HELLO_ANSWER, REQUEST, ANSWER, BULK = range(5)


class Peer:
    """What a client finds at a connection's other end: a FIN comes behind the answer, what arrives is answered with RST, or nothing answers."""

    ALIVE, CLOSING, RESET, SILENT = range(4)


class Serving:
    """Where the request on a connection is, as its server sees it."""

    IDLE, SERVED, WRITTEN = range(3)


class Entry:
    """How the entry in front of the swarm chooses a node."""

    ROUND_ROBIN, RANDOM, SOURCE_HASH, FIRST = range(4)


class Cut:
    """What a client misses on a network, since a container has left it: its own endpoint, the target's, its name in the engine of the client's
    node, its place in that node's FDB, or its published port: then its node refuses SYNs, and answers what is open with RST."""

    OWN, TARGET, NAME, FORWARD, PORT = 1, 2, 4, 8, 16
    #: Either end, or nobody knows where to: nothing gets through. And: its resolver does not know the name.
    PACKETS, DNS = OWN | TARGET | FORWARD, OWN | NAME


class Status:
    """Why compiled code gives back to Python."""

    DONE, GROW, NEED_WAYS, PAUSE, FULL = range(5)
