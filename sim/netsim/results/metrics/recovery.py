"""Measures what a fault or operation cost the clients, and whether they recovered from it.

The control plane knows when all tasks run again. That is not recovery if requests still fail or
hang, if a closed loop has lost throughput, or if a backlog of requests or messages remains.

A blocked user counts with the requests that it did not send. Otherwise a closed loop that hangs for
an hour would lose one request.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MAX_ERROR_RATE, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.causes import Loss, find_cause_of_waiting, list_losses, rank_causes
from netsim.results.metrics.health_checks import is_health_check_cause
from netsim.results.metrics.latency import measure_max_latency_ps
from netsim.results.metrics.outage import (
    MIN_STALL_TO_LATENCY_RATIO,
    ServedRequestHistory,
)
from netsim.results.metrics.queues import explain_job_interruptions, is_backlog_unaffected
from netsim.results.metrics.sessions import (
    SessionDisconnections,
    explain_session_disconnections,
    measure_session_disconnections,
)
from netsim.results.records.accounts import Place
from netsim.results.records.run_record import (
    JobInterruption,
    RecordedEvent,
    RecoveryOutcome,
    RunRecord,
    get_milestone_s,
)
from netsim.results.schema.failovers import RecoveryState

#: None (still in progress) is last, so that it is only reported if no run has a definite outcome.
RECOVERY_STATES_WORST_FIRST = ("not_recovered", "degraded", "recovered", None)
#: The state of the clients is judged from the end of the observation: from this much time, or from
#: this many requests if that is longer. Outages that are this far apart count as separate.
RECOVERY_CHECK_WINDOW_PS = 10 * PS_PER_S
RECOVERY_CHECK_WINDOW_MIN_REQUESTS = 100
#: Clients have not recovered if, this long after all tasks run, most of their requests are unserved
#: or users still wait for a request that the event interrupted.
MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS = 60 * PS_PER_S
#: A closed loop is degraded below this fraction of its earlier throughput.
MIN_RECOVERED_THROUGHPUT_FRACTION = 0.85
#: Waiting requests or messages are a backlog if they exceed the arrivals of this many seconds...
MIN_REQUEST_BACKLOG_S, MIN_MESSAGE_BACKLOG_S = 1, 5
#: ...and this count.
MIN_BACKLOG_REQUESTS = 20


class ServicePeriod(NamedTuple):
    """How the clients of a workload were served during some time.

    Attributes:
        duration_ps: The length of the period.
        demand: The requests that clients wanted to send.
        unserved: Those of them that failed, got no response or were not sent.
        waiting: The requests in progress at its end, except those that hang forever.
    """

    duration_ps: int
    demand: float
    unserved: float
    waiting: float = 0

    @property
    def error_rate(self) -> float:
        """The fraction of the demand that was not served."""
        return self.unserved / max(1.0, self.demand)


class ClientProblem(NamedTuple):
    """Why clients have not recovered.

    Attributes:
        code: The cause code: `unserved`, `low_throughput` or `backlog`.
        message: The explanation.
        error_rate: The fraction of the requests that are not served, if that is the problem.
        persists: False if the errors have just ended or the backlog is shrinking.
        cause: What the requests of a backlog wait for, if that is not a lack of capacity.
    """

    code: CauseCode
    message: Message
    error_rate: float = 0.0
    persists: bool = True
    cause: Cause | None = None


class ClientImpact(NamedTuple):
    """The effect of one fault or operation on clients, until the next fault or operation.

    Attributes:
        outcome: The state of the recovery, of both the swarm and its clients.
        recovered_s: The time until the swarm and its clients had recovered. None if they did not.
        failed_requests: The unserved requests, minus those expected at the earlier error rate.
        outages_s: The length of each outage of the workload whose outages are longest in total.
            None if the scenario has no load.
        problem: Why clients were still badly served at the end, such as errors or a backlog. None
            if they were served normally.
        job_interruptions: The exits of consumers and brokers that affected jobs.
        session_losses: The disconnections of each workload that has sessions.
    """

    outcome: RecoveryOutcome
    recovered_s: float | None
    failed_requests: float
    outages_s: list[float] | None
    problem: Cause | None
    job_interruptions: Sequence[JobInterruption] = ()
    session_losses: Sequence[SessionDisconnections] = ()


def get_fault_and_next_fault_times_ps(record: RunRecord, index: int) -> tuple[int, int | None]:
    """Return the time of the fault or operation at `index`, and the time of the next one.

    The second time is None if no later fault or operation follows.
    """
    times_ps = (round(event["at_s"] * PS_PER_S) for event in record.failovers[index:])
    at_ps = next(times_ps)
    return at_ps, next((time for time in times_ps if time > at_ps), None)


def get_swarm_recovery_time_ps(event: RecordedEvent) -> int:
    """Return when the swarm had recovered from an entry of `failovers`, or else when that began."""
    return sum(
        round((get_milestone_s(event, key) or 0) * PS_PER_S) for key in ("at_s", "recovered_s")
    )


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


def measure_client_impact(record: RunRecord, index: int) -> ClientImpact:
    """Measure the impact of the fault or operation at `index` in one run."""
    event = record.failovers[index]
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = record.duration_ps if next_ps is None else next_ps
    swarm_s = get_milestone_s(event, "recovered_s")
    swarm_ps = get_swarm_recovery_time_ps(event)
    clients = [WorkloadRecovery(record, name) for name in record.workloads]
    outages = [each.list_outages_ps(start_ps, until_ps) for each in clients]
    where = event["target"] or event["kind"]
    worst = _find_worst_problem(clients, swarm_ps, until_ps)
    if worst and next_ps is not None and next_ps - swarm_ps < RECOVERY_CHECK_WINDOW_PS:
        # The next event left the clients no time to recover, so the end of the run decides.
        last_ps = max(map(get_swarm_recovery_time_ps, record.failovers))
        is_observed = last_ps < record.duration_ps
        if is_observed and not _find_worst_problem(clients, last_ps, record.duration_ps):
            worst = None
    backlog = next(find_message_backlogs(record), None) if next_ps is None else None
    problem = backlog
    if worst:
        problem = worst.cause or Cause(code=worst.code, where=where, message=worst.message)

    outcome = of_swarm = (
        record.outcomes[index] if index < len(record.outcomes) else RecoveryOutcome(None)
    )
    recovered_ps = swarm_ps
    for begin_ps, end_ps in sorted(outage for each in outages for outage in each):
        # The next event also hits the requests that started shortly before it.
        is_of_next = end_ps == next_ps and end_ps - begin_ps <= max(x.lead_ps for x in clients)
        if begin_ps < recovered_ps + RECOVERY_CHECK_WINDOW_PS and not is_of_next:
            recovered_ps = max(recovered_ps, end_ps)
    recovered_s = None if swarm_s is None else float(swarm_s) + (recovered_ps - swarm_ps) / PS_PER_S
    is_blocked = outcome.cause is not None and outcome.cause.code == "blocked"
    serves_clients = outcome.state == "recovered" or (
        outcome.cause and outcome.cause.code == "member_lost"
    )
    if problem and (serves_clients or is_blocked):
        is_lasting = until_ps - swarm_ps >= MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
        is_unserved = problem.code == CauseCode.UNSERVED
        final_ps = max((swarm_ps + until_ps) // 2, until_ps - MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS)
        final = (x for each in clients if is_unserved for x in each.list_losses(final_ps, next_ps))
        measured = next((x for x in rank_causes(final) if x.code != CauseCode.UNEXPLAINED), None)
        dead = measured and measured.code == CauseCode.DEAD_CONNECTION
        is_severe = (worst and worst.error_rate > 0.5) or (
            is_unserved and (dead or any(each.has_stuck_users(swarm_ps) for each in clients))
        )
        state: RecoveryState = "not_recovered" if is_lasting and is_severe else "degraded"
        # A firewall or killed tasks explain the clients' problem, which is only the symptom.
        is_explained = is_blocked or is_health_check_cause(outcome.cause)
        cause = (
            outcome.cause
            if is_explained
            else (measured or problem).model_copy(update={"share": None})
        )
        outcome = replace(outcome, state=state, cause=cause)
    losses = [
        measure_session_disconnections(record, name, start_ps, next_ps) for name in record.sessions
    ]
    for each in losses if outcome.state == "recovered" else ():
        if each.is_unresolved:
            is_permanent = each.permanent > MAX_ERROR_RATE * each.session_count
            outcome = replace(
                outcome,
                state="not_recovered" if is_permanent else "degraded",
                cause=explain_session_disconnections(each),
            )
        elif recovered_s is not None:
            recovered_s = max(recovered_s, (each.last_end_ps - start_ps) / PS_PER_S)
    jobs = [each for each in record.job_interruptions if start_ps <= each.at_ps < until_ps]
    if outcome.state == "recovered" and (
        cause_of_jobs := explain_job_interruptions(each for each in jobs if not each.is_assumed)
    ):
        outcome = replace(outcome, state="degraded", cause=cause_of_jobs)
    if outcome is not of_swarm:
        outcome = replace(outcome, missed_milestones=outcome.missed_milestones | {"recovered_s"})
        recovered_s = None
    lengths_s = [[(end - begin) / PS_PER_S for begin, end in each] for each in outages]
    failed = sum(each.count_failed_requests(start_ps, next_ps) for each in clients)
    return ClientImpact(
        outcome, recovered_s, failed, max(lengths_s, key=sum, default=None), problem, jobs, losses
    )


def _find_worst_problem(
    clients: Sequence[WorkloadRecovery], settled_ps: int, until_ps: int
) -> ClientProblem | None:
    problems = (each.find_problem(settled_ps, until_ps) for each in clients)
    return max(filter(None, problems), key=lambda each: each.error_rate, default=None)


def find_message_backlogs(record: RunRecord) -> Iterator[Cause]:
    """Yield a cause for each message queue whose final backlog the events caused or worsened."""
    first_ps, _ = get_fault_and_next_fault_times_ps(record, 0)
    for name, queue in record.queues.items():
        rate_per_s = queue.published / (record.duration_ps / PS_PER_S)
        limit = max(MIN_BACKLOG_REQUESTS, MIN_MESSAGE_BACKLOG_S * rate_per_s)
        account = record.accounts.get(Place("queue", name))
        if queue.depth_at_end_of_run > limit and not (
            account and is_backlog_unaffected(account, first_ps, limit)
        ):
            text = message("recovery.message_backlog", queue=name, count=queue.depth_at_end_of_run)
            yield Cause(code=CauseCode.BACKLOG, where=name, message=text)


class WorkloadRecovery:
    """Decides whether the clients of a workload are served as they were before the first event.

    This is the only definition of "recovered" for requests. The outcome of an event, the `recovers`
    check and the end of a run of the failure matrix all use it.

    Attributes:
        usual: The service before the first event, or in the whole run if it has none.
    """

    def __init__(self, record: RunRecord, name: str) -> None:
        """Measure the usual service of the workload `name` in a run."""
        self.record, self.workload = record, record.workloads[name]
        self.history = history = ServedRequestHistory.from_record(self.workload)
        first_ps = record.duration_ps
        if record.failovers:
            first_ps = max(0, get_fault_and_next_fault_times_ps(record, 0)[0])
        self.slow_request_ps = round(MIN_STALL_TO_LATENCY_RATIO * (history.usual_latency_ps or 0))
        # An event also hits the requests that started shortly before it.
        slowest_ps = measure_max_latency_ps(self.workload, first_ps // 2)
        self.lead_ps = min(max(self.slow_request_ps, slowest_ps), first_ps // 2)
        self.usual_ps = first_ps - self.lead_ps
        before, unharmed = self._measure(0, first_ps), self._measure(0, self.usual_ps)
        self.usual = before._replace(unserved=unharmed.error_rate * before.demand)

    def list_outages_ps(self, since_ps: int, until_ps: int) -> list[tuple[int, int]]:
        """Return the start and end of each time within a period with more errors than usual."""
        return self.history.list_outages_ps(since_ps, until_ps, self.usual.error_rate)

    def count_failed_requests(self, since_ps: int, until_ps: int | None) -> float:
        """Count the unserved requests between two events, beyond the usual ones."""
        demand, unserved = self.history.count_demand_and_unserved(
            since_ps - self.lead_ps, None if until_ps is None else until_ps - self.lead_ps
        )
        return max(0.0, unserved - self.usual.error_rate * demand)

    def list_losses(self, since_ps: int, until_ps: int | None) -> list[Loss]:
        """Return the requests that `count_failed_requests` counts, by their cause."""
        period_ps = since_ps - self.lead_ps, None if until_ps is None else until_ps - self.lead_ps
        is_harmed = self.count_failed_requests(since_ps, until_ps) > 0
        return (
            list_losses(self.record, self.workload.name, *period_ps, self.usual_ps)
            if is_harmed
            else []
        )

    def has_stuck_users(self, before_ps: int) -> bool:
        """Return whether a closed-loop user sent a request before this time that never ended."""
        never_finished = self.workload.stalls_by_outage_bucket[:, 0]
        return bool(
            self.workload.users and never_finished[: before_ps // self.history.bucket_ps].any()
        )

    def find_problem(self, settled_ps: int, until_ps: int) -> ClientProblem | None:
        """Return why clients are still badly served at `until_ps`, or None.

        `settled_ps` is when the swarm stopped changing. Requests to lost tasks need time to fail,
        so only the second half of the time since then is judged.
        """
        half = self.measure_second_half(settled_ps, until_ps)
        if not half.demand:
            return None
        enough_ps = round(half.duration_ps * RECOVERY_CHECK_WINDOW_MIN_REQUESTS / half.demand)
        window_ps = min(half.duration_ps, max(RECOVERY_CHECK_WINDOW_PS, enough_ps))
        final = self._measure(until_ps - window_ps, until_ps)
        problem, suspected = self.compare(final), self.compare(final, z_score=0)
        if not problem and suspected and suspected.error_rate and self.compare(half):
            problem = suspected  # A low error rate is significant only over the longer time.
        if problem is None:
            return None
        if problem.code == CauseCode.BACKLOG:
            earlier = self._measure(0, until_ps - half.duration_ps)
            cause = self._explain_wait_for_task(final.waiting, until_ps)
            return problem._replace(persists=final.waiting > earlier.waiting, cause=cause)
        last = self._measure(until_ps - window_ps // 2, until_ps)
        return problem._replace(persists=bool(self.compare(last, z_score=0)))

    def had_problem_earlier(self, settled_ps: int, until_ps: int) -> bool:
        """Return whether clients have had their time to recover, and had a problem midway too."""
        wait_ps = MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
        is_observed = until_ps - settled_ps >= wait_ps
        return is_observed and bool(self.find_problem(settled_ps, until_ps - wait_ps // 2))

    def _explain_wait_for_task(self, count: float, at_ps: int) -> Cause | None:
        """Return the cause of a backlog whose requests wait for a service without tasks."""
        name = self.workload.name
        cause = find_cause_of_waiting(self.record, name, at_ps)
        if cause is None or cause.code != CauseCode.NO_BACKEND:
            return None
        text = message("recovery.waiting_for_task", workload=name, count=count, cause=cause.message)
        return Cause(code=cause.code, where=cause.where, message=text)

    def compare(
        self, period: ServicePeriod, z_score: float = MIN_SIGNIFICANT_Z_SCORE
    ) -> ClientProblem | None:
        """Return how a period is worse than usual: by its errors, throughput or backlog.

        Differences within `z_score` standard deviations of a Poisson count are ignored.
        """
        name, usual = self.workload.name, self.usual
        allowed = period.demand * (usual.error_rate + MAX_ERROR_RATE)
        if period.unserved > allowed + z_score * math.sqrt(allowed):
            text = message("recovery.unserved", success_rate=1 - period.error_rate)
            return ClientProblem(CauseCode.UNSERVED, text, period.error_rate)
        rate_per_ps = period.demand / max(1, period.duration_ps)
        if self.workload.users and usual.demand:
            fraction = rate_per_ps * usual.duration_ps / usual.demand
            noise = z_score * math.sqrt(1 / usual.demand + fraction / max(1.0, period.demand))
            if fraction < min(MIN_RECOVERED_THROUGHPUT_FRACTION, 1 - noise):
                text = message("recovery.low_throughput", workload=name, fraction=fraction)
                return ClientProblem(CauseCode.LOW_THROUGHPUT, text)
        arrivals = rate_per_ps * max(MIN_REQUEST_BACKLOG_S * PS_PER_S, self.slow_request_ps)
        if period.waiting > max(MIN_BACKLOG_REQUESTS, arrivals) + 2 * usual.waiting:
            text = message("recovery.request_backlog", workload=name, count=period.waiting)
            return ClientProblem(CauseCode.BACKLOG, text)
        return None

    def measure_second_half(self, since_ps: int, until_ps: int) -> ServicePeriod:
        """Return how clients were served in the second half of a period."""
        return self._measure((since_ps + until_ps) // 2, until_ps)

    def _measure(self, since_ps: int, until_ps: int) -> ServicePeriod:
        workload, history = self.workload, self.history
        is_end = until_ps >= len(history.demand) * history.bucket_ps
        slices = slice(None if is_end else until_ps // workload.slice_ps)
        started = np.sum(workload.outcome_counts_by_start_slice[slices, :-1])
        return ServicePeriod(
            until_ps - since_ps,
            *history.count_demand_and_unserved(since_ps, until_ps),
            int(started - np.sum(workload.request_totals_by_end_slice[slices, :2])),
        )
