"""What an event did to the jobs of message queues."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from statistics import fmean
from typing import Any

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.meter import HarmMeter
from netsim.results.impact.recovery import (
    get_fault_and_next_fault_times_ps,
    get_observation_end_ps,
)
from netsim.results.records.run_record import JobInterruption, RunRecord
from netsim.results.schema.other_work import JobImpact
from netsim.scenario.queues import SLOW_REDELIVERY_PS


class JobMeter(HarmMeter):
    """Jobs fail as requests do. They are also interrupted if a consumer or the broker exits."""

    def list_interruptions(self, record: RunRecord, index: int) -> list[JobInterruption]:
        """Return the exits that affected jobs after the event at `index`."""
        start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
        until_ps = get_observation_end_ps(record, next_ps)
        return [each for each in record.job_interruptions if start_ps <= each.at_ps < until_ps]

    def find_lasting_cause(self, interruptions: Sequence[JobInterruption]) -> Cause | None:
        """Return why simulated jobs were lost or long delayed. Assumed ones decide nothing."""
        return explain_job_interruptions(each for each in interruptions if not each.is_assumed)

    def summarize(self, runs: Sequence[Sequence[JobInterruption]]) -> dict[str, Any]:
        """Return the field `jobs`."""
        return {"jobs": summarize_fault_impact_on_jobs(runs)}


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
