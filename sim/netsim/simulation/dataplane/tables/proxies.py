"""The rows with which a caller, such as a proxy, limits its calls and checks its backends."""

from __future__ import annotations

from netsim.core.jit.records import LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import (
    BackendId,
    BucketId,
    ClientId,
    ConnectionRoutesId,
    LimitId,
    Ps,
    ServerId,
)

#: Longer waits (13 days) are cut to this, so that a sum of several cannot overflow.
MAX_WAIT_PS = 1 << 60


class CallLimitRow(Row, line=False):
    """One task's concurrency limit or rate limit. Its counts leave out the warm-up."""

    first_chain_id: int  # The start of its hash table in `limit_chains`.
    chain_count: int
    is_per_source: int
    max_wait_ps: Ps  # For a token, or in the queue.
    token_interval_ps: Ps  # For a rate limit, like the next field.
    burst_ps: Ps  # The time in which all tokens but one are refilled.
    concurrency: int  # For a concurrency limit, like the next three fields.
    max_waiting: int
    is_per_backend: int
    is_held_by_connection: int
    call_count: int
    delayed_count: int
    rejected_count: int


class LimitBucket(Row, line=False):
    """The state of a limit for one source address, or for all. An idle bucket is reused."""

    next_id: BucketId  # In its hash chain.
    limit_id: LimitId
    entity_key: int
    in_use_until_ps: Ps  # When all its tokens are back, or its last event is due.
    timer_at_ps: Ps  # Of the queue's timeout.
    active_count: int
    waiting_count: int
    waiting_calls: LinkedQueueHeadAndTail  # Entries: request ID, deadline.


class PassiveCheckState(Row, line=False):
    """The settings of a `PassiveCheck`, and one backend's recent failures."""

    max_fails: int  # 0: no check.
    fail_timeout_ps: Ps
    recovers_fully: int
    ejects_single: int
    failure_count: int
    failed_at_ps: Ps
    checked_at_ps: Ps  # The last failure, or the last request that was let through as a probe.


class ActiveCheckState(Row, line=False):
    """The settings of an `ActiveCheck`, and the results of one backend's probes."""

    probe_client_id: ClientId
    entity_key: int
    address_list_id: int  # The list of discovered tasks, or `NULL_ROW_INDEX` for a fixed address.
    backend_number: int  # In that list.
    interval_ps: Ps
    is_interval_from_end: int
    failures: int
    successes: int
    is_down: int
    closed_client_number: int  # The ID of the pool that an ejection closes plus 1, or else 0.
    streak: int  # Consecutive results that contradict `is_down`.
    probe_count: int
    due_ps: Ps
    # The backend whose `due_backends` it joins. Sequential probes all use the same one.
    queue_owner_id: BackendId
    due_backends: LinkedQueueHeadAndTail  # Entries: backend ID. The first is being probed.


class BackendRow(Row, line=False):
    """What one task knows about one address that it calls. All its routes share the row."""

    active_count: int  # Calls in progress that have a limit per backend.
    load: int  # All calls in progress, except those that wait to retry elsewhere.
    process_count: int  # Each of the task's processes sees only its own share of those.
    failure_reason: int  # Of its last failed call or probe; see `FailureRow`.
    failure_place_id: int
    failure_routes_id: ConnectionRoutesId
    passive: PassiveCheckState
    active: ActiveCheckState


class Tie(Row, line=False):
    """The member to which a TCP proxy has tied a connection. It is apart, as few runs need it."""

    client_number: int  # The ID of the proxy's pool to that member plus 1, or else 0.
    server_id: ServerId  # The member's task, once it has answered.
