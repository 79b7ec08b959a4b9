"""The number of replicas at which an autoscaled service settles under a constant load."""

from __future__ import annotations

import math
from bisect import bisect_left

from netsim.analysis.experiment.run_length import estimate_pool_cycle_s
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.flows import Flow, list_flows
from netsim.network.model.nodes import build_nodes
from netsim.network.model.placement import choose_placement
from netsim.network.model.problems import ModelProblems
from netsim.scenario.fan_out import compute_rps_by_handler
from netsim.scenario.problems import ScenarioError
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.managers.autoscale import compute_desired_replicas


def count_settled_replicas(scenario: Scenario) -> dict[str, int]:
    """Return the replicas that serve each autoscaled service, given a constant load.

    These are the replicas that its rule chooses, as far as the nodes have room. Connections that
    are never replaced stay on the first tasks, so only the other requests make more of them count.
    """
    rules = {name: spec.autoscale for name, spec in scenario.services.items() if spec.autoscale}
    if not rules:
        return {}
    try:
        model = build_model(scenario, audit=True)
    except ScenarioError:  # The caller reports that when it builds the model.
        return {}
    demand = compute_demand(model)
    chosen = {}
    utilization = {each.name: each.utilization for each in demand.resources}
    rps_by_handler = compute_rps_by_handler(scenario, demand.rps_by_workload)
    for name, rule in rules.items():
        tasks = [task.name for task in model.services[name]]
        rps = sum(each for (service, _), each in rps_by_handler.items() if service == name)
        busy = sum(utilization.get(f"{task}/workers", 0.0) for task in tasks)
        total = busy if rule.target.requests is None else rps
        wanted = compute_desired_replicas(rule, total, len(tasks)) if tasks else 0
        if wanted > len(tasks) and rps:
            incoming = (x for x in list_flows(model) if tasks[0] in x.stops[-1])
            flows = (x for x in incoming if _is_pinned(scenario, x))
            pinned = min(1.0, sum(x.compute_rps(demand.rps_by_workload) for x in flows) / rps)
            wanted = math.floor(1 / (pinned / len(tasks) + (1 - pinned) / wanted) + 1e-9)
        chosen[name] = _count_replicas_that_fit(scenario, name, wanted)
        scenario = replace_values(scenario, {("services", name, "replicas"): chosen[name]})
    return chosen


def _is_pinned(scenario: Scenario, flow: Flow) -> bool:
    """Return whether a client opens all its connections at any load, and never replaces them."""
    client = flow.client
    policy = client.connection
    is_full = (
        isinstance(client, WorkloadSpec)
        and client.rate
        and estimate_pool_cycle_s(scenario, client, 1)
    )
    is_replaced = policy.requests or policy.max_age or getattr(client, "discovery", None)
    return bool(is_full or policy.is_channel) and not is_replaced


def _count_replicas_that_fit(scenario: Scenario, name: str, wanted: int) -> int:
    def has_pending_tasks(replicas: int) -> bool:
        variant = replace_values(scenario, {("services", name, "replicas"): replicas})
        problems = ModelProblems(variant)
        choose_placement(variant, build_nodes(variant, problems), problems)
        return bool(problems.problems)

    current = scenario.services[name].replicas
    if wanted <= current or not has_pending_tasks(wanted):
        return wanted
    return current + bisect_left(range(current + 1, wanted), x=True, key=has_pending_tasks)
