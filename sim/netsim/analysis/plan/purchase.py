"""Answers `netsim plan --load`: what to change and to buy for a load, in steps.

If no plan sustains the load, the steps are those for the highest load that can be reached.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

from netsim.analysis.answer.defaults.table import describe_uses, find_in_max_load
from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import explain_limit, find_root_cause
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_deployment
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.replay import describe_command
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.schedule import simulate_all_rows, simulate_in_full
from netsim.analysis.failures.selection import parse_event_pattern
from netsim.analysis.plan.planner import CapacityPlanner
from netsim.analysis.plan.purchase_search import PurchaseSearch, group_into_steps
from netsim.analysis.plan.result import Purchase, PurchaseStep, is_about_failures
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.goals import explain_outcome
from netsim.analysis.recommend.patch import Patcher
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.analysis.recommend.search import Changes
from netsim.analysis.recommend.violations import Violations, list_causes_to_fix
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.core.portability import make_relative_path
from netsim.core.prices import HOURS_PER_MONTH
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.scenario.goals import Goals
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.root import Scenario


@dataclass
class Purchaser:
    """The state of one plan.

    Attributes:
        planner: Has the runner, and receives the status and the notes.
        today: The swarm at its current load.
        load: The multiple of that which the plan is for.
        goals: The events that the swarm must survive there.
        reload: As in `PurchaseSearch`.
        patcher: Edits copies of the user's files. None if they are not regular files.
        on_step: Receives what is being simulated.
        purchase: The result so far, which an interruption keeps.
    """

    planner: CapacityPlanner
    today: Experiment
    load: float
    goals: Goals
    reload: Callable[[Mapping[str, str], float], Experiment]
    patcher: Patcher | None
    on_step: Callable[[Message], None]
    purchase: Purchase | None = None

    def run(self) -> None:
        """Find the steps, and then what each of them reaches."""
        runner = self.planner.runner
        self.on_step(message("purchase.today"))
        max_load = None if check_deployment(self.today) else self.planner.search_as_run(self.today)
        if max_load is None:
            raise EngineError("the scenario cannot be deployed; netsim check shows why")
        current_rps = compute_load_rps(self.today.system, [max_load.peaks[0].pilot])
        cause = find_root_cause(runner, max_load)
        self.purchase = Purchase(
            load_rps=self.load * current_rps,
            current_rps=current_rps,
            max_rps=max_load.compute_rps(current_rps),
            bottleneck=cause and cause.to_cause(),
            current_monthly_cost=_measure_monthly_cost(self.today.system),
            defaults=tuple(describe_uses(find_in_max_load(max_load))),
            assumed=tuple(format_key_path(each.path) for each in self.today.system.assumptions),
        )
        search = self._search(max_load, self.load)
        if search.sustain_load():
            self._conclude(search)
        else:
            search = self._settle_for_less(search)
        self._describe(search)

    def _update(self, **fields: Any) -> None:
        assert self.purchase is not None
        self.purchase = self.purchase.model_copy(update=fields)

    def _search(self, max_load: MaxLoad, load: float, changes: Changes = ()) -> PurchaseSearch:
        runner = self.planner.runner
        return PurchaseSearch(
            runner, self.today, max_load, load, self.goals, self.reload, self.on_step, changes
        )

    def _conclude(self, search: PurchaseSearch) -> None:
        """Set the status of a plan that sustains its load with all nodes up."""
        if not search.survive_events():
            self.planner.status = "impossible" if search.unmet_event else "inconclusive"
            self._update(event=search.unmet_event, limit=self._explain_event(search))
        elif (matrix := search.verify_matrix()) and matrix.status != "pass":
            self.planner.status = matrix.status
            check = matrix.worst_check
            self._update(limit=message("purchase.missed", threshold=check.text if check else None))
        else:
            self.planner.status = "pass"

    def _explain_event(self, search: PurchaseSearch) -> Message | None:
        found = search.unmet
        system = self.today.system
        if isinstance(found, Violations):
            worst = find_worst(found.unmet)
            causes = list_causes_to_fix(worst)
            # The advice for a service that no other node can run already says so.
            is_stranded = not worst.runs and any(x == "no_suitable_node" for x, _ in causes)
            reason = None if is_stranded else explain_outcome(worst) or explain_failure(worst)
        else:
            known = found.list_causes() if found else []
            reason = known[0].message if known else None
            causes = [(each.code.value, each.where) for each in known]
        return message(
            "purchase.event", reason=reason, advice=explain_lack_of_change(system, causes)
        )

    def _settle_for_less(self, search: PurchaseSearch) -> PurchaseSearch:
        """Name the limit that no change lifts, and return the search for the load below it."""
        runner = self.planner.runner
        today = search.max_load
        worst = find_worst(search.unmet.evidence) if search.unmet else None
        if worst and worst.runs and worst.point_status != "fail":  # It is only undecided.
            self._update(limit=explain_outcome(worst))
            return search
        self.planner.status = "impossible"
        self.on_step(message("purchase.highest"))
        best = self._find_max_load(today, search.changes, today.sustained or 1.0) or today
        cause = find_root_cause(runner, best) if best.factor.value else None
        if best.sustained >= self.load and worst:  # The scenario's own events fail.
            self._update(limit=explain_outcome(worst) or explain_failure(worst))
            return self._search(today, 0)
        self._update(limit=cause.to_cause().message if cause else explain_limit(best))
        reached = best.factor.low or 0.0
        if reached > (today.factor.high or today.sustained):
            lower = self._search(today, float(f"{reached:.3g}"), search.changes)
            if lower.sustain_load():
                return lower
        return self._search(today, 0)

    def _describe(self, search: PurchaseSearch) -> None:
        """Add the steps of a search. With a load of 0, it has found nothing worth doing."""
        assert self.purchase is not None
        changes = search.changes
        steps = self._group(changes)
        if self.patcher and changes:
            patch = self.patcher.build_patch([part for step in steps for part in step])
            folder = make_relative_path(patch.folder)
            self._update(patch=patch.format_diff(), patch_folder=folder)
        self._update(steps=tuple(self._iter_steps(search, steps)))
        system = self.today.system
        self.planner.notes += list_rebalancing_notes(
            system, self.today.with_changes(changes).system
        )
        self.on_step(message("purchase.failures"))
        self._update(worst_before=self._find_worst_failure(self.today))
        verified = search.verified if search.load else ()
        if verified and find_worst(verified).status == "pass":
            final = self.reload(_collect_values(changes), search.load)
            seed = self.planner.runner.seed
            command = describe_command(
                final.scenario, seed=seed, runs=None, engine="auto", effort="verdict"
            )
            met = self.goals.list_options() if self.planner.status == "pass" else []
            self._update(
                verified_rps=search.load * self.purchase.current_rps,
                command=f"{command.format_for_shell()} {shlex.join(met)}".rstrip(),
            )
            self._update(worst_after=self._find_worst_failure(final))

    def _group(self, changes: Changes) -> list[Changes]:
        """Return the steps in an order in which each can be deployed.

        Replicas that do not fit on today's nodes belong to the purchase that makes room for them.
        """
        steps: list[Changes] = []
        waiting: Changes = ()
        for group in group_into_steps(changes):
            earlier = [each for step in steps for each in step]
            is_bought = group[0].cost == "hardware"
            if not is_bought and check_deployment(self.today.with_changes([*earlier, *group])):
                waiting += group
            else:
                steps.append(group)
        return [*steps[:-1], steps[-1] + waiting] if steps else [waiting] * bool(waiting)

    def _iter_steps(self, search: PurchaseSearch, steps: list[Changes]) -> Iterator[PurchaseStep]:
        assert self.purchase is not None
        done: Changes = ()
        load = search.max_load.sustained or 1.0
        for number, step in enumerate(steps, 1):
            self.on_step(message("purchase.step", number=number, total=len(steps)))
            before = self.today.with_changes(done).system
            done += step
            is_last = number == len(steps)
            start = search.load if is_last else load
            found = self._find_max_load(search.max_load, done, start, is_rough=not is_last)
            load = (found and found.sustained) or load
            joined = join_changes(step)
            is_bought = any(each.cost == "hardware" for each in step)
            after = self.today.with_changes(done).system
            manual = self.patcher.edit(done).manual if self.patcher else done
            yield PurchaseStep(
                kind="buy" if is_bought else "change",
                set=dict(joined.cli_overrides),
                monthly_cost=_measure_added_cost(before, after),
                changes=joined.instructions,
                machine=_name_machine(step[0], after) if is_bought else None,
                notes=joined.list_notes(),
                max_rps=found.compute_rps(self.purchase.current_rps) if found else None,
                event=next(filter(None, map(search.events.get, step[0].cli_overrides)), None),
                is_in_patch=not any(each in manual for each in step),
            )

    def _find_max_load(
        self, today: MaxLoad, changes: Changes, first_load: float, *, is_rough: bool = False
    ) -> MaxLoad | None:
        if check_deployment(self.today.with_changes(changes)):
            return None
        peaks = [peak.with_changes(changes) for peak in today.peaks]
        search = LoadSearch(self.planner.runner, peaks, stop=lambda: is_rough and today.is_costly)
        return search.run(first_load=first_load)

    def _find_worst_failure(self, base: Experiment) -> FailureImpact | None:
        """Return the worst loss of a zone or, without zones, of a node."""
        runner = self.planner.runner
        # No threshold on the matrix may add rows, or runs to them.
        kept = tuple(x for x in base.system.thresholds if not is_about_failures(x))
        base = replace(base, thresholds=kept)
        original: Evidence = runner.decide(base)
        model = runner.models.get(base.loaded)
        kind = "zone" if base.system.list_zone_labels() else "node"
        matrix = FailureMatrix(
            runner, base, original, events=[parse_event_pattern(f"{kind}=*", model)]
        )
        if not matrix.series:
            return None
        # A collapse takes long to simulate, and the other zones or nodes would only repeat it.
        riskiest = matrix.series[0]
        if riskiest.is_nearly_full:
            simulate_in_full(matrix, [riskiest])
        if not any(run.impact.problem for run in riskiest.runs):
            simulate_all_rows(matrix)
        row = next(row for row, series in matrix.list_rows() if series.during)
        return row.model_copy(update={"series": None, "errors_by_cause": None})


def _collect_values(changes: Changes) -> Mapping[str, str]:
    return join_changes(changes).cli_overrides if changes else {}


def _name_machine(change: ScenarioChange, after: Scenario) -> str | None:
    """Return the type of the nodes that a change adds. One that resizes them names it itself."""
    path = next(iter(change.values_by_key_path), ())
    is_count = change.adds_nodes and path[0] == "nodes" and path[2:] == ("count",)
    return after.nodes[str(path[1])].machine if is_count else None


def _measure_monthly_cost(scenario: Scenario) -> float | None:
    return scenario.price.per_h * HOURS_PER_MONTH if scenario.price else None


def _measure_added_cost(before: Scenario, after: Scenario) -> float | None:
    """Return what the changed hardware costs more in a month, or None if any of it has no price."""
    if (before.fabric, before.hypervisors) != (after.fabric, after.hypervisors):
        return None
    added_per_h = 0.0
    for name, new in after.nodes.items():
        old = before.nodes[name]
        if (old.count, old.cores, old.memory, old.nic) == (
            new.count,
            new.cores,
            new.memory,
            new.nic,
        ):
            continue
        if not (old.price and new.price):
            return None
        added_per_h += new.count * new.price.per_h - old.count * old.price.per_h
    return added_per_h * HOURS_PER_MONTH
