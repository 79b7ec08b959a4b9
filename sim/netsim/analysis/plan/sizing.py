"""Finds the replicas, workers and limits that a load needs on any machine type."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from netsim.analysis.advice.change import ScenarioChange, join_changes
from netsim.analysis.advice.load_goal import LoadGoal
from netsim.analysis.advice.search import Changes, ChangeSearch
from netsim.analysis.plan.catalog import MachineType
from netsim.analysis.plan.variants import add_nodes
from netsim.scenario.schema.root import Scenario

#: The services are sized on nodes with this many times the CPUs that their work needs.
AMPLE_CPU_FACTOR = 3
MAX_STEPS, MAX_TRIES_PER_STEP = 12, 6


def size_services(
    scenario: Scenario,
    group: str,
    types: Sequence[MachineType],
    demand: Mapping[str, float],
    goal: LoadGoal,
) -> ScenarioChange | None:
    """Return the changes without which the services miss a goal even on ample hardware.

    Args:
        scenario: The scenario in its steady state.
        group: The node group whose machines may be replaced.
        types: The machine types. The largest one is used.
        demand: The number of CPUs that each service keeps busy.
        goal: The thresholds.

    Returns:
        The changes, or None if none is needed or none helps.
    """
    machine = max(types, key=lambda each: (_count_cpus(each), each.spec.memory or math.inf))
    count = math.ceil(AMPLE_CPU_FACTOR * math.fsum(demand.values()) / _count_cpus(machine))
    ample = add_nodes(
        machine.apply_to(scenario, group), group, max(count, scenario.nodes[group].count)
    )

    def admits(_: Changes, new: ScenarioChange) -> bool:
        services = (scenario.services.get(str(path[1])) for path in new.values_by_key_path)
        # A global service grows with the number of nodes.
        can_grow = all(each and not each.is_global for each in services)
        return new.cost == "resources" and not new.is_manual and can_grow

    search = ChangeSearch.in_memory(ample, MAX_TRIES_PER_STEP)
    search.admits, search.stop = admits, goal.runner.stop
    changes = search.prune([], search.improve(goal, (), MAX_STEPS))
    return join_changes(changes) if changes else None


def _count_cpus(machine: MachineType) -> float:
    return machine.spec.cores * machine.spec.cpu_baseline
