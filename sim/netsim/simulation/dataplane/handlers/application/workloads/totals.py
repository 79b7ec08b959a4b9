"""Adds finished requests to the statistics of their workload."""

from netsim.results.records.latency_components import COMPONENT_COUNT
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import draw_sizes
from netsim.simulation.dataplane.handlers.application.failure_notes import needs_reason
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.tables import UNSET, RunState
from netsim.simulation.dataplane.tables.allocation import claim_buffer_row
from netsim.simulation.dataplane.tables.ids import RequestId, WorkloadId
from netsim.simulation.dataplane.tables.request_stats import (
    COLUMN_ATTEMPT_COUNT,
    COLUMN_BYTES,
    COLUMN_FINISH_PS,
    COLUMN_OUTCOME,
    COLUMN_REQUEST_INDEX,
    COLUMN_SKIPS_BREAKDOWN,
    COLUMN_START_PS,
    COLUMN_WORKLOAD_ID,
    FIRST_LATENCY_COMPONENT_COLUMN,
)


def add_request_to_workload_totals(
    run: RunState, request_id: RequestId, outcome: int, workload_id: WorkloadId
) -> None:
    """Add a finished request to the totals of its workload, or of one of its URL routes."""
    workload = run.workloads[workload_id]
    size_bytes = workload.response_bytes
    if size_bytes == UNSET:
        _, size_bytes = draw_sizes(run, run.requests[request_id])
    if outcome == RequestOutcome.COMPLETED and primitives.is_in_measured_period(run):
        workload.completed_count += 1
        workload.goodput_bytes += size_bytes
    if run.requests[request_id].is_measured:
        record_finished_request(run, request_id, outcome, workload_id, size_bytes)
    elif outcome != RequestOutcome.COMPLETED and primitives.is_in_measured_period(run):
        request = run.requests[request_id]  # It began in the warm-up, and an event may have hit it.
        if needs_reason(run, request, outcome) and workload_id == request.workload_id:
            primitives.call_unit(run, Event.record_failed_request(request_id, outcome))


def record_finished_request(
    run: RunState, request_id: RequestId, outcome: int, workload_id: WorkloadId, size_bytes: int
) -> None:
    """Append a finished request's times, outcome and latency breakdown to `run.finished_requests`.

    Python later adds that buffer to the statistics. `size_bytes` is the payload delivered, and
    counts only if the request succeeded.
    """
    request = run.requests[request_id]
    index = claim_buffer_row(run, run.finished_requests, run.finished_request_count)
    row = run.finished_requests[index]
    run.finished_request_count = index + 1
    if needs_reason(run, request, outcome) and workload_id == request.workload_id:
        primitives.call_unit(run, Event.record_failed_request(request_id, outcome))
    row[COLUMN_WORKLOAD_ID] = workload_id
    row[COLUMN_REQUEST_INDEX] = request.request_index_after_warmup
    row[COLUMN_START_PS] = request.start_ps
    row[COLUMN_FINISH_PS] = run.now_ps
    row[COLUMN_OUTCOME] = outcome
    row[COLUMN_ATTEMPT_COUNT] = request.attempt_count
    row[COLUMN_BYTES] = size_bytes if outcome == RequestOutcome.COMPLETED else 0
    row[COLUMN_SKIPS_BREAKDOWN] = request.skips_latency_breakdown
    breakdown = run.request_breakdowns[request_id]
    for component in range(0 if request.skips_latency_breakdown else COMPONENT_COUNT):
        row[FIRST_LATENCY_COMPONENT_COLUMN + component] = breakdown[component]
