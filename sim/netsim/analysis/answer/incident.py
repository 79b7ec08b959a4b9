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
from netsim.analysis.experiment.experiment import select_held_peaks
from netsim.analysis.experiment.incident_length import (
    IncidentWatcher,
    estimate_incident_times,
    list_open_events,
)
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.recovery_watch import RECOVERY_CONFIRMATION_PERIOD_S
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
from netsim.results.schema.summary import Problem, UntriedChange
from netsim.scenario.incidents import (
    estimate_long_request_s,
    list_incident_events,
    replace_events,
    with_duration,
)
from netsim.scenario.problems import Problem as InputProblem
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario


def replay_incident(model: Model, texts: Sequence[str]) -> Scenario:
    """Return the scenario with the events of `--event`.

    Unless `--set` gives its duration, that is only the expected one until `RUN_LENGTH` has run.

    Raises:
        ScenarioError: An event is invalid.
    """
    original = model.scenario
    scenario = replace_events(original, texts, NetworkDriverValidator)
    if _needs_duration(scenario):
        times = estimate_incident_times(replace(model, scenario=scenario))
        end_s = math.ceil(times.start_s + times.expected_s) + RECOVERY_CONFIRMATION_PERIOD_S
        return with_duration(scenario, end_s * PS_PER_S)
    if any(event.at >= original.duration for event in list_incident_events(scenario)):
        text = "the run would end before an event"
        help = "remove the option, and netsim chooses the duration"
        raise ScenarioError([InputProblem("--set duration", 0, 0, "OUT_OF_RANGE", "", text, help)])
    return with_duration(scenario, original.duration)


def _needs_duration(scenario: Scenario) -> bool:
    return "duration" not in scenario.overrides.set and bool(list_incident_events(scenario))


def _fit_duration(answer: Answer) -> None:
    """Give the runs the duration of the first one, or of any other that takes longer to recover."""
    runner = answer.runner
    base = answer.base
    peak, *_ = select_held_peaks(runner.list_peaks(base))
    if peak.length is None:  # It cannot be deployed, which the verdict says.
        return
    watcher = IncidentWatcher(runner, base, peak.pilot)
    first = watcher.watch(base.first_run)
    # The requests that show the recovery must also have ended, and not only the failed ones.
    tail_ps = estimate_long_request_s(base.scenario) * PS_PER_S
    answer.base = replace(base, scenario=with_duration(base.scenario, first.duration_ps + tail_ps))

    # The verdict has the same runs, unless one of them needs more time.
    records = runner.decide(answer.base, answer.rule._replace(may_extend=False)).records
    lasting = list_open_events(first)
    slower = [each.replication for each in records if list_open_events(each) - lasting]
    duration_ps = max(each.duration_ps for each in (first, *runner.map(watcher.watch, slower)))
    answer.base = replace(base, scenario=with_duration(base.scenario, duration_ps + tail_ps))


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

    def note_veto(change: ScenarioChange, reason: Message) -> None:
        vetoes.setdefault(change.title, reason)

    attempt = Attempt(tried.append, note_veto)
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


RUN_LENGTH = Step(
    name="thresholds",
    need=Need.ORDERED,
    is_needed=lambda answer: _needs_duration(answer.base.scenario),
    run=_fit_duration,
)
CHANGES = Step(
    name="event_fixes",
    need=Need.ADVICE,
    is_needed=lambda answer: bool(_find_worst_harm(answer)) or PRESENT_PROBLEMS.is_needed(answer),
    run=_recommend,
)


def select_incident_steps(*, tries_changes: bool) -> list[Step]:
    """Return the steps for an incident. The max load and the failure matrix are not asked for."""
    steps = [RUN_LENGTH, THRESHOLDS, GUESSES]
    return [*steps, CHANGES, OTHER_VALUES] if tries_changes else steps
