"""Each tuned rule of the search for the max load, on the made-up system that needs it."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from statistics import fmean
from types import SimpleNamespace
from typing import Any

import pytest

from netsim.analysis.capacity import bound, explain
from netsim.analysis.capacity.bisection import (
    SearchPointVerdict,
    SearchSpace,
    find_pass_fail_boundary,
)
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.search import TOLERANCE, LoadSearch
from netsim.analysis.capacity.tester import LoadTester
from netsim.analysis.experiment.run_length import RunLength
from netsim.analysis.experiment.stopping import LOAD, StoppingRule
from tests.analysis.capacity.systems import Queue, SystemRunner, use_made_up_systems
from tests.analysis.experiment.fake_runner import (
    BASE,
    FakeRunner,
    make_evidence,
    measure_idle_swarm,
)
from tests.results.made_up import S


def list_peaks(duration_s: float = 2) -> list:
    """Return the peak of `BASE`, whose own runs last 2 s, with cheap runs of a given length."""
    length = RunLength(duration_s * S, 1, 1, 1 / S, measure_idle_swarm().records[0])
    return [replace(peak, length=length) for peak in BASE.list_peaks()]


def search(system: Queue, seed: int = 1) -> MaxLoad:
    runner = SystemRunner(system, seed)
    peaks = list_peaks()
    known = runner.decide(peaks[0], StoppingRule.exactly(5))
    with use_made_up_systems():
        return LoadSearch(runner, peaks, LOAD, TOLERANCE).run([known])


def search_formula(capacity: float, rule: StoppingRule = LOAD, **options: float) -> MaxLoad:
    """Search a system without noise, whose latency is proportional to the load."""
    runner = FakeRunner(lambda each: each.load_factor / capacity)
    peaks = [replace(peak, peak=None) for peak in list_peaks()]  # There is no bound.
    known = [runner.decide(peaks[0], rule)] if rule is LOAD else []
    with use_made_up_systems(has_utilization=False):
        return LoadSearch(runner, peaks, rule, TOLERANCE).run(known, **options)


@pytest.mark.slow
def test_intervals_cover_the_exact_max_load() -> None:
    """At a true coverage of 95%, fewer than 35 of 40 cover it once in 70 times."""
    exact = Queue(25).max_load

    found = [search(Queue(25), seed).factor for seed in range(101, 141)]

    assert sum(each.low <= exact <= each.high for each in found) >= 35
    assert fmean(each.high - each.low for each in found) / 2 < 0.1 * exact


@pytest.mark.parametrize(("work_s", "runs"), [(0.5, 4), (2, 2), (9, 1)])
def test_load_gets_the_runs_that_fit_its_work(work_s: float, runs: int) -> None:
    tester = replace(make_tester(), rule=LOAD)
    tester.runner.estimate_run_work_s = lambda _: work_s

    assert (tester.fit_rule(2).runs, tester.is_costly) == (runs, runs < 4)


@pytest.mark.parametrize(
    ("capacity", "value"), [(1 / 40, 0), (1 / 25, 1 / 25), (900, 900), (1200, 1024)]
)
def test_search_spans_a_heavy_overload_and_an_idle_swarm(capacity: float, value: float) -> None:
    assert search_formula(capacity).sustained == pytest.approx(value, rel=0.01)


@pytest.mark.parametrize(("capacity", "value"), [(3, 3), (1.1, 0)])
def test_single_runs_locate_a_gain(capacity: float, value: float) -> None:
    found = search_formula(capacity, LOAD.at_most(1), first_load=1.4, min_load=1.2)

    assert found.factor.value == pytest.approx(value, rel=TOLERANCE / 2)
    assert min(found.evidence) >= 1.2


def make_tester(duration_s: float = 2) -> LoadTester:
    return LoadTester(FakeRunner(lambda _: 0), list_peaks(duration_s), LOAD)


@pytest.mark.parametrize(("needed_s", "is_reliable"), [(3, True), (5, False)])
def test_pass_of_a_brief_scenario_does_not_bound_the_max_load(
    needed_s: float, *, is_reliable: bool
) -> None:
    """The user's runs of 2 s may end before the queues have filled."""
    tester = make_tester(needed_s)
    tester.evidence[1.0] = make_evidence(tester.peaks[0], 5, 0.5)

    assert tester.is_reliable(1.0) == is_reliable


def test_threshold_that_always_fails_is_not_simulated_for_hours() -> None:
    """Equally many requests at a 32nd of the load would take 32 times as long."""
    tester = make_tester(100)
    tester.fit_run_lengths([make_evidence(BASE, 1, 3)])

    assert tester.peaks[0].at_load(1 / 32).build().duration == 400 * S


@pytest.mark.parametrize(("utilization", "guess"), [(0.4, 1 / 0.4), (0.8, 0.9 / 0.8)])
def test_latency_predicts_the_max_load_only_once_requests_queue(
    monkeypatch: pytest.MonkeyPatch, utilization: float, guess: float
) -> None:
    """At half of its limit, the latency of a queue allows half of the idle time to go."""
    monkeypatch.setattr(
        explain, "get_trial", lambda _: SimpleNamespace(max_utilization=utilization)
    )

    assert explain.predict_capacity(make_evidence(BASE, 4, 0.5)) == pytest.approx(guess)


def list_points(
    judge: Callable[[float], SearchPointVerdict], space: SearchSpace, *start: float
) -> list[float]:
    """Return the points that a bisection chooses after those of `start`."""
    points: list[float] = []
    find_pass_fail_boundary(lambda x: points.append(x) or judge(x), space, start)
    return points[len(start) :]


def undecided_between(low: float, high: float) -> Callable[[float], SearchPointVerdict]:
    def judge(x: float) -> SearchPointVerdict:
        if x <= low:
            return SearchPointVerdict("pass")
        return SearchPointVerdict("fail" if x >= high else "inconclusive")

    return judge


def test_steps_from_a_poor_guess_double() -> None:
    points = list_points(undecided_between(999, 999), SearchSpace(1, 100, 0.1), 1)
    assert points[:5] == pytest.approx([1.1, 1.1**2, 1.1**4, 1.1**8, 1.1**16])


def test_cliff_does_not_make_interpolation_creep() -> None:
    """A p99 just below its limit, and a collapse, put the straight line next to the pass."""

    def judge(x: float) -> SearchPointVerdict:
        if x < 10:
            return SearchPointVerdict("pass", {"p99": 0.001})
        return SearchPointVerdict("fail", {"p99": -1})

    assert list_points(judge, SearchSpace(1, 16, 0.1), 1, 16)[0] == pytest.approx(1 + 15 / 4)


@pytest.mark.parametrize(("gap", "points"), [(1.04, []), (1.08, [1.08**-0.5, 1.08**0.5])])
def test_load_at_its_threshold_gets_half_the_tolerance_on_each_side(
    gap: float, points: list[float]
) -> None:
    space = SearchSpace(0.5, 2, 0.1)
    assert list_points(undecided_between(0.99, 1.01), space, 1, 1 / gap, gap) == pytest.approx(
        points
    )


@pytest.mark.parametrize(("failing", "reason"), [(1.15, "found"), (1.3, "wide")])
def test_bracket_is_wide_beyond_twice_the_tolerance(failing: float, reason: str) -> None:
    found = find_pass_fail_boundary(
        undecided_between(1, failing), SearchSpace(1, 2, 0.1), [1, failing]
    )
    assert found.end_reason == reason


def test_search_ends_although_its_tolerance_cannot_be_reached() -> None:
    assert len(list_points(undecided_between(1e99, 1e99), SearchSpace(1, 1e90, 1e-9), 1)) == 39


@pytest.mark.parametrize(("grows_from", "is_independent"), [(1.5, False), (3, True)])
def test_conntrack_table_of_pools_bounds_the_load_only_if_twice_the_load_enlarges_them(
    grows_from: float, monkeypatch: pytest.MonkeyPatch, *, is_independent: bool
) -> None:
    def find_limits(trial: Any) -> list[Any]:
        load = trial.model.scenario.load["users"].rate.peak_per_s / 20
        return [SimpleNamespace(utilization=0.3 * max(1, load / grows_from))]

    monkeypatch.setattr(bound, "find_port_and_conntrack_limits", find_limits)
    table: Any = SimpleNamespace(utilization=0.3, find_candidate_for_same_resource=lambda x: x[0])
    trial: Any = SimpleNamespace(model=measure_idle_swarm().model)

    assert bound._is_independent_of_load(table, BASE, trial) == is_independent
