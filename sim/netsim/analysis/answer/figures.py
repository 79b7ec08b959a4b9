"""Step 4: gives rows of the failure matrix a figure, from an estimate or a plain run.

Every class is screened. Only those that can be among the first rows are simulated, unless there
are few, or the user has asked for all of them.
"""

from __future__ import annotations

from contextlib import nullcontext

from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.failure_matrix.matrix import FailureMatrix
from netsim.analysis.failure_matrix.runs import PlannedRun, execute, plan_figures
from netsim.analysis.failure_matrix.selection import select_likely_worst

#: Before screening, each row is expected to be simulated for this long, or to cost as much as this
#: many setups of a run.
USUAL_ROW_LENGTH_S = 60
MIN_SETUPS_PER_ROW = 2


def _estimate_work_s(answer: Answer) -> float:
    """Return the work of plain runs for all rows, or that of their samples if it is less."""
    size = answer.run_size
    rows = min(answer.runner.effort.max_classes, size.services + size.nodes)
    plain_s = rows * size.with_steady_load(size.events_per_s * USUAL_ROW_LENGTH_S).work_s
    samples_s = max(answer.runner.effort.samples_s, rows * MIN_SETUPS_PER_ROW * size.setup_work_s)
    return min(plain_s, samples_s)


def _run(answer: Answer) -> None:
    runner = answer.runner
    with runner.outside_budget() if answer.wants_all_figures else nullcontext():
        plans = _plan(answer, answer.screen_matrix())
        executed = execute(runner, plans)
    if len(executed) < len(plans):
        answer.skip("figures")


def _plan(answer: Answer, matrix: FailureMatrix) -> list[PlannedRun]:
    """Return the first runs, the most important first."""
    wanted = select_likely_worst(matrix.series)
    is_small = len(matrix.series) <= answer.runner.effort.max_classes
    needs_all = answer.wants_all_figures or answer.base.system.availability.rates
    if is_small or needs_all or answer.runner.effort.is_thorough:
        wanted += [series for series in matrix.series if series not in wanted]
    return plan_figures(matrix, wanted)


FIGURES = Step(
    name="figures",
    is_needed=lambda answer: True,
    estimate_work_s=_estimate_work_s,
    run=_run,
    always_starts=True,
)
