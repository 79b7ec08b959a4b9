"""Answers `--min-nodes` and `--cheapest`, which restrict the search for hardware to one group.

All tasks must fit while all nodes are up, and a group of managers needs three nodes to survive a
failure. A type of the catalog replaces the group's `cores`, `cpu_baseline`, `cpu_model`, `memory`,
`price` and the NIC settings that it gives. It fails if it has fewer CPUs than a task's limit. Types
are ranked by their own price, and the traffic of the answer is added.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from netsim.analysis.capacity.search import TOLERANCE
from netsim.analysis.experiment.confidence import Confidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import LOAD, PROBE
from netsim.analysis.goals.goal import Attainment
from netsim.analysis.hardware.catalog import MachineType
from netsim.analysis.hardware.offers import Offers, offer_catalog, offer_counts
from netsim.analysis.hardware.search import Candidate, HardwareSearch
from netsim.analysis.hardware.size import Equipment, describe_equipment
from netsim.analysis.plan.planner import CapacityPlanner, build_point
from netsim.analysis.plan.result import PlanCandidate, PlanPoint, PlanSummary
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.node_counts import resize_group
from netsim.analysis.recommend.search import Changes
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.core.prices import HOURS_PER_MONTH
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import ThresholdSyntaxError, parse_scenario_threshold

#: This many cheaper types get a run that shows why they fail. The others are only calculated.
MAX_PROBED_TYPES = 3


@dataclass
class GroupSizer:
    """The search for the nodes of one group, and its result so far.

    Attributes:
        planner: Has the runner, and receives the status, the points and the notes.
        base: The swarm at the load to plan for.
        group: The group.
        summary: Its size.
        change: The changes to the services that the answer needs.
        hardware: The changes that give the group the answer's size, and its type.
        candidates: With a catalog: the answer, and a row for each type.
    """

    planner: CapacityPlanner
    base: Experiment
    group: str
    summary: PlanSummary = field(init=False)
    change: ScenarioChange | None = None
    hardware: Changes = ()
    candidates: list[PlanCandidate] = field(default_factory=list)

    def __post_init__(self) -> None:
        """Start without an answer."""
        self.summary = PlanSummary(unit="nodes", current=self.base.system.nodes[self.group].count)
        self._tried: dict[tuple[str, int], PlanCandidate] = {}
        self._probes_left = MAX_PROBED_TYPES

    def find_min_nodes(self) -> None:
        """Find the fewest of today's machines that pass."""
        planner = self.planner

        def record(candidate: Candidate, found: Attainment) -> None:
            count = candidate.size.groups[self.group].nodes
            planner.record(count, found.evidence, self._rename_nodes(candidate))

        search = self._run(self.base, offer_counts(self.base.system, self.group), on_check=record)
        assert search.best is not None
        assert search.found is not None
        record(search.best, search.found)  # A leaner variant of it may have failed since.
        count = search.best.size.groups[self.group].nodes
        current = self.base.system.nodes[self.group].count
        is_tried = any(each.at == current for each in planner.evaluated_points)
        if search.is_verified and count < current and not is_tried:
            # More nodes can be worse, so a smaller answer says nothing about today's size.
            search.probe({self.group: Equipment(current)})
        points = sorted(planner.evaluated_points, key=lambda each: each.at or 0)
        lower = [each for each in points if (each.at or 0) < count]
        failed = max((each.at or 0 for each in lower if each.status == "fail"), default=0)
        if search.is_verified:
            planner.limiting_point = next((x for x in lower[::-1] if x.status != "pass"), None)
            update = {"value": count, "low": failed + 1, "high": count}
            self.summary = self.summary.model_copy(update=update)
        elif planner.status == "impossible":
            planner.limiting_point = next((x for x in points[::-1] if x.runs), points[-1])
        elif failed:
            self.summary = self.summary.model_copy(update={"low": failed + 1})
        planner.add_notes_about_points(self.summary.value)

    def find_cheapest(self, types: Sequence[MachineType], margin: float) -> None:
        """Find the cheapest type and count that pass with a margin of load and memory."""
        planner = self.planner
        offers = offer_catalog(self.base.system, self.group, types)

        def record(candidate: Candidate, found: Attainment) -> None:
            equipment = candidate.size.groups[self.group]
            point = build_point(equipment.nodes, found.evidence, self._rename_nodes(candidate))
            is_unproven = point.status == "pass" and found.confidence is not Confidence.VERIFY
            row = _describe(equipment, point, margin if point.status == "fail" else None)
            status = "inconclusive" if is_unproven else row.status
            self._tried[row.machine, row.count] = row.model_copy(update={"status": status})
            self.candidates = sorted(self._tried.values(), key=_rank)
            if planner.options.on_point:
                planner.options.on_point(row)

        loaded = self.base.at_load(1 + margin)
        search = self._run(loaded, offers, on_check=record, memory_margin=margin)
        assert search.best is not None
        assert search.found is not None
        record(search.best, search.found)
        equipment = search.best.size.groups[self.group]
        assert equipment.machine is not None
        best = self._tried[equipment.machine.name, equipment.nodes]
        if search.is_verified:
            best = self._add_headroom(best, search.best, margin)
            planner.notes += [*best.notes, _list_unsized(self.base.system)]
        else:
            planner.limiting_point = best
            if len(self.base.system.nodes) > 1:
                planner.notes.append(message("analysis.one_group", group=self.group))
        rows = (
            x for machine in types for x in self._explain(search, offers, machine, best, margin)
        )
        self.candidates = sorted([best, *rows], key=_rank)
        if margin:
            planner.notes.append(message("analysis.margin", margin=margin))

    def _run(self, swarm: Experiment, offers: Offers, **options: Any) -> HardwareSearch:
        planner = self.planner
        search = planner.prepare_search(swarm, [offers], planner.goal, veto=self._veto, **options)
        if search.run():
            assert search.best is not None
            planner.status = "found"
            equipment = search.best.size.groups[self.group]
            self.hardware = describe_equipment(self.base.system, self.group, equipment)
            if changes := (*search.best.settings, *search.best.replicas):
                self.change = join_changes(changes)
                planner.notes += self.change.list_notes()
        elif search.found and search.found.worst.point_status == "fail":
            planner.status = "impossible"
        return search

    def _veto(self, change: ScenarioChange) -> Message | None:
        """Only the services may change. A global one grows with the number of nodes."""
        services = self.base.system.services
        changed = [services.get(str(path[1])) for path in change.values_by_key_path]
        can_grow = change.cost == "resources" and all(x and not x.is_global for x in changed)
        is_setting = change.cost == "free" and all(changed)
        moves = any(path[2:3] == ("placement",) for path in change.values_by_key_path)
        is_allowed = (can_grow or is_setting) and not (change.is_manual or moves)
        return None if is_allowed else message("veto.not_sizing")

    def _rename_nodes(self, candidate: Candidate) -> dict[str, str]:
        """Return the original names of the nodes that a smaller group has renumbered."""
        count = candidate.size.groups[self.group].nodes
        return resize_group(self.base.system, self.group, count)[1]

    def _add_headroom(self, row: PlanCandidate, best: Candidate, margin: float) -> PlanCandidate:
        """The headroom is only an estimate, and crashes take long to simulate."""
        assert isinstance(best.swarm, Experiment)
        planner = self.planner
        rule = PROBE if planner.goal.size else LOAD
        found = planner.search_loads(best.swarm.at_load(1), rule, TOLERANCE, lambda *_: None)
        return (
            row.model_copy(update={"headroom": max(margin, found.sustained - 1)}) if found else row
        )

    def _explain(
        self,
        search: HardwareSearch,
        offers: Offers,
        machine: MachineType,
        best: PlanCandidate,
        margin: float,
    ) -> Iterator[PlanCandidate]:
        """Yield why a type does not pass for less than the answer, or the least that it costs."""
        rows = {x.nodes: x for x in offers[self.group] if x.machine is machine}
        unknown = PlanPoint(at=None, status="fail")
        cheaper = [x for x in rows.values() if _rank(_describe(x, unknown)) < _rank(best)]
        if cheaper:
            most = cheaper[-1]
            key = machine.name, most.nodes
            row = self._calculate(search, most, margin, message("analysis.slower"))
            if row.status == "skipped" and key not in self._tried and self._probes_left:
                self._probes_left -= 1
                search.probe({self.group: most})
            yield self._tried.get(key, row)
        elif machine.name != best.machine:
            hardware = np.array([search.ladder.describe({self.group: x}) for x in rows.values()])
            fitting = np.flatnonzero(search.estimate.evaluate(hardware).shortages == 0)
            if len(fitting):
                least = list(rows.values())[fitting[0]]
                yield self._calculate(search, least, margin, message("analysis.not_simulated"))

    def _calculate(
        self, search: HardwareSearch, equipment: Equipment, margin: float, otherwise: Message
    ) -> PlanCandidate:
        hardware = search.ladder.describe({self.group: equipment})
        shortage = search.estimate.explain_shortage(self.group, hardware)
        peak = float(search.estimate.evaluate(hardware[None]).utilizations.max())
        point = PlanPoint(at=equipment.nodes, status="fail", reason=shortage or otherwise)
        row = _describe(equipment, point, (1 + margin) / peak - 1 if peak else None)
        return row if shortage else row.model_copy(update={"status": "skipped"})


def _describe(
    equipment: Equipment, point: PlanPoint, max_headroom: float | None = None
) -> PlanCandidate:
    machine = equipment.machine
    assert machine is not None
    assert machine.price is not None
    cost = round(machine.price.per_h * HOURS_PER_MONTH * equipment.nodes, 6)
    hardware = {"machine": machine.name, "count": equipment.nodes, "monthly_cost": cost}
    return PlanCandidate.model_validate(dict(point) | hardware | {"max_headroom": max_headroom})


def _rank(row: PlanCandidate) -> tuple[float, int, str]:
    return row.monthly_cost, row.count, row.machine


def _list_unsized(scenario: Scenario) -> Message:
    unsized = [
        name
        for name, spec in scenario.services.items()
        if not (spec.resources.reservations.memory or spec.resources.limits.memory)
    ]
    return message("analysis.machine_assumptions", services=unsized)


def require_lasting_thresholds(scenario: Scenario, group: str) -> None:
    """Check that no threshold names a node that a smaller group would lack.

    Raises:
        EngineError: One does.
    """
    smallest, _ = resize_group(scenario, group, 1)
    if isinstance(smallest, Message):
        return
    for text in scenario.thresholds:
        try:
            parse_scenario_threshold(smallest, text)
        except ThresholdSyntaxError:
            raise EngineError(
                f"threshold '{text}' names a node that the plan removes: use a wildcard, as in "
                "worker-*"
            ) from None
