"""The rows of applications: clients, servers, workers, message queues and workloads."""

from __future__ import annotations

from netsim.core.jit.records import LinkedQueueHeadAndTail, Row
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    BackendPolicyId,
    ClientId,
    ConnectionId,
    ConnectionManagerId,
    DnsCostId,
    NodeId,
    Ps,
    QueueId,
    QuotaId,
    ResourceId,
    ServerId,
    SlotId,
    TaskLimitsId,
    ThreadId,
    TimeoutQueueId,
    UrlRouteId,
    WorkerId,
    WorkloadId,
)

# The values of `ClientRow.dns_mode`: no lookup, a VIP, one of the tasks' addresses (DNS round
# robin), or a task list that the client polls from the Swarm API.
DNS_MODE_NONE, DNS_MODE_VIP, DNS_MODE_ROUND_ROBIN, DNS_MODE_API_DISCOVERY = range(4)
# The value of `ClientRow.ipvs_mode` for a port of the routing mesh. Its NAT rules exist only while
# the service has tasks.
IPVS_MODE_ROUTING_MESH = 2
# The values of `ClientRow.connection_pool_mode`. A pool either uses all its connections in turn,
# like many separate machines, or opens one only if none is idle, like a single process.
POOL_ROUND_ROBIN, POOL_ON_DEMAND = 1, 2
# The values of `BackendPolicy.retry_condition`.
RETRY_ON_ANY_FAILURE, RETRY_ON_NO_RESPONSE, RETRY_ON_NO_CONNECTION, RETRY_ON_CONNECTION_ERROR = (
    range(4)
)
# The values of `MessageQueue.overflow_policy`.
OVERFLOW_REJECT, OVERFLOW_BLOCK, OVERFLOW_DROP_OLDEST = range(3)
#: The value of `WorkloadRow.interarrival_distribution_kind` for a workload of users or bulk flows.
CLOSED_LOOP = -1


def has_exited(process_epoch: int) -> bool:
    """Return whether a process is currently stopped.

    `process_epoch` counts the exits and restarts of the process, so an odd value means stopped.
    """
    return process_epoch & 1 == 1


class ClientRow(Row):
    """One caller's connection pool to one target, with its timeout, retry and DNS settings.

    The caller is a task, a node or an external host. If it can use several Docker networks, it has
    an extra row for each network after the first, which says only how the target is reached on that
    network and whether it is disconnected.
    """

    node_id: NodeId
    server_id: ServerId  # The task that the client belongs to.
    request_bytes: int
    response_bytes: int
    pool_client_id: ClientId  # The client whose connections it uses: itself, or an earlier call.
    uses_tls: int
    is_parallel_call: int  # Whether it runs at the same time as adjacent parallel calls.
    calls_per_request: int  # How often the call is made for each request.
    max_retries: int
    connection_pool_mode: int  # 0 opens a connection for each request.
    max_connections: int
    max_requests_per_connection: int  # Or `UNSET`.
    idle_timeout_ps: Ps  # Or `UNSET`.
    timeout_ps: Ps  # Or `UNSET`.
    connection_pool_size: int
    first_idle_pool_slot_id: SlotId
    last_idle_pool_slot_id: SlotId
    waiting_attempts: LinkedQueueHeadAndTail  # Entries: attempt ID.
    timeout_queue_id: TimeoutQueueId
    process_epoch: int  # See `has_exited`.
    dns_mode: int
    url_route_index: int  # The target's route to request, or the first to draw from.
    url_route_count: int  # The number of routes to draw from. 0: no draw.
    backend_policy_id: BackendPolicyId
    # How long a task's pooled connections were in use in the measured period.
    pooled_connections_busy_ps: Ps
    # For a pool that opens connections on demand. Its free list has only slots with a connection.
    idle_connection_count: int
    max_idle_connections: int
    first_empty_slot_id: SlotId  # The top of the stack of free slots without a connection.
    min_connections: int
    is_lifo_pool: int
    # A request on an open connection reads only the four cache lines above.
    ipvs_mode: int  # 0 without IPVS, 1 for a VIP, or `IPVS_MODE_ROUTING_MESH`.
    is_backend_chosen_by_sender: int  # Whether the backend is known when the SYN leaves.
    # The client row of the network that new connections use.
    client_row_id_for_current_network: ClientId
    ingress_node_count: int  # Nodes that the external load balancer can choose from.
    # Becomes `client_row_id_for_current_network` after the next DNS lookup.
    client_row_id_after_next_dns_lookup: ClientId
    backend_count: int  # Backends that may serve a connection.
    shared_routes_group_id: int  # Clients of one class have equal routes between the same nodes.
    backend_list_offset: int  # For each candidate, see `route_cache.get_target_node`.
    ipvs_service_list_offset: int  # For each ingress node, its IPVS service.
    backoff_ps: Ps  # Before the first retry.
    has_fixed_retry_interval: int  # Otherwise, the backoff doubles with each retry.
    retry_jitter_parameter_offset: int
    is_cpu_time_modeled: int  # False for external clients, whose CPU time is not modeled.
    external_client_host_count: int  # The number of external machines that this row stands for.
    flow_hash_random_seed: int
    opened_connection_count: int
    uses_host_port: int  # Whether the target publishes its port in host mode.
    ingress_node_list_offset: int  # The ingress nodes, or else the nodes of the candidates.
    dns_cost_id: DnsCostId
    dns_cache_ps: Ps  # How long it keeps a DNS answer: 0 to `NEVER`.
    resolved_backend_index: int
    dns_valid_until_ps: Ps
    ephemeral_port_range_key: int  # Names its ephemeral port range. Negative: one for each machine.
    source_address: int
    first_ephemeral_port: int
    ephemeral_port_count: int
    time_wait_counter_id: int  # A record of the flow tables, if tcp_max_tw_buckets can matter.
    syn_linear_timeouts: int  # The SYN retries before the timeout starts to double.
    destination_hashes_offset: int  # For each ingress node, the key of its virtual service.
    disconnect_flags: int  # See `opcodes.DisconnectFlag`.
    congestion_algorithm: int
    url_route_weights_offset: int  # Cumulative, in units of 1 / `PROBABILITY_FIXED_POINT_SCALE`.
    call_condition_list_offset: int  # For each `CallCondition`, its draw index and probability.
    call_condition_count: int
    is_optional_call: int
    round_robin_counter: int
    per_backend_client_ids_offset: int  # With API discovery: one client row for each task.
    is_async: int  # Whether the caller continues without waiting for the response.
    message_queue_id: QueueId  # The queue whose messages this client delivers.
    consumer_server_id: ServerId
    free_consumer_workers: int  # As the broker counts them.
    # The DNS records or host ports to choose from. Static: `NULL_ROW_INDEX`.
    dns_address_list_id: int
    # If several services share the target's name: one client row for each of them.
    same_dns_name_clients_offset: int
    same_dns_name_service_count: int
    connects_to_node_address: int  # If so, the node refuses SYNs when the task is gone.
    connect_timeout_ps: Ps  # Or `UNSET`, to wait for all SYN retries.
    max_backoff_ps: Ps  # Of its retries.
    user_timeout_ps: Ps  # `TCP_USER_TIMEOUT`, or `UNSET`.
    connection_manager_id: ConnectionManagerId
    # For the delivery of queue messages, like `free_consumer_workers`.
    free_prefetch_slots: int
    prefetched_messages: LinkedQueueHeadAndTail  # Entries: publish time, number, delivery time.
    is_consumer_presumed_alive: int  # The consumer has died, but the broker has not noticed yet.
    consumer_connects_at_ps: Ps
    # Whether it is the client of sessions or a call of a proxy, whose connections a session keeps.
    opens_or_proxies_sessions: int
    dead_peer_timeout_ps: Ps  # When a proxy's TCP keepalive closes a dead connection, or `NEVER`.
    # Its requests, including those of the warm-up.
    started_count: int
    ended_count: int
    failed_count: int


class BackendPolicy(Row, line=False):
    """A caller's rules for choosing a backend and for retrying failed requests.

    The row also counts a backend's recent failures, for passive health checks.
    """

    prefers_nearest_address: int  # Sort DNS answers by common prefix, as glibc does.
    retry_condition: int
    retries_same_backend: int
    tries_all_backends: int
    max_fails: int  # Failures after which a backend is skipped. 0: never.
    fail_timeout_ps: Ps  # How long it is skipped.
    failure_count: int
    failed_at_ps: Ps
    last_health_check_at_ps: Ps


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
    upstream_delay_ps: Ps
    nxdomain_delay_ps: Ps
    max_udp_records: int  # A larger answer is requested again over TCP.
    # The share of answers that a race in the resolver loses.
    resolver_race_loss_probability_ppb: int
    max_forwarded_queries: int  # In flight upstream, per container. 0: no limit.
    max_upstream_queue_wait_ps: Ps  # A query that would wait longer is refused.


class ServerRow(Row):
    """The state of a task that serves requests, including its accept queue and worker pool."""

    node_id: NodeId
    process_epoch: int  # See `has_exited`.
    max_threads: int  # The limit on concurrent CPU work. 0: no limit.
    cancels_on_disconnect: int
    cpu_ps: Ps  # The CPU time of its threads in the measured period.
    # The `UrlRouteHandlerRow` of its first route. The others follow.
    first_url_route_handler_id: UrlRouteId
    holds_worker_during_calls: int  # Whether a worker stays occupied during downstream calls.
    latency_counters_id: ResourceId  # Shared by all tasks of its service.
    resource_counters_id: ResourceId
    first_idle_worker_id: WorkerId  # The top of the stack of idle workers.
    # Entries: arrival time, attempt ID, next opcode. For a health check: deadline, its ID, opcode.
    waiting_attempts: LinkedQueueHeadAndTail
    cpu_time_random_key: int
    wait_time_random_key: int
    wakeup_cpu_ps: Ps  # The extra CPU time of a request after a long idle time, or 0.
    last_request_work_end_ps: Ps  # When its latest work on a request ended, or is expected to end.
    active_request_count: int  # Requests that it has started to process, and not yet answered.
    request_count_alarm: int  # SimPy is notified when that count reaches this value. 0: never.
    # A request on an open connection reads only the fields above.
    entity_key: int
    max_workers: int
    listen_backlog: int
    accept_queue_length: int
    quota_id: QuotaId
    non_worker_thread_count: int  # Threads that are not workers.
    worker_count: int
    newest_worker_id: WorkerId
    is_listening: int
    is_unreachable: int  # Whether packets to its address get no reply at all.
    udp_buffer_bytes: int
    udp_buffered_bytes: int
    forbids_udp_buffer_overfill: int  # Whether the kernel refuses to overfill the buffer.
    connection_and_dns_limits_id: TaskLimitsId
    connect_cpu_distribution: int
    idle_time_for_full_wakeup_cost_ps: Ps
    total_wakeup_cpu_ps: Ps  # In the measured period, like the next two fields.
    accepted_connection_count: int
    failed_optional_call_count: int  # Optional calls that have failed.
    busy_thread_count: int  # Used only with `max_threads`, like the next three fields.
    waiting_threads: LinkedQueueHeadAndTail  # Linked by `CpuThread.next_waiting_thread_id`.
    thread_released_at_ps: Ps
    thread_counters_id: ResourceId
    # The last time at which a request waited on a dead connection to it, or 0.
    dead_connection_used_at_ps: Ps


class HealthCheckStep:
    """The phase of a task's Docker health check.

    The check is `STOPPED`, or waits for its `INTERVAL` to pass, for Docker to launch its command
    (`EXEC`), for that `COMMAND` to run, or for the task to answer its `REQUEST`.
    """

    STOPPED, INTERVAL, EXEC, COMMAND, REQUEST = range(5)


class HealthCheckRow(Row):
    """The settings and the state of a task's health check. The counts include the warm-up."""

    entity_key: int
    server_id: ServerId
    interval_ps: Ps
    timeout_ps: Ps
    retries: int
    calls_service: int
    exec_cpu_ps: Ps  # On the node, outside the container.
    command_cpu_ps: Ps  # In the container.
    request_cpu_ps: Ps  # On a worker.
    exec_thread_id: ThreadId  # -1 until the first check, which also creates the next thread.
    command_thread_id: ThreadId
    step: int  # A `HealthCheckStep`.
    timer_at_ps: Ps  # The end of the interval or the timeout. A timer for another time is stale.
    worker_id: WorkerId  # The worker that serves the current check.
    failing_streak: int
    finished_count: int
    timeout_count: int
    unhealthy_count: int  # How often the streak has reached `retries`.


class TaskConnectionAndDnsLimits(Row, line=False):
    """Counts a task's open connections and forwarded DNS queries in order to enforce their limits.

    Only tasks that have one of these limits get a row.
    """

    open_connections: int
    max_open_connections: int  # 0: no limit.
    forwarded_dns_query_count: int  # In flight or waiting.


class UrlRouteHandlerRow(Row, line=False):
    """The CPU time, wait time and downstream calls with which a server handles one URL route."""

    cpu_time_distribution: int
    io_wait_distribution: int
    # Each call has a client row, and the rows are consecutive.
    first_downstream_call_client_id: ClientId
    downstream_call_count: int
    has_conditional_calls: int  # Whether any call is asynchronous or made only sometimes.
    publish_queue_id: QueueId  # The queue that receives a message for each request.


class MessageQueue(Row):
    """A message queue at a broker task: its waiting messages, its consumers and its counters.

    The counters leave out the warm-up.
    """

    entity_key: int
    server_id: ServerId
    resource_counters_id: ResourceId
    max_depth: int
    overflow_policy: int
    depth: int
    messages: LinkedQueueHeadAndTail  # Entries: publish time, message number, redelivery count.
    blocked_publishers: LinkedQueueHeadAndTail  # Entries: attempt ID.
    next_message_number: int
    consumer_client_ids_offset: int  # The client rows that deliver to the consumers.
    consumer_count: int
    next_consumer_index: int
    published_count: int
    done_count: int
    failed_count: int
    rejected_count: int
    dropped_count: int
    lost_count: int  # Lost because the broker exited.
    peak_depth: int
    max_wait_ps: Ps


class ServerWorker(Row, line=False):
    """A worker thread of a task, which handles one request at a time."""

    next_free_id: WorkerId
    busy_since_ps: Ps  # `NEVER` while it is idle.
    thread_id: ThreadId
    previously_created_worker_id: WorkerId  # Links all workers of the server.


class WorkloadRow(Row):
    """The state of one load generator: when it sends requests, and how many have completed.

    The totals leave out the warm-up.
    """

    client_list_offset: int
    client_count: int
    entity_key: int
    interarrival_distribution_kind: int  # Of the time between arrivals, or `CLOSED_LOOP`.
    interarrival_random_key: int
    interarrival_cv_offset: int
    rate_profile_offset: int  # See `arrival_process.PiecewiseLinearRate.to_floats`.
    rate_profile_version: int  # An arrival that was drawn from an older profile is ignored.
    next_arrival_index: int
    first_active_user_index: int  # Users with a lower index have left.
    started_count: int
    think_time_distribution: int
    has_constant_think_time: int
    response_bytes: int
    start_ps: Ps
    end_ps: Ps
    completed_count: int
    goodput_bytes: int
    bulk_bytes: int  # The total of all flows.
    flow_count: int
    socket_list_offset: int  # `NULL_ROW_INDEX` unless it sends datagrams.
    jitter_sum_ps: Ps  # Latency differences between consecutive datagrams.
    jitter_sample_count: int
    write_bytes: int  # The size of each write call of a bulk flow.
    # Further rows hold the totals of each application route.
    first_url_route_stats_row_id: WorkloadId


class UdpSocket(Row):
    """The UDP socket of one flow of a workload, with the datagrams that wait to be sent."""

    client_id: ClientId
    slot_id: SlotId
    unsent_datagrams: LinkedQueueHeadAndTail  # Entries: attempt ID.
    number: int
    payload_bytes: int
    same_node_skb_truesize_bytes: int  # Charged to a receive buffer on the same node.
    via_nic_skb_truesize_bytes: int  # Charged when the datagram came through a NIC.
    last_latency_ps: Ps  # Or `UNSET`.


class ConnectionPoolSlot(Row, line=False):
    """An entry of a connection pool, holding one connection and the thread that uses it."""

    number: int  # Counted from 1 within the client.
    taken_at_ps: Ps
    connection_id: ConnectionId
    thread_id: ThreadId
    next_free_id: SlotId
