"""Computes the CPU, network and memory usage of containers from their samples."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass
from typing import Any

from netsim.importers.live.api_models import Container, Swarm


@dataclass(frozen=True, slots=True)
class Use:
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
        return {
            key: value if key == "containers" else float(f"{value:.4g}")
            for key, value in asdict(self).items()
        }

    def times(self, factor: float) -> Use:
        """Scale the usage to account for containers that were not measured."""
        return Use(
            self.cores * factor,
            self.received_per_s * factor,
            self.sent_per_s * factor,
            self.memory * factor,
            self.seconds,
            self.containers,
        )


def use_of(box: Container) -> Use | None:
    """Return a container's usage, or None if it restarted or has fewer than two samples."""
    if len(box.looks) < 2:
        return None
    a, b = box.looks[0], box.looks[-1]
    seconds = b.at - a.at
    if seconds <= 0 or b.cpu < a.cpu:
        return None
    received, sent = max(0, b.received - a.received), max(0, b.sent - a.sent)
    return Use(
        (b.cpu - a.cpu) / seconds, received / seconds, sent / seconds, b.memory_bytes, seconds
    )


def _summed(boxes: Iterable[Container]) -> Use | None:
    uses = [use for box in boxes if (use := use_of(box)) is not None]
    if not uses:
        return None
    return Use(
        sum(one.cores for one in uses),
        sum(one.received_per_s for one in uses),
        sum(one.sent_per_s for one in uses),
        sum(one.memory for one in uses),
        max(one.seconds for one in uses),
        len(uses),
    )


def _grouped(swarm: Swarm, key: Callable[[Container], str]) -> dict[str, Use]:
    names = dict.fromkeys(key(box) for box in swarm.containers)
    uses = {name: _summed(box for box in swarm.containers if key(box) == name) for name in names}
    return {name: use for name, use in uses.items() if name and use is not None}


def use_of_services(swarm: Swarm) -> dict[str, Use]:
    """Return the usage by full service name, extrapolated to all running tasks."""
    groups = _grouped(swarm, lambda box: box.service)
    return {
        name: use.times(max(1.0, swarm.running_tasks.get(name, 0) / use.containers))
        for name, use in groups.items()
    }


def use_of_nodes(swarm: Swarm) -> dict[str, Use]:
    """Return the total usage of the containers on each node, by hostname."""
    return _grouped(swarm, lambda box: box.host)
