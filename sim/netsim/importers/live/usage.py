"""Computes the CPU, network and memory usage of containers from their samples."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from netsim.core.grouping import group_by_key
from netsim.importers.live.api_models import RecordedContainer, RecordedSwarm


class ContainerUsage(NamedTuple):
    """The resource usage of one or more containers.

    Attributes:
        cores: CPU seconds per second.
        received_per_s: Payload bytes received per second.
        sent_per_s: Payload bytes sent per second.
        memory: The working set in bytes, which excludes reclaimable page cache.
        seconds: The length of the measurement.
        containers: The number of containers that were measured.
    """

    cores: float
    received_per_s: float
    sent_per_s: float
    memory: float
    seconds: float
    containers: int = 1

    def to_dict(self) -> dict[str, Any]:
        """Return the fields, rounded to four significant digits."""
        rounded = {key: float(f"{value:.4g}") for key, value in self._asdict().items()}
        return rounded | {"containers": self.containers}


def measure_container_usage(container: RecordedContainer) -> ContainerUsage | None:
    """Compute a container's resource usage from its first and last statistics samples.

    Returns None if the container restarted in between or has fewer than two samples.
    """
    if len(container.samples) < 2:
        return None
    a = container.samples[0]
    b = container.samples[-1]
    seconds = b.time_s - a.time_s
    if seconds <= 0 or b.cpu_s < a.cpu_s:
        return None
    received = max(0, b.received_bytes - a.received_bytes)
    sent = max(0, b.sent_bytes - a.sent_bytes)
    return ContainerUsage(
        (b.cpu_s - a.cpu_s) / seconds, received / seconds, sent / seconds, b.memory_bytes, seconds
    )


def _sum_usage(
    containers: Iterable[tuple[str, RecordedContainer]], counts: Mapping[str, int]
) -> dict[str, ContainerUsage]:
    """Add up the containers with each name, and scale up to its count if some were not measured."""
    pairs = ((name, measure_container_usage(each)) for name, each in containers)
    totals = {}
    for name, usages in group_by_key((name, x) for name, x in pairs if name and x).items():
        factor = max(1.0, counts.get(name, 0) / len(usages))
        cores, received, sent, memory, _, _ = (factor * sum(x) for x in zip(*usages, strict=True))
        seconds = max(each.seconds for each in usages)
        totals[name] = ContainerUsage(cores, received, sent, memory, seconds, len(usages))
    return totals


def measure_service_usage(swarm: RecordedSwarm) -> dict[str, ContainerUsage]:
    """Return the total CPU, network and memory usage of each service, by full service name.

    If only some of a service's containers were measured, their usage is scaled up to the number of
    running tasks.
    """
    return _sum_usage(((each.service, each) for each in swarm.containers), swarm.running_tasks)


def measure_node_usage(swarm: RecordedSwarm) -> dict[str, ContainerUsage]:
    """Return the total usage of the containers on each node, by hostname."""
    return _sum_usage(((each.host, each) for each in swarm.containers), {})
