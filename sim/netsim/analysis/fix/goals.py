"""The goals of `netsim fix`, and the figures that their evidence gives."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import reject
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE, StoppingRule
from netsim.analysis.failures.series import CaseSeries, screen_cases
from netsim.analysis.fix.result import GoalFigures, GoalKind, GoalName
from netsim.analysis.goals.spares import (
    NPlus,
    explain_outcome,
    iter_n_plus,
    list_measured_checks,
    list_nodes_down,
    must_survive_spine,
)
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.harm import EventImpact
from netsim.analysis.recommend.lossless import create_lossless_goal
from netsim.analysis.recommend.proposals.network import list_unreachable_callees
from netsim.analysis.recommend.search import Assessment, Objective
from netsim.analysis.recommend.violations import Violations, list_causes_to_fix
from netsim.core.messages import Message, message
from netsim.network.limits.restart_policies import (
    can_drains_use_up_restarts,
    is_unhealthy_task_abandoned,
)
from netsim.scenario.assumptions import Guess
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.goals import Goals, read_goals
from netsim.scenario.guesses import REPLACEMENT_KINDS, Choice, list_choices
from netsim.scenario.safety import has_two_writers, is_singleton
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds


def _may_stay_down(scenario: Scenario, name: str) -> bool:
    spec = scenario.services[name]
    return can_drains_use_up_restarts(spec) or is_unhealthy_task_abandoned(spec)


def _runs_twice(scenario: Scenario, name: str) -> bool:
    is_start_first = scenario.services[name].update_config.order == "start-first"
    return has_two_writers(scenario, name) or (is_start_first and is_singleton(scenario, name))


def _lacks_network(scenario: Scenario, name: str) -> bool:
    return bool(list_unreachable_callees(scenario, name))


#: The goals that need no simulation, each with its test and its cause in `causes.yaml`.
_SETTING_CHECKS: dict[GoalKind, tuple[Callable[[Scenario, str], bool], str]] = {
    "network": (_lacks_network, "no_network"),
    "one_copy": (_runs_twice, "two_copies"),
    "restarts": (_may_stay_down, "restart_policy"),
}


def asks_only_for_load(options: Goals, scenario: Scenario) -> bool:
    """Return whether the question is about a multiple of the load, and about no event."""
    has_events = any(x.needs_matrix or read_goals(x) for x in parse_thresholds(scenario))
    is_scaled = scenario.overrides.load != 1 and scenario.stated_load_rps is None
    return is_scaled and not (options.list_thresholds() or has_events)


def iter_setting_goals(
    options: Goals, base: Experiment
) -> Iterator[tuple[GoalName, Objective[Any]]]:
    """Yield a goal for each setting that is wrong at any load, and so needs no simulation."""
    for name in () if asks_only_for_load(options, base.system) else base.system.services:
        for kind in _SETTING_CHECKS:
            is_accepted = name in options.accept and kind == "restarts"
            if _check_setting(kind, name, base) and not is_accepted:
                check = Objective(partial(_check_setting, kind, name), Violations, PROBE)
                yield GoalName(kind=kind, target=name), check


def iter_event_goals(
    runner: Runner, options: Goals, original: Evidence
) -> Iterator[tuple[GoalName, Objective[Any] | None, bool]]:
    """Yield the name of each goal on crashes and updates, the goal, and whether it is required.

    A goal is None if no event can be simulated, as when the swarm fails even without one.
    """
    base = original.experiment
    if asks_only_for_load(options, base.system):
        return
    cases = screen_cases(runner, base, original)
    is_testable = not isinstance(cases, Message)  # A message says why no event can be simulated.
    spine_down = must_survive_spine(base.system, is_requested=options.spine_down)
    n_plus_name = GoalName(kind="n_plus", target=str(options.n_plus))
    redundancies = [
        (n_plus_name, NPlus(options.n_plus, options.accept)),
        (GoalName(kind="zone"), NPlus(accepted=options.accept, zone_down=options.zone_down)),
        (GoalName(kind="spine"), NPlus(spine_down=spine_down)),
    ]
    for goal_name, spares in redundancies:
        if spares.has_events:
            goal = Objective(partial(iter_n_plus, runner, spares), Violations, PROBE, ())
            yield goal_name, goal if is_testable else None, True
    if isinstance(cases, Message):
        if options.zero_downtime:
            yield GoalName(kind="update"), None, True
        return
    yield from _iter_lossless_goals(runner, options._replace(spine_down=spine_down), base, cases)


def _iter_lossless_goals(
    runner: Runner, options: Goals, base: Experiment, cases: Sequence[CaseSeries]
) -> Iterator[tuple[GoalName, Objective[Any] | None, bool]]:
    """Yield the goals that updates lose no request. Without a narrower goal, crashes count too."""
    others = [each for each in parse_thresholds(base.system) if read_goals(each) is None]
    wants_all = not options.list_thresholds() or any(each.needs_matrix for each in others)
    ignored = {*options.accept, *list_unreached_services(base.system)}
    followers = {each.case.subject for each in cases if not each.case.has_leader}
    for series in sorted(cases, key=lambda each: each.case.description.kind != "update"):
        case = series.case
        row = case.description
        lossless = create_lossless_goal(runner, series.peak, case)
        if row.kind == "update" and row.target not in ignored:
            if options.zero_downtime or wants_all:
                yield GoalName(kind="update", target=row.target), lossless, options.zero_downtime
        elif row.kind == "node" and wants_all and row.services:
            # A crash of the leader differs only by an election, which no free change shortens.
            is_repeated = case.has_leader and case.subject in followers
            if not is_repeated and ignored.isdisjoint(case.services_only_on_this_node):
                yield GoalName(kind="node", target=case.subject), lossless, False


def iter_alternatives(
    goal: Objective[Any], scenario: Scenario
) -> Iterator[tuple[Choice, Objective[Any]]]:
    """Yield other values for the guesses that can matter, and the goal with them."""
    unreached = list_unreached_services(scenario)
    guesses = dict[int, Guess]()
    for index, guess in enumerate(scenario.guesses):
        is_replaced = goal.stopped is None or guess.subject in goal.stopped
        matters = dict.fromkeys(REPLACEMENT_KINDS, is_replaced)
        matters |= dict.fromkeys(("needs", "check_needs"), goal.stopped is None)
        matters["role"] = guess.subject not in unreached
        if matters.get(guess.kind, True):
            guesses[index] = guess
    for choice in list_choices(guesses):
        values = {k: v for i, value in choice for k, v in guesses[i].to_overrides(value).items()}
        premise = ScenarioChange({}, values, (message("change.assume"),))
        yield choice, replace(goal, premises=(premise,))


def _check_setting(
    kind: GoalKind, name: str, base: Experiment, _: StoppingRule = PROBE
) -> list[Evidence]:
    """Return failing evidence if a service has a setting that is unsafe at any load."""
    is_unsafe, cause = _SETTING_CHECKS[kind]
    if not is_unsafe(base.system, name):
        return []
    return [reject(base, message("fix.unsafe_setting", service=name), [(cause, name)])]


def describe_assessment(assessment: Assessment | None) -> GoalFigures:
    """Return the figures of any goal's experiments. None stands for one that was not simulated."""
    if isinstance(assessment, EventImpact):
        causes = [] if assessment.is_met else assessment.list_causes()
        return GoalFigures(
            status=assessment.evidence.status,
            failed_requests=assessment.harm,
            has_recovered=assessment.impact.outcome != "not_recovered",
            reason=causes[0].message if causes else assessment.evidence.reason,
            services=tuple(each.where for each in causes),
            runs=assessment.evidence.runs,
        )
    if not isinstance(assessment, Violations):
        return GoalFigures(status="inconclusive", reason=message("fix.not_simulated"))
    if not assessment.evidence:  # All crashes were accepted.
        return GoalFigures(status="pass")
    unmet = assessment.unmet
    worst = find_worst(
        [x for x in unmet if x.metrics and x.point_status == "fail"] or assessment.evidence
    )
    reason = explain_outcome(worst) or (
        explain_failure(worst) if worst.point_status == "fail" else None
    )
    places = (
        where
        for each in unmet
        for code, where in list_causes_to_fix(each)
        if code in ("no_suitable_node", "data_lost") or not each.experiment.case
    )
    return GoalFigures(
        status=worst.point_status,
        checks=list_measured_checks(worst),
        nodes_down=list_nodes_down(worst),
        reason=reason,
        services=tuple(dict.fromkeys(places)),
        runs=worst.runs,
    )
