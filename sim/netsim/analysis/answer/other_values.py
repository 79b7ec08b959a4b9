"""Step 3, continued: simulates the other value of each default that decides, if that is cheap."""

from __future__ import annotations

from typing import NamedTuple

from netsim.analysis.answer.defaults.alternatives import (
    compare_max_load,
    compare_runs,
    estimate_load_ratio,
)
from netsim.analysis.answer.defaults.table import DefaultUse
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.budget import Share


class _Trial(NamedTuple):
    """A default to try, its work, and how many of the scenario's own runs it repeats."""

    use: DefaultUse
    work_s: float
    runs: int = 0


def _plan_trials(answer: Answer) -> list[_Trial]:
    """Return the trials that together are a cheap step. The other defaults are only named.

    A thorough answer gives them half of what is left of its budget.
    """
    effort = answer.effort
    left_s = answer.runner.left_s / 2 if effort.is_thorough else effort.cheap_step_s
    trials = []
    for use in answer.defaults:
        if use.decides == "max_load":
            trial = _Trial(use, answer.max_load_work_s)
        else:
            run_s = answer.run_size.work_s * estimate_load_ratio(use, answer.original)
            runs = max(1, min(answer.original.runs, int(left_s / run_s)))
            trial = _Trial(use, runs * run_s, runs)
        if trial.work_s <= left_s:
            trials.append(trial)
            left_s -= trial.work_s
    return trials


def _run(answer: Answer) -> None:
    summary = answer.summary
    # Two defaults may each hide the gain of the other, so neither is cleared by its own trial.
    has_rivals = sum(use.decides == "max_load" for use in answer.defaults) > 1
    for use, _, runs in _plan_trials(answer):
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
    share=Share.RECOMMENDATIONS,
    is_needed=lambda answer: bool(_plan_trials(answer)),
    estimate_work_s=lambda answer: sum(trial.work_s for trial in _plan_trials(answer)),
    run=_run,
)
