"""Finds the settings, replicas, workers and limits that a load needs on any hardware."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from functools import partial

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PATCH
from netsim.analysis.plan.catalog import MachineType
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.goals import iter_thresholds
from netsim.analysis.recommend.node_counts import add_nodes
from netsim.analysis.recommend.search import MAX_STEPS, Changes, ChangeSearch, Objective
from netsim.analysis.recommend.violations import Violations
from netsim.core.messages import Message, message

#: The services are sized on nodes with this many times the CPUs that their work needs.
AMPLE_CPU_FACTOR = 3


def size_services(
    runner: Runner,
    base: Experiment,
    group: str,
    types: Sequence[MachineType],
    demand: Mapping[str, float],
) -> ScenarioChange | None:
    """Return the changes without which the services fail even on ample hardware.

    Args:
        runner: Decides the experiments.
        base: The scenario, its load and its thresholds.
        group: The node group whose machines may be replaced.
        types: The machine types. The largest one is used.
        demand: The number of CPUs that each service keeps busy.

    Returns:
        The changes, or None if none is needed or none helps.
    """
    scenario = base.system
    machine = max(types, key=lambda each: (_count_cpus(each), each.spec.memory or math.inf))
    count = math.ceil(AMPLE_CPU_FACTOR * math.fsum(demand.values()) / _count_cpus(machine))
    ample = add_nodes(
        machine.apply_to(scenario, group), group, max(count, scenario.nodes[group].count)
    )

    return find_service_changes(runner, base.with_system(ample))


def find_service_changes(runner: Runner, ample: Experiment) -> ScenarioChange | None:
    """Return the changes of the services that help a swarm with ample hardware, if any do."""
    services = ample.system.services

    def veto(_: Changes, new: ScenarioChange) -> Message | None:
        changed = [services.get(str(path[1])) for path in new.values_by_key_path]
        # A global service grows with the number of nodes.
        can_grow = new.cost == "resources" and all(x and not x.is_global for x in changed)
        is_setting = new.cost == "free" and all(changed)
        return (
            None if (can_grow or is_setting) and not new.is_manual else message("veto.not_sizing")
        )

    goal = Objective(partial(iter_thresholds, runner), Violations, PATCH)
    search = ChangeSearch(ample.with_changes, veto=veto)
    changes = search.prune([], search.improve(goal, (), MAX_STEPS))
    return join_changes(changes) if changes else None


def _count_cpus(machine: MachineType) -> float:
    return machine.spec.cores * machine.spec.cpu_baseline
