"""The integer constants of the event loop: opcodes, packet kinds and connection states."""


class Opcode:
    """The integer codes that tell the event loop which handler to call for an event.

    Each event acts on one object, such as a packet buffer (skb) or a request, and has up to two
    integer operands. The comments below name the object and then the operands.

    An opcode that ends in `_DONE` runs when a thread has finished its CPU work. Its second operand
    is the time that the thread waited for a core. The order matters; see the constants below.
    """

    (
        LINK_ARRIVAL,  # skb; hop ID
        RX_RING_ARRIVAL,  # skb; hop ID
        SEND_STREAM_PACKET,  # packet stream; packet number
        RUNNING_THREAD_STOP,  # core; turn number
        SKB_DELIVERED,  # skb
        UNTHROTTLE_TASK,  # server
        START_WAITING_THREADS,  # server
        REQUEST_ARRIVAL,  # workload; request index, version of its rate profile
        START_AWAITED_REQUEST,  # workload; request index
        START_CLOSED_LOOP_REQUEST,  # workload; user index, request index
        TIMEOUT,  # timeout queue; deadline, key
        RETRY_REQUEST,  # request
        START_ATTEMPT,  # request
        RELEASE_POOL_SLOT,  # client; slot ID, whether to keep the connection
        RELEASE_WORKER,  # server; worker ID
        SKB_LOST,  # skb
        START_BULK_FLOW,  # workload; flow index
        NO_OP,
        BACKGROUND_WORK_DONE,  # thread
        DOCKERD_WORK_DONE,  # thread
        CHANNEL_LOOKUP,  # client
        SERVE_CHANNEL_QUEUE,  # client
        STOP_CHANNEL,  # client
        RESET_SHARED_CONNECTION,  # connection
        SESSION_TIMER,  # session
        # The subject is a health check.
        HEALTH_CHECK_TIMER,
        HEALTH_CHECK_EXEC_DONE,
        HEALTH_CHECK_COMMAND_DONE,
        START_HEALTH_CHECK_REQUEST,  # worker ID
        HEALTH_CHECK_REQUEST_DONE,  # worker ID
        # The subject is a transfer.
        START_TRANSFER,
        RETRANSMIT_TIMER,  # timer number
        RESUME_TRANSFER,
        ACK_REPLACING_LOST_ACK,  # bytes, send time
        ACK_REPLACING_LOST_RETRANSMIT_ACK,  # bytes, send time
        ABORT_TRANSFER,
        SKB_WRITE_DONE,  # bytes
        SKB_READ_DONE,
        # The subject is an attempt.
        CONNECT_REFUSED,  # outcome
        SYN_RETRY,  # retry count
        APP_WAIT_END,
        SEND_OR_CONNECT_ON_POOL_SLOT,  # slot ID
        SEND_REQUEST,
        ACQUIRE_WORKER,
        START_REQUEST_PROCESSING,  # worker ID
        END_ATTEMPT,  # outcome, whether a response has arrived
        RETRY_OR_FINISH_REQUEST,  # outcome
        START_NEXT_DOWNSTREAM_CALLS,
        START_DOWNSTREAM_CALL,  # call index, repeat index
        DOWNSTREAM_CALLS_FINISHED,
        SEND_RESPONSE,
        SEND_SYN,  # retry count
        SYN_SEND_DONE,  # retry count
        CLIENT_HELLO_DONE,  # thread ID
        SERVER_TLS_DONE,  # thread ID
        CLIENT_TLS_DONE,
        REQUEST_WRITE_DONE,
        RESPONSE_READ_DONE,
        APP_WORK_DONE,
        RESPONSE_WRITE_DONE,  # bytes
        DNS_QUERY_DONE,
        DNS_ANSWER_DONE,  # thread ID
        DNS_RESOLVED,
        SEND_DATAGRAM,
        DATAGRAM_SEND_DONE,  # route ID
        CONNECTION_FAILED,  # outcome
        # The subject is an attempt of a client with a `ConnectionManager`.
        CONNECTION_OPENED,
        CONNECT_SUBCHANNEL,
        RECONNECT_SUBCHANNEL,
        WRITE_STREAM,
        END_STREAM,  # whether a response has arrived
        FAIL_STREAM,  # outcome
        SEND_PING,
        WRITE_PING,
        PING_ARRIVED,  # message kind
        PING_TIMEOUT,
    ) = range(76)


#: From these opcodes on, a pending operation holds a reference to its transfer or attempt.
FIRST_TCP_TRANSFER_OPCODE = Opcode.START_TRANSFER
FIRST_REQUEST_ATTEMPT_OPCODE = Opcode.CONNECT_REFUSED


class PacketKind:
    """The kinds of packet, such as SYN, data or ACK.

    They are grouped by the kind of object that such a packet belongs to (`Skb.owner_id`).
    """

    SYN, SYN_ACK, UDP, SYN_RESET = range(4)  # An attempt.
    DATA, ACK = 4, 5  # A transfer.
    STREAM = 6  # A packet stream.
    RESET, FIN = 7, 8  # A connection.


#: The values of `Skb.transmission_id` for a FIN.
CLIENT_FIN, SERVER_FIN = range(2)


class DropCause:
    """The reasons why a packet buffer (skb) is dropped.

    `RESOURCE` means a full link queue or receive ring, and `SILENT` a fault such as a link that is
    down. `NO_BACKEND` means that IPVS has no backend, and `CONNTRACK_OR_IPVS` covers their other
    drops. `NONE` means that there was no drop.
    """

    NONE, RESOURCE, SILENT, CONNTRACK_OR_IPVS, NO_BACKEND = range(5)


class MessageKind:
    """The application message that a TCP transfer carries."""

    CLIENT_HELLO, SERVER_HELLO, REQUEST, RESPONSE, BULK, PING, PONG = range(7)


class ServerSocketState:
    """The state of the server's end of a connection.

    It is open (`ALIVE`), will close after its response (`CLOSING`), replies to packets with RST
    (`RESET`), or does not reply at all (`SILENT`).
    """

    ALIVE, CLOSING, RESET, SILENT = range(4)


class ServerRequestPhase:
    """Whether the server of a connection is idle, is processing a request or has responded."""

    IDLE, PROCESSING, RESPONSE_WRITTEN = range(3)


class ExternalLbPolicy:
    """The algorithms with which the external load balancer chooses a node."""

    ROUND_ROBIN, RANDOM, SOURCE_HASH, FIRST = range(4)


class RequestDecision:
    """The choices made for an individual request, such as its URL route, backend or retry limit."""

    (
        DRAW_URL_ROUTE,
        SELECT_DISCOVERED_BACKEND,
        SELECT_NEAREST_ADDRESS,
        COMPUTE_RETRY_LIMIT,
        DECIDE_CONDITIONAL_CALL,
    ) = range(5)


class DisconnectFlag:
    """Bit flags that say why a caller cannot reach its target after `docker network disconnect`.

    The caller or the target may have left the network, the caller's node may lack the target's DNS
    record or VXLAN forwarding (FDB) entry, or the target's published port may have moved.
    """

    CLIENT_ENDPOINT, TARGET_ENDPOINT = 1, 2  # The endpoint of the client or of the target.
    DNS_RECORD, FDB_ENTRY = 4, 8  # The target's DNS record or FDB entry on the client's node.
    PUBLISHED_PORT = 16  # The published port. Its node then replies to all packets with RST.
    # These two follow from a bridge's options, and last for the whole run.
    REPLIES_DROPPED, HOST_PORT_CLOSED = 32, 64
    PACKET_BLOCKING_MASK = CLIENT_ENDPOINT | TARGET_ENDPOINT | FDB_ENTRY | REPLIES_DROPPED
    DNS_BLOCKING_MASK = CLIENT_ENDPOINT | DNS_RECORD


class NotificationKind:
    """The events that the packet simulation reports to SimPy processes.

    `AWAITED_RESPONSE` means that a request which a process is waiting for has finished.
    `TASK_UNHEALTHY` means that a task has failed too many health checks in a row.
    `REQUEST_COUNT_ALARM` means that a task has reached a given number of concurrent requests.
    """

    AWAITED_RESPONSE = 0  # The number of the request; its outcome.
    TASK_UNHEALTHY = 1  # The ID of the health check.
    REQUEST_COUNT_ALARM = 2  # The ID of the server.
    COUNT = 3


class LoopStatus:
    """The reasons why the compiled event loop returns to Python."""

    (
        DONE,
        NEEDS_LARGER_TABLES,
        NEEDS_PACKET_ROUTES_BUILT,
        EVENT_BATCH_FINISHED,
        NEEDS_STATISTICS_FLUSH,
        STALLED,
    ) = range(6)
