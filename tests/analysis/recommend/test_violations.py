"""How far made-up evidence is from a goal, and the changes that it calls for."""

from __future__ import annotations

from dataclasses import replace
from typing import Any
from unittest.mock import Mock

import pytest

from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import reject
from netsim.analysis.experiment.stopping import PROBE
from netsim.analysis.recommend.change import change_replicas
from netsim.analysis.recommend.gain import choose_higher_load, find_higher_max_load
from netsim.analysis.recommend.load import CapacityLimit
from netsim.analysis.recommend.violations import Misses, Violations, create_goal
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.records.run_record import RunRecord
from tests.analysis.experiment.fake_runner import BASE, FakeRunner, make_evidence
from tests.analysis.recommend.small_swarm import make_swarm, read_settings
from tests.results import made_up


def miss(*values: float) -> Violations:
    """Return experiments with one check each, whose limit is 1."""
    return Violations([make_evidence(BASE, 3, value) for value in values])


def judge(run: RunRecord, web: str = "", **check: Any) -> Evidence:
    """Return a missed check on a run of 200 req/s, with two tasks on two nodes of two cores."""
    evidence = make_evidence(BASE, 1, 2)
    services = f"{{web: {{replicas: 2, ports: ['80:80'], {web}}}}}"
    metrics = made_up.make_metrics(run, services=services)
    return replace(evidence, checks=[evidence.checks[0].model_copy(update=check)], metrics=metrics)


def fail_for(*shares: tuple[str, int]) -> RunRecord:
    """Return a run that loses 20 requests in each bucket of 10 s, split among some causes."""
    failures = [made_up.make_failure(code, 10, 20, (count, 0, 0, 0)) for code, count in shares]
    return made_up.make_run(made_up.make_outage(10, 20), failures=failures)


@pytest.mark.parametrize(
    ("before", "after", "is_closer"),
    [
        ((4,), (2.9,), True),
        ((4,), (3.1,), False),
        ((4, 3), (4, 1.5), True),
        ((4, 0.9), (4, 0.1), False),
    ],
)
def test_misses_multiply_and_a_third_of_them_must_go(
    before: tuple[float, ...], after: tuple[float, ...], *, is_closer: bool
) -> None:
    assert miss(*after).improves_on(miss(*before)) == is_closer


def test_each_obstacle_to_a_simulation_is_worse_than_any_miss() -> None:
    def block(*names: str) -> Violations:
        obstacles = [("no_suitable_node", name) for name in names]
        return Violations([reject(BASE, message("implicit.feasible"), obstacles)])

    ranking = [block(), block("web", "api"), block("api"), miss(900)]

    for worse, better in zip(ranking, ranking[1:], strict=False):
        assert (better.improves_on(worse), worse.improves_on(better)) == (True, False)


@pytest.mark.parametrize(
    ("old_ms", "new_ms", "is_closer"),
    [(40, 34, True), (40, 39, False), (20.4, 19, True), (15, 5, False)],
)
def test_smaller_overload_is_progress_even_if_no_check_shows_it(
    old_ms: float, new_ms: float, *, is_closer: bool
) -> None:
    """The four cores are full at 20 ms."""
    old, new = (
        Violations([judge(made_up.make_busy_run(), f"work: {{cpu: {ms}ms, workers: 999}}")])
        for ms in (old_ms, new_ms)
    )

    assert new.improves_on(old) == is_closer


@pytest.mark.parametrize(
    ("old", "new", "is_other"),
    [("not_ready", "dns", True), ("not_ready", "not_ready", False), ("workers", "dns", False)],
)
def test_errors_have_another_cause_unless_a_queue_has_only_moved(
    old: str, new: str, *, is_other: bool
) -> None:
    before, after = (Violations([judge(fail_for((code, 20)))]) for code in (old, new))

    assert after.has_other_cause(before) == is_other


def test_main_causes_of_errors_get_their_proposals() -> None:
    run = fail_for(("grace_period", 19), ("not_ready", 1))
    errors = Violations([judge(run, kind="errors")])

    assert errors.main_cause[0].code == "grace_period"
    keys = [key for each in errors.propose_changes() for key in read_settings(each)]
    assert [key for key in keys if key.startswith("web.")] == ["web.stop_grace_period"]
    assert Violations([judge(run, kind="cpu")]).main_cause is None


@pytest.mark.parametrize(
    ("utilization", "check", "scale"),
    [
        (0.91, {}, 1.3),
        (0.71, {}, 1.25),
        (0.84, {"kind": "utilization", "limit": 0.4}, 3),
        (0.69, {}, None),
    ],
)
def test_busy_resource_is_sized_for_70_percent_of_what_counts_as_full(
    utilization: float, check: dict[str, Any], scale: float | None
) -> None:
    run = made_up.make_busy_run(
        made_up.make_resource("web.1/workers", "workers", utilization, 8, node="node-1")
    )

    found = Violations([judge(run, "work: {workers: 8}", **check)]).main_cause

    assert (found and (found[0].code, found[1].scale)) == (
        scale and ("workers", made_up.near(scale))
    )


@pytest.mark.parametrize(
    ("runs", "value", "check", "is_met"),
    [
        (3, 0.7, {}, True),
        (3, 0.8, {}, False),
        (1, 0.8, {}, True),
        (1, 1.1, {}, False),
        (3, 9, {"relative": True}, True),
        (3, 9, {"kind": "calibration"}, True),
    ],
)
def test_wide_interval_needs_a_change_only_within_a_quarter_of_its_limit(
    runs: int, value: float, check: dict[str, Any], *, is_met: bool
) -> None:
    evidence = make_evidence(BASE, runs, value, half_width=0.5)
    checks = [evidence.checks[0].model_copy(update=check)]

    assert Misses([replace(evidence, checks=checks)]).is_met == is_met


@pytest.mark.parametrize(
    ("capacity", "failing", "is_costly", "load"),
    [
        (0.6, [], False, 1),
        (2, [2.1, 2.3, 2.5], False, 2.3),
        (2, [2.5], False, 2.4),
        (2, [2.3], True, 2.8),
    ],
)
def test_change_aims_at_the_current_load_or_at_a_fifth_above_the_max(
    capacity: float, failing: list[float], load: float, *, is_costly: bool
) -> None:
    evidence = {each: make_evidence(BASE, 3, 2) for each in failing}
    found = MaxLoad(Estimate(capacity), Mock(), [BASE], evidence, is_costly=is_costly)

    assert choose_higher_load(found) == made_up.near(load)


@pytest.mark.parametrize(
    ("status", "scaled", "is_exceeded"),
    [
        ("overloaded", "api", True),
        ("failing", "api", True),
        ("overloaded", "web", False),
        ("ok", "api", False),
    ],
)
def test_max_load_does_not_apply_once_its_bottleneck_is_scaled(
    status: str, scaled: str, *, is_exceeded: bool
) -> None:
    peak = Experiment(make_swarm(operations=f"[{{at: 1s, scale: {{{scaled}: 4}}}}]"))

    limit = CapacityLimit(
        Mock(peaks=[peak]), Mock(load_status=status), [Mock(top_service="web", owner_name="app")]
    )

    assert limit.is_exceeded == is_exceeded


@pytest.mark.parametrize(
    ("capacity", "is_costly", "is_higher"),
    [(2.1, False, False), (2.8, False, True), (2.8, True, False), (4, True, True)],
)
def test_max_load_must_rise_by_a_tenth_and_with_single_runs_beyond_its_interval(
    capacity: float, *, is_costly: bool, is_higher: bool
) -> None:
    runner = FakeRunner(lambda experiment: experiment.load_factor / capacity)
    peaks = runner.list_peaks(BASE)
    before = MaxLoad(Estimate(2, 1.5, 3), Mock(), peaks, {}, is_costly=is_costly)

    assert (find_higher_max_load(runner, before, peaks, 1.1) is not None) == is_higher


def test_change_whose_tasks_fit_on_no_node_misses_its_goal_without_a_run() -> None:
    base = Experiment(make_swarm("placement: {max_replicas_per_node: 1}"))
    runner = FakeRunner(lambda _: 0.5)

    misses = create_goal(runner, [base], PROBE).assess(
        base.with_changes([change_replicas("web", 1, 6)])
    )

    assert (misses.is_met, runner.asked) == (False, [])


def test_backlog_that_may_be_sampling_error_shows_no_gain() -> None:
    def measure(value: float, status: str) -> Violations:
        evidence = make_evidence(BASE, 3, value)
        checks = [evidence.checks[0].model_copy(update={"kind": "backlog", "status": status})]
        return Violations([replace(evidence, checks=checks)])

    assert measure(2, "fail").improves_on(measure(8, "fail"))
    assert not measure(2, "inconclusive").improves_on(measure(8, "inconclusive"))
