"""A failure with a name for its cause, as the modules of this package pass it on."""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.cause import Cause, has_trait
from netsim.core.messages import Message
from netsim.results.records.failures import Mechanism


class NamedFailure(NamedTuple):
    """A cause, and what is needed to find the reason behind it.

    Attributes:
        workload: The workload whose request failed.
        cause: What the data plane saw.
        mechanism: See `FailedRequests`, also for the other attributes that it has.
        task: The task whose absence is the cause, or that was not ready or had no entry, or "".
        busy_task: The task that was short of CPU time or workers, or "".
        nodes: The nodes between which traffic was blocked, if that is the cause.
        is_indirect: Whether the request failed before it got as far as its cause.
    """

    workload: str
    cause: Cause
    mechanism: Mechanism | None = None
    queue: Message | None = None
    task: str = ""
    busy_task: str = ""
    nodes: tuple[str, ...] = ()
    client_setting: str | None = None
    is_per_connection: bool = False
    ejects_task: bool = False
    is_backlog: bool = False
    is_indirect: bool = False
    abandoned_at: str = ""
    timer_ps: int = 0
    is_optional: bool = False

    @property
    def is_congestion(self) -> bool:
        """Whether the request waited behind others at a place that had no fault."""
        return has_trait(self.cause.code, "queue", "symptom") and self.mechanism is None


#: The failures with one name in one second of a run.
FailuresInSecond = tuple[NamedFailure, int]
