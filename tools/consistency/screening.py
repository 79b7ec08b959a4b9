"""The check that light rows agree with simulating every case of the failure matrix in full.

The generated swarms are small, so their matrix gets no budget for rows at the full load.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from unittest.mock import patch

import netsim
from netsim.analysis.experiment.allowances import load_allowances
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.failure_matrix import FailureImpact
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check, measure_factor

FINDS_LOSS = Figure("a case that does not recover is not said to")
NO_FALSE_LOSS = Figure("a row that is said not to recover does not", at_least=0.95)
RANKS_WORST = Figure("the first row loses two thirds of what the worst case does", at_least=0.9)
AGREES = Figure("a row is within a factor of 1.5, or 150 requests, of a full run", at_least=0.9)
FULL_RUN_SEED = 4711


def compare_rows(
    rows: Sequence[FailureImpact], full_rows: Sequence[FailureImpact]
) -> Iterator[Observation]:
    """Compare a matrix with one of other runs, all at the full load."""
    by_case = {(x.kind, x.target, x.has_leader, x.equivalent): x for x in full_rows}
    worst = full_rows[0]
    for row in rows:
        full = by_case.get((row.kind, row.target, row.has_leader, row.equivalent))
        if full is None:  # Each seed has other placement samples.
            continue
        detail = (
            f"{row.kind} {row.target}: {row.method} {row.outcome} {row.projected_failures:.0f}, "
            f"in full {full.outcome} {full.projected_failures:.0f}"
        )
        if row is rows[0]:
            is_as_bad = 3 * full.projected_failures >= 2 * worst.projected_failures
            yield RANKS_WORST.observe(is_as_bad or bool(full.lost_data), detail)
        if full.is_ongoing:
            yield FINDS_LOSS.observe(row.is_ongoing, detail)
        if row.is_ongoing:
            yield NO_FALSE_LOSS.observe(full.is_ongoing, detail)
        factor = measure_factor(row.projected_failures, full.projected_failures)
        yield AGREES.observe(row.agrees_with(full), detail, factor)


@consistency_check("screening", takes_any_scenario=True)
def check_screening(case: Case) -> Iterator[Observation]:
    """Check the light matrix of a scenario without its own events and thresholds."""
    omitted = ("faults", "operations", "thresholds")
    scenario = loads(json.dumps({k: v for k, v in case.document.items() if k not in omitted}))
    with patch.dict(vars(load_allowances()), rows_s=0):
        rows = netsim.run(scenario, effort="quick").summary.failure_matrix
    full = netsim.run(scenario, effort="quick", failure_matrix=True, seed=FULL_RUN_SEED)
    if rows and full.summary.failure_matrix:
        yield from compare_rows(rows, full.summary.failure_matrix)
