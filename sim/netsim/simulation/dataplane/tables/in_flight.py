"""The rows of the application's work in flight: requests, attempts and their connections."""

from __future__ import annotations

from netsim.core.jit.records import Id32, Int8, Int32, LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BackendId,
    BucketId,
    ClientId,
    ConnectionId,
    DatagramId,
    EventId,
    Ps,
    RequestId,
    SlotId,
    SocketId,
    SubchannelId,
    WorkerId,
    WorkloadId,
)


class AttemptKind:
    """Whether a `RequestAttempt` is a normal request, a UDP datagram or a bulk TCP transfer.

    Two further kinds belong to no request. `CONNECT` opens a connection of a gRPC-style channel in
    the background, and `PING` is a keepalive probe.
    """

    REQUEST, DATAGRAM, BULK, CONNECT, PING = range(5)


class RequestAttempt(Row):
    """The client-side and server-side state of one try at a request. Each retry gets a new row.

    Bulk flows and UDP datagrams use the same kind of row.
    """

    request_id: Id32[RequestId]
    entity_key: int
    skips_latency_breakdown: Int8  # As in its `RequestRow`.
    latency_recorded_until_ps: Ps  # The end of the time in its latency breakdown.
    slot_id: Id32[SlotId]
    connection_id: Id32[ConnectionId]
    previous_attempt_in_timeout_queue_id: Id32[AttemptId]  # Its neighbors in the `TimeoutQueue`.
    next_attempt_in_timeout_queue_id: Id32[AttemptId]
    is_finished: Int8  # Whether the client has stopped waiting.
    is_canceled: Int8  # Whether the server has decided to do no more work on it.
    is_in_io_wait: Int8
    response_outcome: Int8  # What the response will tell the client.
    worker_id: Id32[WorkerId]
    next_call_index: Int32
    downstream_calls_outcome: Int8  # The result of its downstream calls so far.
    url_route_index: Int32
    worker_wait_started_at_ps: Ps  # When it started to wait for a worker.
    pending_cpu_work_ps: Ps  # Already in its breakdown, but not yet spent by a thread.
    client_id: Id32[ClientId]
    reference_count: Int32
    abandoned_pool_slot_id: Id32[SlotId]  # Freed together with this row.
    has_deadline: Int8
    kind: Int8  # An `AttemptKind`.
    deferred_outcome: Int8  # Applied once the caller's thread is off the CPU, or `UNSET`.
    call_depth: Int32
    server_arrived_at_ps: Ps
    request_bytes: int  # Calls of different sizes can share the pool `client_id`.
    response_bytes: int
    # For `handlers.application.failure_reasons`.
    failure_reason: Int8  # A `Reason` why it cannot succeed, if a handler has met one.
    serving_phase: Int8  # A `ServingPhase`.
    work_started_ps: Ps
    computing_ps: Ps  # Including the waits for a core.
    io_wait_ps: Ps
    first_call_id: Id32[RequestId]  # The list of the calls that its server waits for.
    slowest_call_ps: Ps  # Of its finished calls.
    slowest_call_client_id: Id32[ClientId]
    deadline_ps: Ps
    timeout_tiebreak_key: int
    pending_call_count: Int32  # Parallel calls that have not finished.
    # A request on an open connection reads only the fields above.
    is_connecting: Int8
    is_resolving: Int8
    has_pool_timed_out: Int8
    dns_record_count: Int32
    is_dns_query_forwarded: Int8  # Whether dockerd has passed the query upstream.
    is_dns_query_refused: Int8
    dropped_dns_query_count: int  # By the upstream resolver.
    # See `handlers.application.clients.next_address`, also for the next field.
    failed_address_count: Int32
    first_backend_index: Int32
    host_index: Int32  # See `handlers.application.clients.host_list`, also for the next field.
    hosts_left: Int32  # Including the one that it is connecting to.
    workload_id: Id32[WorkloadId]  # For a bulk flow, like the next field.
    bulk_bytes: int
    datagram_id: Id32[DatagramId]  # For a datagram, like the next field.
    socket_id: Id32[SocketId]
    # For an attempt to connect, until it has ended or is no longer wanted.
    subchannel_id: Id32[SubchannelId]
    is_ping_answered: Int8


class RequestRow(Row):
    """The state of one request, from its start until its last retry has finished.

    A request is started by a workload, by a call to another service or by a queue delivery.
    """

    client_id: Id32[ClientId]
    entity_key: int
    parent_attempt_id: Id32[AttemptId]  # The attempt that waits for this call.
    previous_holder_id: Id32[RequestId]  # Its neighbors among the requests that hold its pool.
    next_holder_id: Id32[RequestId]
    call_index: Int32  # Its position among the parent's calls.
    call_repetition_index: int  # For a call that is made several times.
    workload_id: Id32[WorkloadId]
    user_index: int  # For a closed-loop workload. Otherwise `UNSET`.
    sequence_number: int  # Within its workload, user or message queue. A probe: its backend.
    latency_recorded_until_ps: Ps  # The end of the time in its latency breakdown.
    # Whether it is outside the sample whose latency is split by cause.
    skips_latency_breakdown: Int8
    start_ps: Ps
    attempt_count: int
    is_measured: Int8  # Whether it started in the measured period.
    request_index_after_warmup: int
    client_process_epoch: Int32  # The client's `process_epoch` at the start.
    url_route_index: Int32
    call_depth: Int32
    # For `handlers.application.failure_reasons`.
    has_failure: Int8  # Whether its row in `RunState.request_failures` is filled in.
    attempt_id: Id32[AttemptId]  # The attempt in progress.
    attempt_started_ps: Ps
    responded_at_ps: Ps
    previous_call_id: Id32[RequestId]  # Its neighbors among the open calls of its parent.
    next_call_id: Id32[RequestId]
    limit_reason: Int8  # The `Reason` of the last limit that held it back.
    ejected_backend_id: Id32[BackendId]  # The last one that it had to skip.
    # With API discovery: the client row of the last backend tried.
    last_tried_backend_client_id: Id32[ClientId]
    tried_backends: LinkedQueueHeadAndTail  # Entries: client ID. Only with `try_all_backends`.
    held_bucket_id: Id32[BucketId]  # The concurrency limit in which it has a place.
    queued_bucket_id: Id32[BucketId]  # The concurrency limit in whose queue it waits.
    timer_event_id: Id32[EventId]  # The end of its backoff, or of its wait for a rate limit.
    counts_in_backend_load: Int8  # Whether it is part of the `load` of its last backend.
    is_abandoned: Int8  # Whether its caller no longer wants the result.
    published_at_ps: Ps  # For a queue message, like the next two fields.
    redelivery_count: int
    is_awaited: Int8  # Whether a SimPy process waits for its outcome.
    consumer_process_epoch: Int32
    delivered_at_ps: Ps  # When the broker handed the message to the consumer.


class ConnectionUse(Row, line=False):
    """What the application keeps with a connection, like `sk_user_data`. Lower layers ignore it."""

    attempt_id: Id32[AttemptId]  # The attempt that is using it.
    server_request_phase: Int8  # A `ServerRequestPhase`.
    request_count: int
    # A request on an open connection reads only the fields above.
    client_id: Id32[ClientId]
    session_number: int  # The ID of the session that it carries plus 1, or else 0.
    held_bucket_id: Id32[BucketId]  # The concurrency limit of its server in which it has a place.
    client_number: int  # See `call_limits.get_client_number`.
    opened_at_ps: Ps  # For a client with a `ConnectionManager`, like the next field.
    expires_at_ps: Ps
    # Only a shared connection uses the next fields.
    subchannel_id: Id32[SubchannelId]  # `NULL_ROW_INDEX` once it takes no new streams.
    stream_count: Int32
    streams: LinkedQueueHeadAndTail  # Entries: attempt ID. Some of the attempts may have ended.
