"""The number of replicas at which an autoscaled service settles under a constant load."""

from __future__ import annotations

from bisect import bisect_left

from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.model.nodes import build_nodes
from netsim.network.model.placement import choose_placement
from netsim.network.model.problems import ModelProblems
from netsim.scenario.fan_out import compute_rps_by_handler
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.managers.autoscale import compute_desired_replicas

_TASK_RESOURCE_KINDS = ("workers", "threads", "cpu_limit")


def settle_autoscalers(scenario: Scenario, *, may_grow: bool) -> Scenario:
    """Replace each autoscaling rule with a fixed number of replicas.

    Args:
        scenario: A scenario with a constant load.
        may_grow: Whether the caller will raise the load. A service then gets the maximum of its
            rule, unless its tasks saturate before they reach the target. Otherwise it gets the
            replicas that the rule chooses for the scenario's load.
    """
    for name, replicas in _choose_replicas(scenario, may_grow=may_grow).items():
        scenario = _scale_as_far_as_possible(scenario, name, replicas)
    return scenario


def _choose_replicas(scenario: Scenario, *, may_grow: bool) -> dict[str, int]:
    rules = {name: spec.autoscale for name, spec in scenario.services.items() if spec.autoscale}
    if not rules:
        return {}
    try:
        model = build_model(scenario)
    except ScenarioError:  # The caller reports that when it builds the model.
        return {name: rule.max for name, rule in rules.items()}
    demand, chosen = compute_demand(model), {}
    utilization = {each.name: each.utilization for each in demand.resources}
    rps_by_handler = compute_rps_by_handler(scenario, demand.rps_by_workload)
    for name, rule in rules.items():
        tasks = model.services[name]
        # The number of tasks that the load keeps busy, by the kind of their limit.
        busy = {
            kind: sum(utilization.get(f"{task.name}/{kind}", 0.0) for task in tasks)
            for kind in _TASK_RESOURCE_KINDS
        }
        rps = sum(each for (service, _), each in rps_by_handler.items() if service == name)
        target_rps = rule.target.requests
        # Saturated workers always exceed a target for their utilization.
        is_too_late = max(busy.values()) * (target_rps or 0) > SATURATED_UTILIZATION * rps
        if may_grow and not is_too_late:
            chosen[name] = rule.max
        else:
            total = busy["workers"] if target_rps is None else rps
            chosen[name] = len(tasks) and compute_desired_replicas(rule, total, len(tasks))
    return chosen


def _scale_as_far_as_possible(scenario: Scenario, name: str, wanted: int) -> Scenario:
    """Give a service up to `wanted` replicas. Swarm leaves those pending that no node can run."""

    def scale(replicas: int) -> Scenario:
        spec = scenario.services[name].model_copy(update={"replicas": replicas, "autoscale": None})
        return scenario.model_copy(update={"services": {**scenario.services, name: spec}})

    def has_pending_tasks(replicas: int) -> bool:
        problems = ModelProblems(variant := scale(replicas))
        choose_placement(variant, build_nodes(variant, problems), problems)
        return bool(problems.problems)

    current = scenario.services[name].replicas
    if wanted <= current or not has_pending_tasks(wanted):
        return scale(wanted)
    return scale(current + bisect_left(range(current + 1, wanted), x=True, key=has_pending_tasks))
