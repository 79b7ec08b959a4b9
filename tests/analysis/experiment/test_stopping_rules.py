"""How many runs each kind of experiment gets, on made-up evidence."""

from __future__ import annotations

from dataclasses import replace
from types import SimpleNamespace

import pytest

from netsim.analysis.experiment import stopping
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.one_run import is_certain_failure
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import Stopping, StoppingRule, read_stopping_rule
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.errors import EngineError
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
        pytest.param("LOAD", 9, [4, 8], id="an undecided load only widens the interval"),
        pytest.param("LOAD", 99, [4], id="a load right at its threshold is futile"),
        pytest.param("EXPENSIVE_LOAD", 5, [2, 3, 5], id="a load of a large swarm"),
        pytest.param("PEAK", 9, [4, 8, 18], id="a peak decides the verdict"),
        pytest.param("PEAK", 15, [4, 8, 20], id="a peak close to its threshold"),
        pytest.param("SHORT", 10, [1, 3, 5, 16], id="the verdict of a large swarm"),
        pytest.param("CHANGE", 4, [1, 4], id="a recommendation"),
        pytest.param("PATCH", 20, [1, 4, 12, 24], id="a patch is written to the user's file"),
        pytest.param("SPARES", 30, [4, 12, 36, 40], id="a threshold on the redundancy"),
        pytest.param("SPARES", 99, [4, 12, 36], id="few runs cannot show that it is futile"),
        pytest.param("HOT_SPOT", 3, [1, 3], id="the hot spot after an update"),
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
