"""Generates the requests of open-loop workloads, and marks the requests that are measured."""

import numpy as np

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.clients.requests import start_request
from netsim.simulation.dataplane.handlers.application.workloads.senders import (
    schedule_closed_loop_user_request,
    select_workload_client,
)
from netsim.simulation.dataplane.handlers.engine.opcodes import NotificationKind
from netsim.simulation.dataplane.handlers.engine.prefetch_queue import (
    PrefetchStep,
    prefetch_if_due_soon,
)
from netsim.simulation.dataplane.handlers.engine.primitives import (
    call_unit,
    is_in_measured_period,
    notify,
    schedule_event,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.arrival_process import (
    RATE_PROFILE_HEADER_LENGTH,
    RATE_PROFILE_LAST_ARRIVAL_OFFSET,
    RATE_PROFILE_NEXT_ARRIVAL_OFFSET,
    RATE_PROFILE_SEGMENT_INDEX_OFFSET,
    invert_rate_integral,
)
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.randomness.random_streams import sample_distribution
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.ids import Ps, RequestId, WorkloadId

#: How long a closed-loop user waits before trying again while its client is not running.
CLIENT_DOWN_RETRY_PS = Ps(10**12)


def count_request_if_after_warmup(run: RunState, request_id: RequestId) -> None:
    """Include a request in the statistics if it starts during the measured period.

    The simulation then keeps running until that request has finished.
    """
    request = run.requests[request_id]
    if 0 <= request.start_ps < run.duration_ps:
        request.is_measured = 1
        request.request_index_after_warmup = run.started_request_count
        run.started_request_count += 1
        run.unfinished_request_count += 1
        run.workloads[request.workload_id].started_count += 1


def draw_arrival_time_ps(run: RunState, workload_id: WorkloadId, index: int) -> Ps:
    """Draw the time at which a workload starts its request number `index`.

    Return `NEVER` if the workload ends before then.
    """
    workload = run.workloads[workload_id]
    floats = float64_view_at(run.float_parameters_array_address)
    profile_index = workload.rate_profile_offset
    gap = sample_distribution(
        workload.interarrival_distribution_kind,
        1.0,
        floats[workload.interarrival_cv_offset],
        0.0,
        0.0,
        workload.interarrival_random_key,
        index,
    )
    first = profile_index + RATE_PROFILE_HEADER_LENGTH
    points = int(floats[profile_index])
    times = floats[first : first + points]
    rates = floats[first + points : first + 2 * points]
    previous_s = floats[profile_index + RATE_PROFILE_NEXT_ARRIVAL_OFFSET]
    segment, at_s, is_reached = invert_rate_integral(
        times,
        rates,
        int(floats[profile_index + RATE_PROFILE_SEGMENT_INDEX_OFFSET]),
        previous_s,
        gap,
    )
    floats[profile_index + RATE_PROFILE_SEGMENT_INDEX_OFFSET] = segment
    floats[profile_index + RATE_PROFILE_NEXT_ARRIVAL_OFFSET] = at_s
    floats[profile_index + RATE_PROFILE_LAST_ARRIVAL_OFFSET] = previous_s
    if not is_reached:
        return NEVER
    time_ps = workload.start_ps + int(np.rint(at_s * 1e12))
    return time_ps if time_ps < workload.end_ps else NEVER


@entry_point
def schedule_request_arrival(run: RunState, workload_id: WorkloadId, index: int) -> None:
    """Schedule a workload's request number `index`, unless the workload has ended by then."""
    workload = run.workloads[workload_id]
    workload.next_arrival_index = index
    time_ps = draw_arrival_time_ps(run, workload_id, index)
    workload.next_arrival_ps = max(time_ps, run.now_ps)
    if time_ps < NEVER:
        client_id = select_workload_client(run, workload, index)
        prefetch_if_due_soon(run, time_ps - run.now_ps, PrefetchStep.CLIENT, client_id, 0)
        key = derive_key(workload.entity_key, RandomKeyPurpose.ARRIVAL, index)
        schedule_event(
            run,
            workload.next_arrival_ps,
            SimultaneousEventPriority.ARRIVAL,
            key,
            Event.start_request_and_schedule_next(
                workload_id, index, workload.rate_profile_version
            ),
        )


@event()
def start_request_and_schedule_next(
    run: RunState, workload_id: WorkloadId, index: int, profile_version: int
) -> None:
    """Start a workload's request number `index`, and schedule the request after it.

    The request is skipped if its sender is not running. The whole event is ignored if the request
    rate has been changed since it was scheduled, which `profile_version` reveals.
    """
    workload = run.workloads[workload_id]
    if profile_version != workload.rate_profile_version:
        return
    schedule_request_arrival(run, workload_id, index + 1)
    if workload.socket_list_offset >= 0:
        request_id = call_unit(run, Event.create_datagram(workload_id, index))
    else:
        key = derive_key(workload.entity_key, RandomKeyPurpose.ARRIVAL, index)
        client_id = select_workload_client(run, workload, index)
        request_id = NULL_ROW_INDEX
        if client_id != NULL_ROW_INDEX:
            request_id = start_request(run, client_id, key, workload_id, index)
    if request_id != NULL_ROW_INDEX:
        count_request_if_after_warmup(run, request_id)
    elif is_in_measured_period(run):
        workload.unsent_count += 1


@entry_point
def schedule_awaited_request(run: RunState, workload_id: WorkloadId, index: int) -> None:
    """Schedule one extra request of a workload for now, on behalf of a waiting SimPy process.

    The outcome is later reported under the number `index`.
    """
    workload = run.workloads[workload_id]
    key = derive_key(workload.entity_key, RandomKeyPurpose.AWAITED_REQUEST, index)
    priority = SimultaneousEventPriority.ARRIVAL
    schedule_event(run, run.now_ps, priority, key, Event.start_awaited_request(workload_id, index))


@event()
def start_awaited_request(run: RunState, workload_id: WorkloadId, index: int) -> None:
    """Start an extra request of a workload, whose outcome a SimPy process is waiting for.

    The outcome is reported under the number `index`. If the sender is not running, the request
    fails at once with a connection reset.
    """
    workload = run.workloads[workload_id]
    client_id = select_workload_client(run, workload, index)
    if client_id == NULL_ROW_INDEX:
        notify(run, NotificationKind.AWAITED_RESPONSE, index, RequestOutcome.RESET)
        return
    key = derive_key(workload.entity_key, RandomKeyPurpose.AWAITED_REQUEST, index)
    request_id = start_request(run, client_id, key, workload_id, index)
    run.requests[request_id].is_awaited = 1
    count_request_if_after_warmup(run, request_id)


@event()
def start_closed_loop_user_request(
    run: RunState, workload_id: WorkloadId, user_index: int, index: int
) -> None:
    """Start request number `index` of a simulated user, who sends one request at a time.

    If the process that sends for the user is down, the user tries again a second later.
    """
    workload = run.workloads[workload_id]
    if user_index < workload.first_active_user_index:
        workload.present_user_count -= 1
        return
    client_id = select_workload_client(run, workload, user_index)
    if client_id == NULL_ROW_INDEX:
        schedule_closed_loop_user_request(
            run, workload_id, user_index, index + 1, CLIENT_DOWN_RETRY_PS
        )
    else:
        key = derive_key(
            derive_key(workload.entity_key, RandomKeyPurpose.USER, user_index),
            RandomKeyPurpose.ARRIVAL,
            index,
        )
        count_request_if_after_warmup(
            run, start_request(run, client_id, key, workload_id, index, user_index)
        )
