"""The rows with which clients manage long-lived connections."""

from __future__ import annotations

from netsim.core.jit.records import LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    ConnectionId,
    ConnectionRoutesId,
    Ps,
    SubchannelId,
)


class ConnectionManager(Row):
    """A client's keepalive, maximum age and reconnect settings for long-lived connections.

    If the client uses a gRPC-style channel, which opens connections in the background and shares
    them among requests, the row also holds that channel's state. Only clients with such settings
    get a row. A duration of `NEVER` turns its feature off.
    """

    client_id: ClientId
    max_age_ps: Ps
    keepalive_interval_ps: Ps
    keepalive_timeout_ps: Ps
    is_tcp_keepalive: int  # Whether only idle connections are probed.
    timeout_starts_after_send: int  # Whether a request's timeout leaves out the time to connect.

    # For a pool.
    discards_all_connections_on_error: int
    detects_close_on_use: int
    # Connections that were opened before this time are not reused.
    connections_discarded_at_ps: Ps

    # For a channel.
    is_channel: int
    max_streams: int  # For each connection.
    connects_to_each_address: int
    has_separate_lookups: int  # Each connection belongs to a process, which asks DNS itself.
    closes_on_timeout: int
    has_offline_queue: int
    reconnect_delay_distribution: int
    backoff_ps: Ps
    max_backoff_ps: Ps
    backoff_parameters_offset: int  # Locates two floats: the multiplier and the jitter.
    draw_count: int  # Numbers its random draws and events.
    waiting_attempts: LinkedQueueHeadAndTail  # Entries: attempt ID.
    last_failure_outcome: int  # Why the last lookup or attempt to connect failed.
    failure_reason: int  # Why it has no connection; see `FailureRow`.
    failure_place_id: int
    failure_routes_id: ConnectionRoutesId
    subchannel_count: int
    first_subchannel_id: SubchannelId
    next_subchannel_id: SubchannelId  # The next one in round-robin order.
    addresses: LinkedQueueHeadAndTail  # The last DNS answer. Entries: backend index.
    address_count: int
    next_dns_lookup_allowed_at_ps: Ps
    # Whether its first lookup stands for one long ago, which holds no later one back.
    predates_run: int
    is_dns_lookup_scheduled: int
    failed_dns_lookup_count: int  # Since the last answer.


class Subchannel(Row, line=False):
    """One connection of a gRPC-style channel to a backend, either established or being opened."""

    next_id: SubchannelId  # The next subchannel of the channel.
    number: int  # Counted from 1 within the channel.
    backend_index: int
    connection_id: ConnectionId  # `NULL_ROW_INDEX` unless the connection is ready.
    connect_attempt_id: AttemptId  # In progress, or waiting for its backoff to end.
    failure_count: int  # Failed attempts to connect since the last ready connection.
