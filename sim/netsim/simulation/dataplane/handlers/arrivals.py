"""Generates the requests of open-loop workloads, and marks the requests that are measured."""

import numpy as np

from netsim.core.jit.compiled import call_at, entry_point
from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at
from netsim.simulation.dataplane.arrival_process import invert_rate_integral
from netsim.simulation.dataplane.handlers.opcodes import Opcode
from netsim.simulation.dataplane.handlers.primitives import schedule_event
from netsim.simulation.dataplane.handlers.requests import select_workload_client, start_request
from netsim.simulation.dataplane.keys import (
    DerivedRandomKeyTag,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.random_streams import sample_distribution
from netsim.simulation.dataplane.tables import NEVER, RunState


def mark_request_if_in_measured_period(run: RunState, request_id: int) -> None:
    """Include a request in the statistics if it starts during the measured period.

    The simulation then keeps running until that request has finished.
    """
    request = run.requests[request_id]
    if 0 <= request.start_ps < run.duration_ps:
        request.is_measured = 1
        request.index_among_measured = run.started_request_count
        run.started_request_count += 1
        run.open_request_count += 1


def draw_arrival_time_ps(run: RunState, workload_id: int, index: int) -> int:
    """Draw the time at which a workload starts its request number `index`.

    Return `NEVER` if the workload ends before then.
    """
    workload = run.workloads[workload_id]
    floats = float64_view_at(run.float_parameters_array_address)
    profile_index = workload.rate_profile_offset
    gap = sample_distribution(
        workload.interarrival_distribution,
        1.0,
        floats[workload.interarrival_cv_offset],
        0.0,
        0.0,
        workload.interarrival_random_key,
        index,
    )
    first, points = profile_index + 3, int(floats[profile_index])
    times, rates = floats[first : first + points], floats[first + points : first + 2 * points]
    segment, at_s, is_reached = invert_rate_integral(
        times, rates, int(floats[profile_index + 1]), floats[profile_index + 2], gap
    )
    floats[profile_index + 1], floats[profile_index + 2] = segment, at_s
    if not is_reached:
        return NEVER
    time_ps = workload.start_ps + int(np.rint(at_s * 1e12))
    return time_ps if time_ps < workload.end_ps else NEVER


@entry_point
def schedule_arrival(run: RunState, workload_id: int, index: int) -> None:
    """Schedule the start of request `index`, unless the workload has ended by then."""
    time_ps = draw_arrival_time_ps(run, workload_id, index)
    if time_ps < NEVER:
        key = derive_key(run.workloads[workload_id].entity_key, DerivedRandomKeyTag.ARRIVAL, index)
        schedule_event(
            run,
            time_ps,
            SimultaneousEventPriority.ARRIVAL,
            key,
            Opcode.REQUEST_ARRIVAL,
            workload_id,
            index,
        )


def handle_arrival(run: RunState, workload_id: int, index: int) -> None:
    """Start request `index` if its client is running, and schedule the next arrival."""
    workload = run.workloads[workload_id]
    schedule_arrival(run, workload_id, index + 1)
    if workload.socket_list_offset >= 0:
        request_id = call_at(run.udp_code_address, run, Opcode.REQUEST_ARRIVAL, workload_id, index)
        if request_id != NULL_ROW_INDEX:
            mark_request_if_in_measured_period(run, request_id)
        return
    key = derive_key(workload.entity_key, DerivedRandomKeyTag.ARRIVAL, index)
    client_id = select_workload_client(run, workload, index)
    if client_id != NULL_ROW_INDEX:
        mark_request_if_in_measured_period(
            run, start_request(run, client_id, key, workload_id, index)
        )
