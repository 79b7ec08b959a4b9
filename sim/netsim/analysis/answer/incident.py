"""The steps that replay an incident: choose the length of its runs, and rank the changes for it."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from netsim.analysis.answer.guesses import GUESSES
from netsim.analysis.answer.other_values import OTHER_VALUES
from netsim.analysis.answer.present_problems import PRESENT_PROBLEMS
from netsim.analysis.answer.state import Answer, add_causes
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.thresholds import THRESHOLDS
from netsim.analysis.experiment.budget import Share
from netsim.analysis.experiment.effort import Effort
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.maintenance import (
    estimate_failover_s,
    estimate_replacement_s,
    estimate_start_s,
    estimate_update_s,
)
from netsim.analysis.experiment.recovery_watch import PERMANENT_OUTAGE_OBSERVATION_S
from netsim.analysis.recommend.catalog import explain_lack_of_change
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.event_causes import choose_cause_to_fix, identify_cause
from netsim.analysis.recommend.harm import create_event_goal
from netsim.analysis.recommend.ranking import ChangeRanker
from netsim.analysis.recommend.search import Attempt
from netsim.core.cause import Cause
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message
from netsim.core.time_units import PS_PER_S
from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.network.model.entities import Model
from netsim.results.records.accounts import WORK_KINDS
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.summary import Problem, UntriedChange
from netsim.scenario.incidents import replace_events, with_duration
from netsim.scenario.problems import Problem as InputProblem
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.events import OperationSpec, apply_service_update
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario

#: Clients are observed for this long once the swarm should have settled. That covers the usual
#: timers of their libraries, and the time that shows that they are served as before.
AFTERMATH_S = 25
#: Runs that end during the recovery are doubled at most this often.
MAX_DOUBLINGS = 2
#: The share of the budget after which no further change is started. A user is waiting.
BUDGET_SHARE = 0.6


def replay_incident(model: Model, texts: Sequence[str]) -> Scenario:
    """Return the scenario with the events of `--event`, and a duration that should cover them.

    `--set duration=` takes precedence.

    Raises:
        ScenarioError: An event is invalid.
    """
    original = model.scenario
    scenario = replace_events(original, texts, NetworkDriverValidator)
    events: list[FaultSpec | OperationSpec] = [*scenario.faults, *scenario.operations]
    if not _is_duration_given(original):
        end_s = max(x.at / PS_PER_S + _estimate_length_s(model, x) for x in events)
        return with_duration(scenario, math.ceil(max(0, end_s) + AFTERMATH_S) * PS_PER_S)
    if any(event.at >= original.duration for event in events):
        text = "the run would end before an event"
        help = "remove the option, and netsim chooses the duration"
        raise ScenarioError([InputProblem("--set duration", 0, 0, "OUT_OF_RANGE", "", text, help)])
    return with_duration(scenario, original.duration)


def _is_duration_given(scenario: Scenario) -> bool:
    return "duration" in scenario.overrides.set


def _estimate_length_s(model: Model, event: FaultSpec | OperationSpec) -> float:
    """Return about how long an event lasts, with the swarm's reaction to it."""
    scenario = model.scenario
    specs = scenario.services.values()
    if isinstance(event, OperationSpec):
        times_s = [estimate_replacement_s(spec) for spec in specs]
        for name, update in (event.update or {}).items():
            updated = apply_service_update(scenario.services[name], update)
            times_s.append(estimate_update_s(updated, len(model.services.get(name, ()))))
        return max(times_s, default=0)
    failovers_s = (estimate_failover_s(scenario, spec, has_leader=False) for spec in specs)
    failover_s = max(failovers_s, default=0)
    if event.for_ is None:
        return failover_s + (0 if event.kind.ends_by_itself else PERMANENT_OUTAGE_OBSERVATION_S)
    return max(failover_s, event.for_ / PS_PER_S + max(map(estimate_start_s, specs), default=0))


def _is_cut_short(evidence: Evidence) -> bool:
    """Return whether a run ended during a recovery, or with errors that may be its last ones."""
    events = evidence.metrics.failovers if evidence.metrics else ()
    has_ended = all(x.for_ or x.kind.ends_by_itself for x in evidence.scenario.faults)
    return any(x.outcome is None or (has_ended and _has_fresh_errors(x)) for x in events)


def _has_fresh_errors(event: FailoverMetrics) -> bool:
    return event.outcome == "degraded" and any(each.is_ongoing for each in event.harms)


def _lengthen(answer: Answer) -> None:
    runner = answer.runner
    for _ in range(MAX_DOUBLINGS):
        evidence = runner.decide(answer.base)  # The verdict starts with the same run.
        is_affordable = runner.measure_work_s(evidence) <= answer.effort.experiment_s
        if not (is_affordable and _is_cut_short(evidence)):
            return
        scenario = answer.base.scenario
        answer.base = replace(answer.base, scenario=with_duration(scenario, 2 * scenario.duration))


def _find_worst_harm(answer: Answer) -> tuple[int, Cause] | None:
    """Return the index of the event that failed the most work, and the cause to remove."""
    metrics = answer.original.metrics
    events = dict(enumerate(metrics.failovers if metrics else ()))
    for index in sorted(events, key=lambda i: -events[i].count_failed(*WORK_KINDS)):
        event = events[index]
        cause = choose_cause_to_fix(event) or next(iter(event.other_causes), None)
        if cause and event.at_s >= 0:
            return index, cause
    return None


def _recommend(answer: Answer) -> None:
    found = _find_worst_harm(answer)
    if found is None:  # It has failed nothing, but a threshold may be missed.
        PRESENT_PROBLEMS.run(answer)
        return
    index, cause = found
    runner = answer.runner
    answer.summary = add_causes(answer.summary, [cause])
    tried = list[ScenarioChange]()
    vetoes = dict[Message, Message]()
    last_start_s = BUDGET_SHARE * answer.effort.budget_s - answer.run_size.work_s

    def note_veto(change: ScenarioChange, reason: Message) -> None:
        vetoes.setdefault(change.title, reason)

    # The likeliest change gets its trial whatever that costs.
    attempt = Attempt(lambda: bool(tried) and runner.work_s > last_start_s, tried.append, note_veto)
    workload = answer.summary.workload
    goal = create_event_goal(runner, answer.original, cause, index, attempt, workload)
    is_brief = goal.before.impact.outcome == "recovered"
    causes = [identify_cause(each) for each in (cause, *goal.before.list_causes())]

    ranker = ChangeRanker(runner, goal, attempt)
    try:
        ranker.simulate()
    finally:  # Ctrl-C and --max-time keep the changes so far.
        recommendations, others = ranker.rank()
        problem = Problem(
            source="fault",
            harm=HarmLevel.BRIEF_OUTAGE if is_brief else HarmLevel.LASTING_OUTAGE,
            cause=cause.code,
            subjects=(cause.where,),
            is_present=True,
            failover_index=index,
            cures=tuple(range(len(recommendations))),
            untried_changes=tuple(UntriedChange(title=k, reason=x) for k, x in vetoes.items()),
            other_changes=tuple(others),
        )
        answer.update(problems=(problem,), recommendations=tuple(recommendations))
    if not recommendations:
        reason = explain_lack_of_change(answer.base.scenario, causes, (x.title for x in tried))
        answer.update(problems=(problem.model_copy(update={"reason": reason}),))
    if attempt.stop():
        answer.skip("further_changes")


RUN_LENGTH = Step(
    name="thresholds",
    share=Share.VERDICT,
    is_needed=lambda answer: not _is_duration_given(answer.base.scenario),
    estimate_work_s=lambda answer: 0.0,  # The verdict's estimate has its run.
    run=_lengthen,
    always_starts=True,
)
CHANGES = Step(
    name="event_fixes",
    share=Share.RECOMMENDATIONS,
    is_needed=lambda answer: bool(_find_worst_harm(answer)) or PRESENT_PROBLEMS.is_needed(answer),
    estimate_work_s=PRESENT_PROBLEMS.estimate_work_s,
    run=_recommend,
    always_starts=True,
)


def select_incident_steps(effort: Effort, *, tries_changes: bool) -> list[Step]:
    """Return the steps for an incident. The max load and the failure matrix are not asked for."""
    steps = [RUN_LENGTH, THRESHOLDS, GUESSES]
    return [*steps, CHANGES, OTHER_VALUES] if tries_changes and effort.level != "verdict" else steps
