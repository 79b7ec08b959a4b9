"""Builds recordings with known usage and traffic."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from netsim.core.units import parse_duration
from netsim.importers.live.api_models import (
    ContainerStatsSample,
    RecordedContainer,
    RecordedNode,
    RecordedSwarm,
)
from netsim.importers.logs.traffic import Traffic

START_S = 1000


def build_container(service: str, cpus: float, received_per_s: int = 0) -> RecordedContainer:
    """Return a container on the node `n1` with a steady usage for 100 s."""
    samples = [
        ContainerStatsSample(START_S + s, 5 + cpus * s, received_per_s * s, 0, 0) for s in (0, 100)
    ]
    return RecordedContainer(service, service, service, "n1", samples)


def build_swarm(
    cpus: Mapping[str, float], calls: Mapping[str, Sequence[str]] | None = None
) -> RecordedSwarm:
    """Return one task of each service, with the CPUs that it uses. The first publishes a port."""
    services: dict[str, dict[str, Any]] = {
        name: {
            "image": "nginx:1" if name == "proxy" else f"own/{name}",
            "networks": {"net": None},
            "environment": {f"{x}_URL": f"tcp://{x}:80" for x in (calls or {}).get(name, ())},
        }
        for name in cpus
    }
    services[next(iter(cpus))]["ports"] = [{"target": 80, "published": 80}]
    node = RecordedNode("1", "n1", "manager", 4, 2**33, "29.7.2")
    containers = [build_container(name, each) for name, each in cpus.items()]
    return RecordedSwarm([node], services, {"net": {}}, dict.fromkeys(cpus, 1), [], containers)


def build_traffic(counts: list[int], start_s: float = START_S, **fields: Any) -> Traffic:
    """Return a log with the given number of requests in each step."""
    return Traffic("nginx", sum(counts), 1, 0, 0, 0, 0, start_s, counts=counts, **fields)


def to_ms(duration: str) -> float:
    """Convert a duration of a scenario file to milliseconds."""
    return parse_duration(duration) / 1e9
