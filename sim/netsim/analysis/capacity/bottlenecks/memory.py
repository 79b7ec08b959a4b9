"""Bottleneck candidates: memory limits, above which the kernel kills a container's process."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.core.messages import message

# One peak is enough for a kill. A Poisson number of concurrent requests exceeds its mean by this
# much for about one request in 10,000.
PEAK_STANDARD_DEVIATIONS = 4.5


def find_memory_limit_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each service's memory limit, based on its busiest task.

    Only services whose requests use memory are considered.
    """
    for name, service in trial.scenario.services.items():
        limit_bytes = service.resources.limits.memory
        memory = service.memory
        if limit_bytes is None or not memory.per_request:
            continue
        mean = _measure_concurrent_requests(trial, name)
        peak = min(mean + PEAK_STANDARD_DEVIATIONS * math.sqrt(mean), service.work.workers)
        used_bytes = memory.base + memory.per_request * peak
        utilization = used_bytes / limit_bytes
        yield BottleneckCandidate(
            "memory",
            name,
            message("bottleneck.memory_limit", service=name, limit_bytes=limit_bytes),
            {("services", name, "resources", "limits", "memory"): None},
            utilization,
        )


def _measure_concurrent_requests(trial: TrialMeasurements, service: str) -> float:
    """Return the mean number of requests in progress at the service's busiest task."""
    pools = [f"{task.name}/workers" for task in trial.model.services.get(service, ())]
    means = [
        record.resources[pool].busy_ps / record.duration_ps
        for record in trial.records
        for pool in pools
        if pool in record.resources
    ]
    return max(means, default=0.0)
