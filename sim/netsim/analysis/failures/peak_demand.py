"""Calculates the busiest resource of a swarm that lacks some tasks, or has them on other nodes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from typing import NamedTuple

from netsim.analysis.experiment.case import Case
from netsim.network.build import build_surviving_model
from netsim.network.demand import Demand, ResourceDemand, compute_demand
from netsim.network.demand.ledger import REPLICA_RESOURCE_KINDS
from netsim.network.demand.shift import CpuShift, PeakDemand
from netsim.network.limits import check_limits
from netsim.network.model.cpu_load import Placement
from netsim.network.model.entities import Model, PlacedService
from netsim.network.model.names import find_owner
from netsim.network.model.rescheduling import Move

#: The resources of a task that the other replicas must make up for when it is lost.
TASK_RESOURCE_KINDS = (*REPLICA_RESOURCE_KINDS, "pool", "rate_limit", "concurrency_limit")


class CrashLoss(NamedTuple):
    """What a crash takes away.

    Attributes:
        tasks: The number of lost tasks of each service or container.
        shares: Those tasks, as a fraction of all its tasks.
        entry_share: The lost fraction of the nodes at which requests enter the swarm.
        replaced: Where the new tasks go, for each service that gets any.
    """

    tasks: Counter[str]
    shares: dict[str, float]
    entry_share: float
    replaced: dict[str, Move]


class PeakFinder:
    """Shifts the demand of one swarm.

    Attributes:
        model: The swarm with all nodes up.
        cpus: The demand for its CPUs.
        before: The utilization of each resource in that swarm.
        peak_before: The highest of them.
    """

    def __init__(self, model: Model, demand: Demand) -> None:
        """Start from a swarm without faults or operations, under its peak demand."""
        self.model = model
        self.cpus = CpuShift(model, demand.cpus)
        self.before = {each.name: each.utilization for each in demand.resources}
        self.peak_before = max(self.before.values(), default=0.0)
        self._network_peak = _find_network_peak(demand)
        self._task_peaks = _find_task_peaks(model, demand)
        self._peaks_after: dict[tuple[str, ...], PeakDemand] = {}

    @property
    def calculated_swarms(self) -> int:
        """The number of whole swarms whose demand has been calculated."""
        return 1 + len(self._peaks_after)

    def get_usual(self, resource: str) -> float:
        """Return the utilization of a `PeakDemand`'s resource with all nodes up."""
        peaks = (x.utilization for x in self._task_peaks.values() if x.resource == resource)
        return self.before.get(resource) or next(peaks, 0.0)

    def add_replacements(self, moves: Iterable[Move]) -> Placement:
        """Return the original placement with the tasks that replace lost ones."""
        original = self.model.placement
        added = {move.service: (*original[move.service], *move.targets) for move in moves}
        return {**original, **added}

    def place(self, placement: Placement, down: Collection[str] = ()) -> Model:
        """Return the swarm with its tasks on these nodes, and without those that are down."""
        specs = self.model.scenario.services
        placed = {
            name: PlacedService(specs[name], tuple(placement.get(name, ()))) for name in specs
        }
        return build_surviving_model(self.model, placed, down)

    def find_surviving_peak(self, placement: Placement, down: Collection[str] = ()) -> PeakDemand:
        """Return the busiest of the resources and limits that get more work in another swarm."""
        survivors = self.place(placement, down)
        peaks = [
            PeakDemand(each.utilization, _name_resource(survivors, each))
            for each in compute_demand(survivors).resources
            if each.utilization > self.before.get(each.name, 0.0) + 1e-9
        ]
        known = {each.id for each in check_limits(self.model) if each.status == "exceeded"}
        peaks += (
            PeakDemand(each.used_at_load / each.max, f"{each.where}/{each.id}")
            for each in check_limits(survivors)
            if each.status == "exceeded" and each.allows_start and each.max and each.id not in known
        )
        return max(peaks, default=PeakDemand())

    def estimate_crash_peaks(self, case: Case, loss: CrashLoss) -> tuple[PeakDemand, PeakDemand]:
        """Return the busiest CPU or task resource before and after the tasks are replaced."""
        nodes = set(case.nodes)
        targets = {name: move.targets for name, move in loss.replaced.items()}
        during = self.cpus.find_peak(nodes, loss.tasks, {})
        after = self.cpus.find_peak(nodes, loss.tasks, targets)
        for name, share in loss.shares.items():
            replaced_fraction = len(targets.get(name, ())) / loss.tasks[name]
            during = max(during, self.find_task_peak(name, share))
            after = max(after, self.find_task_peak(name, share * (1 - replaced_fraction)))
        return during, after

    def bound_network_peak(self, loss: CrashLoss) -> PeakDemand:
        """Return the busiest link or table, if its demand rises as much as that for any task."""
        shares = (loss.entry_share, *loss.shares.values())
        largest_share = max((share for share in shares if share < 1), default=0)
        utilization = self._network_peak.utilization / (1 - largest_share)
        return self._network_peak._replace(utilization=utilization)

    def find_exact_peak_after(self, case: Case, loss: CrashLoss) -> PeakDemand:
        """Return the busiest resource in a model of the whole swarm that survives a crash."""
        if case.nodes not in self._peaks_after:  # The leader makes no difference.
            placement = self.add_replacements(loss.replaced.values())
            self._peaks_after[case.nodes] = self.find_surviving_peak(placement, set(case.nodes))
        return self._peaks_after[case.nodes]

    def find_task_peak(self, name: str, missing_share: float) -> PeakDemand:
        """Return the busiest resource of a service's tasks while a share of them is missing."""
        if name not in self._task_peaks or not 0 < missing_share < 1:
            return PeakDemand()
        peak = self._task_peaks[name]
        return peak._replace(utilization=peak.utilization / (1 - missing_share))


def _find_network_peak(demand: Demand) -> PeakDemand:
    """Return the busiest resource that is neither a CPU nor part of a task."""
    for each in demand.resources:  # The busiest come first.
        if each.kind not in ("cpu", "cpu_credits", *TASK_RESOURCE_KINDS):
            return PeakDemand(each.utilization, each.name)
    return PeakDemand()


def _find_task_peaks(model: Model, demand: Demand) -> dict[str, PeakDemand]:
    """Return the busiest resource of the tasks of each service."""
    peaks: dict[str, PeakDemand] = {}
    for each in demand.resources:  # The busiest come first.
        task = find_owner(model, each.name).task
        if task and each.kind in TASK_RESOURCE_KINDS and task.endpoint not in peaks:
            peaks[task.endpoint] = PeakDemand(each.utilization, f"{task.endpoint}/{each.kind}")
    return peaks


def _name_resource(model: Model, demand: ResourceDemand) -> str:
    """Name a task's resource after its service, because the replicas are alike."""
    task = find_owner(model, demand.name).task
    return f"{task.endpoint}/{demand.kind}" if task else demand.name
