"""Attributes every picosecond of a request's latency to exactly one latency component.

This takes about a quarter of the event loop's time, so a busy run does it for only a sample of its
requests. The breakdown of a request with `skips_latency_breakdown` holds arbitrary values.
"""

from netsim.core.jit.compiled import always_inline, vector_range
from netsim.core.jit.records import IntView
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.simulation.dataplane.handlers.devices.skb import (
    compute_stage_processing_time_ps,
    sum_stage_costs,
)
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.tables import RequestAttempt, RequestRow, RouteRow, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, Ps, RouteId, StageId


def add_elapsed_time_to_latency(run: RunState, attempt_id: AttemptId, component: int) -> None:
    """Record what a request attempt has been waiting for since its latency was last updated.

    The time up to now is added to `component`, a `LatencyComponent` such as the wait for a worker.
    """
    attempt = run.attempts[attempt_id]
    now_ps = run.now_ps
    if now_ps > attempt.latency_recorded_until_ps:
        if not attempt.skips_latency_breakdown:
            elapsed_ps = now_ps - attempt.latency_recorded_until_ps
            run.attempt_breakdowns[attempt_id][component] += elapsed_ps
        attempt.latency_recorded_until_ps = now_ps


def merge_into_attempt_latency(
    run: RunState, attempt_id: AttemptId, source: IntView, rest_component: int
) -> None:
    """Add the latency of a packet or downstream call, split by cause, to a request attempt.

    `source` holds the time of each `LatencyComponent`. Any elapsed time that it does not explain is
    added to `rest_component`.
    """
    merge_latency_breakdown(
        run, run.attempts[attempt_id], run.attempt_breakdowns[attempt_id], source, rest_component
    )


def add_transfer_to_latency(run: RunState, attempt_id: AttemptId, last_skb: IntView) -> None:
    """Add the time of a TCP message to an attempt, given the breakdown of its last skb.

    Before that skb left, the sender waited for ACKs. This wait belongs to the network that takes
    most of the round trip.
    """
    wait_component = LatencyComponent.QUEUE_TCP_WINDOW
    if not run.attempts[attempt_id].skips_latency_breakdown and last_skb[LatencyComponent.OUTSIDE]:
        total_ps = Ps(0)
        for component in vector_range(COMPONENT_COUNT):
            total_ps += last_skb[component]
        if 2 * last_skb[LatencyComponent.OUTSIDE] > total_ps:
            wait_component = LatencyComponent.QUEUE_OUTSIDE_WINDOW
    merge_into_attempt_latency(run, attempt_id, last_skb, wait_component)


@always_inline
def merge_latency_breakdown(
    run: RunState,
    owner: RequestAttempt | RequestRow,
    breakdown: IntView,
    source: IntView,
    rest_component: int,
) -> None:
    """Add the times in `source` to `breakdown`, which splits a request's latency by cause.

    `owner` is the request or attempt that `breakdown` belongs to. Any time since its last update
    that `source` does not explain is added to the cause `rest_component`.
    """
    if not owner.skips_latency_breakdown:
        total_ps = Ps(0)
        for component in vector_range(COMPONENT_COUNT):
            time_ps = source[component]
            breakdown[component] += time_ps
            total_ps += time_ps
        breakdown[rest_component] += run.now_ps - owner.latency_recorded_until_ps - total_ps
    owner.latency_recorded_until_ps = run.now_ps


def add_cpu_wait_to_latency(run: RunState, attempt_id: AttemptId) -> None:
    """Record how long a request's thread waited for a core, after its CPU work has finished.

    The wait is the elapsed time minus the CPU time, and becomes part of the request's latency.
    """
    attempt = run.attempts[attempt_id]
    now_ps = run.now_ps
    if not attempt.skips_latency_breakdown:
        run.attempt_breakdowns[attempt_id][LatencyComponent.QUEUE_CPU] += (
            now_ps - attempt.latency_recorded_until_ps - attempt.pending_cpu_work_ps
        )
    attempt.pending_cpu_work_ps = Ps(0)
    attempt.latency_recorded_until_ps = now_ps


def add_cpu_time_to_latency(
    run: RunState, attempt_id: AttemptId, component: int, time_ps: Ps
) -> Ps:
    """Record in advance that `time_ps` of a request's latency is spent on `component`.

    `component` is a `LatencyComponent`, such as TLS. Return `time_ps`, so that callers can sum it.
    """
    attempt = run.attempts[attempt_id]
    if not attempt.skips_latency_breakdown:
        run.attempt_breakdowns[attempt_id][component] += time_ps
    attempt.pending_cpu_work_ps += time_ps
    return time_ps


def compute_and_record_stage_costs_ps(
    run: RunState,
    attempt_id: AttemptId,
    route: RouteRow,
    first_stage_id: StageId,
    stage_count: int,
    size_bytes: int,
) -> Ps:
    """Return the CPU time that a thread needs to send or receive one packet buffer (skb).

    The work consists of `stage_count` kernel processing steps from `first_stage_id` on. The time of
    each step is also recorded as part of the request's latency.
    """
    packets = max(1, -(-size_bytes // route.mss_bytes))
    total_ps = Ps(0)
    for stage_id in StageId.range(first_stage_id, first_stage_id + stage_count):
        total_ps += add_cpu_time_to_latency(
            run,
            attempt_id,
            run.stages[stage_id].component,
            compute_stage_processing_time_ps(run, stage_id, size_bytes, packets),
        )
    return total_ps


@always_inline
def compute_and_record_message_cpu_ps(
    run: RunState, attempt_id: AttemptId, route_id: RouteId, size_bytes: int, *, is_sender: bool
) -> Ps:
    """Return the CPU time that a thread needs to send or receive a message over a packet route.

    The time of each kernel processing step is also recorded as part of the request's latency.
    """
    route = run.routes[route_id]
    first_stage_id = route.first_send_stage_id if is_sender else route.first_receive_stage_id
    stage_count = route.send_stage_count if is_sender else route.receive_stage_count
    skb_bytes = run.settings.max_skb_bytes
    mss_bytes = route.mss_bytes
    if size_bytes < skb_bytes and run.attempts[attempt_id].skips_latency_breakdown:
        packets = 1 if size_bytes <= mss_bytes else -(-size_bytes // mss_bytes)
        sums = sum_stage_costs(run, first_stage_id, stage_count, size_bytes, packets)
        return sums.processing_time_ps + sums.message_ps
    return compute_and_record_cpu_by_stage_ps(
        run, attempt_id, first_stage_id, stage_count, size_bytes, mss_bytes
    )


def compute_and_record_cpu_by_stage_ps(
    run: RunState,
    attempt_id: AttemptId,
    first_stage_id: StageId,
    stage_count: int,
    size_bytes: int,
    mss_bytes: int,
) -> Ps:
    """Return the CPU time of consecutive stages for a whole message, and record that of each."""
    skb_bytes = run.settings.max_skb_bytes
    full_skb_count = size_bytes // skb_bytes
    last_skb_bytes = size_bytes % skb_bytes
    full_skb_packets = max(1, -(-skb_bytes // mss_bytes)) if full_skb_count else 0
    last_skb_packets = 1 if last_skb_bytes <= mss_bytes else (last_skb_bytes - 1) // mss_bytes + 1
    total_ps = Ps(0)
    attempt = run.attempts[attempt_id]
    breakdown = run.attempt_breakdowns[attempt_id]
    for stage_id in StageId.range(first_stage_id, first_stage_id + stage_count):
        time_ps = Ps(0)
        if full_skb_count:
            time_ps += full_skb_count * compute_stage_processing_time_ps(
                run, stage_id, skb_bytes, full_skb_packets
            )
        if last_skb_bytes or not full_skb_count:
            time_ps += compute_stage_processing_time_ps(
                run, stage_id, last_skb_bytes, last_skb_packets
            )
        stage = run.stages[stage_id]
        total_ps += time_ps + stage.message_ps
        if not attempt.skips_latency_breakdown:
            breakdown[stage.component] += time_ps + stage.message_ps
    attempt.pending_cpu_work_ps += total_ps
    return total_ps


@implements(upcalls.work_admitted)
def add_thread_wait_to_latency(run: RunState, attempt_id: AttemptId, wait_ps: Ps) -> None:
    """Record how long an attempt's CPU work has waited for its task's `work.threads`."""
    run.attempt_breakdowns[attempt_id][LatencyComponent.QUEUE_THREADS] += wait_ps
    run.attempts[attempt_id].latency_recorded_until_ps += wait_ps
