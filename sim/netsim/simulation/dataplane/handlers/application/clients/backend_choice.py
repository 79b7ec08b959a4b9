"""How a proxy chooses among its backends, ejects those that fail, and decides about retries.

A backend is one address, a task's or a VIP, and is represented by the caller's pool to it. The
passive check follows the behavior of nginx's ngx_http_upstream_round_robin.c.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import count_dns_records, find_backend_of_nth_dns_record
from netsim.results.records.run_record import RequestOutcome
from netsim.scenario.schema.work import FIRST_CANDIDATE
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.primitives import append_queue_entry, clear_queue
from netsim.simulation.dataplane.handlers.engine.registry import event
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.tables import (
    DNS_MODE_API_DISCOVERY,
    NEVER,
    RETRY_ON_ANY_FAILURE,
    RETRY_ON_CONNECTION_ERROR,
    RETRY_ON_NO_CONNECTION,
    RETRY_ON_NO_RESPONSE,
    RequestRow,
    RunState,
)
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId, RequestId
from netsim.simulation.dataplane.tables.proxies import PassiveCheckState

BACKEND_RANDOM_KEY = hash_name("backend")
#: After this many unavailable backends in a row, a random choice takes the next available one.
MAX_DRAWS = 32


def count_service_backends(run: RunState, client_id: ClientId) -> int:
    """Return how many addresses a client knows for its one service."""
    resolver = run.clients[client_id].resolver
    if resolver.dns_mode != DNS_MODE_API_DISCOVERY:
        return 1
    tables = conntrack_state_at(run.conntrack_tables_address)
    return count_dns_records(tables, resolver.discovery_list_id, run.now_ps)


def count_backends(run: RunState, pool_id: ClientId) -> int:
    """Return how many addresses a call can choose from, over all services of its target."""
    proxy = run.clients[pool_id].proxy
    if proxy.member_count == 0:
        return count_service_backends(run, pool_id)
    count = 0
    for index in range(proxy.member_count):
        count += count_service_backends(run, run.int_lists[proxy.member_ids_offset + index])
    return count


def find_backend(run: RunState, pool_id: ClientId, position: int) -> ClientId:
    """Return the pool to a call's backend at `position`, which is below `count_backends`."""
    proxy = run.clients[pool_id].proxy
    client_id = pool_id
    for index in range(proxy.member_count):
        client_id = run.int_lists[proxy.member_ids_offset + index]
        count = count_service_backends(run, client_id)
        if position < count:
            break
        position -= count
    resolver = run.clients[client_id].resolver
    if resolver.dns_mode != DNS_MODE_API_DISCOVERY:
        return client_id
    tables = conntrack_state_at(run.conntrack_tables_address)
    number = find_backend_of_nth_dns_record(tables, resolver.discovery_list_id, position)
    return ClientId(run.int_lists[resolver.per_backend_client_ids_offset + number])


def is_ejected(run: RunState, client_id: ClientId, backend_count: int) -> bool:
    """Return whether a check keeps requests from a backend, one of `backend_count`."""
    backend_id = run.clients[client_id].proxy.backend_id
    if backend_id == NULL_ROW_INDEX:
        return False
    check = run.backends[backend_id].passive
    is_over = run.now_ps - check.checked_at_ps > check.fail_timeout_ps
    if is_over and check.recovers_fully:
        check.failure_count = 0
    return run.backends[backend_id].active.is_down != 0 or (
        0 < check.max_fails <= check.failure_count
        and not is_over
        and (backend_count > 1 or check.ejects_single != 0)
    )


def get_limit_per_backend(run: RunState, request: RequestRow) -> int:
    """Return the concurrency that a request's call allows for each backend, or 0 for any."""
    limit_id = run.clients[request.client_id].proxy.concurrency_limit_id
    if limit_id == NULL_ROW_INDEX:
        return 0
    return run.call_limits[limit_id].concurrency * run.call_limits[limit_id].is_per_backend


def is_full(run: RunState, request: RequestRow, client_id: ClientId) -> bool:
    """Return whether a backend has as many calls in progress as a request's limit allows."""
    limit = get_limit_per_backend(run, request)
    return limit > 0 and run.backends[run.clients[client_id].proxy.backend_id].active_count >= limit


def must_wait_for_backend(run: RunState, request: RequestRow) -> bool:
    """Return whether a request has healthy backends, but all of them are full."""
    pool_id = run.clients[request.client_id].pool_client_id
    count = count_backends(run, pool_id)
    has_healthy = False
    for position in range(count):
        client_id = find_backend(run, pool_id, position)
        if not is_ejected(run, client_id, count):
            if not is_full(run, request, client_id):
                return False
            has_healthy = True
    return has_healthy


def set_backend(run: RunState, request: RequestRow, client_id: ClientId) -> None:
    """Move a request from its last backend to another one, or to none."""
    last_id, request.last_tried_backend_client_id = request.last_tried_backend_client_id, client_id
    if get_limit_per_backend(run, request):
        if last_id != NULL_ROW_INDEX:
            run.backends[run.clients[last_id].proxy.backend_id].active_count -= 1
        if client_id != NULL_ROW_INDEX:
            run.backends[run.clients[client_id].proxy.backend_id].active_count += 1


def has_tried(run: RunState, request: RequestRow, client_id: ClientId) -> bool:
    """Return whether a request that avoids such backends has already failed on this one."""
    entry_id = request.tried_backends.head
    while entry_id != NULL_ROW_INDEX and run.queue_entries[entry_id].first != client_id:
        entry_id = run.queue_entries[entry_id].next_id
    return entry_id != NULL_ROW_INDEX


def count_backup_services(run: RunState, request: RequestRow) -> int:
    """Return how many of the last services of a request's target are backups."""
    policy_id = run.clients[run.clients[request.client_id].pool_client_id].backend_policy_id
    return 0 if policy_id == NULL_ROW_INDEX else run.backend_policies[policy_id].backup_count


def is_available(run: RunState, request: RequestRow, client_id: ClientId, count: int) -> bool:
    """Return whether a request may go to a backend, one of `count`. Note an ejected one."""
    if is_ejected(run, client_id, count + count_backup_services(run, request)):
        request.ejected_backend_id = run.clients[client_id].proxy.backend_id
        return False
    return not (has_tried(run, request, client_id) or is_full(run, request, client_id))


def draw_below(run: RunState, request: RequestRow, count: int) -> int:
    """Draw the next random integer below `count` for the choice of a request's backend."""
    proxy = run.clients[run.clients[request.client_id].pool_client_id].proxy
    proxy.turn += 1
    return int(count * draw_uniform(run, request.entity_key, BACKEND_RANDOM_KEY, proxy.turn))


def find_candidate(
    run: RunState, request: RequestRow, count: int, draws: int, skipped_id: ClientId
) -> ClientId:
    """Return an available backend, if any: a random one within `draws`, or the next in turn."""
    pool_id = run.clients[request.client_id].pool_client_id
    proxy = run.clients[pool_id].proxy
    for index in range(draws + count if count else 0):
        proxy.turn += 1
        position = draw_below(run, request, count) if index < draws else proxy.turn % count
        client_id = find_backend(run, pool_id, position)
        if client_id != skipped_id and is_available(run, request, client_id, count):
            return client_id
    return NULL_ROW_INDEX


def count_visible_load(run: RunState, request: RequestRow, client_id: ClientId) -> int:
    """Return the calls in progress at a backend that the process of a request knows of."""
    backend = run.backends[run.clients[client_id].proxy.backend_id]
    visible = 0
    if backend.process_count <= 1:
        return backend.load
    for _ in range(backend.load):
        visible += draw_below(run, request, backend.process_count) == 0
    return visible


def choose_backend(run: RunState, request: RequestRow) -> ClientId:
    """Return an available backend, if any. That is a backup only if no other one is left."""
    pool_id = run.clients[request.client_id].pool_client_id
    proxy = run.clients[pool_id].proxy
    count = count_backends(run, pool_id)
    primary_count = count
    for index in range(
        proxy.member_count - count_backup_services(run, request), proxy.member_count
    ):
        primary_count -= count_service_backends(run, run.int_lists[proxy.member_ids_offset + index])
    client_id = choose_among_first(run, request, primary_count)
    if client_id == NULL_ROW_INDEX and primary_count < count:
        return choose_among_first(run, request, count)
    return client_id


def choose_among_first(run: RunState, request: RequestRow, count: int) -> ClientId:
    """Return the least loaded candidate among `count` backends, or the next of a round robin."""
    pool_id = run.clients[request.client_id].pool_client_id
    policy_id = run.clients[pool_id].backend_policy_id
    if policy_id == NULL_ROW_INDEX or run.backend_policies[policy_id].candidate_count == 0:
        return find_candidate(run, request, count, 0, NULL_ROW_INDEX)
    policy = run.backend_policies[policy_id]
    if policy.candidate_count == FIRST_CANDIDATE:
        run.clients[pool_id].proxy.turn = -1
        return find_candidate(run, request, count, 0, NULL_ROW_INDEX)
    best_id = ClientId(NULL_ROW_INDEX)
    best_load = int(NEVER)
    tie_count = 0
    for position in range(count if policy.candidate_count < 0 else policy.candidate_count):
        if policy.candidate_count < 0:
            client_id = find_backend(run, pool_id, position)
        else:
            skipped_id = best_id if policy.has_distinct_choices else NULL_ROW_INDEX
            client_id = find_candidate(run, request, count, MAX_DRAWS, skipped_id)
        if client_id != NULL_ROW_INDEX and is_available(run, request, client_id, count):
            load = count_visible_load(run, request, client_id)
            if load <= best_load:
                tie_count = tie_count + 1 if load == best_load else 1
                if draw_below(run, request, tie_count) == 0:
                    best_id, best_load = client_id, load
    return best_id


def choose_or_keep_backend(run: RunState, request: RequestRow) -> ClientId:
    """Choose a backend, unless a proxy in TCP mode has tied its client's connection to one.

    Such a proxy chooses for the first request, and again for a retry until a member has answered.
    """
    parent_id = request.parent_attempt_id
    if not run.clients[request.client_id].members.is_tied or parent_id == NULL_ROW_INDEX:
        return choose_backend(run, request)
    tie = run.ties[run.attempts[parent_id].connection_id]
    is_redispatched = request.attempt_count > 1 and tie.server_id == NULL_ROW_INDEX
    if is_redispatched or not tie.client_number:
        tie.client_number = choose_backend(run, request) + 1
        tie.server_id = NULL_ROW_INDEX
    return ClientId(tie.client_number - 1)


@event(unit="route_choice")
def leave_backend(run: RunState, request_id: RequestId) -> None:
    """Take a request out of the calls in progress at its backend, if it is among them."""
    request = run.requests[request_id]
    if request.counts_in_backend_load:
        request.counts_in_backend_load = 0
        run.backends[run.clients[request.last_tried_backend_client_id].proxy.backend_id].load -= 1


@event(unit="route_choice")
def select_backend(run: RunState, request_id: RequestId) -> ClientId:
    """Pick the backend of a request's attempt. Return `NULL_ROW_INDEX` if none is available."""
    request = run.requests[request_id]
    may_repeat = False
    client = run.clients[run.clients[request.client_id].pool_client_id]
    if client.members.is_sharded and request.attempt_count > 1:
        return request.last_tried_backend_client_id
    if client.backend_policy_id != NULL_ROW_INDEX and request.attempt_count > 1:
        policy = run.backend_policies[client.backend_policy_id]
        if policy.retries_same_backend:
            return request.last_tried_backend_client_id
        if policy.avoids_tried_backends:
            append_queue_entry(run, request.tried_backends, request.last_tried_backend_client_id)
            may_repeat = not policy.tries_all_backends
    leave_backend(run, request_id)
    set_backend(run, request, NULL_ROW_INDEX)
    client_id = choose_or_keep_backend(run, request)
    if client_id == NULL_ROW_INDEX and may_repeat:
        clear_queue(run, request.tried_backends)
        client_id = choose_or_keep_backend(run, request)
    if client_id != NULL_ROW_INDEX:
        set_backend(run, request, client_id)
        client.pool.last_backend_id, request.ejected_backend_id = client_id, NULL_ROW_INDEX
        backend_id = run.clients[client_id].proxy.backend_id
        if backend_id != NULL_ROW_INDEX:
            run.backends[backend_id].load += 1
            request.counts_in_backend_load = 1
            use_as_probe_if_due(run, run.backends[backend_id].passive)
    return client_id


def use_as_probe_if_due(run: RunState, check: PassiveCheckState) -> None:
    """Let a request decide about its backend, if the last failure or probe is old enough."""
    if check.failure_count and run.now_ps - check.checked_at_ps > check.fail_timeout_ps:
        check.checked_at_ps = run.now_ps


def update_passive_check(run: RunState, request: RequestRow, *, has_response: bool) -> None:
    """Count the end of a request's attempt for or against its backend.

    An abandoned attempt counts as a success (ngx_http_upstream_free_round_robin_peer).
    """
    client_id = request.last_tried_backend_client_id
    if client_id == NULL_ROW_INDEX or run.clients[client_id].proxy.backend_id == NULL_ROW_INDEX:
        return
    check = run.backends[run.clients[client_id].proxy.backend_id].passive
    if has_response or request.is_abandoned:
        if check.checked_at_ps > check.failed_at_ps:
            check.failure_count = 0
    else:
        check.failure_count += 1
        check.failed_at_ps = check.checked_at_ps = run.now_ps


@event(unit="route_choice")
def update_health_and_get_retry_limit(run: RunState, attempt_id: AttemptId, outcome: int) -> int:
    """Return how many retries a request may have, given the `RequestOutcome` of its last try.

    The result of the attempt also counts toward the passive health check of its backend.
    """
    attempt = run.attempts[attempt_id]
    request = run.requests[attempt.request_id]
    client = run.clients[request.client_id]
    policy = run.backend_policies[client.backend_policy_id]
    has_response = outcome == RequestOutcome.COMPLETED or outcome == attempt.response_outcome
    update_passive_check(run, request, has_response=has_response)
    if not policy.retries_same_backend:
        leave_backend(run, attempt.request_id)
    return get_retry_limit(run, attempt_id, outcome, has_response=has_response)


def get_retry_limit(
    run: RunState, attempt_id: AttemptId, outcome: int, *, has_response: bool
) -> int:
    """Return how many retries the policy of an attempt's client allows after this outcome."""
    attempt = run.attempts[attempt_id]
    client = run.clients[run.requests[attempt.request_id].client_id]
    policy = run.backend_policies[client.backend_policy_id]
    if attempt.has_pool_timed_out and policy.retry_condition != RETRY_ON_ANY_FAILURE:
        return 0
    never_connected = attempt.is_connecting or outcome == RequestOutcome.NO_BACKEND
    if (policy.retry_condition == RETRY_ON_NO_RESPONSE and has_response) or (
        policy.retry_condition == RETRY_ON_NO_CONNECTION and not never_connected
    ):
        return 0
    is_past_deadline = client.retry.timeout_ps >= 0 and run.now_ps >= attempt.deadline_ps
    if policy.retry_condition == RETRY_ON_CONNECTION_ERROR and (has_response or is_past_deadline):
        return 0
    if policy.tries_all_backends:
        return count_backends(run, client.pool_client_id) - 1
    return client.retry.max_retries
