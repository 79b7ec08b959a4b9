"""The cheapest passing point of a sweep for each load."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass

from netsim.analysis.sweep.quantity import to_base_unit
from netsim.analysis.sweep.result import PRICE_METRIC, SweepData, SweepPoint
from netsim.scenario.renamed_keys import current_path

#: Workload keys that set the demand. All other keys are choices, like the node count.
DEMAND_KEYS = (
    "rate",
    "users",
    "think_time",
    "request_size",
    "response_size",
    "bulk",
    "flows",
    "datagram",
)


@dataclass(frozen=True, slots=True)
class CheapestPoint:
    """The cheapest point that passes at one load.

    Attributes:
        load: The varied values that set the demand, by path. Empty if the demand is not varied.
        point: The point, or None if no point passes at this load.
        cost: Its price per hour or, without prices, the value of the only other varied path.
        inconclusive: Cheaper points that might pass with more runs.
    """

    load: dict[str, str]
    point: SweepPoint | None
    cost: float | None
    inconclusive: list[SweepPoint]


def find_cheapest_points(sweep: SweepData) -> list[CheapestPoint]:
    """Find the cheapest passing point for each load.

    Args:
        sweep: The results.

    Returns:
        One entry per load, in ascending order. Empty if the points cannot be ranked by cost,
        which takes either prices or exactly one varied quantity apart from the load.
    """
    demand_paths = [path for path in sweep.varied if _is_demand_path(path)]
    choice_paths = [path for path in sweep.varied if path not in demand_paths]
    by_load = defaultdict(list)
    for point in sweep.simulated_points:
        cost = point.get_number(PRICE_METRIC)
        if cost is None and len(choice_paths) == 1:
            cost = to_base_unit(point.values[choice_paths[0]])
        if cost is None:
            return []
        by_load[tuple(point.values[path] for path in demand_paths)].append((cost, point))
    cheapest = []
    for load in sorted(by_load, key=lambda texts: [(to_base_unit(x) or 0.0, x) for x in texts]):
        ranked = sorted(by_load[load], key=lambda pair: pair[0])
        best_cost, best = next((pair for pair in ranked if pair[1].result == "pass"), (None, None))
        inconclusive = [
            point
            for cost, point in ranked
            if point.result == "inconclusive" and (best_cost is None or cost < best_cost)
        ]
        values = dict(zip(demand_paths, load, strict=True))
        cheapest.append(CheapestPoint(values, best, best_cost, inconclusive))
    return cheapest


def _is_demand_path(path: str) -> bool:
    keys = current_path(path).split(".")
    return keys[0] == "load" and len(keys) > 2 and keys[2] in DEMAND_KEYS
