"""Orders the sizes by cost, so that each is calculated to be faster than all cheaper ones.

The groups are added one at a time, while those that are left have ample nodes, and only the Pareto
frontier of cost and delay is kept. The counts of a single machine are all kept, so that runs show
why the one below the answer fails.
"""

from __future__ import annotations

import math
import statistics
from collections.abc import Callable, Mapping, Sequence

import numpy as np
import numpy.typing as npt

from netsim.analysis.hardware.estimate import CORES, CPUS, NODES, Estimate, Figures
from netsim.analysis.hardware.offers import Offers
from netsim.analysis.hardware.size import Equipment, Size
from netsim.core.arrays import Float64Array, Int64Array
from netsim.scenario.schema.root import Scenario

#: A dearer size must have less delay by this share, and by the second amount.
MIN_GAIN, MIN_ABSOLUTE_GAIN = 0.02, 1e-4
#: A size is expected to pass if its delay is within the thresholds' room, and no node is busier.
MAX_EXPECTED_UTILIZATION = 0.85
#: On ample hardware, no node is busier, and the delay takes at most this share of the room.
AMPLE_UTILIZATION = 0.4
#: The ample size costs at most this multiple of the least that fits, and the largest of the ample.
MAX_COST_STEP = 4
#: Without prices, other machines must save this factor of CPUs to be worth replacing today's.
UNPRICED_REPLACEMENT = 1.2
#: This many sizes are calculated at once, which bounds the memory.
CHUNK_SIZE = 2048


class Ladder:
    """The sizes that are worth trying.

    Attributes:
        sizes: The cheapest first.
        expected: The position of the first that is expected to pass.
        ample: That of the first with so much room that only settings can keep it from passing.
        fits: Whether its sizes have the capacity for the load, by calculation.
    """

    def __init__(self, scenario: Scenario, estimate: Estimate, offers: Offers) -> None:
        """Choose among the offers to a scenario's groups. Any other group stays as it is."""
        self._estimate = estimate
        self._offered = list(offers)
        self._offers = [
            offers.get(name) or [Equipment(spec.count)] for name, spec in scenario.nodes.items()
        ]
        groups = list(zip(scenario.nodes, self._offers, strict=True))
        self._hardware = [
            np.array([estimate.describe(name, x) for x in each]) for name, each in groups
        ]
        self._costs = [_list_costs(scenario, name, each) for name, each in groups]
        choices = self._choose()
        figures = self._evaluate(choices)
        self.fits = bool(figures.shortages.min() == 0)
        self.sizes = [self._build_size(row, figures, index) for index, row in enumerate(choices)]
        has_room = figures.shortages <= figures.shortages.min()
        self.expected = self._find(has_room, MAX_EXPECTED_UTILIZATION, 1.0)
        today = sum(x.count * x.cores for x in scenario.nodes.values())
        cores = sum(
            x[choices[:, i], NODES] * x[choices[:, i], CORES] for i, x in enumerate(self._hardware)
        )
        is_no_less = has_room & (cores >= today)
        ample = self._find(is_no_less, AMPLE_UTILIZATION, AMPLE_UTILIZATION)
        # A limit that no hardware can meet would otherwise ask for the largest size.
        least = self.sizes[self._find(is_no_less, math.inf, math.inf)].cost_per_h
        reach = self.count_up_to(MAX_COST_STEP * least) - 1
        self.expected = min(self.expected, reach)
        self.ample = min(max(self.expected, ample), reach)
        del self.sizes[self.count_up_to(MAX_COST_STEP * self.sizes[self.ample].cost_per_h) :]

    def build(self, equipment: Mapping[str, Equipment]) -> Size:
        """Return the size with one of the offers to each group, even if it is not worth trying."""
        rows = zip(self._estimate.groups, self._offers, strict=True)
        choice = np.array([list(each).index(equipment.get(x, each[0])) for x, each in rows])
        return self._build_size(choice, self._evaluate(choice[None]), 0)

    def find_larger(self, size: Size, step: float, group: str | None) -> Size | None:
        """Return the first dearer size with more for a group, or else the last within a step."""
        dearer = self.sizes[self.count_up_to(size.cost_per_h * (1 + 1e-9)) :]
        if group:

            def count_cpus(each: Size) -> float:
                hardware = self._estimate.describe(group, each.groups[group])
                return hardware[NODES] * hardware[CPUS]

            return next((x for x in dearer if count_cpus(x) > count_cpus(size)), None)
        near = [each for each in dearer if each.cost_per_h <= (1 + step) * size.cost_per_h]
        return near[-1] if near else next(iter(dearer), None)

    def count_up_to(self, cost_per_h: float) -> int:
        """Return the number of sizes that cost no more than that."""
        return sum(each.cost_per_h <= cost_per_h for each in self.sizes)

    def describe(self, equipment: Mapping[str, Equipment]) -> Float64Array:
        """Return the hardware of a swarm in which some groups have other nodes."""
        rows = zip(self._estimate.groups, self._offers, strict=True)
        return np.array([self._estimate.describe(x, equipment.get(x, each[0])) for x, each in rows])

    def _find(self, is_eligible: npt.NDArray[np.bool_], utilization: float, delay: float) -> int:
        """Return the first size within some limits, or with about the least that any can have."""
        peaks = np.array([each.peak for each in self.sizes])
        delays = np.array([each.delay for each in self.sizes])
        is_eligible = is_eligible if is_eligible.any() else np.arange(len(peaks)) == len(peaks) - 1
        # A task that cannot be split keeps its node busy at any size.
        has_room = is_eligible & (
            peaks <= max(utilization, (1 + MIN_GAIN) * peaks[is_eligible].min())
        )
        is_fast = has_room & (delays <= delay + delays[has_room].min())
        return int(is_fast.argmax())

    def _choose(self) -> Int64Array:
        """Return the offer that each size takes for each group."""
        varied = [index for index, each in enumerate(self._offers) if len(each) > 1]
        largest = [int((each[:, NODES] * each[:, CPUS]).argmax()) for each in self._hardware]
        choices = np.array([largest])
        for group in varied:
            offers = len(self._offers[group])
            choices = np.repeat(choices, offers, axis=0)
            choices[:, group] = np.tile(np.arange(offers), len(choices) // offers)
            if len(self._offered) > 1 or any(each.machine for each in self._offers[group]):
                choices = self._select_frontier(choices)
        return choices

    def _select_frontier(self, choices: Int64Array) -> Int64Array:
        figures = self._evaluate(choices)
        fitting = np.flatnonzero(figures.shortages <= figures.shortages.min() * (1 + MIN_GAIN))
        costs = self._add_costs(choices[fitting]).round(9)
        kept = []
        best = np.inf
        for index in fitting[np.lexsort((figures.delays[fitting], costs))]:
            if figures.delays[index] < (1 - MIN_GAIN) * best - MIN_ABSOLUTE_GAIN:
                kept.append(index)
                best = figures.delays[index]
        return choices[kept]

    def _add_costs(self, choices: Int64Array) -> Float64Array:
        costs = [each[choices[:, group]] for group, each in enumerate(self._costs)]
        return np.asarray(np.sum(costs, axis=0), np.float64)

    def _evaluate(self, choices: Int64Array) -> Figures:
        hardware = np.stack(
            [x[choices[:, group]] for group, x in enumerate(self._hardware)], axis=1
        )
        chunks = (
            hardware[start : start + CHUNK_SIZE] for start in range(0, len(hardware), CHUNK_SIZE)
        )
        return Figures(
            *map(np.concatenate, zip(*map(self._estimate.evaluate, chunks), strict=True))
        )

    def _build_size(self, choice: Int64Array, figures: Figures, index: int) -> Size:
        names = self._estimate.groups
        chosen = {name: self._offers[group][choice[group]] for group, name in enumerate(names)}
        return Size(
            groups={name: chosen[name] for name in self._offered},
            replicas=self._estimate.list_replicas(figures.tasks[index].tolist()),
            cost_per_h=float(self._add_costs(choice[None])[0]),
            utilizations=dict(zip(names, figures.utilizations[index].tolist(), strict=True)),
            delay=float(figures.delays[index]),
        )


def _list_costs(scenario: Scenario, group: str, offers: Sequence[Equipment]) -> Float64Array:
    """Return the price of each offer. A CPU without a price costs as much as the swarm's others."""
    known = [x.price.per_h / x.cores for x in scenario.nodes.values() if x.price and x.price.per_h]
    core_per_h = statistics.median(known or [1.0])
    specs = [each.get_spec(scenario.nodes[group]) for each in offers]
    factors = [UNPRICED_REPLACEMENT if each.machine else 1 for each in offers]
    prices = [
        spec.price.per_h if spec.price and spec.price.per_h else factor * spec.cores * core_per_h
        for spec, factor in zip(specs, factors, strict=True)
    ]
    return np.array([price * each.nodes for price, each in zip(prices, offers, strict=True)])


def find_first(passes: Callable[[int], bool], start: int, last: int) -> int | None:
    """Return the first position that passes, by an exponential search from `start` up to `last`."""
    failing, passing = -1, None
    position, step = start, 1
    while position > failing and (passing is None or position < passing):
        if passes(position):
            passing = position
            position = max(position - step, 0)
        else:
            failing = position
            position = min(position + step, last)
        step *= 2
        if passing is not None and failing >= 0:
            position = (failing + passing + 1) // 2
    return passing
