"""The row that says why, and at the end of which chain of calls, a request failed."""

from __future__ import annotations

from typing import Any

from netsim.core.jit.records import Row
from netsim.simulation.dataplane.tables.ids import (
    ClientId,
    ConnectionRoutesId,
    Ps,
    ServerId,
    WorkloadId,
)

#: A longer chain of calls keeps its first calls and its last one.
MAX_FAILURE_HOPS = 6
#: A hop is a client ID, a connection routes ID, a start time and an end time.
CELLS_PER_HOP = 4


class Reason:
    """What went wrong. The comments say which table `FailureRow.place_id` refers to."""

    NONE = 0
    # Drops that every retransmission meets again.
    NODE_DOWN, PARTITION, BLOCKED, VIP_MOVED, MTU, CONNTRACK_FULL = range(1, 7)  # A node.
    LINK_DOWN = 7  # A link.
    TASK_GONE, DISCONNECTED, NO_NAT_PORT, NO_GATEWAY_PORT, GATEWAY_IDLE = range(8, 13)
    NO_SERVER_ENTRY, NO_CALLER_ENTRY = range(13, 15)  # The node that lacks the overlay's entry.
    FIREWALL_IDLE = 15
    LAST_LASTING_DROP = FIREWALL_IDLE
    # Drops and delays, which count only if they took most of the time.
    PACKET_LOSS, LINK_FULL, LINK_DELAY = range(50, 53)  # A link.
    RING_FULL, CPU = range(16, 18)  # A node.
    CPU_LIMIT, THREADS = range(18, 20)  # A server.
    PORT_REUSE, DNS, SLOW_SERVER, SLOW_NETWORK = range(20, 24)
    # Queues. They are the reason only if nothing is wrong with the requests ahead.
    WORKERS, BACKLOG = range(24, 26)  # A server.
    POOL = 26  # A client.
    # Errors.
    DAEMON_DEAD, MESH_CLOSED, EXTERNAL_RATE_LIMIT = range(43, 46)
    DAEMON_PAUSED = 49
    NO_BACKEND, NO_PORT, PORT_CLOSED, CONNECTION_LIMIT, CALLER_EXITED = range(27, 32)
    RESET, IPVS_EXPIRED, INVALID_PACKET, SOCKET_BUFFER_FULL, QUEUE_FULL = range(32, 37)
    RATE_LIMIT, CONCURRENCY_LIMIT, DEGRADED_TASK = range(37, 40)  # A client, for the limits.
    FAILED_CALL = 40  # The request's row in `RunState.request_failures` has the reason.
    LATE_RESPONSE, RESOLVER_LIMIT = range(41, 43)
    # Waits at a member of a replica set, and at a proxy whose connection is tied to a lost one.
    NO_PRIMARY, UNCONFIRMED, TIED_TO_LOST_MEMBER = range(53, 56)


class ConnectionPhase:
    """Whether a failed call was connecting, had a connection, or was waiting to reconnect."""

    CONNECTING, ESTABLISHED, BACKOFF = range(3)


class ServingPhase:
    """How far the server has got with an attempt."""

    NOT_ARRIVED, QUEUED, COMPUTING, WAITING, RESPONDED = range(5)


class FailureRow(Row, behind=MAX_FAILURE_HOPS * CELLS_PER_HOP):
    """The deepest reason why a request failed, followed by the hops that led there."""

    reason: int  # A `Reason`.
    place_id: Any
    client_id: ClientId  # The call that went wrong.
    routes_id: ConnectionRoutesId  # Its path and server, if it had any.
    connection_phase: int  # A `ConnectionPhase`.
    queue_reason: int  # The last queue between the request and that call, or `Reason.NONE`.
    queue_place_id: Any
    abandoned_at_id: ServerId  # The server that spent its time on abandoned requests, if any.
    # Set when the request has ended.
    workload_id: WorkloadId
    outcome: int
    start_ps: Ps
    finish_ps: Ps
    # The state of the search for the reason.
    waited_ps: Ps  # The time to explain.
    longest_ps: Ps  # The part of it that `reason` explains.
    is_chain_complete: int  # Whether the search has moved on to other requests.
    hop_count: int


FIRST_HOP_CELL = len(FailureRow.FIELDS)
