"""The search for the cheapest machine type and node count, by branch and bound.

Arithmetic gives the smallest count of each type that could work. Once some candidate has passed,
one failure of the largest cheaper count is enough to rule out a whole type. Like `--min-nodes`,
this assumes that adding a node never makes a passing cluster fail.

Services are sized once, on ample hardware. Repeating that for each type would multiply the runs,
although it could find a cheaper mix of more and smaller replicas.

A type replaces the group's `cores`, `cpu_baseline`, `cpu_model`, `memory`, `price` and the NIC
settings that it gives. It fails if it has fewer CPUs than a task's limit, and is simulated with at
most 16 nodes, or four times the calculated minimum. Two managers are never chosen, and prices in
different currencies never compared. Types are ranked by their own price, and the traffic of the
answer is added.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from netsim.analysis.experiment.models import describe_invalid_scenario
from netsim.analysis.plan.catalog import MachineType
from netsim.analysis.plan.result import PlanCandidate, PlanPoint
from netsim.analysis.recommend.goals import NPlus
from netsim.analysis.recommend.memory_budget import compute_memory_shortages
from netsim.analysis.recommend.node_counts import lacks_nodes, resize_group
from netsim.core.messages import Message, message
from netsim.core.prices import HOURS_PER_MONTH
from netsim.network.build import build_model
from netsim.network.demand import compute_min_cpus
from netsim.network.model.entities import Model
from netsim.network.model.ranking import can_host
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

#: With a global service, counts up to this many, or four times the current one, are considered.
MAX_NODE_COUNT = 200
#: A type is simulated with up to this factor times the count that arithmetic asks for, or up to
#: `MIN_NODE_COUNT_SEARCH_LIMIT` nodes if that is more.
MAX_COUNT_FACTOR = 4
MIN_NODE_COUNT_SEARCH_LIMIT = 16


def compute_cpu_demand(scenario: Scenario) -> dict[str, float]:
    """Return a lower bound on the CPUs that each service keeps busy if the thresholds are met.

    It covers only the services' own work for workloads with a fixed rate, without the requests that
    may fail. Networking, background work and optional calls are left to the simulation.
    """
    allowed_errors = [each.limit for each in parse_thresholds(scenario) if each.limits_error_rate]
    served = 1 - max(allowed_errors, default=0.0)
    return compute_min_cpus(scenario, {k: served * v for k, v in get_peak_rates(scenario).items()})


def compute_cpu_limited_load_factor(
    model: Model, demand: dict[str, float], goal: NPlus
) -> tuple[float, Message]:
    """Return an upper bound on the load that the nodes' CPUs can handle, without simulating.

    Services that run only on some set of nodes cannot use more than the CPUs of that set. The sets
    that are checked are the nodes of each service, and those of all services together.

    Args:
        model: The swarm with all nodes up.
        demand: The number of CPUs that each service keeps busy at the current load.
        goal: The crashes to survive. Tasks can then move to any eligible node.

    Returns:
        The bound as a multiple of the current load, and a message that names the limiting services.
    """
    scenario = model.scenario
    all_nodes = model.nodes.values()
    cpus = {node.name: node.cores * scenario.nodes[node.group].cpu_baseline for node in all_nodes}
    hosts = {name: {t.node.name for t in model.services[name]} for name in demand if demand[name]}
    bounds = [(math.inf, message("analysis.not_simulated"))]
    all_hosts = set[str]().union(*hosts.values())
    for nodes in (*hosts.values(), all_hosts):
        if not nodes:
            continue
        services = [name for name in hosts if hosts[name] <= nodes]
        needed = math.fsum(demand[name] for name in services)
        specs = [scenario.services[name] for name in services]
        eligible = [n.name for n in all_nodes if any(can_host(n, s) for s in specs)]
        down = _choose_crashes(model, sorted(eligible, key=cpus.__getitem__, reverse=True), goal)
        left = (cpus[node] for node in eligible if node not in down)
        available = min(math.fsum(cpus[node] for node in nodes), math.fsum(left))
        reason = message(
            "analysis.too_few_cpus",
            services=services,
            needed=needed,
            available=available,
            is_burstable=any(cpus[n.name] < n.cores for n in all_nodes if n.name in nodes),
        )
        bounds.append((available / needed, reason))
    return min(bounds, key=lambda bound: bound[0])


def _choose_crashes(model: Model, nodes: Sequence[str], goal: NPlus) -> set[str]:
    """Return the first nodes that can crash together and leave each accepted service a node."""
    specs = [model.scenario.services[name] for name in goal.accepted]
    homes = [{k for k, node in model.nodes.items() if can_host(node, x)} for x in specs]
    down: set[str] = set()
    for node in nodes:
        is_ignored = any(node in home and home <= down | {node} for home in homes)
        if len(down) < goal.size and not is_ignored:
            down.add(node)
    return down


@dataclass
class CheapestMachineSearch:
    """Finds the cheapest machine type and count for one node group.

    Attributes:
        scenario: The scenario at its peak, with the margin added to its load.
        group: The name of the node group.
        goal: The crashes to survive.
        demand: The result of `compute_cpu_demand`.
        simulate: Verifies the scenario with a number of machines of a type in the group.
        on_candidate: Receives each candidate that was simulated.
        margin: The fraction by which a node's memory must exceed what its tasks may use.
        best: The cheapest candidate that has passed.
        simulated: The candidates that were simulated, by machine type and count.
    """

    scenario: Scenario
    group: str
    goal: NPlus
    demand: dict[str, float]
    simulate: Callable[[MachineType, int], PlanPoint]
    on_candidate: Callable[[PlanPoint], None] | None = None
    margin: float = 0.0
    best: PlanCandidate | None = None
    simulated: dict[tuple[str, int], PlanCandidate] = field(default_factory=dict)

    def run(self, types: Sequence[MachineType]) -> list[PlanCandidate]:
        """Search the machine types for the cheapest type and node count that meets the thresholds.

        Returns:
            The candidates to report, the cheapest first: the answer, the cheaper candidates that
            were ruled out, and more expensive alternatives.
        """
        high = self._get_max_useful_node_count()
        lowest = {}
        for machine in types:
            could_pass = partial(self._passes_static_checks, machine)
            lowest[machine.name] = _find_min_sufficient_count(could_pass, 1, high)
        for machine in sorted(types, key=lambda each: _get_cost_sort_key(each, lowest[each.name])):
            self._search_type(machine, lowest[machine.name], high)
        if self.best:
            for machine in types:
                self._recheck_type(machine, lowest[machine.name], high)
        rows = (row for each in types for row in self._explain(each, lowest[each.name], high))
        return sorted(rows, key=lambda row: (row.monthly_cost, row.count, row.machine))

    def _search_type(self, machine: MachineType, low: int, high: int) -> None:
        """Simulate the counts of a type, from `low` to `high`, that could beat the best so far."""
        top = min(high, _get_highest_simulated_count(low))
        top = self._get_max_node_count_below_best_cost(machine, top)
        if low > top:
            return
        if not self.simulated:  # The most promising type probably passes near `low`.
            self._simulate_until_smallest_pass(machine, low, top)
            return
        # The other types probably fail, which two large counts are enough to show.
        for count in (min(2 * low, top), top):
            if self._passes(machine, count):
                self._simulate_until_smallest_pass(machine, low, count)
                return

    def _recheck_type(self, machine: MachineType, low: int, high: int) -> None:
        """Test a type just below the best cost, in case it failed only at a far larger count."""
        top = self._get_max_node_count_below_best_cost(machine, high)
        if low <= top <= _get_highest_simulated_count(low) and self._passes(machine, top):
            self._simulate_until_smallest_pass(machine, low, top)

    def _simulate_until_smallest_pass(self, machine: MachineType, low: int, high: int) -> None:
        """Search the counts from `low` to `high`. The smallest that passes becomes `best`."""
        _find_min_sufficient_count(partial(self._passes, machine), low, high)

    def _get_max_useful_node_count(self) -> int:
        """Return the largest node count worth trying.

        This is one node per task, plus two for each node that may be down, but at least the
        current count. A global service uses every node, so a generous fixed cap applies instead.
        """
        current = self.scenario.nodes[self.group].count
        services = self.scenario.services.values()
        if any(service.is_global for service in services):
            return max(MAX_NODE_COUNT, MAX_COUNT_FACTOR * current)
        return max(current, sum(each.initial_task_count for each in services) + 2 * self.goal.size)

    def _get_max_node_count_below_best_cost(self, machine: MachineType, high: int) -> int:
        """Return the most nodes of this type, up to `high`, that cost less than the best so far.

        At equal cost, fewer nodes count as cheaper. Return 0 if even one node costs too much.
        """
        if self.best is None:
            return high
        rank = (self.best.monthly_cost, self.best.count, self.best.machine)
        count = bisect_left(range(1, high + 1), rank, key=partial(_get_cost_sort_key, machine))
        if count > 1 and self._leaves_two_managers(count):
            return count - 1
        return count

    def _leaves_two_managers(self, count: int) -> bool:
        """Return whether a count gives two managers, who lose their quorum if either one fails."""
        groups = {n: x.count for n, x in self.scenario.nodes.items() if x.role == "manager"}
        return self.group in groups and sum((groups | {self.group: count}).values()) == 2

    def _passes_static_checks(self, machine: MachineType, count: int) -> bool:
        return self._check_without_simulating(machine, count).status != "fail"

    def _check_without_simulating(self, machine: MachineType, count: int) -> PlanCandidate:
        """Check task placement, memory and CPU demand for `count` nodes, without simulating.

        The returned candidate has the status "fail" if a check fails, and otherwise "skipped".
        """
        variant, _ = resize_group(machine.apply_to(self.scenario, self.group), self.group, count)
        candidate = partial(PlanCandidate, at=count, **_describe(machine, count))
        if isinstance(variant, Message):
            return candidate(status="fail", reason=variant)
        if self._leaves_two_managers(count):
            return candidate(status="fail", reason=message("analysis.two_managers"))
        try:
            model = build_model(variant, audit=True)
        except ScenarioError as error:
            reason = describe_invalid_scenario(error)
            return candidate(status="fail" if lacks_nodes(error) else "inconclusive", reason=reason)
        bound, reason = compute_cpu_limited_load_factor(model, self.demand, self.goal)
        max_headroom = bound * (1 + self.margin) - 1 if bound < math.inf else None
        if bound < 1:
            return candidate(status="fail", reason=reason, max_headroom=max_headroom)
        if shortage := self._explain_memory_shortage(model):
            return candidate(status="fail", reason=shortage)
        reason = message("analysis.not_simulated")
        return candidate(status="skipped", reason=reason, max_headroom=max_headroom)

    def _explain_memory_shortage(self, model: Model) -> Message | None:
        shortages = compute_memory_shortages(model, 1 / (1 + self.margin))
        needs = [x for node, (x, _) in shortages.items() if model.nodes[node].group == self.group]
        if not needs:
            return None
        size_bytes = model.scenario.nodes[self.group].memory
        return message("analysis.too_little_memory", needed_bytes=max(needs), size_bytes=size_bytes)

    def _passes(self, machine: MachineType, count: int) -> bool:
        """Return whether `count` machines pass. A new outcome is recorded and may become `best`."""
        key = (machine.name, count)
        if key in self.simulated:
            return self.simulated[key].status == "pass"
        checked = self._check_without_simulating(machine, count)
        if checked.status == "fail":
            return False  # A further node can change the placement for the worse.
        point = self.simulate(machine, count)
        max_headroom = checked.max_headroom
        if point.status == "fail":  # It failed with the margin added to its load.
            max_headroom = min(self.margin, max_headroom or self.margin)
        candidate = PlanCandidate(
            **dict(point), **_describe(machine, count), max_headroom=max_headroom
        )
        self.simulated[key] = candidate
        if point.status == "pass":  # Only counts that would beat the best one are simulated.
            self.best = candidate
        if self.on_candidate is not None:
            self.on_candidate(candidate)
        return point.status == "pass"

    def _explain(self, machine: MachineType, low: int, high: int) -> Iterator[PlanCandidate]:
        """Yield up to two candidates that summarize the search for one machine type.

        The first shows why the type does not pass at a lower cost than the answer. The second is
        its smallest node count that passed or, if none was simulated, that might pass.

        Args:
            machine: The machine type.
            low: The smallest node count that passes the checks that need no simulation.
            high: The largest node count that the search considers.
        """
        cheaper = self._get_max_node_count_below_best_cost(machine, high)
        tried = [each for (name, _), each in sorted(self.simulated.items()) if name == machine.name]
        passed = [each for each in tried if each.status == "pass"]
        failed = [each for each in tried if each.status != "pass"]
        if 0 < cheaper < low:
            yield self._check_without_simulating(machine, cheaper)
        elif cheaper and failed:
            yield next((each for each in failed if each.count >= cheaper), failed[-1])
        if passed:
            yield passed[0]
        elif cheaper < low <= high and not tried:
            yield self._check_without_simulating(machine, low)


def _get_highest_simulated_count(low: int) -> int:
    return max(MAX_COUNT_FACTOR * low, MIN_NODE_COUNT_SEARCH_LIMIT)


def _get_cost_sort_key(machine: MachineType, count: int) -> tuple[float, int, str]:
    """Return the monthly cost, count and name. At equal cost, fewer nodes are better."""
    return round(machine.price.per_h * HOURS_PER_MONTH * count, 6), count, machine.name


def _describe(machine: MachineType, count: int) -> dict[str, Any]:
    monthly_cost, _, _ = _get_cost_sort_key(machine, count)
    return {"monthly_cost": monthly_cost, "count": count, "machine": machine.name}


def _find_min_sufficient_count(is_enough: Callable[[int], bool], low: int, high: int) -> int:
    """Return the smallest integer from `low` to `high` for which `is_enough` is true.

    Return `high + 1` if there is none. This is an exponential search from `low`, because the answer
    is usually close to it.
    """
    probe, step = low, 1
    while not is_enough(probe):
        if probe == high:
            return high + 1
        low = probe + 1
        probe = min(probe + step, high)
        step = 2 * step
    return low + bisect_left(range(low, probe), 1, key=is_enough)
