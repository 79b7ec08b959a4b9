"""The order of awards, and the limits on their work, with made-up runs."""

from __future__ import annotations

import math
import random
from contextlib import suppress
from functools import partial

import pytest

from netsim.analysis.experiment.bids import Bid, Outcome
from netsim.analysis.experiment.effort import Budget, load_budget_constants, plan_budget
from netsim.analysis.experiment.needs import ENDINGS, Need, OutOfBudget, Priority
from netsim.analysis.experiment.scheduler import Scheduler
from netsim.core.errors import Interrupted
from netsim.simulation.runner.executor import Executor
from netsim.simulation.runner.work import RunSize


class Runs:
    """A figure that asks for some runs in turn. A pair has the expected and the true work."""

    name = "figures"

    def __init__(self, label, need, *work_s, stake=0.0):
        self.label = label
        self.priority = Priority(need, stake)
        self.work_s = [x if isinstance(x, tuple) else (x, x) for x in work_s]
        self.finished = 0
        self.ending = None
        self.is_over = False

    def get_priority(self):
        return None if self.is_over else self.priority

    def refine(self):
        try:
            for index in range(len(self.work_s)):
                self.ask(index)
        except ENDINGS as ending:
            self.ending = type(ending)
        self.is_over = True

    def ask(self, index):
        expected_s, true_s = self.work_s[index]
        key = f"{self.label}{index}"
        self.scheduler.ask(Bid(key, expected_s, partial(self.simulate, key, true_s)))
        self.finished += 1

    def simulate(self, key, true_s, cap_s):
        self.started.append(key)
        return Outcome(key, true_s) if true_s <= cap_s else Outcome(None, math.inf)


def schedule(budget, *figures):
    """Return the scheduler after it has ended, and the runs that it has started."""
    scheduler = Scheduler(Executor(), budget)
    started = []
    for figure in figures:
        figure.scheduler = scheduler
        figure.started = started
    with suppress(Interrupted):
        scheduler.run(lambda: figures)
    return scheduler, started


def draw_figures(seed):
    rng = random.Random(seed)
    needs = [need for need in Need if need > Need.VERDICT]

    def draw_work():
        expected_s = rng.lognormvariate(1, 1)
        return expected_s, expected_s * rng.choice([0.5, 1, 1, 1.3, 30])

    return [
        Runs(f"{x}.", rng.choice(needs), *(draw_work() for _ in range(3)), stake=rng.random())
        for x in range(12)
    ]


def test_worst_need_goes_first_and_then_the_highest_stake() -> None:
    _, started = schedule(
        Budget((100,)),
        Runs("advice", Need.ADVICE, 1),
        Runs("mild", Need.OUTAGE, 1, stake=5),
        Runs("severe", Need.OUTAGE, 1, 1, stake=500),
        Runs("verdict", Need.VERDICT, 1),
    )

    assert started == ["verdict0", "severe0", "severe1", "mild0", "advice0"]


def test_run_that_does_not_fit_leaves_its_room_to_others_and_counts_as_open() -> None:
    costly = Runs("costly", Need.OUTAGE, 2, 50)

    scheduler, started = schedule(Budget((20,)), costly, Runs("cheap", Need.DETAIL, 3))

    assert started == ["costly0", "cheap0"]
    assert (costly.finished, costly.ending) == (1, OutOfBudget)
    assert (scheduler.work_s, scheduler.open_work_s) == (5, 50)


def test_endless_run_is_cut_and_leaves_most_of_the_budget() -> None:
    endless = Runs("endless", Need.OUTAGE, (1, 1e6))
    others = Runs("other", Need.DETAIL, 5)

    scheduler, started = schedule(Budget((50,)), endless, others)

    assert started == ["endless0", "other0"]
    assert (endless.finished, others.finished) == (0, 1)
    assert scheduler.work_s < 25


def test_run_that_was_cut_gets_a_higher_cap_if_that_fits() -> None:
    underrated = Runs("a", Need.OUTAGE, (1, 40))

    _, started = schedule(Budget((100,)), underrated)

    assert (started, underrated.finished) == (["a0", "a0"], 1)


def test_only_the_verdict_raises_the_budget_up_to_its_own_limit() -> None:
    limit_s = load_budget_constants()["verdict_s"]
    verdict = Runs("verdict", Need.VERDICT, *[0.3 * limit_s] * 4)
    advice = Runs("advice", Need.ADVICE, 8, 8)

    scheduler, _ = schedule(Budget((20,)), verdict, advice)

    assert (verdict.finished, verdict.ending, advice.finished) == (3, OutOfBudget, 1)
    assert scheduler.work_s <= scheduler.budget_s < scheduler.work_s + 8


def test_figure_keeps_its_need_for_a_grace_of_work() -> None:
    class Demoted(Runs):
        def refine(self):
            self.scheduler.set_need(Need.ADVICE, after_s=5)
            super().refine()

    _, started = schedule(
        Budget((100,)), Demoted("cause", Need.HEADLINE, 3, 3, 3), Runs("row", Need.OUTAGE, 1)
    )

    assert started == ["cause0", "cause1", "row0", "cause2"]


def test_ctrl_c_ends_every_figure_that_is_under_way() -> None:
    class Demoted(Runs):
        def ask(self, index):
            super().ask(index)
            self.scheduler.set_need(Need.DETAIL)

    class Stopped(Runs):
        def simulate(self, *_):
            raise Interrupted

    waiting = Demoted("a", Need.HEADLINE, 1, 1)
    stopped = Stopped("b", Need.OUTAGE, 1)

    schedule(Budget((100,)), waiting, stopped)

    assert (waiting.finished, waiting.ending, stopped.ending) == (1, Interrupted, Interrupted)


@pytest.mark.parametrize("seed", range(20))
def test_work_stays_within_any_budget_whose_runs_begin_those_of_a_larger_one(seed: int) -> None:
    limit_s = random.Random(seed).uniform(5, 80)

    quick, first = schedule(Budget((limit_s,), Need.DETAIL), *draw_figures(seed))
    full, both = schedule(Budget((limit_s, 2 * limit_s, 4 * limit_s)), *draw_figures(seed))

    assert quick.work_s <= limit_s + 1e-9
    assert quick.work_s < full.work_s <= 4 * limit_s + 1e-9
    assert both[: len(first)] == first


def test_call_before_the_answer_does_not_skip_the_first_round() -> None:
    scheduler = Scheduler(Executor(), Budget((10, 100)))
    figures = Runs("costly", Need.OUTAGE, 20), Runs("cheap", Need.DETAIL, 1)
    started = []
    for figure in figures:
        figure.scheduler = scheduler
        figure.started = started

    scheduler.ask(Bid("startup", 1))
    scheduler.run(lambda: figures)

    assert started == ["cheap0", "costly0"]


def test_full_effort_begins_with_the_budget_of_quick_which_grows_with_the_swarm() -> None:
    small = RunSize(nodes=5, tasks=20, services=3, events=1e6, length_s=10)
    large = RunSize(nodes=1000, tasks=10_000, services=400, events=1e8, length_s=10)

    quick, full = (plan_budget(effort, small) for effort in ("quick", "full"))

    assert quick.limits_s == full.limits_s[:1]
    assert quick.limits_s[0] < plan_budget("quick", large).limits_s[0] < 600
    assert plan_budget("verdict", small).limits_s == (math.inf,)


def test_reserve_is_left_to_what_the_answer_needs_most() -> None:
    row, doubt = Runs("row", Need.OUTAGE, 30), Runs("doubt", Need.DOUBT, *[5] * 9)
    rows = Runs("rows", Need.OUTAGE, 30, 30)

    cheap, _ = schedule(Budget((100,), reserve_s=50), row, doubt)
    costly, _ = schedule(Budget((100,), reserve_s=50), rows)

    assert (cheap.work_s, cheap.expected_s) == (45, 50)
    assert (costly.work_s, costly.expected_s) == (60, 100)


def test_answer_without_rows_leaves_the_reserve_unused() -> None:
    advice = Runs("advice", Need.ADVICE, 30, 30)
    advice.started = []
    scheduler = advice.scheduler = Scheduler(Executor(), Budget((100,), reserve_s=50))

    scheduler.forgo_reserve()
    scheduler.run(lambda: [advice])

    assert (scheduler.work_s, advice.ending) == (30, OutOfBudget)
