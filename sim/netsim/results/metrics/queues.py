"""The metrics of message queues."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.services import QueueMetrics


def compute_queue_metrics(name: str, records: Sequence[RunRecord]) -> QueueMetrics:
    """Average the counters of the queue `name` over the runs."""
    runs = [record.queues[name] for record in records]
    waiting = [record.resources[name] for record in records]
    mean_waits_s = (run.wait_sum_ps / run.waits / PS_PER_S for run in waiting if run.waits)
    return QueueMetrics(
        depth={
            "mean": _average(run.depth_mean for run in runs),
            "max": _average(run.depth_max for run in runs),
            "end": _average(run.depth_end for run in runs),
        },
        wait_s={"mean": _average(mean_waits_s)},
        oldest_s=_average(run.oldest_ps / PS_PER_S for run in runs),
        published=_average(run.published for run in runs),
        acknowledged=_average(run.done for run in runs),
        failed=_average(run.failed for run in runs),
        rejected=_average(run.rejected for run in runs),
        dropped=_average(run.dropped for run in runs),
        lost=_average(run.lost for run in runs),
    )


def _average(samples: Iterable[float]) -> Estimate:
    return estimate_mean(samples).clip(0)
