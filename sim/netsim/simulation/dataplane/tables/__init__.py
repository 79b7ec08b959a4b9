"""The layout of the data plane's memory: one array of 64-bit integers, divided into tables.

`RunState` is the first row and holds the header of every table. Handlers receive it as `run` and
reach other rows by ID, as in `run.attempts[attempt_id].deadline_ps`. This package also exports the
row classes of `hosts`, `routes`, `applications` and `in_flight`.

All fields are integers. A field named `*_id` holds the ID of a row, or `NULL_ROW_INDEX`. A field
named `is_*`, `has_*` or `uses_*` is 0 or 1. Times are on the simulation clock, where the measured
period starts at 0. An `entity_key` identifies its row for random draws and tie-breaking; see
`dataplane.keys`. A field named `*_distribution` holds a result of `TableBuilder.add_distribution`.
"""

# ruff: noqa: F401
from __future__ import annotations

from typing import Annotated

from netsim.core.jit.records import (
    INT64_WORDS_PER_CACHE_LINE,
    IntView,
    LinkedQueueHeadAndTail,
    Row,
    Table,
    make_root_struct_accessor,
)
from netsim.network.linux.congestion.window import CongestionState as CongestionState
from netsim.network.linux.gro import CONCURRENT_FLOW_HASH_BUCKETS
from netsim.network.linux.tcp import load_tcp_constants
from netsim.results.records.latency_components import COMPONENT_COUNT
from netsim.simulation.dataplane.request_stats import REQUEST_ROW_COLUMN_COUNT
from netsim.simulation.dataplane.tables.applications import (
    CLOSED_LOOP,
    DNS_MODE_API_DISCOVERY,
    DNS_MODE_NONE,
    DNS_MODE_ROUND_ROBIN,
    DNS_MODE_VIP,
    IPVS_MODE_ROUTING_MESH,
    OVERFLOW_BLOCK,
    OVERFLOW_DROP_OLDEST,
    OVERFLOW_REJECT,
    POOL_ON_DEMAND,
    POOL_ROUND_ROBIN,
    RETRY_ON_ANY_FAILURE,
    RETRY_ON_CONNECTION_ERROR,
    RETRY_ON_NO_CONNECTION,
    RETRY_ON_NO_RESPONSE,
    BackendPolicy,
    ClientRow,
    ConnectionPoolSlot,
    DnsCostRow,
    HealthCheckRow,
    HealthCheckStep,
    MessageQueue,
    PacketStreamRow,
    ServerRow,
    ServerWorker,
    TaskConnectionAndDnsLimits,
    TimeoutQueue,
    UdpSocket,
    UrlRouteHandlerRow,
    WorkloadRow,
    has_exited,
)
from netsim.simulation.dataplane.tables.connection_managers import ConnectionManager, Subchannel
from netsim.simulation.dataplane.tables.hosts import (
    HAS_BURST_CREDIT,
    HAS_FAIR_QUEUEING,
    HAS_PACKET_RATE_LIMIT,
    HAS_SHARED_BUFFER,
    LINK_TRACKS_FLOW_INTERLEAVING,
    CpuCore,
    CpuQuota,
    CpuThread,
    LinkTransmitQueue,
    NodeRow,
    ReceiveRing,
    ResourceCounters,
    SwitchBufferRow,
)
from netsim.simulation.dataplane.tables.in_flight import (
    INTERLEAVED_FLOW_COUNT_BITS,
    SKB_LATENCY_NOT_TRACKED,
    SKB_TRACKS_LATENCY,
    SKB_TRACKS_LATENCY_AND_TSQ,
    UNREAD_SKB_SIZE_BIT_WIDTH,
    AttemptKind,
    ConnectionRow,
    RequestAttempt,
    RequestRow,
    Skb,
    TcpTransfer,
)
from netsim.simulation.dataplane.tables.routes import (
    FIRST_PER_NODE_SNAT_POOL_CODE,
    NO_SNAT_PORT_POOL,
    SNAT_PORT_POOL_PER_DESTINATION,
    ConnectionRoutesRow,
    HopRow,
    RouteCacheEntry,
    RouteIdsByPacketKind,
    RouteRow,
    RouteTemplate,
    StageRow,
    StageSumCacheEntry,
)
from netsim.simulation.dataplane.tables.sessions import SessionRow, WorkloadSessionSettings

#: The constants of Linux's TCP. The compiler inlines them.
TCP = load_tcp_constants()
#: A time that is never reached. Its negative stands for "long ago".
NEVER = 1 << 62
#: The value of a limit or duration field that is not set.
UNSET = -1
#: The cells in a latency breakdown: one per latency component, padded to whole cache lines.
LATENCY_BREAKDOWN_INT64_COUNT = (
    -(-COMPONENT_COUNT // INT64_WORDS_PER_CACHE_LINE) * INT64_WORDS_PER_CACHE_LINE
)
INTS_PER_EVENT_HEAP_ENTRY = 3  # A heap entry holds the time, the sort order and the ID of an event.
TIMING_WHEEL_BUCKET_COUNT = 1 << 15  # Buckets in the timing wheel.
MAX_SIMULTANEOUS_EVENTS = 1 << 8  # The most simultaneous events that are sorted in one batch.
PREFETCH_QUEUE_SIZE = 1 << 8  # A ring buffer. If it overflows, the oldest entries are lost.
MAX_PENDING_HISTOGRAM_CELLS = 1 << 13
STAGE_SUM_CACHE_SIZE = 1 << 9
SIMD_WIDTH = 8  # Integers that one SIMD comparison handles.
#: The values of `RunState.floating_vip_node_id` that are not a node.
NO_FLOATING_VIP, VIP_UNASSIGNED = -2, -1
#: The values of `QueuedEvent.location`.
EVENT_NOT_QUEUED, EVENT_IN_WHEEL, EVENT_IN_HEAP, EVENT_IN_SIMULTANEOUS_BATCH = range(4)


class QueueEntry(Row, line=False):
    """An element of a linked FIFO queue, with three general-purpose integer values.

    The meaning of the values depends on the queue, and is documented where the queue is declared.
    """

    first: int
    second: int
    third: int
    next_id: int


class PendingOperation(Row, line=False):
    """A handler call that is waiting to run, stored as four integers.

    `opcode` selects the handler, and `operated_on_row_id` is the object that it acts on, such as a
    packet or a request. `handlers.opcodes.Opcode` documents the two operands.
    """

    opcode: int
    operated_on_row_id: int
    first_operand: int
    second_operand: int


class QueuedEvent(PendingOperation):
    """An entry of the event queue: a handler call and the simulation time at which it is due."""

    time_ps: int
    tiebreak_order: int  # Orders simultaneous events; see `events.queue.make_event_tiebreak_order`.
    next_id: int  # The next event in the same wheel bucket, or in the free list.
    location: int  # The structure that holds the event, such as `EVENT_IN_WHEEL`.


class PendingRowPrefetch(Row, line=False):
    """A table row that is being loaded into the CPU cache before an upcoming event needs it.

    The rows that it refers to are prefetched next.
    """

    step: int  # A `handlers.prefetch.PrefetchStep`.
    row_id: int
    operand: int


class RunState(Row):
    """All state of one simulation run: its clock, settings, counters and tables of objects.

    Every event handler receives it as `run`, and finds objects by ID, as in `run.nodes[node_id]`.
    """

    now_ps: int
    event_heap_size: int
    handled_resource_event_count: int  # Events that resources have handled so far.
    operation_stack_depth: int
    spare_rows: int  # A lower bound for each table's free rows. Every allocation decrements it.
    front_event_id: int  # The head of the front list; see `events.queue`.
    front_list_end_ps: int
    duration_ps: int  # The length of the measured period, which starts at time 0.

    # The measured period is divided into equal time slices for the timeline.
    slice_ps: int
    timeline_slice_count: int
    current_timeline_slice_index: int
    timeline_slice_start_ps: int
    timeline_slice_end_ps: int

    advance_until_ps: int  # The time that the current call of `advance` runs to.
    unfinished_request_count: int  # Measured requests that have not finished.
    started_request_count: int
    finished_request_count: int  # Used rows of `finished_requests`.
    notifications: LinkedQueueHeadAndTail  # See `primitives.notify`.
    random_key: int  # Derived from the seed and the replication; salts all draws.
    # A request gets a latency breakdown only if these bits of its key are 0.
    latency_breakdown_sampling_mask: int

    # The routes that are missing when the loop returns `LoopStatus.NEEDS_PACKET_ROUTES_BUILT`.
    missing_route_client_id: int
    uncached_route_ingress_index: int
    uncached_route_backend_index: int

    # The external load balancer in front of the swarm.
    external_lb_policy: int  # An `ExternalLbPolicy`.
    external_lb_connection_count: int
    external_lb_random_key: int
    floating_vip_node_id: int  # The node that has its floating (VRRP) address.
    nodes_out_of_lb_rotation_count: int

    # The probabilities for each packet from an external client, in units of
    # 1 / `PROBABILITY_FIXED_POINT_SCALE`.
    external_loss_probability: int
    external_reorder_probability: int

    max_skb_bytes: int
    external_send_window_bytes: int  # As in `NodeRow`, for hosts outside the swarm.
    external_receive_window_bytes: int
    simulates_fin_packets: int  # False if closing a connection costs no CPU time on any node.
    dns_retry_ps: int
    max_dns_attempts: int
    max_call_depth: int  # Cuts off endless cycles of asynchronous calls. 0: no limit.
    path_mtu_cache_offset: int  # In `int_lists`; see `handlers.mesh_mtu`.
    path_mtu_cache_size: int  # 0 if no external client has to discover the path MTU.
    link_fault_count: int  # While it is 0, transmitters skip all fault checks.

    # The memory addresses of arrays that live outside this one.
    conntrack_tables_address: int
    wait_histograms_address: int
    float_parameters_array_address: int

    # The addresses of the code in `handlers.lazy_units`, or 0 if the scenario does not need it.
    bulk_flow_handler_address: int
    link_fault_handler_address: int
    udp_handler_address: int
    request_decision_handler_address: int
    message_queue_handler_address: int
    session_handler_address: int
    prefetch_handler_address: int
    health_check_handler_address: int
    connection_manager_handler_address: int
    # A function that is called before each step of an attempt, or 0. See `request_tracer`.
    request_tracer_callback_address: int

    # The event queue; see the `events` package.
    wheel_bucket_width_ps_log2: int
    occupied_wheel_bucket_count: int
    events_until_wheel_resize: int
    wheel_resized_at_ps: int
    next_simultaneous_event_index: int  # The index of the next event in the sorted batch of ties.
    tied_event_count: int
    simultaneous_events_time_ps: int

    prefetched_until_ps: int
    queued_prefetch_count: int  # The tail and the head of `prefetch_queue`, before wrapping around.
    finished_prefetch_count: int
    link_or_cpu_speed_change_count: int
    pending_histogram_cell_count: int

    resources: Table[ResourceCounters]
    busy_ps_by_time_slice: Table[Annotated[IntView, 1]]  # `timeline_slice_count` rows per resource.
    links: Table[LinkTransmitQueue]
    cores: Table[CpuCore]
    nodes: Table[NodeRow]
    rings: Table[ReceiveRing]
    routes: Table[RouteRow]
    hops: Table[HopRow]
    stages: Table[StageRow]
    stage_sum_cache: Table[StageSumCacheEntry]
    connection_routes_table: Table[ConnectionRoutesRow]
    route_templates: Table[RouteTemplate]
    route_cache: Table[RouteCacheEntry]
    clients: Table[ClientRow]
    backend_policies: Table[BackendPolicy]
    connection_managers: Table[ConnectionManager]
    int_lists: Table[int]  # Variable-length lists. Fields named `*_offset` point into it.
    dns_costs: Table[DnsCostRow]
    servers: Table[ServerRow]
    task_limits: Table[TaskConnectionAndDnsLimits]
    health_checks: Table[HealthCheckRow]
    url_route_handlers: Table[UrlRouteHandlerRow]
    message_queues: Table[MessageQueue]
    workers: Table[ServerWorker]
    cpu_quotas: Table[CpuQuota]
    workloads: Table[WorkloadRow]
    timeout_queues: Table[TimeoutQueue]
    packet_streams: Table[PacketStreamRow]
    udp_sockets: Table[UdpSocket]
    session_groups: Table[WorkloadSessionSettings]
    sessions: Table[SessionRow]
    switch_buffers: Table[SwitchBufferRow]
    # For each link and flow slot, when the flow's last packet leaves.
    flow_departures_ps: Table[Annotated[IntView, CONCURRENT_FLOW_HASH_BUCKETS]]
    fq_codel_departure_times_ps: Table[
        Annotated[IntView, 1]
    ]  # The same for each fq_codel flow queue.
    skbs: Table[Skb]
    skb_breakdowns: Table[Annotated[IntView, LATENCY_BREAKDOWN_INT64_COUNT]]
    attempts: Table[RequestAttempt]
    attempt_breakdowns: Table[Annotated[IntView, LATENCY_BREAKDOWN_INT64_COUNT]]
    requests: Table[RequestRow]
    request_breakdowns: Table[Annotated[IntView, LATENCY_BREAKDOWN_INT64_COUNT]]
    transfers: Table[TcpTransfer]
    connections: Table[ConnectionRow]
    pool_slots: Table[ConnectionPoolSlot]
    subchannels: Table[Subchannel]
    threads: Table[CpuThread]
    queue_entries: Table[QueueEntry]
    events: Table[QueuedEvent]
    event_heap: Table[Annotated[IntView, INTS_PER_EVENT_HEAP_ENTRY]]
    timing_wheel_buckets: Table[Annotated[IntView, 1]]  # The first event of each bucket.
    occupied_wheel_buckets_bitmap: Table[
        Annotated[IntView, 1]
    ]  # One bit for each bucket that has events.
    simultaneous_events_buffer: Table[Annotated[IntView, 1]]
    prefetch_queue: Table[PendingRowPrefetch]
    pending_histogram_cells: Table[Annotated[IntView, 1]]  # See `primitives.flush_wait_histograms`.
    operation_stack: Table[PendingOperation]  # Runs before the next event, at the same time.
    finished_requests: Table[
        Annotated[IntView, REQUEST_ROW_COLUMN_COUNT]
    ]  # Not yet added to the statistics.


view_memory_as_run_state = make_root_struct_accessor(RunState)
