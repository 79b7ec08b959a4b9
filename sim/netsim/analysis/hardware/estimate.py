"""Calculates how busy and how slow thousands of sizes are. It only orders them, and runs decide.

Each part of the work spreads over the nodes that can run it and survive the goal's losses. A node's
CPUs are an M/M/c queue, whose wait follows Sakasegawa (Annals of the Institute of Statistical
Mathematics 29, 1977). Links and tables get less busy with the number of nodes.
"""

from __future__ import annotations

import math
from collections.abc import Container, Mapping, Sequence
from itertools import compress
from typing import NamedTuple

import numpy as np

from netsim.analysis.goals.spares import NPlus
from netsim.analysis.hardware.size import Equipment
from netsim.analysis.hardware.work import Part, list_parts
from netsim.core.arrays import BoolArray, Float64Array
from netsim.core.data_files import load_data_table
from netsim.core.messages import Message, message
from netsim.network.demand import compute_demand
from netsim.network.model.entities import Model
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.network.model.names import find_owner
from netsim.scenario.peaks import has_constant_load
from netsim.scenario.thresholds import parse_thresholds

#: Beyond this utilization, the wait grows along a straight line, so that overloads have an order.
MAX_QUEUEING_UTILIZATION = 0.95
#: A link or table at half of its capacity counts as this share of the thresholds' room.
OTHER_RESOURCE_WEIGHT = 0.05
#: Users who wait send fewer requests, and a queue can absorb a peak. The calculation knows neither.
ELASTIC_OVERLOAD = 2.0
LINK_KINDS = ("nic_tx", "switch")
TABLE_KINDS = ("conntrack", "snat_ports", "ephemeral_ports", "dns_queries")
#: The columns of `describe`.
NODES, CORES, CPUS, MEMORY, NIC_RATE = range(5)


class Figures(NamedTuple):
    """What is calculated for some sizes. Each has a row, with a column by group or part.

    Attributes:
        utilizations: That of each group's busiest node or link.
        delays: See `Size.delay`.
        shortages: By how much each size exceeds its capacities. It is 0 if everything fits.
        tasks: The tasks of each part.
        memory_bytes: What the tasks on a node of each group need.
        cpu_utilizations: That of the CPUs of each group's busiest node.
    """

    utilizations: Float64Array
    delays: Float64Array
    shortages: Float64Array
    tasks: Float64Array
    memory_bytes: Float64Array
    cpu_utilizations: Float64Array


class Estimate:
    """The calculation for one swarm at one load.

    Args:
        model: The swarm on any nodes that it fits on.
        today: The number of nodes that each group has today.
        spares: The losses to survive.
        min_replicas: The replicas that runs have shown to be needed. None keeps today's.
        memory_margin: If given, each task counts with its memory limit, and this share more. The
            node needs some for itself too.
    """

    def __init__(
        self,
        model: Model,
        today: Mapping[str, int],
        spares: NPlus,
        min_replicas: Mapping[str, int] | None,
        memory_margin: float | None = None,
    ) -> None:
        self.model = model
        self._spares = spares
        self.groups = list(model.scenario.nodes)
        self.parts = list_parts(model, min_replicas, counts_limits=memory_margin is not None)
        self._memory_factor = 1 + (memory_margin or 0)
        host = load_data_table("host_memory.yaml")
        self._host_bytes = 0 if memory_margin is None else host["system_bytes"]["value"]
        shares = [[part.shares.get(name, 0.0) for name in self.groups] for part in self.parts]
        self._shares = np.array(shares).reshape(len(self.parts), len(self.groups))
        self._nodes_today = self._shares @ [today[name] for name in self.groups]
        self.max_utilizations = np.array([self._find_max_utilization(x) for x in self.groups])
        zones = group_nodes_by_zone(model).items() if spares.zone_down else ()
        self._zones = [[self._list_members(x, *zone) for x in self.groups] for zone in zones]
        #: For links and tables, and for what a run has shown: utilization times capacity.
        self._link_demands = np.zeros(len(self.groups))
        self._table_demands = np.zeros(len(self.groups))
        self._seen_demands = np.zeros(len(self.groups))
        self._read_other_resources()

    def describe(self, group: str, equipment: Equipment) -> list[float]:
        """Return the hardware of a group in the columns that `evaluate` takes."""
        today = self.model.scenario.nodes[group]
        spec = equipment.get_spec(today)
        cpus = spec.cores * spec.cpu_baseline * (today.smt or 1.0)
        rate = spec.nic.rate if "rate" in spec.nic.model_fields_set else today.nic.rate
        return [equipment.nodes, spec.cores, cpus, spec.memory or math.inf, rate]

    def correct(self, group: str, equipment: Equipment, utilization: float) -> None:
        """Record how busy a run has found the bottleneck in a group."""
        hardware = self.describe(group, equipment)
        index = self.groups.index(group)
        demand = utilization * hardware[NODES] * hardware[CPUS]
        self._seen_demands[index] = max(self._seen_demands[index], demand)

    def evaluate(self, hardware: Float64Array) -> Figures:
        """Calculate the sizes whose hardware is given by size, group and column."""
        counts, cores, capacities, memory, rates = np.moveaxis(hardware, 2, 0)
        nodes = np.clip(counts @ self._shares.T, 1, self._get("max_nodes"))
        left = nodes - self._count_lost_nodes(counts)
        is_stranded = (left < 1) & (self._get("cpus") > 0) & self._list_required()
        left = np.maximum(left, 1)
        tasks = self._count_tasks(nodes, left)
        work = self._get("cpus") + tasks * self._get("background_cpus")
        mean = (work / left) @ self._shares
        is_even = (self._get("is_spread") > 0) | (self._get("tasks") == 0)  # A global task stays.
        fullest = np.where(is_even, 1 / left, np.ceil(tasks / left - 1e-9) / tasks)
        is_host = self._shares > 0
        excess = (work * fullest)[..., None] - (work / left)[..., None] * self._shares
        busiest = mean + np.where(is_host, excess, 0).max(axis=1, initial=0)
        survivors = counts * np.where(is_host, (left / nodes)[..., None], 1).min(axis=1, initial=1)
        demands = np.maximum(self._link_demands / rates, self._seen_demands / capacities)
        others = np.maximum(demands, self._table_demands) / np.maximum(survivors, 1)
        cpu_utilizations = busiest / capacities
        utilizations = np.maximum(cpu_utilizations, others)
        waits = _estimate_wait(np.stack([mean, busiest]) / capacities, cores).mean(axis=0)
        delays = ((self._get("weight") / nodes) @ self._shares * counts * waits).sum(axis=1)
        delays += OTHER_RESOURCE_WEIGHT * _estimate_wait(others, 1).sum(axis=1)
        needed_bytes = self._memory_factor * self._spread(tasks, nodes, "memory_bytes")
        largest = (is_host * self._get("min_cores")[:, None]).max(axis=0, initial=0)
        reserved = np.maximum(self._spread(tasks, nodes, "reserved_cpus"), largest)
        ratios = np.stack(
            [
                utilizations / self.max_utilizations,
                (needed_bytes + self._host_bytes) / memory,
                reserved / cores,
            ]
        )
        shortages = (np.maximum(ratios - 1, 0) * (counts > 0)).sum(axis=(0, 2))
        crowding = np.maximum(tasks / nodes / self._get("max_per_node") - 1, 0)
        shortages += (crowding + is_stranded).sum(axis=1)
        return Figures(utilizations, delays, shortages, tasks, needed_bytes, cpu_utilizations)

    def list_misfits(self, hardware: Float64Array) -> list[Part]:
        """Return the parts of one size with a task that finds no node after the losses."""
        counts, cores, _, memory, _ = hardware.T[:, None]
        nodes = np.clip(counts @ self._shares.T, 1, self._get("max_nodes"))
        left = nodes - self._count_lost_nodes(counts)
        is_misfit = (left < 1) & self._list_required()
        left = np.maximum(left, 1)
        is_movable = self._get("max_nodes") == math.inf
        left = np.where(is_movable, left, nodes)
        tasks = self._count_tasks(left, left)
        is_misfit |= tasks / left > self._get("max_per_node")
        for field, room in (("memory_bytes", memory), ("reserved_cpus", cores)):
            is_full = self._spread(tasks, left, field) > room * (1 + 1e-9)
            is_misfit |= (is_full @ self._shares.T > 0) & (self._get(field) > 0)
        return list(compress(self.parts, is_misfit[0]))

    def list_replicas(self, tasks: Sequence[float]) -> dict[str, int]:
        """Return the services that get more replicas than today, given a row of `Figures.tasks`."""
        return {
            part.name: round(count)
            for part, count in zip(self.parts, tasks, strict=True)
            if part.name and part.tasks and round(count) > len(self.model.services[part.name])
        }

    def explain_shortage(self, group: str, hardware: Float64Array) -> Message | None:
        """Return why a group is too small in one size, if that is because of CPUs or memory."""
        index = self.groups.index(group)
        figures = self.evaluate(hardware[None])
        count, cores, cpus, memory, _ = hardware[index]
        utilization = float(figures.utilizations[0, index])
        own = sorted((x for x in self.parts if set(x.shares) == {group}), key=lambda x: -x.cpus)
        is_too_busy = utilization > self.max_utilizations[index]
        if is_too_busy and sum(part.cpus for part in own) > count * cpus:
            return message(
                "analysis.too_few_cpus",
                services=[part.name for part in own if part.name and part.cpus],
                needed=sum(part.cpus for part in own),
                available=float(count * cpus),
                is_burstable=bool(cpus < cores * (self.model.scenario.nodes[group].smt or 1)),
            )
        if is_too_busy:
            is_down = self._spares.has_events
            return message(
                "purchase.too_busy", group=group, utilization=utilization, is_down=is_down
            )
        needed_bytes = float(figures.memory_bytes[0, index]) / self._memory_factor
        if needed_bytes * self._memory_factor + self._host_bytes > memory:
            return message(
                "analysis.too_little_memory", needed_bytes=needed_bytes, size_bytes=memory
            )
        return message("analysis.tasks_do_not_fit") if figures.shortages[0] else None

    def _get(self, field: str) -> Float64Array:
        return np.array([getattr(part, field) for part in self.parts], float)

    def _list_required(self) -> BoolArray:
        """Return for each part whether more nodes could keep it running, and should."""
        accepted = self._spares.accepted
        required = [x.max_nodes == math.inf and x.name not in accepted for x in self.parts]
        return np.array(required, bool)

    def _count_lost_nodes(self, counts: Float64Array) -> Float64Array:
        lost = np.full((len(counts), len(self.parts)), float(self._spares.size))
        for zone in self._zones:
            members = np.column_stack([*map(_count_members, zone, counts.T)])
            lost = np.maximum(lost, np.ceil(members @ self._shares.T - 1e-9))
        return lost

    def _count_tasks(self, nodes: Float64Array, left: Float64Array) -> Float64Array:
        """Return the tasks of each part. Those that are evened divide among the surviving nodes."""
        least = self._get("tasks")
        whole = np.maximum(1, np.round(left))
        is_evened = (self._get("is_evened") > 0) & (nodes >= self._nodes_today - 1e-9)
        tasks = np.where(is_evened, np.ceil(least / whole) * whole, least)
        return np.where(least > 0, tasks, nodes)

    def _spread(self, tasks: Float64Array, nodes: Float64Array, field: str) -> Float64Array:
        """Return the mean amount on a node of each group, or that of one task if it is more."""
        amounts = self._get(field)
        largest = ((self._shares > 0) * amounts[:, None]).max(axis=0, initial=0)
        spread: Float64Array = np.maximum((tasks * amounts / nodes) @ self._shares, largest)
        return spread

    def _list_members(self, group: str, zone: str, nodes: Container[str]) -> list[bool]:
        """Return which of a group's first nodes are in a zone. Further nodes repeat that."""
        key, _, value = zone.partition("=")
        if values := self.model.scenario.nodes[group].labels.get(key):
            return [each == value for each in values]
        own = (name for name, node in self.model.nodes.items() if node.group == group)
        return [name in nodes for name in own] or [False]

    def _find_max_utilization(self, group: str) -> float:
        scenario = self.model.scenario
        is_closed = any(load.users for load in scenario.load.values())
        can_queue_peak = scenario.queues and not has_constant_load(scenario)
        limits = [ELASTIC_OVERLOAD if is_closed or can_queue_peak else 1.0]
        for each in parse_thresholds(scenario):
            if each.relative or "<" not in each.op or not each.limit:
                continue
            is_on_cpu = (each.kind, each.metric) == ("node", "cpu")
            names = scenario.match_nodes(each.name) if is_on_cpu else ()
            is_covered = any(self.model.nodes[name].group == group for name in names)
            if is_covered or each.path == "bottleneck.utilization":
                limits.append(each.limit)
        return min(limits)

    def _read_other_resources(self) -> None:
        """Note the busiest link and table of each group whose work can spread over more nodes."""
        model = self.model
        spreading = {x for part in self.parts if part.max_nodes == math.inf for x in part.shares}
        for each in compute_demand(model).resources:
            node = find_owner(model, each.name).node
            if node is None or each.kind not in (*LINK_KINDS, *TABLE_KINDS):
                continue
            spec = model.scenario.nodes[node.group]
            index = self.groups.index(node.group)
            if node.group in spreading:
                demands = self._link_demands if each.kind in LINK_KINDS else self._table_demands
                capacity = spec.count * (spec.nic.rate if each.kind in LINK_KINDS else 1)
                demands[index] = max(demands[index], each.utilization * capacity)


def _count_members(is_member: Sequence[bool], counts: Float64Array) -> Float64Array:
    """Return how many of each count of nodes are in a zone, if they are dealt out in turn."""
    totals = np.cumsum([0, *is_member])
    rounds, rest = np.divmod(counts.astype(int), len(is_member))
    members: Float64Array = rounds * totals[-1] + totals[rest]
    return members


def _estimate_wait(utilization: Float64Array, servers: Float64Array | int) -> Float64Array:
    """Return the mean wait in an M/M/c queue as a multiple of the service time."""
    busy = np.minimum(utilization, MAX_QUEUEING_UTILIZATION)
    wait: Float64Array = busy ** (np.sqrt(2 * (servers + 1)) - 1) / (servers * (1 - busy))
    return wait * (1 + (utilization - busy) / (1 - MAX_QUEUEING_UTILIZATION))
