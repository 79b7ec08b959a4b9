"""What to buy for each load: of the points of a sweep that hold, the cheapest."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING

from netsim.analysis.sweep.quantity import size
from netsim.analysis.sweep.table import verdict

if TYPE_CHECKING:
    from netsim.analysis.sweep.table import Point, Sweep
from netsim.scenario.renamed_keys import current_path

PRICE = "price_per_h"
#: Words of a workload that say how much is asked; the others say how, and can be chosen like what is bought.
DEMAND = (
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
class Size:
    """The cheapest point that carries a load and meets all expectations; None: no point surely does.

    ``load``: the varied values that say how much is asked, by path. ``cost``: price per hour, or without prices the value of
    the one other field that is varied; ``open``: cheaper points that cannot be decided.
    """

    load: dict[str, str]
    point: Point | None
    cost: float | None
    open: list[Point]


def demand_paths(sweep: Sweep) -> list[str]:
    """The varied paths that say how much is asked."""
    parts = {path: current_path(path).split(".") for path in sweep.varied}
    return [
        path
        for path, words in parts.items()
        if words[0] == "load" and len(words) > 2 and words[2] in DEMAND
    ]


def sizes(sweep: Sweep) -> list[Size]:
    """One for each load, from small to large; none where nothing tells what is cheaper."""
    demand = demand_paths(sweep)
    choices = [path for path in sweep.varied if path not in demand]
    groups: dict[tuple[str, ...], list[tuple[float, Point]]] = {}
    for point in sweep.points:
        if point.status == "ok":
            cost = _cost(point, choices)
            if cost is None:
                return []
            groups.setdefault(tuple(point.values[path] for path in demand), []).append(
                (cost, point)
            )
    chosen = []
    for values, points in sorted(
        groups.items(), key=lambda item: [(size(x) or 0.0, x) for x in item[0]]
    ):
        ranked = sorted(points, key=lambda pair: (pair[0], pair[1].number))
        best = next(((cost, point) for cost, point in ranked if verdict(point) == "pass"), None)
        cheaper = [
            point
            for cost, point in ranked
            if verdict(point) == "inconclusive" and (best is None or cost < best[0])
        ]
        load = dict(zip(demand, values, strict=True))
        chosen.append(Size(load, best and best[1], best and best[0], cheaper))
    return chosen


def _cost(point: Point, choices: list[str]) -> float | None:
    price = point.metrics.get(PRICE)
    if isinstance(price, (int, float)):
        return float(price)
    return size(point.values[choices[0]]) if len(choices) == 1 else None


def chosen_text(choice: Size) -> str:
    """``nodes.worker.count 2 for 0.7/h``: what to buy for a load."""
    if choice.point is None:
        return "none surely holds"
    rest = {path: value for path, value in choice.point.values.items() if path not in choice.load}
    price = f" for {choice.cost:.4g}/h" if PRICE in choice.point.metrics else ""
    return (values_text(rest) or "as it is") + price


def open_text(choice: Size) -> str:
    """The cheaper points that more replications may show to hold."""
    return "; ".join(
        values_text(
            {path: value for path, value in point.values.items() if path not in choice.load}
        )
        for point in choice.open
    )


def values_text(values: Mapping[str, str]) -> str:
    """``nodes.worker.count 2, load.users.rate 100/s``."""
    return ", ".join(f"{path} {value}" for path, value in values.items())


def sizes_table(sized: list[Size]) -> list[tuple[str, str, str]]:
    """A head and a row for each load."""
    rows = [
        (values_text(one.load) or "the load", chosen_text(one), open_text(one) or "-")
        for one in sized
    ]
    return [("load", "cheapest that holds", "cheaper, but undecided"), *rows]
