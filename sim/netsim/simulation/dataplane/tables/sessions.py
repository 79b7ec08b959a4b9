"""The rows of sessions: connections such as WebSockets that stay open."""

from __future__ import annotations

from netsim.core.jit.records import LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import ClientId, Ps, SessionGroupId

# The values of `WorkloadSessionSettings.stop_condition`.
STOP_NEVER, STOP_ON_ERROR_STATUS, STOP_ON_DISCONNECT = range(3)


class SessionState:
    """The state of a long-lived session, such as a WebSocket.

    A `BROKEN` session looks open to its client, but its packets are lost. The client of a `STOPPED`
    session has given up reconnecting.
    """

    CONNECTING, OPEN, BROKEN, STOPPED = range(4)


class WorkloadSessionSettings(Row, line=False):
    """The ping and reconnect settings of one workload's long-lived sessions, such as WebSockets.

    The row also records the sessions' outages and reconnection attempts.
    """

    client_id: ClientId
    ping_interval_ps: Ps  # 0: no pings.
    ping_timeout_ps: Ps
    uses_tcp_keepalive: int
    client_sends_pings: int
    stop_condition: int
    predates_run: int  # Whether the sessions are open in a steady start.
    reconnect_delay_distribution: int
    first_backoff_distribution: int  # Or `UNSET`.
    backoff_ps: Ps
    max_backoff_ps: Ps
    backoff_parameters_offset: int  # Locates two floats: the multiplier and the jitter.
    outages: LinkedQueueHeadAndTail  # Entries: the times of the loss, its detection and the end.
    attempts: LinkedQueueHeadAndTail  # Entries: time bucket, number of attempts to reconnect.


class SessionRow(Row, line=False):
    """The state of one long-lived connection, such as a WebSocket, which its client restores."""

    group_id: SessionGroupId
    entity_key: int
    state: int  # A `SessionState`.
    hops: LinkedQueueHeadAndTail  # Entries: connection ID, from the backend to the client.
    attempt_count: int
    failure_count: int  # Since it was last connected.
    got_error_status: int
    lost_at_ps: Ps  # `NEVER` while it is served.
    detected_at_ps: Ps
    timer_at_ps: Ps  # A timer event for another time is stale.
    deadline_ps: Ps  # When the client or a proxy gives up on a broken session.
    next_ping_at_ps: Ps  # When the client next sends a packet on a broken session.
    ping_retransmit_interval_ps: Ps
