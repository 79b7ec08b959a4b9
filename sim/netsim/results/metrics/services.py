"""The metrics of services whose tasks change on their own: jobs and autoscaled services."""

from __future__ import annotations

import math
from collections.abc import Sequence

from netsim.results.records.run_record import RunRecord
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.services import AutoscalingMetrics, JobMetrics


def compute_service_metrics(
    name: str, records: Sequence[RunRecord]
) -> JobMetrics | AutoscalingMetrics:
    """Compute the metrics of a job or an autoscaled service, averaged over the runs."""
    estimates = {
        counter: SampledEstimate.from_samples(
            [record.services[name][counter] for record in records],
            # A job can finish during the warm-up, which is before time 0.
            minimum=-math.inf if counter == "finished_at_s" else 0,
        )
        for counter in records[0].services[name]
    }
    return JobMetrics(**estimates) if "completed" in estimates else AutoscalingMetrics(**estimates)
