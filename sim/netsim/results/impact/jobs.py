"""What an event did to the jobs of message queues."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from statistics import fmean

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MIN_SIGNIFICANT_Z_SCORE
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.records.accounts import Account
from netsim.results.records.run_record import JobInterruption
from netsim.results.schema.failovers import JobImpact
from netsim.scenario.queues import SLOW_REDELIVERY_PS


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


def find_longest_redelivery_s(interruptions: Iterable[JobInterruption]) -> float:
    """Return the longest time from a consumer's exit until its messages are back in the queue.

    The result is 0 if no message is redelivered.
    """
    delays_ps = (each.delay_ps or 0 for each in interruptions if each.redelivered)
    return max(delays_ps, default=0) / PS_PER_S


def summarize_fault_impact_on_jobs(runs: Sequence[Sequence[JobInterruption]]) -> JobImpact | None:
    """Return the mean number of queued jobs that a fault lost or caused to be redelivered.

    The result includes the redelivery time and the cause. `runs` has, for each run, the exits of
    consumers and brokers that followed the fault. Returns None if there were none.
    """
    interruptions = [each for run in runs for each in run]
    if not interruptions:
        return None
    delays_s = [find_longest_redelivery_s(run) for run in runs if any(e.redelivered for e in run)]
    return JobImpact(
        lost=sum(each.lost for each in interruptions) / len(runs),
        redelivered=sum(each.redelivered for each in interruptions) / len(runs),
        longest_redelivery_s=fmean(delays_s or [0.0]),
        is_assumed=any(each.is_assumed for each in interruptions),
        cause=explain_job_interruptions(interruptions),
    )


def explain_job_interruptions(interruptions: Iterable[JobInterruption]) -> Cause | None:
    """Describe the exit of a queue consumer or broker that did the most harm to queued jobs.

    Returns None if no job is lost and none is delayed by more than a minute.
    """
    worst = max(
        interruptions,
        key=lambda each: (each.delay_ps is None, each.lost > 0, each.delay_ps or 0),
        default=None,
    )
    if worst is None or (
        not worst.lost and worst.delay_ps is not None and worst.delay_ps <= SLOW_REDELIVERY_PS
    ):
        return None
    service = worst.service
    # Rounded, so that runs which differ only by noise share one cause.
    delay_s = worst.delay_ps and float(f"{worst.delay_ps / PS_PER_S:.2g}")
    if worst.lost:
        return Cause(
            code=CauseCode.JOBS_LOST, where=service, message=message("jobs.lost", service=service)
        )
    if worst.is_broker:
        text = message("jobs.stalled", service=service, delay_s=delay_s)
        return Cause(code=CauseCode.STALLED_CONSUMER, where=service, message=text)
    text = message("jobs.slow_redelivery", service=service, delay_s=delay_s)
    return Cause(code=CauseCode.SLOW_REDELIVERY, where=service, message=text)
