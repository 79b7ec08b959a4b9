"""Calculates how many nodes of each group the current load needs, without a simulation.

For each size, Swarm's scheduler places the tasks, a zone or node is lost, and its tasks move. The
demand model then gives the utilization of each node, scaled to what the runs have measured. The
measured latency grows by the further wait for a CPU. Timeouts, memory that is not reserved, and
tables such as conntrack are left out, so only `netsim plan` confirms a count.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.grouping import sum_by_key
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.stats.queueing import compute_mean_slowdown
from netsim.network.demand import compute_demand
from netsim.network.model.cpu_load import CpuLoad
from netsim.network.model.fabric import list_zones
from netsim.network.model.names import parse_resource_name, parse_task_name
from netsim.network.model.shrinking import (
    SmallerSwarm,
    Survivors,
    choose_tolerance,
    has_quorum,
    list_tied_services,
)
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.sizing import GroupSizing, Shortage, Sizing
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.node_removal import choose_nodes_to_remove, explain_dependency_on_nodes
from netsim.scenario.thresholds import Threshold, parse_thresholds
from netsim.scenario.unknowns import list_unknowns

#: A size must suffice in most of this many deployments. In a larger swarm, they differ little.
DEPLOYMENTS, MAX_TASKS_FOR_SEVERAL_DEPLOYMENTS = 3, 200
#: The crashes that are tried: those of this many of the busiest nodes of the group.
CRASHES_PER_GROUP = 3
#: The name under which the work of the routing mesh is spread over the entry nodes.
_MESH = ""


class _LatencyBudget(NamedTuple):
    """The room below a latency threshold, and the time that it loses per unit of slowdown."""

    workload: str
    room_s: float
    exposed_s: float


class _Verdict(NamedTuple):
    """What a size lacks, if anything, and the utilization of the group's busiest node."""

    shortage: Shortage | None
    cpu: float = 0.0


def size_node_groups(metrics: RunMetrics, checks: Sequence[ThresholdResult]) -> Sizing | None:
    """Return the nodes that each group needs, or None if the runs give no basis for that.

    Args:
        metrics: The scenario's own runs, with the breakdown of their latency.
        checks: The verdicts on them.
    """
    scenario = metrics.model.scenario
    loads = scenario.load.values()
    has_only_requests = loads and not scenario.sessions and all(x.bulk is None for x in loads)
    has_failed = any(each.status == "fail" and not each.needs_matrix for each in checks)
    if not (has_only_requests and scenario.has_swarm) or has_failed or list_unknowns(scenario):
        return None
    sizer = _Sizer(metrics)
    return Sizing(
        tolerance=sizer.tolerance,
        accepted=tuple(sizer.accepted),
        groups={name: sizer.size(name) for name, group in scenario.nodes.items() if group.count},
    )


def _list_latency_budgets(
    thresholds: Sequence[Threshold], workloads: Mapping[str, WorkloadMetrics]
) -> Iterator[_LatencyBudget]:
    """Yield a budget for each workload of each upper limit on latency.

    A slow request's own CPU time grows with the mean slowdown. In addition, the slowdown that a
    request meets is about exponential, so its quantile q is -ln(1 - q) times the mean.
    """
    for threshold in thresholds:
        if not threshold.limits_latency or threshold.relative or "<" not in threshold.op:
            continue
        quantile = min(LATENCY_QUANTILES.get(threshold.detail, 0.5), LATENCY_QUANTILES["p999"])
        for name in threshold.filter_matching_names(workloads):
            workload = workloads[name]
            median_s = _get_cpu_time_s(workload, "p50")
            exposed_s = median_s
            if quantile > 0.5:
                tail = -math.log1p(-quantile) - 1
                exposed_s = max(median_s, _get_cpu_time_s(workload, "p99")) + tail * median_s
            latency_s = workload.latency_s[threshold.detail].value or 0.0
            yield _LatencyBudget(name, max(0.0, threshold.limit - latency_s), exposed_s)


def _get_cpu_time_s(workload: WorkloadMetrics, percentile: str) -> float:
    work = workload.attribution.get(percentile, {}).get("app.work")
    return (work.value or 0.0) if work else 0.0


class _Sizer:
    """Judges the sizes of one swarm's node groups against what its runs have measured."""

    def __init__(self, metrics: RunMetrics) -> None:
        model = metrics.model
        thresholds = parse_thresholds(model.scenario)
        self._metrics = metrics
        self._model = model
        self._groups = model.scenario.nodes
        self._cpus = compute_demand(model).cpus
        self._budgets = list(_list_latency_budgets(thresholds, metrics.workloads))
        self._max_cpu = {name: self._find_max_cpu(name, thresholds) for name in self._groups}
        self._task_usage = self._measure_busiest_tasks()
        self.tolerance = choose_tolerance(model)
        self.accepted = list_tied_services(model, self.tolerance)
        # Utilizations are calculated first, and then scaled up where the runs have measured more.
        self._scales = dict.fromkeys(self._groups, 1.0)
        now = Survivors(model.nodes, model.placement, ())
        calculated = self._find_peaks(now)
        self._scales = {name: self._find_scale(name, calculated[name]) for name in self._groups}
        self._slowdowns = self._compute_slowdowns(self._find_peaks(now))
        work = sum_by_key(
            (task.node.group, self._cpus.get(name, 0.0) / len(tasks))
            for name, tasks in model.services.items()
            for task in tasks
        )
        self._work_shares = {name: work[name] / (sum(work.values()) or 1) for name in work}
        self._deploy = cache(lambda removed, sample: SmallerSwarm(model, removed, sample))

    def size(self, group: str) -> GroupSizing:
        """Find the fewest nodes of a group that suffice, by bisection."""
        count = self._groups[group].count
        verdicts = {count: self._judge_size(group, count)}
        shortage = verdicts[count].shortage
        if shortage and not shortage.is_of_other_nodes(group):
            cpu = verdicts[count].cpu
            return GroupSizing(count=count, needed=count, cpu=cpu, shortage=shortage, is_short=True)
        too_few, enough = 0, count
        while enough - too_few > 1:
            middle = (too_few + enough + 1) // 2
            verdicts[middle] = self._judge_size(group, middle)
            if verdicts[middle].shortage:
                too_few = middle
            else:
                enough = middle
        shortage = verdicts[too_few].shortage if too_few else None
        return GroupSizing(count=count, needed=enough, cpu=verdicts[enough].cpu, shortage=shortage)

    def _judge_size(self, group: str, count: int) -> _Verdict:
        """Return the verdict on the median deployment with `count` nodes in a group."""
        scenario = self._model.scenario
        removed = frozenset(choose_nodes_to_remove(scenario, group, count))
        if explain_dependency_on_nodes(scenario, removed):
            return _Verdict(Shortage(kind="tied", subject=group))
        is_small = len(self._model.tasks) <= MAX_TASKS_FOR_SEVERAL_DEPLOYMENTS
        verdicts = [
            self._judge_deployment(group, self._deploy(removed, sample))
            for sample in range(DEPLOYMENTS if is_small else 1)
        ]
        verdicts.sort(key=lambda each: (each.shortage is not None, each.cpu))
        return verdicts[len(verdicts) // 2]

    def _judge_deployment(self, group: str, swarm: SmallerSwarm) -> _Verdict:
        if swarm.intact.unplaced:
            return _Verdict(Shortage(kind="placement", subject=swarm.intact.unplaced[0]))
        shortages = []
        cpu = 0.0
        for down in self._list_failures(group, swarm.intact):
            state = swarm.lose(down)
            peaks = self._find_peaks(state)
            cpu = max(cpu, peaks[group])
            if not has_quorum(swarm.intact.nodes, down):
                shortages.append(Shortage(kind="quorum"))
            found = list(self._iter_shortages(state, peaks))
            if found and not self._has_moved_tasks_out(group, state):
                found = [each for each in found if self._is_about(group, each)]
            shortages += found
        # The reasons that no other group can make up for come first.
        own = (Shortage(kind="quorum"), Shortage(kind="cpu", subject=group))
        shortages.sort(key=lambda each: each not in own)
        return _Verdict(shortages[0] if shortages else None, cpu)

    def _has_moved_tasks_out(self, group: str, state: Survivors) -> bool:
        """Return whether other groups have taken over tasks that a group runs now."""
        for name, tasks in self._model.services.items():
            before = sum(task.node.group != group for task in tasks)
            after = sum(state.nodes[host].group != group for host in state.placement.get(name, ()))
            if after > before:
                return True
        return False

    def _is_about(self, group: str, shortage: Shortage) -> bool:
        """Return whether a shortage is one of a group's nodes, or of the tasks that they run."""
        if shortage.kind == "latency":
            return self._work_shares.get(group, 0.0) > 0
        if shortage.kind in ("placement", "task"):
            groups = {task.node.group for task in self._model.services[shortage.subject]}
            return group in groups or not groups
        return not shortage.is_of_other_nodes(group)

    def _list_failures(self, group: str, state: Survivors) -> list[Sequence[str]]:
        if self.tolerance == "none":
            return [()]
        busy = self._compute_utilizations(state)
        names = [name for name, node in state.nodes.items() if node.group == group]
        names.sort(key=lambda name: busy.get(name, 0.0), reverse=True)
        failures: list[Sequence[str]] = [[name] for name in names[:CRASHES_PER_GROUP]]
        if self.tolerance == "zone":
            zones = list_zones(self._model.scenario, self._model.nodes)
            failures += zones.values()
        return failures

    def _iter_shortages(self, state: Survivors, peaks: Mapping[str, float]) -> Iterator[Shortage]:
        for name in state.unplaced:
            if name not in self.accepted:
                yield Shortage(kind="placement", subject=name)
        if state.nodes.keys().isdisjoint(self._model.entry_nodes()):
            yield Shortage(kind="tied")
        for name, peak in peaks.items():
            if peak > self._max_cpu[name]:
                yield Shortage(kind="cpu", subject=name)
            if self._estimate_nic_utilization(name, state) > BUSY_UTILIZATION:
                yield Shortage(kind="network", subject=name)
        slowdowns = self._compute_slowdowns(peaks)
        added = sum(
            share * (slowdowns[name] - self._slowdowns[name])
            for name, share in self._work_shares.items()
        )
        for budget in self._budgets:
            if added * budget.exposed_s > budget.room_s:
                yield Shortage(kind="latency", subject=budget.workload)
        for name, usage in self._task_usage.items():
            # A thread or worker that waits for a CPU is busy for longer.
            groups = {state.nodes[host].group for host in state.placement[name]}
            growth = max((slowdowns[x] / self._slowdowns[x] for x in groups), default=0.0)
            growth *= len(self._model.services[name]) / max(1, len(state.placement[name]))
            if usage < BUSY_UTILIZATION < usage * growth:
                yield Shortage(kind="task", subject=name)

    def _compute_utilizations(self, state: Survivors) -> dict[str, float]:
        scenario = self._model.scenario
        cpus = {name: x for name, x in self._cpus.items() if name not in self._model.nodes}
        for name, hosts in state.placement.items():
            background = len(hosts) * scenario.services[name].work.background_cpus
            cpus[name] = cpus.get(name, 0.0) + background
        cpus[_MESH] = sum(self._cpus.get(name, 0.0) for name in self._model.nodes)
        entries = [name for name in self._model.entry_nodes() if name in state.nodes]
        if scenario.outside.load_balancer.effective_algorithm == "first":
            entries = entries[:1]
        load = CpuLoad(scenario, state.nodes, cpus)
        return load.compute_utilizations({**state.placement, _MESH: entries})

    def _find_peaks(self, state: Survivors) -> dict[str, float]:
        """Return the CPU utilization of the busiest node of each group."""
        peaks = dict.fromkeys(self._groups, 0.0)
        for name, utilization in self._compute_utilizations(state).items():
            group = state.nodes[name].group
            peaks[group] = max(peaks[group], utilization * self._scales[group])
        return peaks

    def _find_scale(self, group: str, calculated: float) -> float:
        """Return the ratio of the measured to the calculated load on a group's busiest node."""
        cpus = {x.cpu_resource_name for x in self._model.nodes.values() if x.group == group}
        busy = self._metrics.resources.measure_busiest(sorted(cpus)).mean if cpus else 0.0
        # The calculation is relative to the capacity that is left when all SMT siblings are busy.
        slowest = self._groups[group].smt or 1.0
        measured = busy * (1 - (1 - slowest) * busy) / slowest
        return max(1.0, measured / calculated) if calculated else 1.0

    def _compute_slowdowns(self, peaks: Mapping[str, float]) -> dict[str, float]:
        """Return the factor by which other work stretches CPU time on each group's busiest node."""
        slowdowns = {}
        for name, peak in peaks.items():
            group = self._groups[name]
            busy = min(peak, BUSY_UTILIZATION)
            by_sibling = 1 + busy * (1 / (group.smt or 1.0) - 1)
            slowdowns[name] = by_sibling * compute_mean_slowdown(group.cores, busy)
        return slowdowns

    def _find_max_cpu(self, group: str, thresholds: Sequence[Threshold]) -> float:
        """Return the highest utilization that a group's nodes may have."""
        limits = [BUSY_UTILIZATION]
        for each in thresholds:
            if each.relative or "<" not in each.op:
                continue
            if each.path == "bottleneck.utilization":
                limits.append(each.limit)
            if (each.kind, each.metric) == ("node", "cpu"):
                names = self._model.scenario.match_nodes(each.name)
                limits += [each.limit for x in names if self._model.nodes[x].group == group]
        return min(limits)

    def _estimate_nic_utilization(self, group: str, state: Survivors) -> float:
        """Return the mean utilization of a group's NICs if its surviving nodes take all traffic."""
        nodes = [self._metrics.nodes[x] for x, y in self._model.nodes.items() if y.group == group]
        sent = sum(node.nic_tx.value or 0.0 for node in nodes)
        received = sum(node.nic_rx.value or 0.0 for node in nodes)
        left = sum(node.group == group for node in state.nodes.values())
        return max(sent, received) / left if left else 0.0

    def _measure_busiest_tasks(self) -> dict[str, float]:
        """Return the highest utilization of the threads or workers of each service's tasks."""
        resources = self._metrics.resources
        usage: dict[str, float] = {}
        for name in resources.list_by_kind("threads", "workers"):
            service = parse_task_name(parse_resource_name(name).place).endpoint
            if service in self._model.services:
                usage[service] = max(usage.get(service, 0.0), resources.get_utilization(name))
        return usage
