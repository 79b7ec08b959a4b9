"""Simulates the other value of each default that decides: the cheap ones, and then the rest."""

from __future__ import annotations

from contextlib import suppress
from typing import NamedTuple

from netsim.analysis.answer.defaults.alternatives import (
    compare_max_load,
    compare_runs,
    estimate_load_ratio,
)
from netsim.analysis.answer.defaults.table import DefaultUse
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.needs import Need, OutOfBudget


class _Trial(NamedTuple):
    """A default to try, how urgent that is, and how many of the scenario's own runs it repeats."""

    use: DefaultUse
    need: Need
    runs: int = 0


def _plan_trials(answer: Answer) -> list[_Trial]:
    """Return a trial of each default. Those that together are a cheap step come first."""
    runner = answer.runner
    left_s = runner.allowances.cheap_step_s
    trials = []
    for use in answer.defaults:
        if use.decides == "max_load":
            runs, work_s = 0, answer.limits[-1].found.work_s
        else:
            run_s = answer.run_size.work_s * estimate_load_ratio(use, answer.original)
            runs = max(1, min(answer.original.runs, int(left_s / run_s)))
            work_s = runs * run_s
        if work_s <= left_s:
            trials.append(_Trial(use, Need.DETAIL, runs))
            left_s -= work_s
        else:
            trials.append(_Trial(use, Need.PRECISION, runs and answer.original.runs))
    return sorted(trials, key=lambda each: each.need)


def _run(answer: Answer) -> None:
    with suppress(OutOfBudget):  # A default without a trial is only named.
        _try_all(answer)


def _try_all(answer: Answer) -> None:
    summary = answer.summary
    # Two defaults may each hide the gain of the other, so neither is cleared by its own trial.
    has_rivals = sum(use.decides == "max_load" for use in answer.defaults) > 1
    for use, need, runs in _plan_trials(answer):
        answer.runner.set_need(need)
        if use.decides == "max_load":
            found = answer.limits[-1].found
            tried = compare_max_load(answer.runner, use, found, summary.load_rps or 0.0)
        else:
            tried = compare_runs(answer.runner, use, answer.original, runs, summary.workload)
        index = answer.defaults.index(use)
        if tried:
            answer.defaults[index] = tried
        elif use.decides != "max_load" or not has_rivals:
            del answer.defaults[index]


OTHER_VALUES = Step(
    name="other_values",
    need=Need.DETAIL,
    is_needed=lambda answer: bool(answer.defaults),
    run=_run,
)
