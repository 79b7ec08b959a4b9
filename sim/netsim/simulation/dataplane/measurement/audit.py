"""Checks at the end of each run that it has lost no event, request or user.

A fault of the engine then ends the run with an internal error, and never becomes a result.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

import numpy as np

from netsim.core.errors import InternalError
from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.load import ArrivalRate
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.arrival_process import compute_mean_rate
from netsim.simulation.dataplane.tables.ids import WorkloadId

#: By Chernoff's bound, a Poisson count falls this far below its mean once in 10^13 runs at most.
MAX_MISSING_STANDARD_DEVIATIONS = 8


def audit_run(memory: DataPlaneMemory, record: RunRecord) -> None:
    """Raise `InternalError` if the tables or the counts of a run contradict each other."""
    memory.check_tables()
    problems = [*_iter_lost_events(memory), *_iter_lost_requests(memory, record)]
    if record.complete:  # A stopped run may be in the middle of an event.
        problems += _iter_missing_load(memory)
    if problems:
        raise InternalError(f"the run's counts do not add up: {'; '.join(problems)}")


def _iter_lost_events(memory: DataPlaneMemory) -> Iterator[str]:
    run = memory.run
    events = memory.view_table("events", tables.QueuedEvent)
    times_ps = events["time_ps"][events["location"] != tables.EVENT_NOT_QUEUED]
    if len(times_ps) != run.events.rows - run.events.left:
        yield f"{len(times_ps)} of {run.events.rows - run.events.left} events are queued"
    if overdue_count := np.count_nonzero(times_ps < run.now_ps):
        yield f"{overdue_count} events were skipped"


def _iter_lost_requests(memory: DataPlaneMemory, record: RunRecord) -> Iterator[str]:
    run = memory.run
    for number, name in enumerate(sorted(memory.topology.scenario.load)):
        sent_count = run.workloads[WorkloadId(number)].started_count
        known_count = record.workloads[name].outcome_counts_by_start_slice.sum()
        if known_count != sent_count:
            yield f"{name} sent {sent_count} requests, and {known_count} have ended or are open"
    clients = memory.view_table("clients", tables.ClientRow)
    open_count = clients["started_count"].sum() - clients["ended_count"].sum()
    if open_count != run.requests.rows - run.requests.left:
        yield f"{run.requests.rows - run.requests.left} of {open_count} open calls have a row"


def _iter_missing_load(memory: DataPlaneMemory) -> Iterator[str]:
    run = memory.run
    for number, (name, load) in enumerate(sorted(memory.topology.scenario.load.items())):
        row = run.workloads[WorkloadId(number)]
        if load.rate is not None:
            if row.next_arrival_ps < run.now_ps:
                yield f"{name} has stopped sending"
            sent_count = row.started_count + row.unsent_count
            if sent_count < _count_least_arrivals(row, load.rate, run.duration_ps):
                yield f"{name} sent only {sent_count} requests"
        elif load.users:
            user_count = _count_waiting_users(memory, number)
            if user_count != row.present_user_count:
                yield f"{user_count} of {row.present_user_count} users of {name} are left"


def _count_least_arrivals(row: tables.WorkloadRow, rate: ArrivalRate, end_ps: int) -> float:
    """Return the fewest arrivals in the measured period that chance can explain."""
    start_ps = max(row.start_ps, 0)
    has_long_gaps = rate.kind == "lognormal"
    has_changed = row.rate_profile_version > 0
    if has_long_gaps or has_changed or end_ps <= start_ps:
        return 0
    mean = compute_mean_rate(rate.points, start_ps, end_ps) * (end_ps - start_ps) / PS_PER_S
    return mean - MAX_MISSING_STANDARD_DEVIATIONS * math.sqrt(mean)


def _count_waiting_users(memory: DataPlaneMemory, workload_id: int) -> int:
    """Return the users of a closed loop who are thinking, or waiting for a response."""
    events = memory.view_table("events", tables.QueuedEvent)
    is_thinking = events["opcode"] == Event.start_closed_loop_user_request.opcode
    is_thinking &= events["location"] != tables.EVENT_NOT_QUEUED
    requests = memory.view_table("requests", tables.RequestRow)
    is_waiting = memory.mark_used_rows("requests") & (requests["workload_id"] == workload_id)
    thinking_count = np.count_nonzero(events["subject_id"][is_thinking] == workload_id)
    return int(thinking_count + np.count_nonzero(requests["user_index"][is_waiting] >= 0))
