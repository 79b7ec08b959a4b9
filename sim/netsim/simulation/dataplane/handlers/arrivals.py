"""Requests of an open workload: when they start, and which count."""

import numpy as np

from netsim.core.jit.compiled import call_at, entry_point
from netsim.core.jit.records import float64_view_at
from netsim.simulation.dataplane.arrival_process import grow_by
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.primitives import at
from netsim.simulation.dataplane.handlers.requests import new_request, source
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.random_streams import sample
from netsim.simulation.dataplane.tables import NEVER


def count(run, request_id):
    """Requests that start in the measured period are waited for at its end."""
    request = run.requests[request_id]
    if 0 <= request.start < run.duration:
        request.counted = 1
        request.serial = run.started
        run.started += 1
        run.open_requests += 1


def next_arrival(run, workload_id, index):
    """When request ``index`` of an open workload starts; NEVER after its end."""
    workload = run.workloads[workload_id]
    floats, line = float64_view_at(run.floats), workload.line
    gap = sample(workload.gap_kind, 1.0, floats[workload.cv], 0.0, 0.0, workload.gap_key, index)
    first, points = line + 3, int(floats[line])
    times, rates = floats[first : first + points], floats[first + points : first + 2 * points]
    segment, at_s, there = grow_by(times, rates, int(floats[line + 1]), floats[line + 2], gap)
    floats[line + 1], floats[line + 2] = segment, at_s
    if not there:
        return NEVER
    when = workload.begin + int(np.rint(at_s * 1e12))
    return when if when < workload.end else NEVER


@entry_point
def queue_arrival(run, workload_id, index):
    """Queue the start of request ``index``."""
    when = next_arrival(run, workload_id, index)
    if when < NEVER:
        key = fold(run.workloads[workload_id].key, Tag.ARRIVAL, index)
        at(run, when, Phase.ARRIVAL, key, Op.ARRIVAL, workload_id, index)


def arrival(run, workload_id, index):
    """Request ``index`` starts, if anybody is there who can send it."""
    workload = run.workloads[workload_id]
    queue_arrival(run, workload_id, index + 1)
    if workload.sockets >= 0:
        request_id = call_at(run.datagram_code, run, Op.ARRIVAL, workload_id, index)
        if request_id >= 0:
            count(run, request_id)
        return
    key = fold(workload.key, Tag.ARRIVAL, index)
    client_id = source(run, workload, index)
    if client_id >= 0:
        count(run, new_request(run, client_id, key, workload_id, index))
