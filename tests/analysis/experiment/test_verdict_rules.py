"""Which experiments a verdict has, and what their evidence adds to it, on made-up runs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Draw, Event, Experiment
from netsim.analysis.experiment.judging import (
    check_deployment,
    judge_event_runs,
    judge_runs,
    list_reported_checks,
)
from netsim.analysis.experiment.peak_rules import choose_peak_base
from netsim.analysis.experiment.rare_errors import bound_error_rates, count_runs_for_error_limits
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import Stopping, StoppingRule
from netsim.analysis.experiment.worst_samples import is_drawn, iter_worst_samples
from netsim.core.messages import message
from netsim.network.model.entities import Model
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.verdict import build_condition_verdict
from tests.analysis.experiment.fake_runner import BASE, make_evidence
from tests.analysis.experiment.test_length_rules import make_pilot, make_scenario
from tests.analysis.experiment.test_observation_rules import CRASH
from tests.analysis.failures.scripted_matrix import Errors, make_case_run
from tests.results import made_up
from tests.results.made_up import S, near

EXTENDING = StoppingRule(1, 1, may_extend=True)
RAMP = "rate: {poisson: [[0s, 100/s], [50s, 300/s]]}"
RETRIES = "rate: 200/s, timeout: 1s, retries: 2"
SCALE = "{at: 5s, scale: {web: 3}}"


class StatusRunner(Runner):
    """Gives each experiment one run of 0.6 s per request, and one check with `status`."""

    def __init__(self, status: Callable[[Experiment], str]) -> None:
        super().__init__()
        self.status = status

    def _sample(self, experiment: Experiment, model: Model, rule: StoppingRule) -> Evidence:
        text = message("implicit.healthy")
        status = self.status(experiment)
        reason = None if status == "pass" else text
        check = build_condition_verdict("health", "healthy", text, reason, status)
        metrics = replace(made_up.make_metrics(make_pilot(1e3, 0.6)), model=model)
        return Evidence(experiment, [check], metrics)


def list_verdict(base: Experiment, status: Callable[[Experiment], str]) -> list[Evidence]:
    return list(StatusRunner(status).iter_verdict(base, EXTENDING))


def fail_peaks(experiment: Experiment) -> str:
    return "fail" if experiment.peak else "pass"


@pytest.mark.parametrize(
    ("users", "statuses"),
    [("rate: 200/s", ["pass"]), (RAMP, ["pass", "fail"]), (RETRIES, ["pass", "fail"])],
)
def test_load_that_varies_or_could_collapse_must_also_pass_if_it_lasts(
    users: str, statuses: list[str]
) -> None:
    verdict = list_verdict(Experiment(make_scenario(users)), fail_peaks)

    checks = list_reported_checks(verdict, Summary())

    assert [each.status for each in verdict] == statuses
    assert [(x.kind, x.status) for x in checks] == [("peak", x) for x in statuses[1:]]


@pytest.mark.parametrize(
    ("later", "status", "is_longer"),
    [("pass", "pass", True), ("fail", "fail", True), ("inconclusive", "inconclusive", False)],
)
def test_unfinished_process_is_decided_by_runs_of_four_times_the_length(
    later: str, status: str, *, is_longer: bool
) -> None:
    runner = StatusRunner(lambda x: later if x.build().duration == 400 * S else "inconclusive")

    evidence = runner.decide(Experiment(make_scenario()), EXTENDING)

    assert (evidence.status, bool(evidence.longer)) == (status, is_longer)
    assert evidence.scenario.duration == 100 * S


@pytest.mark.parametrize(
    ("users", "operations", "replicas"),
    [
        ("rate: 200/s", "", 1),
        ("rate: 200/s", f"[{SCALE}]", 3),
        ("rate: 200/s", f"[{SCALE}, {{at: 9s, rollback: web}}]", None),
        (RAMP, f"[{SCALE}]", None),
        (RAMP.replace("50s", "500s"), f"[{SCALE}]", 1),
    ],
)
def test_peak_starts_with_the_result_of_the_operations_if_that_is_certain(
    users: str, operations: str, replicas: int | None
) -> None:
    base = Experiment(make_scenario(users, operations=operations))

    peak = choose_peak_base(base, make_evidence(base, 3, 0.95, 0.1), EXTENDING)

    assert (peak and peak.system.services["web"].replicas) == replicas


@pytest.mark.parametrize(("value", "statuses"), [(0.95, []), (1.05, ["fail"])])
def test_one_run_of_a_worst_sample_decides_by_its_value(value: float, statuses: list[str]) -> None:
    sample = BASE.with_draw(Draw(7, 0.04, message("draw.busy_node", utilization=1.0), run=2))
    verdict = [make_evidence(BASE, 3, 0, metric="healthy"), make_evidence(sample, 1, value, 0.1)]

    checks = list_reported_checks(verdict, Summary())

    assert (sample.system.draw, sample.first_run) == (7, 2)
    assert [each.status for each in checks] == statuses
    for check in checks:
        params = check.reason.params
        assert (check.kind, check.chance, params["draw"], params["run"]) == ("draw", 0.04, 7, 3)


@pytest.mark.parametrize(
    ("limit", "timeout", "runs", "bound"),
    [
        ("0.02%", "1s", 1, ("pass", 0)),
        ("0.014%", "1500us", 1, ("pass", 0)),
        ("0.012%", "1500us", 2, ("inconclusive", 3 / 20_000)),
        ("0.004%", "1s", 1, ("pass", 3 / 20_000)),
        ("0.004%", "1500us", 4, ("inconclusive", 3 / 20_000)),
    ],
)
def test_error_limit_needs_three_over_the_limit_requests_near_a_timeout(
    limit: str, timeout: str, runs: int, bound: tuple[str, float]
) -> None:
    """A run has 20,000 requests of 1 ms. Nine tenths of those that are needed will do."""
    scenario = make_scenario(
        f"rate: 200/s, timeout: {timeout}", thresholds=f"[users.errors < {limit}]"
    )
    model = replace(made_up.make_model(), scenario=scenario)
    evidence = judge_runs(Experiment(scenario, event="none"), model, [made_up.make_busy_run()])

    check = bound_error_rates(evidence).checks[0]

    assert count_runs_for_error_limits(evidence, 1000) == runs
    assert (check.status, check.high) == (bound[0], near(bound[1]))


@pytest.mark.parametrize(
    ("second", "status"),
    [(Errors(), "pass"), (Errors(3), "fail"), (Errors(0, 1, Outcome.STUCK), "fail")],
)
def test_lossless_event_must_recover_without_a_failure_in_every_run(
    second: Errors, status: str
) -> None:
    event = Event(CRASH, is_lossless=True)
    experiment = Experiment(made_up.make_model().scenario, event=event)
    runs = [make_case_run(experiment, each) for each in (Errors(), second)]

    evidence = judge_event_runs(experiment, event, made_up.make_model(), runs)

    assert [(each.kind, each.status) for each in evidence.checks] == [("lossless", status)]


@pytest.mark.parametrize(
    ("service", "replicas", "obstacles"),
    [
        ("networks: [net]", 2, None),
        ("networks: [net]", 20, [("no_address", "net")]),
        ("placement: {max_replicas_per_node: 1}", 3, [("no_suitable_node", "web")]),
    ],
)
def test_variant_that_cannot_be_deployed_fails_without_a_run(
    service: str, replicas: int, obstacles: list[tuple[str, str]] | None
) -> None:
    scenario = make_scenario(
        networks="{net: {subnet: 10.1.0.0/28}}",
        services=f"{{web: {{ports: ['80:80'], {service}}}}}",
    )
    variant = Experiment(scenario).with_values({("services", "web", "replicas"): replicas})

    found = check_deployment(variant)

    assert (found and (found.status, found.obstacles)) == (obstacles and ("fail", obstacles))


@pytest.mark.parametrize(("status", "is_short"), [("pass", True), ("inconclusive", False)])
def test_large_scenario_keeps_its_short_runs_only_if_they_decide_it(
    status: str, *, is_short: bool
) -> None:
    base = Experiment(
        make_scenario("rate: 20000/s, connection: {pool: 50}", duration="", warmup="")
    )
    runner = StatusRunner(lambda _: status)

    evidence = runner.decide(base, runner.choose_rule(base, None, Stopping()))

    assert (evidence.scenario.duration < base.system.duration) == is_short


def test_worst_sample_is_reported_with_the_options_that_repeat_it() -> None:
    typical = make_evidence(BASE, 4, 0.5, metric="healthy")

    def list_draws(run: int | None, value: float) -> list[tuple[object, ...]]:
        draw = Draw(7, 0.06, message("implicit.draw"), run)
        sample = make_evidence(BASE.with_draw(draw), 4, value, 0.2)
        assert sample.experiment.first_run == (run or 0)
        return [
            (x.status, x.chance, *map(x.reason.params.get, ("is_final", "draw", "run")))
            for x in list_reported_checks([typical, sample], Summary())
            if x.kind == "draw"
        ]

    assert list_draws(None, 0.5) == []
    assert list_draws(None, 1.1) == [("inconclusive", 0.06, False, 7, None)]
    assert list_draws(2, 1.5) == [("fail", 0.06, True, 7, 3)]


def test_threshold_on_the_redundancy_is_inconclusive_until_it_is_simulated() -> None:
    base = Experiment(made_up.make_model(thresholds="[redundancy.nodes >= 1]").scenario)
    verdict = [make_evidence(base, 4, 0.5, metric="healthy")]

    (undecided,) = (x for x in list_reported_checks(verdict, Summary()) if not x.implicit)
    decided = undecided.model_copy(update={"status": "fail"})

    assert (undecided.status, undecided.line) == ("inconclusive", 6)
    assert list_reported_checks(verdict, Summary(), [decided])[0] == decided


def test_draws_are_not_tried_without_default_checks_or_in_a_chosen_placement() -> None:
    sections = ({}, {"thresholds": "[]"}, {"draw": "3"})

    assert [is_drawn(made_up.make_model(**x).scenario) for x in sections] == [True, False, False]


@pytest.mark.parametrize("verb", ["crash", "link_down"])
def test_placement_with_all_tasks_on_lost_nodes_is_simulated(verb: str) -> None:
    """Two tasks on twelve nodes share the zone in (4 * 3) / (12 * 11) = 9% of the placements."""
    model = made_up.make_model(
        nodes="{node: {role: manager, count: 12, labels: {zone: [a, b, c]}}}",
        faults=f"[{{at: 20s, {verb}: zone=c}}]",
    )

    (evidence,) = iter_worst_samples(
        lambda experiment, rule: make_evidence(experiment, rule.runs, 0.5),
        Experiment(model.scenario),
        model,
        3,
        0,
    )

    experiment = evidence.experiment
    assert (experiment.draw.reason.code, evidence.runs) == ("draw.on_crashed_nodes", 3)
    assert experiment.system.draw == experiment.draw.draw > 0


def test_only_the_original_runs_count_a_gap_in_the_model() -> None:
    text = message("implicit.policy")
    caveat = build_condition_verdict("policy", "policy", text, text, "inconclusive")
    experiments = (BASE, replace(BASE, event="none"), BASE.with_draw(Draw(7, 0.06, text)))

    assert [each.counts(caveat) for each in experiments] == [True, False, False]
