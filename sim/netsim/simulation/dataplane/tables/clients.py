"""The rows of clients. `ClientRow` has one part for each concern, such as its pool."""

from __future__ import annotations

from netsim.core.jit.records import Id32, Int8, Int32, LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BackendId,
    BackendPolicyId,
    ClientId,
    ConnectionId,
    ConnectionManagerId,
    DnsCostId,
    LimitId,
    NodeId,
    Ps,
    QueueId,
    ReachId,
    RequestId,
    ServerId,
    SlotId,
    ThreadId,
    TimeoutQueueId,
)

# The values of `ClientResolver.dns_mode`: no lookup, a VIP, one of the tasks' addresses (DNS round
# robin), or a task list that the client polls from the Swarm API.
DNS_MODE_NONE, DNS_MODE_VIP, DNS_MODE_ROUND_ROBIN, DNS_MODE_API_DISCOVERY = range(4)
# The values of `ClientPool.connection_pool_mode`. A pool either uses all its connections in turn,
# like many separate machines, or opens one only if none is idle, like a single process.
POOL_ROUND_ROBIN, POOL_ON_DEMAND = 1, 2
# The values of `BackendPolicy.retry_condition`.
RETRY_ON_ANY_FAILURE, RETRY_ON_NO_RESPONSE, RETRY_ON_NO_CONNECTION, RETRY_ON_CONNECTION_ERROR = (
    range(4)
)
#: Which idle connection a pool lends; see `POOL_ORDERS`.
POOL_ORDER_FIFO, POOL_ORDER_LIFO, POOL_ORDER_FIRST_FREE = range(3)
#: A connection starts at the head of the list of hosts, at the last good one, or behind that.
HOST_ORDER_FIRST, HOST_ORDER_SAME, HOST_ORDER_NEXT = range(3)


#: A message has the mean size, or that of the request for which a proxy sends it.
FIXED_SIZE = 0
FORWARDED_SIZE = -1


class ClientCall(Row, line=False):
    """What a client requests, and how that call fits among the other calls of its task."""

    request_bytes: int  # The mean, like the next field.
    response_bytes: int
    request_size_distribution: Int32  # Or `FIXED_SIZE` or `FORWARDED_SIZE`, like the next field.
    response_size_distribution: Int32
    is_parallel_call: Int8  # Whether it runs at the same time as adjacent parallel calls.
    calls_per_request: Int32  # How often the call is made for each request.
    callee_number: Int32  # Its column in `RunState.call_outcomes` from 1, or 0 if it is no call.
    url_route_index: Int32  # The target's route to request, or the first to draw from.
    url_route_count: Int32  # The number of routes to draw from. 0: no draw.
    url_route_weights_offset: Int32  # Cumulative, in units of 1 / `PROBABILITY_FIXED_POINT_SCALE`.
    call_condition_list_offset: Int32  # For each `CallCondition`, its draw index and probability.
    call_condition_count: Int32
    is_optional_call: Int8
    is_async: Int8  # Whether the caller continues without waiting for the response.


#: Fibonacci hashing (Knuth, TAOCP 6.4) spreads the slots without keep-alive evenly, but not
#: periodically: round robin would then give all kept connections to the same tasks.
SLOT_HASH_FACTOR, SLOT_HASH_RANGE = 40_503, 65_536


class ClientPool(Row, line=False):
    """The limits of a client's connection pool, its free slots and the attempts that wait."""

    connection_pool_mode: Int8  # 0 opens a connection for each request.
    max_connections: int
    max_requests_per_connection: int  # Or `UNSET`.
    new_share: Int32  # Of the slots, in units of 1 / `SLOT_HASH_RANGE`.
    idle_timeout_ps: Ps  # Or `UNSET`.
    connection_pool_size: Int32
    first_idle_pool_slot_id: Id32[SlotId]
    last_idle_pool_slot_id: Id32[SlotId]
    holder_id: Id32[RequestId]  # One in the ring of the requests that hold a slot.
    last_backend_id: Id32[ClientId]  # If it has a pool for each backend: the one used last.
    waiting_attempts: LinkedQueueHeadAndTail  # Entries: attempt ID, deadline.
    # How long a task's pooled connections were in use in the measured period.
    pooled_connections_busy_ps: Ps
    # For a pool that opens connections on demand. Its free list has only slots with a connection.
    idle_connection_count: Int32
    max_idle_connections: int
    first_empty_slot_id: Id32[SlotId]  # The top of the stack of free slots without a connection.
    min_connections: int
    pool_order: Int8  # A `POOL_ORDER_*` constant.


class ClientPoolTimer(Row, line=False):
    """The limit on the wait for a pooled connection. One event serves all that wait."""

    pool_timeout_ps: Ps  # Or `UNSET`.
    is_pool_timer_armed: int


class ClientRetry(Row, line=False):
    """When a client gives up on an attempt, and when it tries again."""

    timeout_ps: Ps  # Or `UNSET`.
    timeout_queue_id: Id32[TimeoutQueueId]
    max_retries: int
    backoff_ps: Ps  # Before the first retry.
    max_backoff_ps: Ps  # Of its retries.
    has_fixed_retry_interval: Int8  # Otherwise, the backoff doubles with each retry.
    retry_jitter_parameter_offset: Int32


class ClientResolver(Row, line=False):
    """How a client finds the address of its target, and the answer that it has cached."""

    dns_mode: Int8
    dns_cost_id: Id32[DnsCostId]
    dns_cache_ps: Ps  # How long it keeps a DNS answer: 0 to `NEVER`.
    dns_valid_until_ps: Ps
    resolved_backend_index: Int32
    reach_id: Id32[ReachId]  # Where its new connections go.
    next_reach_id: Id32[ReachId]  # Becomes `reach_id` after the next DNS lookup.
    per_backend_client_ids_offset: Int32  # With API discovery: one client row for each task.
    discovery_list_id: int  # With API discovery: the tasks that it knows.
    # If several services share the target's name: a `ReachId` for each of them.
    same_dns_name_reaches_offset: Int32
    same_dns_name_service_count: Int32
    queries_per_lookup: Int8
    next_address_ps: Ps  # 0 if it uses one address, or `NEVER` if each gets the whole timeout.


class DelayedConnectionCounts(Row, line=False):
    """The connections of the measured period that retransmitted their SYN, by the reason."""

    port_reused: int
    conntrack_full: int
    snat_exhausted: int
    backlog_full: int
    packet_lost: int


class ClientSocket(Row, line=False):
    """The options that a client sets on its new sockets, and how many it has opened."""

    flow_hash_random_seed: int
    opened_connection_count: int
    server_closes_first_probability: int  # In units of 1 / `PROBABILITY_FIXED_POINT_SCALE`.
    congestion_algorithm: int
    connect_timeout_ps: Ps  # Or `UNSET`, to wait for all SYN retries.
    user_timeout_ps: Ps  # `TCP_USER_TIMEOUT`, or `UNSET`.
    resets_on_close: int
    dead_peer_timeout_ps: Ps  # When a proxy's TCP keepalive closes a dead connection, or `NEVER`.
    delayed: DelayedConnectionCounts


class ClientDelivery(Row, line=False):
    """The state of a client with which a broker delivers a queue's messages to one consumer."""

    message_queue_id: Id32[QueueId]  # The queue whose messages this client delivers.
    consumer_server_id: Id32[ServerId]
    free_consumer_workers: int  # As the broker counts them.
    free_prefetch_slots: int
    prefetched_messages: LinkedQueueHeadAndTail  # Entries: publish time, number, delivery time.
    is_consumer_presumed_alive: Int8  # The consumer has died, but the broker has not noticed yet.
    consumer_connects_at_ps: Ps


class ClientProxy(Row, line=False):
    """The limits of a call, and the backends among which it chooses."""

    rate_limit_id: Id32[LimitId]
    concurrency_limit_id: Id32[LimitId]
    waiting_count: Int32  # Calls that have not passed these limits yet.
    # The state of its address, if it has only one and a check needs it.
    backend_id: Id32[BackendId]
    turn: int  # The position of its round robin, or the index of its last random draw.
    member_ids_offset: Int32  # If it balances over several services: one client row for each.
    member_count: Int32


class ClientMembers(Row, line=False):
    """How a client uses the members of a replica set. All fields are 0 for any other client."""

    confirmations: int  # The members that each of its requests needs.
    fails_while_unavailable: Int8  # Otherwise a request waits for those members.
    is_sharded: Int8  # Whether its backends are shards, so that a retry needs the same one.
    is_tied: Int8  # Whether it is the call of a proxy in TCP mode.
    hosts_offset: Int32  # Its list of hosts: a `ReachId` for each.
    host_count: Int32
    first_host_index: int  # Where its next connection starts in that list.
    host_order: Int8  # A `HOST_ORDER_*` constant.
    asks_hosts: Int8  # Whether the hosts are Sentinels, which only name the primary.


class ClientRow(Row):
    """One caller's connection pool to one target, with its timeout, retry and DNS settings.

    The caller is a task, a node or an external host. It has a `Reach` for each network and
    service that it can connect to.
    """

    node_id: Id32[NodeId]
    server_id: Id32[ServerId]  # The task that the client belongs to.
    # The client whose connections it uses: itself, or an earlier call.
    pool_client_id: Id32[ClientId]
    uses_tls: Int8
    process_epoch: Int32  # See `has_exited`.
    backend_policy_id: Id32[BackendPolicyId]
    is_cpu_time_modeled: Int8  # False for external clients, whose CPU time is not modeled.
    connection_manager_id: Id32[ConnectionManagerId]
    # Whether it is the client of sessions or a call of a proxy, whose connections a session keeps.
    opens_or_proxies_sessions: Int8
    has_limits: Int8
    # Whether `handlers.application.clients.backend_choice` decides where an attempt goes.
    selects_backend: Int8
    # Its requests, including those of the warm-up.
    started_count: int
    ended_count: int
    failed_count: int
    call: ClientCall
    pool: ClientPool
    retry: ClientRetry
    # A request on an open connection reads only the parts above, up to `retry.max_retries`.
    resolver: ClientResolver
    socket: ClientSocket
    delivery: ClientDelivery
    proxy: ClientProxy
    pool_timer: ClientPoolTimer
    members: ClientMembers


class BackendPolicy(Row, line=False):
    """A caller's rules for choosing a backend and for retrying failed requests."""

    prefers_nearest_address: int  # Sort DNS answers by common prefix, as glibc does.
    retry_condition: int
    retries_same_backend: int
    tries_all_backends: int
    avoids_tried_backends: int
    candidate_count: int  # See `CANDIDATES_BY_ALGORITHM`.
    has_distinct_choices: int
    backup_count: int  # How many of the last services of its target are backups.


class TimeoutQueue(Row, line=False):
    """A list of in-flight request attempts with the same timeout duration, sorted by deadline.

    One timer event serves the whole list.
    """

    first_attempt_id: AttemptId
    last_attempt_id: AttemptId
    timer_at_ps: Ps
    timer_tiebreak_key: int


class DnsCostRow(Row, line=False):
    """The CPU times, delays and limits of one kind of DNS lookup."""

    query_cpu_ps: Ps  # On the client's thread.
    tcp_fallback_cpu_ps: Ps
    answer_cpu_ps: Ps  # On a thread of dockerd's embedded DNS server.
    per_record_cpu_ps: Ps
    wakeup_ps: Ps
    upstream_delay_ps: Ps  # 0 for a name that dockerd knows.
    nxdomain_delay_ps: Ps
    max_udp_records: int  # A larger answer is requested again over TCP.
    # The share of answers that a race in the resolver loses.
    resolver_race_loss_probability_ppb: int
    max_forwarded_queries: int  # In flight upstream, per container. 0: no limit.
    max_upstream_queue_wait_ps: Ps  # A query that would wait longer is refused.


class ConnectionPoolSlot(Row, line=False):
    """An entry of a connection pool, holding one connection and the thread that uses it."""

    number: int  # Counted from 1 within the client.
    taken_at_ps: Ps
    connection_id: Id32[ConnectionId]
    thread_id: Id32[ThreadId]
    next_free_id: Id32[SlotId]
