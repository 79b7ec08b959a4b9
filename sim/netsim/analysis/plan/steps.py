"""Divides the changes of a plan into steps, each with its reason.

Settings come first, with the replicas of services whose tasks are too busy on any nodes. Each
group's purchase follows, the busiest group first, together with the replicas that spread a service
over its nodes. These would overload some of today's. A forced update ends the plan if Swarm would
leave new nodes empty.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import reduce
from typing import Literal, NamedTuple

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.goals.spares import explain_outcome
from netsim.analysis.hardware.savings import list_local_stores
from netsim.analysis.hardware.search import MIN_BOTTLENECK_UTILIZATION, Candidate, HardwareSearch
from netsim.analysis.hardware.settings import group_alike, identify_change
from netsim.analysis.plan.order import list_order_lines, measure_added_cost
from netsim.analysis.plan.result import PurchaseStep
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.patch import Patcher
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.analysis.recommend.search import Changes
from netsim.core.messages import Message, message
from netsim.results.schema.failure_matrix import FailureCase
from netsim.scenario.schema.root import Scenario


class Step(NamedTuple):
    """Some changes that are made together.

    Attributes:
        changes: The changes.
        reason: What fails without them.
        event: The event that needs them, if the load alone does not.
        is_saving: Whether they give a group cheaper nodes.
    """

    changes: Changes
    reason: Message | None
    event: FailureCase | None = None
    is_saving: bool = False

    @property
    def is_bought(self) -> bool:
        """Whether it needs hardware."""
        return any(each.cost == "hardware" for each in self.changes)

    @property
    def makes_room(self) -> bool:
        """Whether it lifts a limit that a later step would exceed."""
        return self.changes[0].instructions[0].code == "change.subnet"


def divide_into_steps(search: HardwareSearch, candidate: Candidate) -> list[Step]:
    """Return the steps of a candidate."""
    today = search.today.system
    purchases = candidate.size.list_group_changes(today)
    hardware = search.ladder.describe({})[None]
    unchanged = search.estimate.evaluate(hardware).utilizations[0].tolist()
    busy = dict(zip(search.estimate.groups, unchanged, strict=True))
    groups = sorted(purchases, key=lambda name: -busy[name])
    parts = {part.name: part for part in search.estimate.parts}
    replicas: dict[str | None, Changes] = {}
    for change in candidate.replicas:
        params = change.instructions[0].params
        part = parts.get(str(params["service"]))  # A service without tasks has none.
        group = None
        if part and part.tasks < int(str(params["new"])):
            group = next((name for name in reversed(groups) if name in part.shares), None)
        replicas[group] = (*replicas.get(group, ()), change)
    free = filter(None, (*group_alike(candidate.settings), replicas.get(None, ())))
    steps = [_explain_settings(search, changes) for changes in free]
    for name in groups:
        has_losses = search.goal.spares.has_events
        reason = message(
            "purchase.too_busy", group=name, utilization=busy[name], is_down=has_losses
        )
        cheaper = [cost for cost in search.refusals if cost < candidate.size.cost_per_h]
        if busy[name] < MIN_BOTTLENECK_UTILIZATION and cheaper:
            reason = _explain_failure(search.refusals[max(cheaper)])
        added_cost = measure_added_cost(today, reduce(_apply, purchases[name], today))
        is_saving = added_cost is not None and added_cost < 0
        if is_saving:
            utilization = candidate.size.utilizations[name]
            reason = message("saving.busy", group=name, utilization=utilization, is_down=has_losses)
        changes = (*_add_note_on_data(search, name, purchases[name]), *replicas.get(name, ()))
        steps.append(Step(changes, reason, is_saving=is_saving))
    return steps


def _add_note_on_data(search: HardwareSearch, group: str, changes: Changes) -> Changes:
    """Return the changes of a group. If they replace its machines, their volumes must move."""
    first, *others = changes
    stores = list_local_stores(search.estimate.model, group)
    if not stores or first.instructions[0].code != "change.machine":
        return changes
    note = message("saving.local_data", group=group, services=stores)
    return first._replace(notes=(*first.notes, note)), *others


def _explain_settings(search: HardwareSearch, changes: Changes) -> Step:
    key = identify_change(changes[0])
    step = Step(changes, None, search.events.get(key))
    if step.makes_room:
        return step._replace(reason=message("purchase.no_addresses"))
    failed = search.reasons.get(key)
    if failed is None:
        return step if step.event else step._replace(reason=message("purchase.tasks_too_busy"))
    case = failed.experiment.case
    return Step(changes, _explain_failure(failed), case.description if case else None)


def _explain_failure(failed: Evidence) -> Message:
    check = failed.worst_check
    cause = explain_outcome(failed)
    return message("purchase.fails_without", cause=cause, threshold=check.text if check else None)


def describe_steps(
    today: Scenario, steps: Sequence[Step], patcher: Patcher | None
) -> Iterator[PurchaseStep]:
    """Yield the steps of a result, without their max loads."""
    done: Changes = ()
    before = today
    for step in steps:
        done += step.changes
        joined = join_changes(step.changes)
        after = reduce(_apply, step.changes, before)
        manual = patcher.edit(done).manual if patcher else done
        order = list_order_lines(before, after)
        kind: Literal["buy", "change"] = "buy" if step.is_bought else "change"
        yield PurchaseStep(
            kind="save" if step.is_saving else kind,
            set=dict(joined.cli_overrides),
            monthly_cost=measure_added_cost(before, after),
            changes=joined.instructions,
            machine=next((each.machine for each in order if not each.replaces), None),
            notes=joined.list_notes(),
            event=step.event,
            is_in_patch=not any(each in manual for each in step.changes),
            order=order,
            reason=step.reason,
        )
        before = after
    for note in list_rebalancing_notes(today, before):
        if services := note.params["movable"]:
            yield PurchaseStep(
                kind="change",
                set={},
                monthly_cost=0.0,
                changes=(message("purchase.force", services=services),),
                notes=(note,),
                reason=message("purchase.stays_empty"),
            )


def _apply(scenario: Scenario, change: ScenarioChange) -> Scenario:
    return change.apply_to(scenario)
