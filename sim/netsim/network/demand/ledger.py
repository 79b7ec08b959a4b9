"""Adds up the demand for resources, and compares it with their capacity."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from typing import NamedTuple

#: The resources that each task has for itself, and that its requests share.
REPLICA_RESOURCE_KINDS = ("workers", "threads", "cpu_limit")


class ResourceDemand(NamedTuple):
    """The expected use of one resource.

    Attributes:
        name: Its name as in a run's resources, such as `worker-1/cpu` or `web.1/workers`.
        kind: "cpu", "cpu_credits", "cpu_limit", "threads", "workers", "pool", "nic_tx", "switch",
            "rate_limit", "concurrency_limit", "conntrack", "snat_ports", "ephemeral_ports" or
            another kind of `LOAD_LIMIT_RULES`.
        utilization: Demand divided by capacity. Above 1 means overload.
    """

    name: str
    kind: str
    utilization: float


class Resource(NamedTuple):
    """A capacity. One name can have several, such as a link's bits and packets per second.

    Attributes:
        name: See `ResourceDemand`.
        kind: See `ResourceDemand`.
        capacity: The amount that is available.
        unit: What is counted. Only amounts of the same unit are added.
    """

    name: str
    kind: str
    capacity: float
    unit: Hashable


class Ledger:
    """The demand for each resource, or for each set of resources that can share some work.

    `find_tightest_set` needs `keeps_sets`, and `list_utilizations` needs the opposite.
    """

    def __init__(self, *, keeps_sets: bool) -> None:
        self._keeps_sets = keeps_sets
        self._by_resource: dict[Resource, float] = defaultdict(float)
        self._by_set: dict[frozenset[Resource], float] = defaultdict(float)

    def add(self, amounts: Iterable[tuple[Resource, float]]) -> None:
        """Add work that is expected to be split like this, but that any of the resources can do."""
        if not self._keeps_sets:
            for resource, amount in amounts:
                self._by_resource[resource] += amount
            return
        split = list(amounts)
        total = sum(amount for _, amount in split)
        if total > 0:
            self._by_set[frozenset(resource for resource, _ in split)] += total

    def iter_utilizations(self) -> Iterator[tuple[Resource, float]]:
        """Yield each capacity that is used, and its utilization with the expected split."""
        for resource, amount in self._by_resource.items():
            if not amount:
                continue
            if utilization := amount / resource.capacity:
                yield resource, utilization

    def list_utilizations(self) -> tuple[ResourceDemand, ...]:
        """Return the utilization of each resource with the expected split, the busiest first."""
        rows = (ResourceDemand(r.name, r.kind, x) for r, x in self.iter_utilizations())
        busiest: dict[str, ResourceDemand] = {}
        for row in sorted(rows, key=lambda row: (-row.utilization, row.name)):
            busiest.setdefault(row.name, row)
        return tuple(row for row in busiest.values() if row.utilization > 0)

    def find_tightest_set(self) -> tuple[ResourceDemand, ...]:
        """Return the resources that are busiest however work is split, with their mean utilization.

        The work that only a set of resources can do must fit in their total capacity (Hall's
        condition). This is checked for each set that was added, and for all resources of each unit.
        """
        by_member = defaultdict(list)
        by_unit = defaultdict[Hashable, set[Resource]](set)
        for members in self._by_set:
            member = next(iter(members))
            by_member[member].append(members)
            by_unit[member.unit].update(members)

        def compute_utilization(members: frozenset[Resource]) -> float:
            subsets = (each for member in members for each in by_member[member] if each <= members)
            demand = math.fsum(self._by_set[each] for each in subsets)
            return demand / math.fsum(member.capacity for member in members)

        if not self._by_set:
            return ()
        tightest = max((*self._by_set, *map(frozenset, by_unit.values())), key=compute_utilization)
        utilization = compute_utilization(tightest)
        rows = sorted(ResourceDemand(each.name, each.kind, utilization) for each in tightest)
        return tuple(rows) if utilization else ()
