"""The metrics of message queues."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.jobs import find_longest_redelivery_s
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.services import QueueMetrics


def compute_queue_metrics(name: str, records: Sequence[RunRecord]) -> QueueMetrics:
    """Compute the depth, waiting time and message counts of a message queue, averaged over runs."""
    runs = [record.queues[name] for record in records]
    waiting = [record.resources[name] for record in records]
    mean_waits_s = (run.wait_sum_ps / run.waits / PS_PER_S for run in waiting if run.waits)
    exits = [
        [each for each in record.job_interruptions if each.queue == name and not each.is_assumed]
        for record in records
    ]
    return QueueMetrics(
        depth={
            "mean": _estimate_nonnegative_mean(run.depth_mean for run in runs),
            "max": _estimate_nonnegative_mean(run.depth_max for run in runs),
            "end": _estimate_nonnegative_mean(run.depth_at_end_of_run for run in runs),
        },
        wait_s={"mean": _estimate_nonnegative_mean(mean_waits_s)},
        oldest_s=_estimate_nonnegative_mean(run.oldest_message_age_ps / PS_PER_S for run in runs),
        published=_estimate_nonnegative_mean(run.published for run in runs),
        acknowledged=_estimate_nonnegative_mean(run.done for run in runs),
        failed=_estimate_nonnegative_mean(run.failed for run in runs),
        rejected=_estimate_nonnegative_mean(run.rejected for run in runs),
        dropped=_estimate_nonnegative_mean(run.dropped for run in runs),
        lost=_estimate_nonnegative_mean(run.lost for run in runs),
        redelivered=_estimate_nonnegative_mean(
            sum(each.redelivered for each in run) for run in exits
        ),
        longest_redelivery_s=_estimate_nonnegative_mean(
            [find_longest_redelivery_s(run) for run in exits if any(e.redelivered for e in run)]
            or [0.0] * len(exits)
        ),
    )


def _estimate_nonnegative_mean(samples: Iterable[float]) -> Estimate:
    return estimate_mean(samples).clip(0)
