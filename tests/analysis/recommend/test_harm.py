"""The harm of made-up events, the causes that get a proposal, and the figures that are shown."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.fix.goals import describe_assessment
from netsim.analysis.recommend.change import change_node_count, change_replicas
from netsim.analysis.recommend.event_causes import (
    choose_cause_to_fix,
    iter_event_causes,
    list_main_causes,
    propose_shorter_phases,
)
from netsim.analysis.recommend.final_state import judge_final_state, try_forced_update
from netsim.analysis.recommend.harm import (
    EventImpact,
    find_harmful_faults_and_operations,
    follow_recovery,
    iter_event_recommendations,
    recommend,
)
from netsim.analysis.recommend.load import iter_verdict_recommendations
from netsim.analysis.recommend.matrix_rows import (
    RowProblem,
    explain_unchanged_row,
    iter_row_recommendations,
    list_row_problems,
)
from netsim.analysis.recommend.performance import (
    extrapolate_outage,
    find_common_period_s,
    measure_performance,
)
from netsim.analysis.recommend.retry_storm import find_retry_storm
from netsim.analysis.recommend.search import Attempt
from netsim.analysis.recommend.violations import Violations
from netsim.core.cause import Cause
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.network.build import build_model
from netsim.network.model.entities import PlacedService
from netsim.results.impact.harm import Harm
from netsim.results.impact.outcome import ClientImpact
from netsim.results.records.run_record import RecoveryOutcome
from netsim.results.schema.causes import PlaceHarm
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.failure_matrix import FailureCase, FailureImpact
from netsim.results.schema.other_work import JobImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.phases import LongestPhase, Phase
from netsim.results.schema.summary import Performance
from tests.analysis.experiment.fake_runner import make_evidence
from tests.analysis.recommend.proposals import propose
from tests.analysis.recommend.small_swarm import (
    CRASH,
    ON_WORKERS,
    UPDATE,
    make_swarm,
    read_settings,
)
from tests.results import made_up
from tests.results.made_up import USERS, S

ATTEMPT = Attempt(lambda _: None)


def parse_cause(text: str) -> Cause:
    """Return a cause such as `timeout` or `timeout api 0.3`, with its place and share."""
    code, *details = text.split()
    where = details[0] if details else "web"
    share = float(details[1]) if details[1:] else 1.0
    return made_up.make_cause(code, where).model_copy(update={"share": share})


def make_event(
    failed: float = 0, *causes: str, outcome: str = "recovered", lasting: str = "", **fields: Any
) -> FailoverMetrics:
    parsed = tuple(map(parse_cause, causes))
    harm = PlaceHarm(place=USERS, failed=failed, outage_s=3, is_ongoing=outcome == "not_recovered")
    return FailoverMetrics.model_construct(
        outcome=outcome,
        cause=parsed[0] if parsed else None,
        causes=parsed,
        outcome_cause=parse_cause(lasting) if lasting else None,
        harms=(harm,) if failed else (),
        failed_requests=failed,
        recovered_s=Estimate(7.0),
        **fields,
    )


def lose_jobs() -> JobImpact:
    return JobImpact(lost=4, redelivered=0, longest_redelivery_s=0, cause=parse_cause("jobs_lost"))


def observe(
    *events: FailoverMetrics, base: Experiment | None = None, runs: int = 1, value: float = 0.5
) -> Evidence:
    """Return runs of 40 requests with these events, and a check whose limit is 1."""
    base = base or Experiment(make_swarm(faults=CRASH))
    evidence = make_evidence(base, runs, value)
    records = [
        replace(x, outcomes=[RecoveryOutcome(Outcome.RECOVERS)] * len(events))
        for x in evidence.records
    ]
    metrics = replace(evidence.metrics, model=build_model(base.system), records=records)
    vars(metrics)["failovers"] = list(events)
    return replace(evidence, metrics=metrics)


def assess(
    event: FailoverMetrics, original: FailoverMetrics | None = None, cause: str = ""
) -> EventImpact:
    before = assess(original, cause=cause) if original else None
    return EventImpact(Runner(), observe(event), 0, parse_cause(cause) if cause else None, before)


class ScriptedRunner(Runner):
    """Answers each experiment with the evidence that `script` makes for it and its runs."""

    def __init__(self, script: Callable[[Experiment, int], Evidence]) -> None:
        super().__init__()
        self.script = script

    def decide(self, experiment: Experiment, rule: StoppingRule | None = None) -> Evidence:
        return self.script(experiment, rule.runs if rule else 1)


@pytest.mark.parametrize(
    ("first", "lasting", "chosen"),
    [
        ("timeout", "", "timeout"),
        ("timeout", "no_majority", "no_majority"),
        ("timeout", "no_image", "timeout"),
        ("timeout", "backlog", "backlog"),
        ("stale_backends", "backlog", "stale_backends"),
        ("no_suitable_node api", "no_suitable_node", "no_suitable_node api"),
    ],
)
def test_lasting_cause_is_fixed_first_if_it_has_a_proposal(
    first: str, lasting: str, chosen: str
) -> None:
    assert choose_cause_to_fix(make_event(9, first, lasting=lasting)) == parse_cause(chosen)


def test_event_that_recovers_gets_no_recommendation_for_a_few_of_its_failures() -> None:
    shares = ("failover db 0.99", "grace_period pool 0.01")

    cause = choose_cause_to_fix(make_event(9, *shares, lasting="grace_period pool"))

    assert cause.code == "failover"


def test_causes_below_a_tenth_of_the_harm_get_no_proposal() -> None:
    shares = ("timeout web 0.81", "not_ready web 0.1", "dns web 0.09")

    causes = list_main_causes(make_event(9, *shares, lasting="no_majority", jobs=lose_jobs()))

    assert [each.code for each in causes] == ["no_majority", "timeout", "not_ready", "jobs_lost"]


def test_queue_in_an_event_may_be_due_to_missing_tasks() -> None:
    causes = iter_event_causes([("dns", "api"), ("workers", "web")])

    assert list(causes) == [("dns", "api"), ("unserved", "web"), ("workers", "web")]


@pytest.mark.parametrize(
    ("times_s", "expected"),
    [
        ({"restart_policy.delay": 60, "stop_grace_period": 10}, ["5s", "1s", "3s"]),
        ({"restart_policy.delay": 60, "stop_grace_period": 40}, ["5s", "3s", "1s", "3s"]),
        ({"image.startup_time": 30, "stop_grace_period": 10}, ["10s"]),
        ({"image.startup_time": 30, "image.size": 20}, []),
    ],
)
def test_long_phases_are_shortened(times_s: dict[str, int], expected: list[str]) -> None:
    scenario = make_swarm("restart_policy: {delay: 60s}, image: {startup_time: 30s}")
    phases = [
        Phase(kind="other", setting=f"services.web.{key}", start_s=0, end_s=time_s)
        for key, time_s in times_s.items()
    ]

    changes = propose_shorter_phases(scenario, make_event(phases=phases))

    assert [value for each in changes for value in read_settings(each).values()] == expected


def test_event_is_harmful_if_it_lasts_or_fails_more_than_one_percent() -> None:
    evidence = observe(
        make_event(0.39, "dns"),
        make_event(0.41, "timeout"),
        make_event(9, "timeout"),
        make_event(0, "no_majority", outcome="degraded"),
        make_event(0, "not_ready", jobs=lose_jobs()),
    )

    harmful = find_harmful_faults_and_operations(evidence)

    assert {x.code: index for x, index in harmful.items()} == {
        "timeout": 1,
        "no_majority": 3,
        "jobs_lost": 4,
    }


def test_harmless_degradation_is_not_blamed_during_an_outage() -> None:
    evidence = observe(
        make_event(0, "no_majority", outcome="degraded"),
        make_event(0.1, "no_suitable_node", outcome="not_recovered"),
    )

    assert list(find_harmful_faults_and_operations(evidence).values()) == [1]


@pytest.mark.parametrize(
    ("failed", "outcome", "original", "is_met"),
    [
        (19, "recovered", 200, True),
        (21, "recovered", 200, False),
        (19, "degraded", 200, True),
        (19, "not_recovered", 200, False),
        (0, "degraded", 0, False),
        (0, "recovered", 0, True),
    ],
)
def test_event_is_solved_if_it_ends_with_a_tenth_of_its_harm(
    failed: int, outcome: str, original: int, *, is_met: bool
) -> None:
    assert assess(make_event(failed, outcome=outcome), make_event(original)).is_met == is_met


@pytest.mark.parametrize(
    ("cause", "original", "left", "justified"),
    [
        ("overload", "recovered", 31, ["replicas", "retries", "nodes"]),
        ("overload", "recovered", 29, ["replicas"]),
        ("task_stopped", "recovered", 31, ["replicas", "retries"]),
        ("overload", "not_recovered", 90, []),
    ],
)
def test_costly_step_needs_a_third_of_the_harm_and_hardware_an_overload(
    cause: str, original: str, left: int, justified: list[str]
) -> None:
    scenario = make_swarm()
    changes = {
        "replicas": change_replicas("web", 1, 2),
        "retries": propose("retries", scenario, "")[0],
        "nodes": change_node_count(scenario, "app", 5),
    }

    impact = assess(make_event(left, cause), make_event(90, cause, outcome=original), cause)

    assert [name for name, change in changes.items() if impact.justifies(change)] == justified


def test_problem_is_another_one_once_its_main_cause_is_gone() -> None:
    before = assess(make_event(90, "timeout", "dns"))
    same, other = (assess(make_event(90, *x)) for x in (("dns", "timeout"), ("dns",)))

    assert (same.has_other_cause(before), other.has_other_cause(before)) == (False, True)
    assert (same.is_like(before), other.is_like(before)) == (True, False)
    assert not assess(make_event(900, "timeout", "dns")).is_like(before)


@pytest.mark.parametrize(
    ("cause", "outcome", "codes"),
    [
        ("no_majority", "degraded", ["no_majority"]),
        ("no_majority", "recovered", ["no_majority", "timeout"]),
        ("jobs_lost", "recovered", ["jobs_lost"]),
    ],
)
def test_only_causes_of_the_same_harm_are_pursued(
    cause: str, outcome: str, codes: list[str]
) -> None:
    event = make_event(9, "timeout", outcome=outcome, lasting="no_majority", jobs=lose_jobs())

    assert [each.code for each in assess(event, cause=cause).list_causes()] == codes


@pytest.mark.parametrize(
    ("failed", "expected"),
    [(3.9, []), (4, [{"web.restart_policy.delay": "1s"}, {"web.replicas": 2}])],
)
def test_phases_and_warnings_need_more_failures_than_chance_removes(
    failed: float, expected: list[object]
) -> None:
    phase = LongestPhase(
        kind="restart_delay", setting="services.web.restart_policy.delay", duration_s=5
    )

    changes = assess(make_event(failed, "unexplained", longest_phase=phase)).propose_changes()

    assert list(map(read_settings, changes)) == expected


def test_lossless_update_must_pass_and_gets_the_proposals_of_any_update() -> None:
    update = Case(FailureCase(kind="update", target="web"), "web")
    base = Experiment(make_swarm(operations=UPDATE)).during(update, is_lossless=True)
    lossy = EventImpact(
        Runner(), observe(make_event(6, "unexplained api"), base=base, runs=3, value=2)
    )

    figures = describe_assessment(lossy)

    assert list(map(read_settings, lossy.propose_changes())) == [
        {"api.replicas": 2},
        {"web.update_config.order": "start-first"},
    ]
    assert (figures.status, figures.failed_requests, figures.has_recovered) == ("fail", 6, True)
    assert (figures.services, figures.runs) == (("api",), 3)
    assert not EventImpact(Runner(), observe(make_event(0), base=base, value=2)).is_met


def test_event_that_a_change_prevents_does_no_harm() -> None:
    figures = measure_performance(observe(make_event(9, outcome="degraded")), "users", 1)

    assert (figures.outcome, figures.failed_requests, figures.error_rate) == ("recovered", 0, 0)


def test_recommendation_for_an_event_has_its_figures_and_price() -> None:
    def script(experiment: Experiment, runs: int) -> Evidence:
        failed = 8 if experiment.system.services["web"].replicas == 2 else 300
        return observe(
            make_event(), make_event(failed, "single_replica"), base=experiment, runs=runs
        )

    nodes = "{node: {role: manager, count: 3, price: 0.25/h}}"
    known = script(Experiment(make_swarm(nodes=nodes)), 5)

    (fix,) = iter_event_recommendations(
        ScriptedRunner(script), known, parse_cause("single_replica"), 1, ATTEMPT
    )

    assert (fix.goal, fix.failover_index, fix.set) == ("fault", 1, {"services.web.replicas": "2"})
    assert (fix.before.failed_requests, fix.after.failed_requests, fix.after.recovered_s) == (
        300,
        8,
        7,
    )
    assert (fix.price_per_h, fix.runs, fix.duration_s) == (0.75, None, None)
    assert [each.code for each in fix.notes] == ["change.must_be_stateless"]


@pytest.mark.parametrize(("value", "notes"), [(0.5, []), (2, ["change.next_problem"])])
def test_change_for_a_verdict_is_about_its_worst_event_and_says_what_is_left(
    value: float, notes: list[str]
) -> None:
    def script(experiment: Experiment, runs: int) -> Evidence:
        is_changed = experiment.system.services["web"].work.backlog > 8
        events = make_event(5, "unexplained"), make_event(20 if is_changed else 300, "backlog")
        return observe(*events, base=experiment, runs=runs, value=value if is_changed else 9)

    known = script(Experiment(make_swarm("work: {backlog: 8}")), 2)

    fix = next(
        iter_verdict_recommendations(ScriptedRunner(script), [known], "users", None, ATTEMPT)
    )

    assert (fix.failover_index, list(fix.set)) == (1, ["services.web.work.backlog"])
    assert [each.thresholds[0].value for each in (fix.before, fix.after)] == [9, value]
    assert [each.code for each in fix.notes] == notes


@pytest.mark.parametrize(("metric", "is_slow"), [("failover.recovered", True), ("latency", False)])
def test_slow_recovery_gets_the_usual_timers(metric: str, *, is_slow: bool) -> None:
    base = Experiment(make_swarm(faults=CRASH, swarm="{dispatcher_heartbeat: 20s}"))
    evidence = observe(make_event(9, "unexplained"), base=base, value=2)
    checks = [evidence.checks[0].model_copy(update={"metric": metric})]

    changes = Violations([replace(evidence, checks=checks)]).propose_changes()

    assert ({"swarm.dispatcher_heartbeat": "5s"} in map(read_settings, changes)) == is_slow


@pytest.mark.parametrize(
    ("faults", "before", "after", "is_storm"),
    [
        (CRASH, 0.4, 0.03, True),
        (CRASH, 0.4, 0.05, False),
        (CRASH, 0.04, 0, False),
        ("[]", 0.4, 0, False),
    ],
)
def test_retry_storm_outlasts_a_trigger_and_ends_without_retries(
    faults: str, before: float, after: float, *, is_storm: bool
) -> None:
    def script(experiment: Experiment, _: int) -> Evidence:
        share = before if experiment.system.services["web"].calls[0].retries.max else after
        run = made_up.make_run(made_up.make_outage(9, 10, share, duration_s=10))
        evidence = observe(base=experiment)
        return replace(evidence, metrics=replace(evidence.metrics, records=[run]))

    known = script(Experiment(make_swarm(call="timeout: 1s, retries: 3", faults=faults)), 1)

    storm = find_retry_storm(ScriptedRunner(script), known, None)

    assert bool(storm) == is_storm
    if storm:
        cause, fix = storm
        assert (cause.where, cause.message.params["error_rate"]) == ("web", 0.4)
        assert fix.set == {"services.web.calls[0].retries": "0"}


def observe_crash(*runs: tuple[int, float | None, float]) -> Evidence:
    """Return runs of 200 req/s, each from its time after the crash, recovery and final errors."""
    case_runs = []
    for observed_s, recovered_s, share in runs:
        record = made_up.make_run(
            failovers=[made_up.make_event(4)], duration_ps=(4 + observed_s) * S
        )
        harm = Mock(spec=Harm, is_ongoing=bool(share), final_error_rate=share)
        impact = ClientImpact(record.outcomes[0], {USERS: harm}, recovered_s)
        case_runs.append(CaseRun(make_swarm(), record, impact, Mock()))
    experiment = Experiment(make_swarm(), length=Mock(pilot=made_up.make_busy_run()))
    return Evidence(experiment, [], case_runs=case_runs)


def test_lasting_outage_is_counted_for_as_long_as_the_changed_one_takes() -> None:
    """Until 50 s, one run would lose 30 s of 50 req/s, and the other has seen enough."""
    before = observe_crash((20, None, 0.25), (45, 40, 0))
    after = observe_crash((70, 50, 0))

    period_s = find_common_period_s(before, after)
    figures = extrapolate_outage(Performance(failed_requests=900), before, period_s)

    assert (period_s, figures.failed_requests) == (50, 900 + 1500 / 2)
    assert find_common_period_s(observe_crash((60, None, 0.25)), after) is None


def make_row(kind: str = "node", failed: float = 500, *causes: str, **fields: Any) -> Any:
    """Return the series of a row of the failure matrix, at 100 req/s."""
    event = make_event(failed, *causes or ("timeout",))
    fields = {"outcome": "recovered", "cause": event.cause, "causes": event.causes} | fields
    row = FailureImpact.model_construct(kind=kind, target="bank", failed=Estimate(failed), **fields)
    return Mock(row=row, load_rps=100, peak=Experiment(make_swarm()))


@pytest.mark.parametrize(
    ("failed", "fields", "is_first_update", "is_minor"),
    [
        (99, {}, False, True),
        (100, {}, False, False),
        (19, {}, True, True),
        (20, {}, True, False),
        (5, {"outcome": "degraded"}, False, False),
        (5, {"may_be_overloaded": True}, False, False),
    ],
)
def test_row_that_recovers_is_minor_below_a_second_of_requests(
    failed: int, fields: dict[str, Any], *, is_first_update: bool, is_minor: bool
) -> None:
    problem = RowProblem(make_row("node", failed, **fields), parse_cause("timeout"))

    assert problem.is_minor(is_first_update=is_first_update) == is_minor
    assert not problem._replace(misses_threshold=True).is_minor(is_first_update=is_first_update)


def test_rows_that_miss_a_threshold_come_before_other_outages_and_lost_jobs(monkeypatch) -> None:
    monkeypatch.setattr(FailureImpact, "known_severity", 0)
    rows = [
        make_row(jobs=lose_jobs()),
        make_row(lost_data=("db",)),
        make_row("update"),
        make_row("drain", jobs=lose_jobs()),
        make_row(jobs=lose_jobs(), outcome="not_recovered"),
    ]
    matrix = Mock(
        list_rows=lambda: [(each.row, each) for each in rows],
        list_row_checks=lambda series: observe(value=2 if series is rows[2] else 0.5).checks,
    )

    problems = [
        (rows.index(x.series), x.cause.code, x.misses_threshold) for x in list_row_problems(matrix)
    ]

    outages = [(index, "timeout", index == 2) for index in (2, 0, 3, 4)]
    assert problems == [*outages, (0, "jobs_lost", False)]


def test_rows_share_a_search_if_their_kind_cause_and_service_agree() -> None:
    def get_key(kind: str, cause: str) -> object:
        return RowProblem(make_row(kind), parse_cause(cause)).key

    assert get_key("node", "timeout app-1") == get_key("zone", "timeout app-2")
    assert get_key("node", "jobs_lost") == get_key("update", "jobs_lost")
    assert get_key("node", "timeout web") != get_key("node", "timeout api")
    assert get_key("node", "timeout") != get_key("update", "timeout")


@pytest.mark.parametrize(
    ("kind", "share", "nodes", "reason"),
    [
        ("node", 0.25, 2, "no_change.undetected"),
        ("node", 0.24, 2, "no_change.none_helped"),
        ("node", 0.25, 1, "no_change.only_node"),
        ("update", 0.25, 1, "no_change.undetected"),
        ("external", 0.25, 2, "no_change.external"),
    ],
)
def test_row_without_a_fix_has_the_reason_of_a_major_cause(
    kind: str, share: float, nodes: int, reason: str
) -> None:
    series = make_row(kind, 500, "timeout", f"undetected_node app-1 {share}")
    series.peak = Experiment(make_swarm(nodes=f"{{app: {{role: manager, count: {nodes}}}}}"))

    problem = RowProblem(series, parse_cause("timeout"))

    assert explain_unchanged_row(problem, [message("change.assume")]).code == reason


@pytest.mark.parametrize(
    ("api", "reason"),
    [
        ("placement: {constraints: [node.role == manager]}", "no_change.not_only_managers"),
        ("", "no_change.none_helped"),
    ],
)
def test_lost_quorum_names_the_service_that_more_managers_cannot_move(
    api: str, reason: str
) -> None:
    series = make_row("node", 500, "no_majority", screening=Mock(services_down=("api",)))
    series.peak = Experiment(make_swarm(api=api))
    series.screener.model = build_model(series.peak.system)

    problem = RowProblem(series, parse_cause("no_majority"))

    assert explain_unchanged_row(problem, [message("change.assume")]).code == reason


def test_rolled_back_update_leaves_no_damage_that_must_be_repaired_first() -> None:
    event = make_event(9, "not_ready", outcome="degraded", lasting="exit_code", rolled_back=True)

    causes = assess(event, cause="exit_code").list_causes()

    assert [each.code for each in causes] == ["exit_code", "not_ready"]


def test_callers_wait_for_a_restart_only_if_an_update_must_be_lossless() -> None:
    base = Experiment(make_swarm(api="storage: local", operations=UPDATE))
    update = Case(FailureCase(kind="update", target="api"), "api")

    def has_retries(experiment: Experiment) -> bool:
        evidence = observe(make_event(9, "single_replica api"), base=experiment)
        changes = EventImpact(Runner(), evidence).propose_changes()
        return any("web.calls[0].retries" in read_settings(each) for each in changes)

    assert has_retries(base.during(update, is_lossless=True))
    assert not has_retries(base.during(update))


@pytest.mark.parametrize(("cheap_runs", "runs"), [(5, None), (1, 3), (0, 2)])
def test_comparison_gets_all_runs_or_three_or_those_it_has(
    cheap_runs: int, runs: int | None
) -> None:
    runner = ScriptedRunner(lambda experiment, n: observe(base=experiment, runs=n))
    runner.measure_work_s = lambda known, runs=None: 2 * (runs or known.runs) / (cheap_runs or 0.5)

    fix = recommend(runner, observe(runs=5), change_replicas("web", 1, 2), observe(runs=2), None)

    assert fix.runs == runs


def test_run_that_ends_during_a_recovery_is_extended() -> None:
    runner = ScriptedRunner(lambda experiment, runs: observe(base=experiment, runs=runs))
    evidence = observe(make_event(), make_event(), runs=2)
    evidence.records[0].outcomes[1] = RecoveryOutcome(None)

    longer = follow_recovery(runner, evidence, 1)

    assert (longer.experiment.period.duration_ps, longer.runs) == (
        evidence.scenario.duration + 60 * S,
        2,
    )
    assert follow_recovery(runner, evidence, 0) is evidence


@pytest.mark.parametrize(
    ("kind", "errors", "count"), [("node", 0.5, 1), ("node", 2, 0), ("external", 0.5, 0)]
)
def test_fix_of_a_row_must_not_break_the_swarm_without_the_event(
    kind: str, errors: float, count: int
) -> None:
    def script(experiment: Experiment, runs: int) -> Evidence:
        is_changed = experiment.system.services["web"].replicas == 2
        if experiment.event == "none":
            return observe(base=experiment, runs=runs, value=errors if is_changed else 0.5)
        return observe(
            make_event(8 if is_changed else 300, "single_replica"), base=experiment, runs=runs
        )

    series = make_row(kind)
    series.during = script(series.peak, 1)
    series.peak = replace(series.peak, event="none")
    series.screen.return_value = series.prediction.overload = None
    problem = RowProblem(series, parse_cause("single_replica"))

    fixes = iter_row_recommendations(ScriptedRunner(script), problem, ATTEMPT)

    places = [(x.goal, x.failover_index) for x in fixes]
    assert places == [("failure_matrix", None)] * count


def test_row_that_leaves_a_threshold_missed_gets_a_recommendation_for_that_state(
    monkeypatch,
) -> None:
    def script(experiment: Experiment, runs: int) -> Evidence:
        value = 0.5 if experiment.system.services["web"].work.backlog > 8 else 3
        return observe(make_event(9, "backlog"), base=experiment, runs=runs, value=value)

    peak = Experiment(make_swarm("work: {backlog: 8}"))
    series = Mock(runs=[Mock()], **{"peak.after.return_value": peak, "peak.system": peak.system})
    series.during = None
    monkeypatch.setattr("netsim.analysis.recommend.matrix_rows.find_worst_run", lambda x: x[0])

    fix = next(
        iter_row_recommendations(
            ScriptedRunner(script), RowProblem(series, parse_cause("threshold")), ATTEMPT
        )
    )

    assert fix.set == {"services.web.work.backlog": "4096"}
    assert [each.thresholds[0].value for each in (fix.before, fix.after)] == [3, 0.5]


@pytest.mark.parametrize(("value", "is_recommended"), [(0.5, True), (2.9, False)])
def test_forced_update_is_recommended_if_it_helps_the_state_after_the_events(
    value: float, *, is_recommended: bool
) -> None:
    def script(experiment: Experiment, runs: int) -> Evidence:
        system = experiment.system
        assert all(each.at < 0 for each in (*system.faults, *system.operations))
        return observe(base=experiment, runs=runs, value=value if system.operations else 3)

    scenario = make_swarm(
        f"replicas: 2, {ON_WORKERS}", app="count: 2", faults="[{at: 1s, crash: app-1, for: 9s}]"
    )
    original = observe(base=Experiment(scenario))
    final = {"web": PlacedService(scenario.services["web"], ("app-2", "app-2"))}
    original.records[0] = replace(
        original.records[0], final_services=final, failovers=[made_up.make_event(1)]
    )
    runner = ScriptedRunner(script)
    runner.list_peaks = lambda base, _: base.list_peaks()

    fix = try_forced_update(runner, original, judge_final_state(runner, original), None)

    assert (fix and (fix.goal, list(fix.set))) == (
        ("final_state", ["operations"]) if is_recommended else None
    )


def test_miss_after_a_crash_gets_the_proposals_of_its_cause_and_of_an_overload() -> None:
    crash = Case(FailureCase(kind="node", target="app-1"), "app-1")
    base = Experiment(make_swarm()).during(crash)
    evidence = observe(make_event(9, "grace_period"), base=base, value=2)

    changes = list(map(read_settings, Violations([evidence]).propose_changes()))

    assert {"web.stop_grace_period": "60s"} in changes
    assert {"nodes.app.count": 5} in changes
