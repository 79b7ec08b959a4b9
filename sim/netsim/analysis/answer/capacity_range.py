"""Step 2, continued: finds how much the max load depends on the inputs that were assumed."""

from __future__ import annotations

from netsim.analysis.answer.max_load import estimate_trial_work_s
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.capacity.assumption_ranges import (
    count_range_calculations,
    estimate_capacity_range,
    list_assumed_inputs,
)
from netsim.analysis.experiment.budget import Share

#: One trial confirms each end of the range.
USUAL_TRIALS = 2


def _estimate_work_s(answer: Answer) -> float:
    calculations = count_range_calculations(answer.base.scenario)
    if not calculations:
        return 0.0
    trials_s = USUAL_TRIALS * estimate_trial_work_s(answer)
    return calculations * answer.run_size.calculation_work_s + trials_s


def _run(answer: Answer) -> None:
    runner = answer.runner
    found = answer.limits[-1].found
    range_rps, effects = estimate_capacity_range(runner, found, answer.summary.load_rps or 0.0)
    if range_rps is None:
        return
    metrics = answer.original.metrics
    assert metrics is not None
    runner.count_calculations(metrics.model, count_range_calculations(answer.base.scenario))
    assumptions = list_assumed_inputs(answer.base.system, effects)
    answer.update(range_per_s=range_rps, assumptions=tuple(assumptions))


CAPACITY_RANGE = Step(
    name="capacity_range",
    share=Share.MAX_LOAD,
    is_needed=lambda answer: bool(answer.limits),
    estimate_work_s=_estimate_work_s,
    run=_run,
    rests_on=("cpu",),
)
