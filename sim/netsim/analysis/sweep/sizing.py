"""The cheapest passing point of a sweep for each load."""

from __future__ import annotations

from collections import defaultdict

from netsim.analysis.sweep.quantity import to_base_unit
from netsim.analysis.sweep.result import PRICE_METRIC, VARIANT_PARAMETER, SweepData, SweepPoint
from netsim.analysis.sweep.spec import ADD_PREFIX
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.version_text import is_version_path

#: Workload keys that set the demand. All other keys are choices, like the node count.
LOAD_DEFINING_WORKLOAD_KEYS = (
    "rate",
    "users",
    "think_time",
    "request_size",
    "response_size",
    "bulk",
    "flows",
    "datagram",
)


def find_cheapest_passing_point_per_load(sweep: SweepData) -> list[SweepPoint | None]:
    """Find the cheapest configuration that meets the thresholds at each load in a sweep.

    The cost of a point is its price. Without prices, it is the value of the only varied path that
    does not set the load, such as a node count.

    Args:
        sweep: The results.

    Returns:
        One entry per load in the order of the design, which is None if no point passes at that
        load. The list is empty if only the load varies, or if the points have no cost or prices
        that cannot be compared.
    """
    demand_paths = [path for path in sweep.varied if _is_offered_load_setting(path)]
    if all(_is_offered_load_setting(path) for each in sweep.variants.values() for path in each):
        demand_paths.append(VARIANT_PARAMETER)
    choice_paths = [path for path in sweep.varied if path not in demand_paths]
    if not choice_paths:
        return []
    if not sweep.has_comparable_prices and any(PRICE_METRIC in p.metrics for p in sweep.points):
        return []
    choice, *other_choices = choice_paths
    is_size = not (other_choices or choice == VARIANT_PARAMETER or is_version_path(choice))
    costs = {}
    points_by_load = defaultdict(list)
    for point in sweep.simulated_points:
        cost = point.get_number(PRICE_METRIC)
        if cost is None and is_size:
            cost = to_base_unit(point.values[choice])
        if cost is None:
            return []
        costs[point.point] = cost
        values = sweep.variants.get(point.values.get(VARIANT_PARAMETER, ""), {}) | point.values
        load = frozenset(item for item in values.items() if _is_offered_load_setting(item[0]))
        points_by_load[load].append(point)
    return [
        min((p for p in points if p.result == "pass"), key=lambda p: costs[p.point], default=None)
        for points in points_by_load.values()
    ]


def _is_offered_load_setting(path: str) -> bool:
    keys = parse_key_path(path.removeprefix(ADD_PREFIX))
    return keys[0] == "load" and (len(keys) <= 2 or keys[2] in LOAD_DEFINING_WORKLOAD_KEYS)
