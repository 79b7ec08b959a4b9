"""How a steady start moves round robins on. The estimate of a run's memory depends on it too."""

from __future__ import annotations

from netsim.scenario.schema.root import Scenario

#: Each destination that a round robin has passed takes a record. The routing mesh of a large swarm
#: has far more of them than its traffic ever uses.
MAX_SKIPPED_DESTINATIONS = 200_000


def rotates_destinations(scenario: Scenario, passed: float) -> bool:
    """Return whether the lists are rotated, which takes no record for the passed destinations."""
    are_many = passed > MAX_SKIPPED_DESTINATIONS
    return are_many and not (scenario.has_task_changes or scenario.is_autoscaled)
