"""Decides whether a place is served as it was before the first fault or operation.

The control plane knows when all tasks run again. That is not recovery if requests still fail or
hang, if a closed loop has lost throughput, if a backlog remains, or if responses are far slower.

`Recovery.find_problem` compares the last 10 s (or 100 requests) with the usual service, and ignores
differences within the sampling error. Every place is checked for errors. `WorkloadRecovery` adds
throughput, waiting requests and latency, and `QueueRecovery` adds waiting messages.

A blocked user counts with the requests that it did not send. Otherwise a closed loop that hangs for
an hour would lose one request.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MAX_ERROR_RATE, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.causes import (
    Loss,
    find_cause_of_waiting,
    list_losses,
    list_warmup_losses,
)
from netsim.results.impact.history import MIN_STALL_TO_LATENCY_RATIO, History
from netsim.results.impact.slowdown import is_slow, list_slow_periods_ps, measure_latency_ps
from netsim.results.records.accounts import BACKGROUND_KINDS, WORK_KINDS, Account
from netsim.results.records.latency import compute_mean_latency_ps, measure_max_latency_ps
from netsim.results.records.run_record import (
    FAILOVER_MILESTONES,
    NEVER_FINISHED_COLUMN,
    RecordedEvent,
    RequestOutcome,
    RunRecord,
    get_milestone_s,
)
from netsim.results.schema.place import Place

#: The state of the clients is judged from the end of the observation: from this much time, or from
#: this many requests if that is longer. Outages that are this far apart count as separate.
RECOVERY_CHECK_WINDOW_PS = 10 * PS_PER_S
RECOVERY_CHECK_WINDOW_MIN_REQUESTS = 100
#: Errors have ended if steady ones would spare the last seconds with less than this probability.
MAX_CHANCE_OF_CLEAN_END = 0.01
#: Clients have not recovered if, this long after all tasks run, most of their requests are unserved
#: or users still wait for a request that the event interrupted.
MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS = 60 * PS_PER_S
#: A closed loop is degraded below this fraction of its earlier throughput.
MIN_RECOVERED_THROUGHPUT_FRACTION = 0.85
#: Waiting requests are a backlog if they exceed the arrivals of this many seconds.
MIN_REQUEST_BACKLOG_S = 1
#: Waiting messages are a backlog if they exceed the arrivals of this many seconds.
MIN_MESSAGE_BACKLOG_S = 5
#: Up to this many waiting requests or messages are never a backlog.
MIN_BACKLOG_REQUESTS = 20
#: One busy moment can fail this many requests together, so they are no Poisson count.
MAX_FAILURES_IN_BURST = 10
#: A place that loses more than this fraction of its work is not expected to recover by itself.
SEVERE_ERROR_RATE = 0.5
#: An event has held requests up if they took this much longer than slow ones usually do. That is
#: more than one lost SYN costs.
MIN_DELAY_PS = 2 * PS_PER_S
#: About 95% of exponential durations end within this multiple of their mean.
MAX_ORDINARY_LATENCY_RATIO = 3


class ServicePeriod(NamedTuple):
    """How the clients of a workload were served during some time.

    Attributes:
        duration_ps: The length of the period.
        demand: The requests that clients wanted to send.
        unserved: Those of them that failed, got no response or were not sent.
        waiting: The requests in progress at its end, except those that hang forever.
        latency_ps: The typical latency of those that were served, if enough were.
    """

    duration_ps: int
    demand: float
    unserved: float
    waiting: float = 0
    latency_ps: float | None = None

    @property
    def error_rate(self) -> float:
        """The fraction of the demand that was not served."""
        return self.unserved / max(1.0, self.demand)

    @property
    def rate_per_ps(self) -> float:
        """The demand per picosecond."""
        return self.demand / max(1, self.duration_ps)


class ClientProblem(NamedTuple):
    """Why clients have not recovered.

    Attributes:
        code: The cause code: `unserved`, `low_throughput`, `backlog` or `high_latency`.
        message: The explanation.
        error_rate: The fraction of the requests that are not served, if that is the problem.
        persists: False if the errors have just ended or the backlog is shrinking.
        cause: The recorded reason for the errors, or what the work of a backlog waits for.
        is_final: Whether it is so severe, and has lasted so long, that no recovery is expected.
        ends_within_s: If a timer ends the errors: how long after the event it does at the latest.
    """

    code: CauseCode
    message: Message
    error_rate: float = 0.0
    persists: bool = True
    cause: Cause | None = None
    is_final: bool = False
    ends_within_s: float | None = None

    @property
    def is_severe(self) -> bool:
        """Whether most of the work fails."""
        return self.error_rate > SEVERE_ERROR_RATE


def get_fault_and_next_fault_times_ps(record: RunRecord, index: int) -> tuple[int, int | None]:
    """Return the time of the fault or operation at `index`, and the time of the next one.

    The second time is None if no later fault or operation follows.
    """
    at_ps = round(record.failovers[index]["at_s"] * PS_PER_S)
    for event in record.failovers[index:]:
        event_ps = round(event["at_s"] * PS_PER_S)
        if event_ps > at_ps:
            return at_ps, event_ps
    return at_ps, None


def get_observation_end_ps(record: RunRecord, next_ps: int | None) -> int:
    """Return until when an event is observed: the next one at `next_ps`, or the end of the run."""
    return record.duration_ps if next_ps is None else next_ps


def get_swarm_recovery_time_ps(event: RecordedEvent) -> int:
    """Return when the swarm had recovered from an entry of `failovers`.

    If it had not, or its gossip had yet to converge, that is the last milestone that it reached.
    """
    after_s = get_milestone_s(event, "recovered_s")
    if after_s is None:
        reached_s = (get_milestone_s(event, name) for name in FAILOVER_MILESTONES)
        after_s = max(filter(None, reached_s), default=0.0)
    return round(event["at_s"] * PS_PER_S) + round(after_s * PS_PER_S)


class Recovery:
    """Compares the service at one place with that before the first event.

    This is the only definition of "recovered". The outcome of an event, the `recovers` check and
    the end of a run of the failure matrix all use it.

    Attributes:
        usual: The service before the first event, or in the whole run if it has none.
        usual_ps: The work that started before this time was not hit by any event.
        lead_ps: An event also hits the work that started up to this long before it.
    """

    def __init__(self, record: RunRecord, place: Place, history: History, lead_ps: int = 0) -> None:
        self.record = record
        self.place = place
        self.history = history
        self.lead_ps = lead_ps
        first_ps = _get_first_event_ps(record)
        self.usual_ps = first_ps - lead_ps
        # The usual error rate leaves out the work that was in flight when the first event hit.
        before = self._measure(0, first_ps)
        unharmed = self._measure(0, self.usual_ps)
        self.usual = before._replace(unserved=unharmed.error_rate * before.demand)

    def list_outages_ps(self, since_ps: int, until_ps: int) -> list[tuple[int, int]]:
        """Return the start and end of each time within a period with more errors than usual."""
        return self.history.list_outages_ps(since_ps, until_ps, self.usual.error_rate)

    def list_slow_periods_ps(self, since_ps: int, until_ps: int) -> Sequence[tuple[int, int]]:
        """Return the start and end of each time within a period with far slower responses."""
        return ()

    def measure_failures(
        self, since_ps: int, until_ps: int | None
    ) -> tuple[Float64Array, list[Loss]]:
        """Return the unusual failures between two events by bucket, and by cause if it is known."""
        history = self.history
        period = history.select_buckets(since_ps, until_ps)
        failures = np.zeros(len(history.demand))
        failures[period] = history.unserved[period] - self.usual.error_rate * history.demand[period]
        if failures.sum() > 0:
            return failures, []
        return np.zeros(len(failures)), []

    def list_event_losses(self, index: int) -> list[Loss] | None:
        """Return what the event at `index` caused, or None if only the time can decide."""
        return None

    def measure_final_error_rate(self, settled_ps: int, until_ps: int) -> float | None:
        """Return the unusual error rate that is left at `until_ps`, or None without demand.

        That of the second half of the time is more precise, unless some errors have ended in it.
        """
        half = self.measure_second_half(settled_ps, until_ps)
        if not half.demand:
            return None
        final = self._measure_end(half, until_ps)
        expected = half.error_rate * final.demand
        has_changed = abs(final.unserved - expected) > MIN_SIGNIFICANT_Z_SCORE * math.sqrt(expected)
        return max(0.0, (final if has_changed else half).error_rate - self.usual.error_rate)

    def _measure_end(self, half: ServicePeriod, until_ps: int) -> ServicePeriod:
        """Return the last part of a period that is long enough to be judged."""
        enough_ps = round(half.duration_ps * RECOVERY_CHECK_WINDOW_MIN_REQUESTS / half.demand)
        window_ps = min(half.duration_ps, max(RECOVERY_CHECK_WINDOW_PS, enough_ps))
        window = self._measure(until_ps - window_ps, until_ps)
        last = self._measure(until_ps - min(window_ps, RECOVERY_CHECK_WINDOW_PS), until_ps)
        if last.unserved or not (last.demand and window.unserved):
            return window
        # The longer window of a rare workload can reach back into an outage that has ended.
        chance = max(0.0, 1 - last.demand / window.demand) ** window.unserved
        return last if chance < MAX_CHANCE_OF_CLEAN_END else window

    def measure_delay_ps(self, since_ps: int, until_ps: int) -> int:
        """Return the highest latency of the successes in a period if they were held up, or 0."""
        return 0

    def has_stuck_users(self, before_ps: int) -> bool:
        """Return whether a closed-loop user sent a request before this time that never ended."""
        return False

    def find_problem(self, settled_ps: int, until_ps: int) -> ClientProblem | None:
        """Return why clients are still badly served at `until_ps`, or None.

        `settled_ps` is when the swarm stopped changing. Requests to lost tasks need time to fail,
        so only the second half of the time since then is judged.
        """
        half = self.measure_second_half(settled_ps, until_ps)
        if not half.demand:
            return None
        final = self._measure_end(half, until_ps)
        problem = self._compare_end(final, half)
        if problem is None:
            return None
        if problem.code == CauseCode.BACKLOG:
            midway = self._measure(0, until_ps - half.duration_ps)
            is_growing = final.waiting > midway.waiting
            cause = self._explain_wait(final.waiting, until_ps)
            return problem._replace(persists=is_growing, cause=cause)
        end_of_window = self._measure(until_ps - final.duration_ps // 2, until_ps)
        persists = self.compare(end_of_window, z_score=0) is not None
        return problem._replace(persists=persists)

    def had_problem_earlier(self, settled_ps: int, until_ps: int) -> bool:
        """Return whether clients have had their time to recover, and had a problem midway too."""
        wait_ps = MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
        if until_ps - settled_ps < wait_ps:
            return False
        return self.find_problem(settled_ps, until_ps - wait_ps // 2) is not None

    def compare(
        self, period: ServicePeriod, z_score: float = MIN_SIGNIFICANT_Z_SCORE
    ) -> ClientProblem | None:
        """Return how a period is worse than usual, if it is.

        Differences within `z_score` standard deviations of a Poisson count are ignored.
        """
        allowed = period.demand * (self.usual.error_rate + MAX_ERROR_RATE)
        place = self.place
        if period.unserved <= allowed + z_score * math.sqrt(allowed):
            return None
        text = message(
            "recovery.unserved",
            success_rate=1 - period.error_rate,
            kind=place.kind,
            name=place.name,
        )
        return ClientProblem(CauseCode.UNSERVED, text, period.error_rate)

    def measure_second_half(self, since_ps: int, until_ps: int) -> ServicePeriod:
        """Return how clients were served in the second half of a period."""
        return self._measure((since_ps + until_ps) // 2, until_ps)

    def _compare_end(self, final: ServicePeriod, longer: ServicePeriod) -> ClientProblem | None:
        """Return how `final` is worse than usual. A few errors count if `longer` confirms them."""
        suspected = self.compare(final, z_score=0)
        if not (suspected and suspected.code == CauseCode.UNSERVED):
            return self.compare(final)
        if self.compare(longer):
            return self.compare(final) or suspected
        may_be_burst = final.unserved <= MAX_FAILURES_IN_BURST and not suspected.is_severe
        return self.compare(final._replace(unserved=0) if may_be_burst else final)

    def _explain_wait(self, count: float, at_ps: int) -> Cause | None:
        """Return the cause of a backlog whose requests wait for a task or for their next retry."""
        name = self.place.name
        cause = find_cause_of_waiting(self.record, name, at_ps, count)
        if cause is None:
            return None
        text = message("recovery.still_waiting", workload=name, count=count, cause=cause.message)
        return Cause(code=cause.code, where=cause.where, message=text)

    def _measure(self, since_ps: int, until_ps: int) -> ServicePeriod:
        demand, unserved = self.history.count_demand_and_unserved(since_ps, until_ps)
        return ServicePeriod(until_ps - since_ps, demand, unserved)


class QueueRecovery(Recovery):
    """The recovery of the jobs of a queue, which can also wait there."""

    def find_problem(self, settled_ps: int, until_ps: int) -> ClientProblem | None:
        """Return why jobs still fail, or a backlog at the end that the events have worsened."""
        if problem := super().find_problem(settled_ps, until_ps):
            return problem
        record = self.record
        if until_ps < record.duration_ps:
            return None  # Only the depth at the end of the run is judged.
        name = self.place.name
        queue = record.queues[name]
        rate_per_s = queue.published / (record.duration_ps / PS_PER_S)
        limit = max(MIN_BACKLOG_REQUESTS, MIN_MESSAGE_BACKLOG_S * rate_per_s)
        if queue.depth_at_end_of_run <= limit:
            return None
        if is_backlog_unaffected(record.accounts[self.place], self.usual_ps, limit):
            return None
        text = message("recovery.message_backlog", queue=name, count=queue.depth_at_end_of_run)
        cause = Cause(code=CauseCode.BACKLOG, where=name, message=text)
        return ClientProblem(cause.code, text, cause=cause)


class WorkloadRecovery(Recovery):
    """The recovery of requests, which have recorded causes, and can be slow or block a user."""

    def __init__(self, record: RunRecord, name: str) -> None:
        self.workload = record.workloads[name]
        half_ps = _get_first_event_ps(record) // 2
        history = History.from_record(self.workload)
        self.slow_request_ps = round(MIN_STALL_TO_LATENCY_RATIO * (history.usual_latency_ps or 0))
        seen_ps = measure_max_latency_ps(self.workload, half_ps)
        # Half of the time before the first event remains to measure the usual service, unless even
        # ordinary requests of that half are still in progress at the event.
        lead_ps = min(max(self.slow_request_ps, seen_ps), half_ps)
        if record.failovers:
            mean_ps = history.usual_latency_ps or 0
            ordinary_ps = round(min(max(mean_ps, seen_ps), MAX_ORDINARY_LATENCY_RATIO * mean_ps))
            lead_ps = max(lead_ps, min(ordinary_ps, 2 * half_ps))
        super().__init__(record, Place("workload", name), history, lead_ps)
        # A request belongs to the event that ended it, however long before that it was sent.
        early = list_losses(record, name, 0, self.usual_ps) if record.failovers else []
        self._cut_off = [loss for loss in early if loss.failure.events]
        if self._cut_off:
            demand, unserved = history.count_demand_and_unserved(0, self.usual_ps)
            usual_rate = max(0.0, unserved - sum(loss.total for loss in self._cut_off)) / demand
            self.usual = self.usual._replace(unserved=usual_rate * self.usual.demand)
        warmup = list_warmup_losses(record, name)
        self._cut_off += [loss for loss in warmup if loss.failure.events or lead_ps > half_ps]
        before = history.select_buckets(0, self.usual_ps)
        self.usual_latency_ps = measure_latency_ps(self.workload, before, is_typical=False)

    def list_slow_periods_ps(self, since_ps: int, until_ps: int) -> Sequence[tuple[int, int]]:
        """Return the start and end of each time within a period with far slower responses."""
        buckets = self.history.select_buckets(since_ps, until_ps)
        return list_slow_periods_ps(self.workload, buckets, self.usual_latency_ps)

    def measure_failures(
        self, since_ps: int, until_ps: int | None
    ) -> tuple[Float64Array, list[Loss]]:
        """Count by cause, so that usual errors which stop do not offset those of the event."""
        # Requests count by their start, which is up to `lead_ps` before the event that hits them.
        first_ps = since_ps - self.lead_ps
        last_ps = None if until_ps is None else until_ps - self.lead_ps
        losses = list_losses(self.record, self.place.name, first_ps, last_ps, self.usual_ps)
        if first_ps == self.usual_ps:
            losses += self._cut_off
        failures = np.zeros(len(self.history.demand))
        for loss in losses:
            failures += loss.by_bucket
        return failures, losses

    def list_event_losses(self, index: int) -> list[Loss] | None:
        """Add the failures whose cause leads to no event, from the time until the next one."""
        name = self.place.name
        is_traced = any(each.events and each.workload == name for each in self.record.failures)
        if not is_traced or len(self.record.failovers) == 1:
            return None
        _, in_period = self.measure_failures(*get_fault_and_next_fault_times_ps(self.record, index))
        _, in_run = self.measure_failures(_get_first_event_ps(self.record), None)
        caused = [each for each in in_run if each.failure.events[:1] == (index,)]
        return caused + [each for each in in_period if not each.failure.events]

    def measure_delay_ps(self, since_ps: int, until_ps: int) -> int:
        """Use only the time slices whose mean latency is unusual, which one outlier rarely does."""
        workload = self.workload
        before_ps = compute_mean_latency_ps(workload, 0, self.usual_ps // workload.slice_ps)
        slow_ps = MIN_STALL_TO_LATENCY_RATIO * before_ps if before_ps else self.slow_request_ps
        period = slice(max(0, since_ps) // workload.slice_ps, until_ps // workload.slice_ps)
        counts = workload.outcome_counts_by_start_slice[period, RequestOutcome.COMPLETED]
        seconds, remainders_ps, highest_ps = workload.latency_sum_and_max_by_start_slice[period].T
        means_ps = (seconds * float(PS_PER_S) + remainders_ps) / np.maximum(1, counts)
        delay_ps = int(highest_ps[means_ps > slow_ps].max(initial=0))
        usual_ps = max(slow_ps, measure_max_latency_ps(workload, self.usual_ps))
        return delay_ps if delay_ps >= usual_ps + MIN_DELAY_PS else 0

    def has_stuck_users(self, before_ps: int) -> bool:
        """Return whether a closed-loop user sent a request before this time that never ended."""
        if not self.workload.users:
            return False
        never_finished = self.workload.stalls_by_outage_bucket[:, NEVER_FINISHED_COLUMN]
        return bool(never_finished[: before_ps // self.history.bucket_ps].any())

    def compare(
        self, period: ServicePeriod, z_score: float = MIN_SIGNIFICANT_Z_SCORE
    ) -> ClientProblem | None:
        """Return how a period is worse than usual: by errors, throughput, backlog or latency."""
        return (
            super().compare(period, z_score)
            or self._find_low_throughput(period, z_score)
            or self._find_backlog(period)
            or self._find_slowdown(period)
        )

    def _find_slowdown(self, period: ServicePeriod) -> ClientProblem | None:
        usual_ps = self.usual_latency_ps
        if not (usual_ps and period.latency_ps and is_slow(period.latency_ps, usual_ps)):
            return None
        factor = float(f"{period.latency_ps / usual_ps:.2g}")
        text = message("recovery.high_latency", workload=self.place.name, factor=factor)
        return ClientProblem(CauseCode.HIGH_LATENCY, text)

    def _find_low_throughput(self, period: ServicePeriod, z_score: float) -> ClientProblem | None:
        """Return a problem if the users of a closed loop send significantly less than usual."""
        usual = self.usual
        if not self.workload.users or not usual.demand:
            return None
        fraction = period.rate_per_ps * usual.duration_ps / usual.demand
        # The fraction is a ratio of two Poisson counts, whose relative variances add up. Each is
        # 1 / the expected count, which for this period is `period.demand / fraction`.
        standard_error = math.sqrt(1 / usual.demand + fraction / max(1.0, period.demand))
        if fraction >= min(MIN_RECOVERED_THROUGHPUT_FRACTION, 1 - z_score * standard_error):
            return None
        text = message("recovery.low_throughput", workload=self.place.name, fraction=fraction)
        return ClientProblem(CauseCode.LOW_THROUGHPUT, text)

    def _find_backlog(self, period: ServicePeriod) -> ClientProblem | None:
        """Return a problem if far more requests wait at the end of a period than usual."""
        tolerated_wait_ps = max(MIN_REQUEST_BACKLOG_S * PS_PER_S, self.slow_request_ps)
        arrivals = period.rate_per_ps * tolerated_wait_ps
        if period.waiting <= max(MIN_BACKLOG_REQUESTS, arrivals) + 2 * self.usual.waiting:
            return None
        text = message("recovery.request_backlog", workload=self.place.name, count=period.waiting)
        return ClientProblem(CauseCode.BACKLOG, text)

    def _measure(self, since_ps: int, until_ps: int) -> ServicePeriod:
        workload = self.workload
        history = self.history
        is_end = until_ps >= len(history.demand) * history.bucket_ps
        slices = slice(None if is_end else until_ps // workload.slice_ps)
        # The last column has the requests that never finished, which are unserved, not waiting.
        started = np.sum(workload.outcome_counts_by_start_slice[slices, :-1])
        ended = np.sum(workload.request_totals_by_end_slice[slices, :2])  # Completed or failed.
        demand, unserved = history.count_demand_and_unserved(since_ps, until_ps)
        latency_ps = measure_latency_ps(workload, history.select_buckets(since_ps, until_ps))
        waiting = int(started - ended)
        return ServicePeriod(until_ps - since_ps, demand, unserved, waiting, latency_ps)


def list_recoveries(record: RunRecord, kinds: Collection[str] = WORK_KINDS) -> list[Recovery]:
    """Return the judges of the workloads, asynchronous calls and queues of these kinds in a run."""
    places = [Place("workload", name) for name in record.workloads]
    places += (each for each in record.accounts if each.kind in BACKGROUND_KINDS)
    return [get_recovery(record, each) for each in places if each.kind in kinds]


def get_recovery(record: RunRecord, place: Place) -> Recovery:
    """Return the judge of a workload, an asynchronous call or a queue in one run."""
    if place.kind == "workload":
        return WorkloadRecovery(record, place.name)
    account = record.accounts[place]
    if place.kind == "queue":
        return QueueRecovery(record, place, History.from_account(account))
    usual_in_progress = np.interp(
        _get_first_event_ps(record), account.times_ps, account.in_progress
    )
    history = History.from_account(account, max_in_progress=2 * float(usual_in_progress))
    return Recovery(record, place, history)


def _get_first_event_ps(record: RunRecord) -> int:
    if not record.failovers:
        return record.duration_ps
    at_ps, _ = get_fault_and_next_fault_times_ps(record, 0)
    return max(0, at_ps)


def is_backlog_unaffected(account: Account, event_ps: int, max_depth: float) -> bool:
    """Return whether a queue had a backlog before an event, which did not make it grow faster.

    It had one if it held more than `max_depth` messages, or had grown by more than a random walk
    of its arrivals and departures explains. The two are then compared separately, so that the
    noise of many arrivals does not hide the loss of a slow consumer.
    """
    times_ps = np.array([0, event_ps, account.times_ps[-1]])
    before_ps, after_ps = np.diff(times_ps)
    if min(before_ps, after_ps) <= 0:
        return False
    started, depth = (
        np.interp(times_ps, account.times_ps, x) for x in (account.started, account.in_progress)
    )
    arrived = np.diff(started)
    left = np.diff(started - depth)
    ratio = after_ps / before_ps
    was_growing = depth[1] - depth[0] > MIN_SIGNIFICANT_Z_SCORE * math.sqrt(2 * arrived[0])
    had_backlog = was_growing or np.interp(event_ps, account.times_ps, account.waiting) > max_depth
    z_score = max(_compute_rise_z_score(arrived, ratio), -_compute_rise_z_score(left, ratio))
    return bool(had_backlog and z_score <= MIN_SIGNIFICANT_Z_SCORE)


def _compute_rise_z_score(counts: Float64Array, duration_ratio: float) -> float:
    """Return by how many standard deviations the rate rose between two Poisson counts."""
    before, after = map(float, counts)
    return (after - before * duration_ratio) / math.sqrt(max(1.0, before + after) * duration_ratio)
