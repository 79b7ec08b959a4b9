"""How many runs each kind of experiment gets, on made-up evidence."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

import pytest

from netsim.analysis.experiment import stopping
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.one_run import is_certain_failure, serves_nothing
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import Stopping, StoppingRule, read_stopping_rule
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.errors import EngineError
from netsim.core.messages import message
from netsim.results.thresholds.verdict import build_condition_verdict
from tests.analysis.experiment.fake_runner import BASE, make_evidence
from tests.results import made_up


def make_undecided(runs: int, more_runs: int) -> Evidence:
    evidence = make_evidence(BASE, runs, 0.95, 0.1)
    return replace(
        evidence, checks=[evidence.checks[0].model_copy(update={"more_runs": more_runs})]
    )


def list_batches(rule: StoppingRule, needed_runs: int) -> list[int]:
    """Return the runs after each batch, for a p99 that is undecided and seems to need so many."""
    totals = [rule.min_runs]
    while True:
        done = totals[-1]
        wanted = rule.count_runs(make_undecided(done, max(1, needed_runs - done)))
        if wanted <= done:
            return totals
        totals.append(wanted)


@pytest.mark.parametrize(
    ("name", "needed_runs", "batches"),
    [
        pytest.param("PROBE", 9, [1], id="a guide proves nothing"),
        pytest.param("LOAD", 9, [1, 4], id="a load near its threshold is averaged"),
        pytest.param("PEAK", 9, [4, 8, 18], id="a peak decides the verdict"),
        pytest.param("PEAK", 15, [4, 8, 20], id="a peak close to its threshold"),
        pytest.param("SHORT", 10, [1, 3, 5, 16], id="the verdict of a large swarm"),
        pytest.param("CHANGE", 4, [1, 4], id="a recommendation"),
        pytest.param("PATCH", 20, [1, 4, 12, 24], id="a patch is written to the user's file"),
        pytest.param("SPARES", 15, [1, 3, 5, 7, 8, 30], id="a loss that a goal must survive"),
        pytest.param("SPARES", 99, [1, 3, 5], id="more runs would be futile"),
    ],
)
def test_batches_of_an_undecided_threshold(name: str, needed_runs: int, batches: list[int]) -> None:
    assert list_batches(getattr(stopping, name), needed_runs) == batches


def test_update_that_harms_a_third_of_its_runs_is_found_with_95_percent() -> None:
    first, *_, runs = list_batches(stopping.EVENT, 8)

    assert first == 1
    assert (2 / 3) ** runs < 0.05 < (2 / 3) ** (runs - 1)


def test_crash_is_averaged_over_the_fewest_runs_that_give_an_interval() -> None:
    assert stopping.RUNS_TO_AVERAGE == MIN_RUNS_FOR_T_INTERVAL


def test_small_scenario_gets_more_runs_and_a_large_one_fewer() -> None:
    busy = "{users: {from: outside, to: 'web:80', rate: 9000/s, connection: {pool: 50}}}"
    large = Experiment(made_up.make_model(load=busy).scenario)

    assert list_batches(Runner().choose_rule(BASE, None, Stopping()), 15) == [5, 20]
    assert Runner().choose_rule(large, None, Stopping()).early_precision == 0.1


@pytest.mark.parametrize(("failed", "runs"), [(1000, 1), (999, 5)])
def test_costly_run_is_repeated_unless_every_request_fails(failed: int, runs: int) -> None:
    users = "{users: {from: outside, to: 'web:80', rate: 1000/s, connection: {pool: 50}}}"
    rule = Runner().choose_rule(
        Experiment(made_up.make_model(load=users).scenario), None, Stopping()
    )
    evidence = make_evidence(BASE, 1, 100)
    sent = SimpleNamespace(failed=failed, completed=1000 - failed)
    metrics = SimpleNamespace(records=evidence.records, workloads={"users": sent})

    assert rule.min_runs == 1
    assert rule.count_runs(replace(evidence, metrics=metrics)) == runs


def test_precision_that_cannot_be_reached_ends_at_the_documented_limits() -> None:
    assert read_stopping_rule(BASE.system, None, Stopping(precision=1e-9)).max_runs == 100
    assert read_stopping_rule(BASE.system, 10_000, Stopping()).runs == 10_000
    with pytest.raises(EngineError):
        read_stopping_rule(BASE.system, 10_001, Stopping())


@pytest.mark.parametrize(("latency", "is_certain"), [(1.5, False), (2.5, True)])
def test_one_run_of_an_overloaded_swarm_fails_at_twice_its_limit(
    latency: float, *, is_certain: bool
) -> None:
    slow = "{web: {ports: ['80:80'], work: {cpu: 50ms}}}"
    metrics = made_up.make_metrics(made_up.make_busy_run(), services=slow)

    assert (
        is_certain_failure(replace(make_evidence(BASE, 1, latency), metrics=metrics)) == is_certain
    )


def measure_rates(*rates: float, **others: float) -> Evidence:
    """Return a passing run for each rate of `users`. The others send 1, 2, 3... times theirs."""
    load = ", ".join(f"{x}: {{from: outside, to: 'web:80', rate: 9/s}}" for x in ("users", *others))
    runs = []
    for index, rps in enumerate(rates):
        by_name = {"users": rps} | {name: each * (1 + index) for name, each in others.items()}
        workloads = {
            name: made_up.make_requests(made_up.Sent(0, 2, each, latency_s=1e-4), duration_s=2)
            for name, each in by_name.items()
        }
        runs.append(made_up.make_run(workloads["users"], workloads=workloads))
    metrics = made_up.make_metrics(*runs, load=f"{{{load}}}")
    return replace(make_evidence(BASE, len(rates), 0.5), metrics=metrics)


def test_precision_adds_runs_until_it_is_reached_and_says_what_ended_them() -> None:
    """The throughput is 1,000 +- 248 req/s."""
    evidence = measure_rates(900, 1000, 1100)

    def judge(precision: float, max_runs: int) -> tuple[bool, str]:
        rule = StoppingRule(3, 3, max_runs, precision=precision)
        report = rule.describe_precision(evidence)
        assert (report.target, report.metric) == (precision, "workloads.users.throughput_per_s")
        assert report.achieved == pytest.approx(0.1 * made_up.T3, rel=1e-3)
        assert rule.count_runs(evidence) <= max_runs
        return rule.count_runs(evidence) > 3, report.stopped_by

    assert judge(0.25, 50) == (False, "precision")
    assert judge(0.24, 50) == (True, "max_time")
    assert judge(0.01, 3) == (False, "max_runs")


def test_large_scenario_stops_early_once_its_busiest_workload_is_precise() -> None:
    """The users have 1,000 +- 248 req/s, and the staff 20 +- 25."""
    evidence = measure_rates(900, 1000, 1100, staff=10)
    precise, imprecise = (stopping.SHORT._replace(early_precision=x) for x in (0.25, 0.24))
    failing = replace(evidence, checks=make_evidence(BASE, 3, 5).checks)

    report = precise.describe_precision(evidence)

    assert (precise.count_runs(evidence), imprecise.count_runs(evidence)) == (3, 5)
    assert imprecise.count_runs(failing) == 3
    assert (report.target, report.stopped_by) == (0.25, "decided")
    assert precise._replace(runs=3).describe_precision(evidence) is None
    assert stopping.measure_precision(evidence)[0] == "workloads.staff.throughput_per_s"


def test_options_override_the_limits_of_the_scenario_on_a_precision() -> None:
    scenario = made_up.make_model(precision="5%", runs="7", max_runs="30", max_time="90s").scenario

    def read(runs: int | None = None, **options: float) -> tuple[float | None, ...]:
        rule = read_stopping_rule(scenario, runs, Stopping(**options))
        return rule.min_runs, rule.max_runs, rule.precision, rule.max_time_s

    assert read() == (7, 30, 0.05, 90)
    assert read(precision=0.02, max_runs=6, max_time_s=40) == (6, 6, 0.02, 40)
    assert read(2, precision=0.02, max_runs=99_999) == (5, 10_000, 0.02, 90)
    assert read(2) == (2, 0, None, None)


def test_first_run_of_a_large_scenario_passes_only_if_it_is_trusted_or_expected() -> None:
    rule = stopping.SHORT._replace(early_precision=0.1)
    passing = make_evidence(BASE, 1, 0.5)

    assert rule.count_runs(passing) == rule._replace(expected="fail").count_runs(passing) == 3
    assert rule._replace(expected="pass").count_runs(passing) == 1


def test_early_verdict_needs_the_99_percent_interval_on_its_wider_side() -> None:
    """With four runs, that is 5.841 / 3.182 = 1.835 times as wide, or 0.367."""

    def count_runs(value: float, below: float, above: float) -> int:
        evidence = make_evidence(BASE, 4, value)
        ends = {"low": value - below, "high": value + above}
        checks = [evidence.checks[0].model_copy(update=ends)]
        return stopping.PEAK.count_runs(replace(evidence, checks=checks))

    assert [count_runs(0.63, 0.2, 0.2), count_runs(1.37, 0.2, 0.2)] == [4, 4]
    assert [count_runs(0.64, 0.2, 0.01), count_runs(0.64, 0.01, 0.2)] == [8, 8]


def test_undecided_verdict_gets_the_runs_of_its_hardest_check() -> None:
    easy, hard = make_undecided(8, 1), make_undecided(8, 3)
    checks = [*easy.checks, *hard.checks, *make_evidence(BASE, 8, 0.1).checks]
    rule = StoppingRule(4, 8, 50)

    assert rule.count_runs(replace(easy, checks=checks)) == 2 * (8 + 3)
    assert rule.count_runs(make_undecided(8, 43)) == 8


def test_exceeded_limit_is_certain_after_one_run() -> None:
    text = message("implicit.capacity")
    evidence = make_evidence(BASE, 1, 2.5)
    limit = build_condition_verdict("limit", "limits.conntrack", text, text)

    assert not is_certain_failure(evidence)
    assert is_certain_failure(replace(evidence, checks=[*evidence.checks, limit]))


def test_run_serves_something_if_any_workload_succeeds() -> None:
    workloads = {
        "users": SimpleNamespace(failed=9, completed=0),
        "staff": SimpleNamespace(failed=0, completed=9),
    }
    metrics = SimpleNamespace(workloads=workloads)

    assert not serves_nothing(replace(make_evidence(BASE, 1, 5), metrics=metrics))
