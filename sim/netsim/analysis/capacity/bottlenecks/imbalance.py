"""Measures how unevenly the requests of a service reach its tasks, and what that does to a node."""

from __future__ import annotations

import math
from collections import Counter
from statistics import fmean
from typing import NamedTuple

from netsim.analysis.capacity.bottlenecks.base import TrialMeasurements
from netsim.core.criteria import MIN_IMBALANCE_RATIO, MIN_SIGNIFICANT_Z_SCORE
from netsim.core.grouping import sum_by_key
from netsim.network.flows import list_weights

#: A node is a hot spot if this part of its CPU time is due to uneven balancing.
MIN_EXCESS_SHARE = 0.2


class NodeHotSpot(NamedTuple):
    """The services whose tasks on the busiest node use `ratio` times the CPU time of their mean."""

    services: list[str]
    ratio: float


def measure_excessive_task_share(trial: TrialMeasurements, service: str) -> float | None:
    """Return the busiest task's share of the requests, unless chance explains it."""
    runs = [run.endpoints[service] for run in trial.records if service in run.endpoints]
    names = [task.name for task in trial.model.services.get(service, ())]
    if not (runs and names):
        return None
    # With weights, the task that is furthest above its intended share counts.
    weights = dict.fromkeys(runs[0].tasks, 1.0)
    weights |= zip(names, list_weights(trial.model, names), strict=True)
    tops = [
        max(
            ((x.requests, weights.get(k, 1)) for k, x in run.tasks.items()),
            key=lambda x: x[0] / (x[1] or 1),
        )
        for run in runs
    ]
    busiest, weight = map(fmean, zip(*tops, strict=True))
    total = fmean(run.sum_over_tasks("requests") for run in runs)
    fair = total * weight / sum(weights.values())
    is_excessive = busiest > MIN_IMBALANCE_RATIO * fair + MIN_SIGNIFICANT_Z_SCORE * math.sqrt(fair)
    return busiest / total if is_excessive else None


def find_node_hot_spot(trial: TrialMeasurements, group: str) -> NodeHotSpot | None:
    """Return the uneven services that make one node of a group the busiest in each run."""
    tasks = [task for task in trial.model.tasks.values() if task.node.group == group]
    if trial.scenario.has_planned_events or len({task.node.name for task in tasks}) < 2:
        return None
    used_ps = Counter[str]()
    fair_ps = Counter[str]()
    for run in trial.records:
        cpu_ps = {k: x.cpu_ps for each in run.endpoints.values() for k, x in each.tasks.items()}
        by_node = sum_by_key((task.node.name, cpu_ps.get(task.name, 0)) for task in tasks)
        busiest = max(by_node, key=by_node.__getitem__)
        for task in tasks:
            if task.node.name != busiest or task.name not in cpu_ps:
                continue
            endpoint = run.endpoints[task.endpoint]
            used_ps[task.endpoint] += cpu_ps[task.name]
            fair_ps[task.endpoint] += endpoint.sum_over_tasks("cpu_ps") // len(endpoint.tasks)
    excess_ps = used_ps - fair_ps
    large = (k for k, ps in excess_ps.most_common() if ps >= MIN_EXCESS_SHARE * excess_ps.total())
    names = [name for name in large if measure_excessive_task_share(trial, name)]
    used, fair = (sum(each[name] for name in names) for each in (used_ps, fair_ps))
    if used - fair <= MIN_EXCESS_SHARE * used_ps.total():
        return None
    return NodeHotSpot(names, used / fair)
