"""Describes that a new task has started while the one that it replaces still runs.

A `start-first` update does that by design. So does `stop-first` if the old task outlasts the time
for which the managers wait, and any replacement of a task on a node that is only cut off.
"""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.shared.context import SwarmContext


class TwoCopies(NamedTuple):
    """Two tasks of one slot, of which the old one was running when the new one started."""

    old: StoredTask
    new: StoredTask

    @property
    def shares_data(self) -> bool:
        """Whether both may be written to. Otherwise the new one has merely left the data behind."""
        is_update = self.new.is_from_rollout
        return is_update or self.old.node == self.new.node or self.new.spec.storage == "shared"

    def measure_s(self, now_ps: int) -> float:
        """Return for how long both have run."""
        end_ps = min(task.times.exited_ps or now_ps for task in self)
        return (end_ps - (self.new.times.started_ps or end_ps)) / PS_PER_S

    def explain(self, context: SwarmContext) -> Cause:
        """Return the cause of the risk to a data store."""
        text = message(
            "cause.two_copies",
            service=self.new.service,
            duration_s=self.measure_s(context.env.now_ps),
            reason=self._explain_early_start(context),
        )
        return Cause(code=CauseCode.TWO_COPIES, where=self.new.service, message=text)

    def explain_lack_of_memory(self, context: SwarmContext, shortage: Message) -> Message:
        """Add the two tasks to the reason for an out-of-memory kill on their node."""
        return message(
            "cause.memory_of_two_copies",
            shortage=shortage,
            service=self.new.service,
            reason=self._explain_early_start(context),
        )

    def _explain_early_start(self, context: SwarmContext) -> Message:
        if self.new.is_from_rollout and self.new.spec.update_config.order == "start-first":
            return message("cause.starts_first")
        lost_ps = self.old.times.lost_ps
        if lost_ps is None or lost_ps > (self.new.times.started_ps or 0):
            return message("cause.replaced_unreachable")
        return message("cause.slow_stop", wait_s=context.constants.old_task_wait_ps / PS_PER_S)
