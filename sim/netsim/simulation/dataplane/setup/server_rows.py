"""Builds the rows that describe a server: its settings, CPU limit, URL routes and queues."""

from __future__ import annotations

from netsim.core.data_files import load_data_table
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.network.linux.sysctl import get_tcp_window_limits
from netsim.network.linux.udp import requires_whole_datagram_to_fit
from netsim.scenario.call_graph import list_broker_queues
from netsim.scenario.calls import RouteHandler, list_route_handlers
from netsim.scenario.schema.external import NatGatewaySpec
from netsim.scenario.schema.services import estimate_startup_ps
from netsim.scenario.schema.work import DISCONNECT_REACTIONS, UNLIMITED_WORKERS
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.row_buffer import (
    Int64RowValues,
)
from netsim.simulation.dataplane.setup.server import SimulatedServer
from netsim.simulation.dataplane.setup.table_rows import TableRows


def get_server_row_template(builder: TableRows, server: SimulatedServer) -> Int64RowValues:
    """Return the prefilled `ServerRow` from which the rows of similar tasks are copied.

    Tasks are similar if they belong to the same service and their nodes have the same profile.
    """
    work = server.work
    endpoint = server.task.endpoint
    profile = server.task.node.profile
    template_key = endpoint, id(server.task.spec), id(profile)
    if template_key not in builder.server_templates:
        buffer_bytes = work.receive_buffer
        kernel = builder.topology.model.get_namespace_settings(server.name)
        send_window_bytes, receive_window_bytes = get_tcp_window_limits(kernel)
        is_tracked = builder.topology.model.tracks_connections(server.task)
        builder.server_templates[template_key] = builder.servers.make_template(
            conntrack_namespace_id=NULL_ROW_INDEX if is_tracked else 0,
            refreshes_ipvs_entries=server.task.refreshes_ipvs_entries,
            refreshes_gateway_entries=server.task.sends_keepalive_within(
                (
                    builder.topology.model.outside.nat_gateway or NatGatewaySpec.defaults()
                ).idle_timeout
                or 0
            ),
            icmp_checked_at_ps=-tables.NEVER // 2,
            max_confirmations=tables.NEVER,
            max_threads=work.threads or 0,
            waiting_threads=NULL_ROW_INDEX,
            on_disconnect=DISCONNECT_REACTIONS.index(work.on_disconnect),
            queue_timeout_ps=work.queue_timeout or tables.NEVER,
            connect_cpu_distribution=builder.add_distribution(work.connect_cpu),
            ran_until_ps=-tables.NEVER // 2,
            wakeup_cpu_ps=work.wakeup_cpu,
            idle_time_for_full_wakeup_cost_ps=round(
                load_data_table("calibration.yaml")["cold_after_idle_s"]["value"] * PS_PER_S
            ),
            last_request_work_end_ps=-PS_PER_S,
            max_workers=work.workers,
            has_life_cycle=bool(work.spare_workers or work.recycle),
            holds_worker_during_calls=work.blocking,
            listen_backlog=work.backlog,
            max_queued_connections=work.queue,
            send_window_bytes=send_window_bytes,
            receive_window_bytes=receive_window_bytes,
            keeps_idle_window=not kernel["tcp_slow_start_after_idle"],
            latency_counters_id=server.latency_meter.row_id,
            cpu_time_random_key=hash_name(f"{endpoint}.cpu"),
            wait_time_random_key=hash_name(f"{endpoint}.wait"),
            newest_worker_id=NULL_ROW_INDEX,
            first_idle_worker_id=NULL_ROW_INDEX,
            waiting_attempts=NULL_ROW_INDEX,
            udp_buffer_bytes=int(kernel["rmem_default"]) if buffer_bytes is None else buffer_bytes,
            forbids_udp_buffer_overfill=requires_whole_datagram_to_fit(kernel["version"]),
        )
    return builder.server_templates[template_key]


def add_life_cycle(builder: TableRows, server: SimulatedServer) -> int:
    """Add the rows of a task's processes, and return the ID of their rules or `NULL_ROW_INDEX`."""
    work = server.work
    spare = work.spare_workers
    recycle = work.recycle
    if not (spare or recycle):
        return NULL_ROW_INDEX
    count = work.process_count
    fields = {
        "first_process_id": len(builder.processes),
        "process_count": count,
        "start_count": min(spare.start, count) if spare else count,
        "workers_per_process": -(-work.workers // count),
        "counts_absence": work.workers < UNLIMITED_WORKERS,
    }
    builder.processes.extend([builder.processes.make_template(ready_at_ps=tables.NEVER)] * count)
    if spare:
        fields |= {"min_spare": spare.min, "max_spare": max(spare.min, spare.max)}
    if recycle:
        load_ps = 0 if recycle.preload else estimate_startup_ps(server.task.spec)
        fields |= {
            "max_requests": recycle.requests,
            "jitter": recycle.jitter,
            "replacement_ps": max(1, recycle.delay + load_ps),
            "exits": recycle.exits,
        }
    return builder.life_cycles.add(**fields)


def add_cpu_quota(builder: TableRows, quota_ps: int) -> int:
    """Add the row for a CPU limit of `quota_ps` in each period, and return its ID."""
    return builder.cpu_quotas.add(
        budget_ps=quota_ps,
        remaining_ps=quota_ps,
        period_index=-tables.NEVER,
        throttled_threads=NULL_ROW_INDEX,
    )


def add_url_route_handler_rows(
    builder: TableRows, server: SimulatedServer, first_downstream_call_client_id: int
) -> int:
    """Add one row for each URL route of a server, with the work needed to handle a request.

    Returns the ID of the first row. `first_downstream_call_client_id` is the client row of the
    server's first outgoing call.
    """
    spec = server.task.spec
    if not server.call_clients and id(spec) in builder.shared_work_ids:
        return builder.shared_work_ids[id(spec)]
    if id(spec) not in builder.url_route_templates:
        builder.url_route_templates[id(spec)] = [
            (_build_url_route_template(builder, handler), handler.first_call_index)
            for handler in list_route_handlers(spec)
        ]
    rows = builder.url_route_handlers
    templates = builder.url_route_templates[id(spec)]
    works = [
        rows.add(template, first_downstream_call_client_id=first_downstream_call_client_id + index)
        for template, index in templates
    ]
    queues = list_broker_queues(builder.topology.scenario, server.task.endpoint)
    for queue in queues:
        rows.add(
            rows.copy_row(works[0]),
            downstream_call_count=0,
            has_conditional_calls=False,
            publish_queue_id=_add_message_queue(builder, queue, server),
        )
    if not server.call_clients and not queues:
        builder.shared_work_ids[id(spec)] = works[0]
    return works[0]


def _build_url_route_template(builder: TableRows, handler: RouteHandler) -> Int64RowValues:
    """Return the prefilled row with the CPU time, wait time and calls of one URL route."""
    return builder.url_route_handlers.make_template(
        cpu_time_distribution=builder.add_distribution(handler.cpu),
        io_wait_distribution=builder.add_distribution(handler.io_wait),
        downstream_call_count=len(handler.calls),
        publish_queue_id=NULL_ROW_INDEX,
        has_conditional_calls=any(call.share < 1 or not call.wait for call in handler.calls),
        ignores_disconnect=any(call.ignore_disconnect for call in handler.calls),
    )


def _add_message_queue(builder: TableRows, name: str, server: SimulatedServer) -> int:
    """Add the row of a message queue at a broker task, and return its ID."""
    spec = builder.topology.scenario.queues[name]
    builder.queue_ids[name, server.name] = builder.message_queues.add(
        entity_key=hash_name(f"{name}@{server.name}"),
        server_id=builder.server_ids[server.name],
        resource_counters_id=builder.topology.resources.by_name[name].row_id,
        max_depth=tables.NEVER if spec.size is None else spec.size,
        overflow_policy=("reject", "block", "drop").index(spec.overflow),
        messages=NULL_ROW_INDEX,
        blocked_publishers=NULL_ROW_INDEX,
    )
    return builder.queue_ids[name, server.name]
