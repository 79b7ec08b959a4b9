"""The rate limit and the concurrency limit that a call passes before its first attempt.

The token bucket is the generic cell rate algorithm (ITU-T I.371), which stores only the time at
which the bucket is full again.
"""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.clients.backend_choice import (
    must_wait_for_backend,
    set_backend,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import finish_request
from netsim.simulation.dataplane.handlers.devices.route_cache import get_first_node
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    NEVER,
    NO_SNAT_PORT_POOL,
    AttemptKind,
    ConnectionRow,
    RequestRow,
    RunState,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BucketId,
    ConnectionId,
    LimitId,
    Ps,
    RequestId,
)
from netsim.simulation.dataplane.tables.proxies import MAX_WAIT_PS, CallLimitRow


@event(unit="call_limits")
def get_client_number(run: RunState, attempt_id: AttemptId) -> int:
    """Return which of the clients that a workload stands for opens an attempt's connection.

    A pooled connection and a user keep their client. Otherwise the clients take turns.
    """
    attempt = run.attempts[attempt_id]
    client = run.clients[attempt.client_id]
    if client.pool.connection_pool_mode:
        return run.pool_slots[attempt.slot_id].number
    if attempt.kind == AttemptKind.REQUEST and run.requests[attempt.request_id].user_index >= 0:
        return run.requests[attempt.request_id].user_index
    return client.socket.opened_connection_count


def get_source_key(run: RunState, conn: ConnectionRow) -> int:
    """Return a number that stands for a connection's source address, as its server sees it."""
    reach = run.reaches[conn.reach_id]
    if run.connection_routes_table[conn.connection_routes_id].nat_port_pool_id != NO_SNAT_PORT_POOL:
        # A node has one address on the ingress network, another for VIPs, and its own.
        node = run.nodes[get_first_node(run, reach, conn.ingress_node_index)]
        return node.entity_key + reach.ipvs_mode
    if reach.ephemeral_port_range_key >= 0:
        return reach.ephemeral_port_range_key
    return conn.app.client_number % reach.external_client_host_count


def find_bucket(run: RunState, limit_id: LimitId, request: RequestRow, source_key: int) -> BucketId:
    """Return a call's bucket of a limit. It is created if needed, from an idle one if possible."""
    limit = run.call_limits[limit_id]
    source = run.servers[run.clients[request.client_id].server_id].entity_key
    source ^= source_key * limit.is_per_source
    # A restarted process starts with new buckets.
    key = derive_key(source, RandomKeyPurpose.CALL, request.client_process_epoch)
    chain = run.limit_chains[limit.first_chain_id + key % limit.chain_count]
    bucket_id = BucketId(chain[0])
    idle_id = BucketId(NULL_ROW_INDEX)
    while bucket_id != NULL_ROW_INDEX:
        bucket = run.limit_buckets[bucket_id]
        if bucket.entity_key == key:
            return bucket_id
        if bucket.in_use_until_ps < run.now_ps and bucket.active_count + bucket.waiting_count == 0:
            idle_id = bucket_id
        bucket_id = bucket.next_id
    if idle_id == NULL_ROW_INDEX:
        idle_id = allocate_row(run, run.limit_buckets)
        init_row(
            run.limit_buckets[idle_id],
            next_id=chain[0],
            limit_id=limit_id,
            in_use_until_ps=-NEVER,
            timer_at_ps=-NEVER,
            waiting_calls=NULL_ROW_INDEX,
        )
        chain[0] = idle_id
    run.limit_buckets[idle_id].entity_key = key
    return idle_id


def end_wait(run: RunState, request_id: RequestId) -> None:
    """Add the time that a call has waited at a limit to its latency."""
    request = run.requests[request_id]
    wait_ps = run.now_ps - request.latency_recorded_until_ps
    run.request_breakdowns[request_id][LatencyComponent.QUEUE_CONNECTION] += wait_ps
    request.latency_recorded_until_ps = run.now_ps
    request.queued_bucket_id = NULL_ROW_INDEX
    run.clients[request.client_id].proxy.waiting_count -= 1


def fail_call(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Fail a call that has not passed its limits."""
    end_wait(run, request_id)
    primitives.call_unit(run, Event.explain_request_without_attempt(request_id))
    finish_request(run, request_id, outcome)


@event(unit="call_limits")
def abandon_at_limit(run: RunState, request_id: RequestId) -> None:
    """End an abandoned call that waits for a token or for a place. Its token is not returned."""
    bucket_id = run.requests[request_id].queued_bucket_id
    if bucket_id != NULL_ROW_INDEX:
        bucket = run.limit_buckets[bucket_id]
        primitives.remove_queue_entry(run, bucket.waiting_calls, request_id)
        bucket.waiting_count -= 1
        wake_queue(run, bucket_id, run.now_ps + 1)
    end_wait(run, request_id)
    finish_request(run, request_id, RequestOutcome.TIMEOUT)


def reject(run: RunState, request_id: RequestId, limit: CallLimitRow, outcome: int) -> None:
    """Fail a call because of a limit."""
    limit.rejected_count += primitives.is_in_measured_period(run)
    fail_call(run, request_id, outcome)


@event(unit="call_limits")
def enter_rate_limit(run: RunState, attempt_id: AttemptId, request_id: RequestId) -> None:
    """Take a token for a call that a task makes while it serves `attempt_id`, or reject it."""
    request = run.requests[request_id]
    proxy = run.clients[request.client_id].proxy
    wait_ps = Ps(0)
    source_key = get_source_key(run, run.connections[run.attempts[attempt_id].connection_id])
    proxy.waiting_count += 1
    if proxy.rate_limit_id != NULL_ROW_INDEX:
        limit = run.call_limits[proxy.rate_limit_id]
        limit.call_count += primitives.is_in_measured_period(run)
        bucket = run.limit_buckets[find_bucket(run, proxy.rate_limit_id, request, source_key)]
        full_at_ps = max(bucket.in_use_until_ps, run.now_ps)
        wait_ps = full_at_ps - limit.burst_ps - run.now_ps
        if wait_ps > 0:
            request.limit_reason = Reason.RATE_LIMIT
        if wait_ps > limit.max_wait_ps:
            reject(run, request_id, limit, RequestOutcome.RATE_LIMIT)
            return
        limit.delayed_count += wait_ps > 0 and primitives.is_in_measured_period(run)
        bucket.in_use_until_ps = full_at_ps + limit.token_interval_ps
    request.timer_event_id = primitives.start_timer(
        run,
        wait_ps,
        SimultaneousEventPriority.ARRIVAL,
        request.entity_key,
        Event.enter_concurrency_limit(request_id, source_key),
    )


@event(unit="call_limits")
def enter_concurrency_limit(run: RunState, request_id: RequestId, source_key: int) -> None:
    """Start a call if its concurrency limit has a free place. Otherwise queue or reject it."""
    request = run.requests[request_id]
    request.timer_event_id = NULL_ROW_INDEX
    limit_id = run.clients[request.client_id].proxy.concurrency_limit_id
    if is_obsolete(run, request):
        fail_call(run, request_id, RequestOutcome.RESET)
        return
    if limit_id == NULL_ROW_INDEX:
        start_call(run, request_id)
        return
    bucket_id = find_bucket(run, limit_id, request, source_key)
    limit = run.call_limits[limit_id]
    bucket = run.limit_buckets[bucket_id]
    limit.call_count += primitives.is_in_measured_period(run)
    if try_to_take_place(run, request, bucket_id, is_next=bucket.waiting_count == 0):
        start_call(run, request_id)
    elif bucket.waiting_count < limit.max_waiting:
        request.limit_reason = Reason.CONCURRENCY_LIMIT
        limit.delayed_count += primitives.is_in_measured_period(run)
        bucket.waiting_count += 1
        request.queued_bucket_id = bucket_id
        deadline_ps = run.now_ps + limit.max_wait_ps if limit.max_wait_ps < MAX_WAIT_PS else NEVER
        primitives.append_queue_entry(run, bucket.waiting_calls, request_id, deadline_ps)
    else:
        request.limit_reason = Reason.CONCURRENCY_LIMIT
        reject(run, request_id, limit, RequestOutcome.CONCURRENCY_LIMIT)
    wake_queue(run, bucket_id, run.now_ps + 1)  # It sets the timer, and notices new backends.


def start_call(run: RunState, request_id: RequestId) -> None:
    """Start the first attempt of a call that has passed its limits."""
    end_wait(run, request_id)
    primitives.push_operation(run, Event.start_attempt(request_id))


def get_holding_connection(run: RunState, request: RequestRow) -> ConnectionId:
    """Return the incoming connection that holds a call's place, if it has `hold: connection`."""
    limit_id = run.clients[request.client_id].proxy.concurrency_limit_id
    if (
        limit_id == NULL_ROW_INDEX
        or not run.call_limits[limit_id].is_held_by_connection
        or request.parent_attempt_id == NULL_ROW_INDEX
    ):
        return NULL_ROW_INDEX
    return run.attempts[request.parent_attempt_id].connection_id


def is_obsolete(run: RunState, request: RequestRow) -> bool:
    """Return whether a call's task has exited, or the connection that needs the place is closed."""
    conn_id = get_holding_connection(run, request)
    return run.clients[request.client_id].process_epoch != request.client_process_epoch or (
        conn_id != NULL_ROW_INDEX and run.connections[conn_id].is_closed != 0
    )


def try_to_take_place(
    run: RunState, request: RequestRow, bucket_id: BucketId, *, is_next: bool
) -> bool:
    """Give a call a place if its connection has one, or if one is free and the call `is_next`."""
    bucket = run.limit_buckets[bucket_id]
    conn_id = get_holding_connection(run, request)
    limit = run.call_limits[bucket.limit_id]
    if conn_id != NULL_ROW_INDEX and run.connections[conn_id].app.held_bucket_id == bucket_id:
        return True
    if not is_next or (
        must_wait_for_backend(run, request)
        if limit.is_per_backend
        else bucket.active_count >= limit.concurrency
    ):
        return False
    bucket.active_count += 1
    if conn_id != NULL_ROW_INDEX and run.connections[conn_id].app.held_bucket_id == NULL_ROW_INDEX:
        run.connections[conn_id].app.held_bucket_id = bucket_id
    else:
        request.held_bucket_id = bucket_id
    return True


def wake_queue(run: RunState, bucket_id: BucketId, time_ps: Ps) -> None:
    """Have the first waiting call of a bucket looked at, at a later time."""
    bucket = run.limit_buckets[bucket_id]
    if bucket.waiting_count:
        bucket.in_use_until_ps = max(bucket.in_use_until_ps, time_ps)
        phase = SimultaneousEventPriority.FINISH
        primitives.schedule_event(
            run, time_ps, phase, bucket.entity_key, Event.serve_limit_queue(bucket_id)
        )


@event(unit="call_limits")
def serve_limit_queue(run: RunState, bucket_id: BucketId) -> None:
    """Start or fail the first waiting call, or else make sure that its timeout has a timer.

    Each call gets an event of its own, because one event may allocate only a few rows.
    """
    bucket = run.limit_buckets[bucket_id]
    if bucket.waiting_count == 0:
        return
    entry = run.queue_entries[bucket.waiting_calls.head]
    request_id = entry.first
    deadline_ps = entry.second
    if is_obsolete(run, run.requests[request_id]):
        fail_call(run, request_id, RequestOutcome.RESET)
    elif try_to_take_place(run, run.requests[request_id], bucket_id, is_next=True):
        start_call(run, request_id)
    elif run.now_ps >= deadline_ps:
        reject(run, request_id, run.call_limits[bucket.limit_id], RequestOutcome.CONCURRENCY_LIMIT)
    else:
        if bucket.timer_at_ps <= run.now_ps and deadline_ps != NEVER:
            bucket.timer_at_ps = deadline_ps
            wake_queue(run, bucket_id, deadline_ps)
        return
    primitives.pop_linked_queue_front(run, bucket.waiting_calls)
    bucket.waiting_count -= 1
    wake_queue(run, bucket_id, run.now_ps + 1)


@event(unit="call_limits")
def release_place(run: RunState, bucket_id: BucketId) -> None:
    """Free the place of a call that has ended, or of a connection that has closed."""
    run.limit_buckets[bucket_id].active_count -= 1
    wake_queue(run, bucket_id, run.now_ps + 1)


@event(unit="call_limits")
def leave_concurrency_limit(run: RunState, request_id: RequestId) -> None:
    """Free the place of a call that has ended, also at its backend."""
    set_backend(run, run.requests[request_id], NULL_ROW_INDEX)
    release_place(run, run.requests[request_id].held_bucket_id)
