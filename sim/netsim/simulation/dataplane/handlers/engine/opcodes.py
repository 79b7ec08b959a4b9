"""The integer constants of the handlers, such as packet kinds and connection states."""


class PacketKind:
    """The kinds of packet, such as SYN, data or ACK.

    They are grouped by the kind of object that such a packet belongs to (`Skb.owner_id`).
    """

    SYN, SYN_ACK, SYN_RESET, RESET, FIN = range(5)  # A connection.
    DATA, ACK = 5, 6  # A TCP stream.
    UDP = 7  # A datagram.


#: The values of `Skb.transmission_id` for a FIN.
CLIENT_FIN, SERVER_FIN = range(2)


class DropCause:
    """The reasons why a packet buffer (skb) is dropped.

    `RESOURCE` means a full link queue or receive ring, and `SILENT` a fault such as a link that is
    down. `NO_BACKEND` means that IPVS has no backend, and `CONNTRACK_OR_IPVS` covers their other
    drops. `NONE` means that there was no drop.
    """

    NONE, RESOURCE, SILENT, CONNTRACK_OR_IPVS, NO_BACKEND = range(5)


class ServerSocketState:
    """The state of the server's end of a connection.

    It is open (`ALIVE`), will close after its response (`CLOSING`), replies to packets with RST
    (`RESET`), or does not reply at all (`SILENT`).
    """

    ALIVE, CLOSING, RESET, SILENT = range(4)


class IdleState:
    """Whether a server with `work.reclaim_at` uses a connection, may close it, or has closed it."""

    BUSY, IDLE, RECLAIMED = range(3)


class ExternalLbPolicy:
    """The algorithms with which the external load balancer chooses a node."""

    ROUND_ROBIN, RANDOM, SOURCE_HASH, FIRST = range(4)


class DisconnectFlag:
    """Bit flags that say why a caller cannot reach its target after `docker network disconnect`.

    The caller or the target may have left the network, the caller's node may lack the target's DNS
    record, or the target's published port may have moved.
    """

    CLIENT_ENDPOINT, TARGET_ENDPOINT = 1, 2  # The endpoint of the client or of the target.
    DNS_RECORD = 4  # The target's DNS record on the client's node.
    PUBLISHED_PORT = 16  # The published port. Its node then replies to all packets with RST.
    REPLIES_DROPPED, HOST_PORT_CLOSED = 32, 64  # These two are the effects of an `Obstacle`.
    NO_ROUTE = 128  # The routing table of either end has changed.
    PATH_MASK = PUBLISHED_PORT | REPLIES_DROPPED | HOST_PORT_CLOSED | NO_ROUTE
    PACKET_BLOCKING_MASK = CLIENT_ENDPOINT | TARGET_ENDPOINT | REPLIES_DROPPED | NO_ROUTE
    DNS_BLOCKING_MASK = CLIENT_ENDPOINT | DNS_RECORD


class NotificationKind:
    """The events that the packet simulation reports to SimPy processes.

    `AWAITED_RESPONSE` means that a request which a process is waiting for has finished.
    `TASK_UNHEALTHY` means that a task has failed too many health checks in a row.
    `REQUEST_COUNT_ALARM` means that a task has reached a given number of concurrent requests.
    `REQUEST_LIMIT_REACHED` means that a task's only process has served its last request.
    """

    AWAITED_RESPONSE = 0  # The number of the request; its outcome.
    TASK_UNHEALTHY = 1  # The ID of the health check.
    REQUEST_COUNT_ALARM = 2  # The ID of the server.
    REQUEST_LIMIT_REACHED = 3  # The ID of the server.
    COUNT = 4


class LoopStatus:
    """The reasons why the compiled event loop returns to Python."""

    (
        DONE,
        NEEDS_PACKET_ROUTES_BUILT,
        EVENT_BATCH_FINISHED,
        NEEDS_STATISTICS_FLUSH,
        STALLED,
    ) = range(5)
