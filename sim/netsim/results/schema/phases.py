"""The phases of an outage: what clients were waiting for at each time."""

from __future__ import annotations

from typing import Literal

from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel

PhaseKind = Literal[
    "fault",
    "boot",
    "detection",
    "election",
    "stop",
    "slow_writes",
    "scheduling",
    "restart_delay",
    "image_pull",
    "start",
    "dependency",
    "readiness",
    "reconnection",
    "backlog",
    "unrecovered",
    "other",
]


class Phase(ResultModel):
    """A part of an outage in one run. Times are in seconds after the event."""

    kind: PhaseKind
    """What clients were waiting for."""
    setting: str | None
    """The scenario key that controls the length. Null if none does."""
    start_s: RoundedFloat
    """When the phase began."""
    end_s: RoundedFloat
    """When the phase ended."""
    service: str | None = None
    """For a `dependency`, the service that a task needed and could not reach."""


class LongestPhase(ResultModel):
    """The phase that accounts for the largest part of an event's outages."""

    kind: PhaseKind
    """What clients were waiting for."""
    setting: str | None
    """The scenario key that controls the length. Null if none does."""
    duration_s: RoundedFloat
    """The total time in this phase, as a mean over the runs."""
