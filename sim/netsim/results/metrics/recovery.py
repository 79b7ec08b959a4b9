"""Decides whether the cluster recovered from a fault, as seen by its clients."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from netsim.core.cause import Cause
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.latency import compute_mean_latency_ps
from netsim.results.records.run_record import (
    RecoveryOutcome,
    RunRecord,
    WorkloadRecord,
)
from netsim.results.schema.failovers import RecoveryState

#: None (still in progress) is last, so that it is only reported if no run has a definite outcome.
RECOVERY_STATES_WORST_FIRST = ("not_recovered", "degraded", "recovered", None)
#: Clients are underserved if more than this fraction of their requests gets no response...
MAX_UNANSWERED_FRACTION = 0.05
#: ...and the shortfall exceeds this many standard deviations of a Poisson count.
MIN_UNANSWERED_Z_SCORE = 3.0
#: A request counts as hung if it has waited this long when the run ends...
MIN_HUNG_REQUEST_AGE_PS = 10 * PS_PER_S
#: ...and this many times the mean latency.
MIN_HUNG_AGE_TO_LATENCY_RATIO = 10


def get_fault_and_next_fault_times_ps(record: RunRecord, index: int) -> tuple[int, int | None]:
    """Return the time of the fault or operation at `index`, and the time of the next one.

    The second time is None if no later fault or operation follows.
    """
    times_ps = [round(float(event["at_s"] or 0) * PS_PER_S) for event in record.failovers[index:]]
    return times_ps[0], min((time for time in times_ps if time > times_ps[0]), default=None)


def merge_recovery_outcomes(
    outcomes: Sequence[RecoveryOutcome],
) -> tuple[RecoveryState | None, Cause | None]:
    """Combine the outcomes of one fault in several runs into one recovery state and one cause.

    The state is the worst of any run, and the cause is the most frequent one among the runs with
    that state. If some runs do not have this cause, its message says how many runs do.
    """
    state = min(
        (run.state for run in outcomes), key=RECOVERY_STATES_WORST_FIRST.index, default=None
    )
    # Causes with the same code and location are the same, although their numbers may differ.
    groups: dict[tuple[str, str], Counter[Cause]] = {}
    for run in outcomes:
        if run.state == state and run.cause is not None:
            groups.setdefault((run.cause.code, run.cause.where), Counter())[run.cause] += 1
    if not groups:
        return state, None
    ranked = sorted(groups.values(), key=Counter.total, reverse=True)
    (cause, count), *others = [(group.most_common(1)[0][0], group.total()) for group in ranked]
    if count == len(outcomes):
        return state, cause
    explanation = message(
        "recovery.in_some_runs",
        cause=cause.message,
        count=count,
        runs=len(outcomes),
        others=[(other.message, other_count) for other, other_count in others],
    )
    return state, Cause(code=cause.code, where=cause.where, message=explanation)


def count_hung_requests(workload: WorkloadRecord, first_slice: int, end_slice: int | None) -> int:
    """Count the requests that were still waiting when the run ended and appear to be stuck.

    Only requests that started from time slice `first_slice` up to `end_slice` count. A request
    appears stuck if it has waited a long time and most requests of some later slice have finished.
    """
    started = workload.outcome_counts_by_start_slice.sum(axis=1)
    in_flight = workload.outcome_counts_by_start_slice[:, -1]
    mostly_finished = np.flatnonzero(2 * in_flight < started)
    mean_ps = compute_mean_latency_ps(workload) or 0.0
    hung_ps = max(MIN_HUNG_REQUEST_AGE_PS, MIN_HUNG_AGE_TO_LATENCY_RATIO * mean_ps)
    end = min(
        int(mostly_finished.max(initial=0)),
        len(started) - math.ceil(hung_ps / workload.slice_ps),
        len(started) if end_slice is None else end_slice,
    )
    return int(in_flight[first_slice : max(0, end)].sum())


def count_failed_requests(record: RunRecord, index: int) -> float:
    """Count the requests of one run that failed or hung because of the event at `index`.

    These are the failures up to the next event, minus the number expected at the error rate before
    the first event.
    """
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    first_event_ps = max(0, get_fault_and_next_fault_times_ps(record, 0)[0])
    total = 0.0
    for workload in record.workloads.values():
        slice_ps, ended = (
            workload.slice_ps,
            workload.request_totals_by_end_slice[:, :2],
        )  # Completed and failed.
        before = ended[: first_event_ps // slice_ps].sum(axis=0)
        usual_error_rate = before[1] / max(1, before.sum())
        first, end = start_ps // slice_ps, None if next_ps is None else next_ps // slice_ps
        completed, failed = ended[first:end].sum(axis=0).tolist()
        if next_ps is None:  # Failures after the measured period belong to the last event.
            failed += int(workload.outcome_counts_by_start_slice[:, 1:-1].sum() - ended[:, 1].sum())
        excess = max(0.0, failed - usual_error_rate * (completed + failed))
        total += excess + count_hung_requests(workload, first, end)
    return float(total)


def count_requests_and_responses(
    record: RunRecord, since_s: float = 0.0, until_s: float | None = None
) -> tuple[int, int]:
    """Count the requests and the successful responses of all workloads in a part of a run.

    Args:
        record: The run.
        since_s: The start of the period.
        until_s: The end of the period. None means the end of the run.

    Returns:
        The requests, including earlier ones that are still queued but not hung, and the responses.
    """
    requests = responses = 0
    for workload in record.workloads.values():
        first = math.ceil(since_s * PS_PER_S / workload.slice_ps)
        end = None if until_s is None else int(until_s * PS_PER_S / workload.slice_ps)
        queued = workload.outcome_counts_by_start_slice[:first, -1].sum() - count_hung_requests(
            workload, 0, first
        )
        requests += int(workload.outcome_counts_by_start_slice[first:end].sum() + queued)
        responses += int(workload.request_totals_by_end_slice[first:end, 0].sum())
    return requests, responses


def is_success_rate_degraded(
    requests: int, responses: int, usual_success_rate: float = 1.0
) -> bool:
    """Return whether significantly fewer requests succeed than at the usual success rate."""
    missing = usual_success_rate * requests - responses
    noise = MIN_UNANSWERED_Z_SCORE * math.sqrt(requests)
    return missing > max(MAX_UNANSWERED_FRACTION * requests, noise)


def classify_recovery(record: RunRecord, index: int) -> RecoveryOutcome:
    """Return how well the swarm recovered from the fault or operation at `index` in one run.

    Clients are checked in the second half of the time between the recovery and the next event,
    when the requests to lost tasks have timed out.
    """
    outcome, recovered_s = record.outcomes[index], record.failovers[index].get("recovered_s")
    if outcome.state != "recovered" or recovered_s is None:
        return outcome
    times_s = [float(event["at_s"] or 0) for event in record.failovers]
    since_s = times_s[index] + float(recovered_s)
    later_s = (time_s for time_s in times_s[index:] if time_s > times_s[index])
    until_s = min(later_s, default=record.duration_ps / PS_PER_S)
    requests_before, responses_before = count_requests_and_responses(record, 0.0, min(times_s))
    usual_rate = min(1.0, responses_before / requests_before) if requests_before else 1.0
    requests, responses = count_requests_and_responses(record, (since_s + until_s) / 2, until_s)
    if since_s >= until_s or not is_success_rate_degraded(requests, responses, usual_rate):
        return outcome
    cause = Cause(
        code="unserved",
        where=str(record.failovers[index]["fault"]).rpartition(" ")[2],
        message=message("recovery.unserved", success_rate=responses / requests),
    )
    return replace(outcome, state="degraded", cause=cause)
