"""The claim that screening agrees with simulating every case of the failure matrix in full.

The campaign's swarms are small, so their matrix gets no budget beyond its required cases.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from unittest.mock import patch

import netsim
from netsim.analysis.experiment.effort import EFFORTS
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.cases import list_cases, list_drains, list_zone_failures
from netsim.analysis.failures.rows import build_failure_matrix_row
from netsim.analysis.loading import loads
from netsim.results.impact.outcome import Circumstances
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.scenario.schema.root import Scenario
from tools.consistency.case import Case
from tools.consistency.claims import Figure, Observation, claim

FINDS_LOSS = Figure("a case that does not recover is not said to")
NO_FALSE_LOSS = Figure("a screened case that should not recover does not", at_least=0.95)
SIMULATES_WORST = Figure("the worst case was simulated, or one as bad", at_least=0.9)
AGREES = Figure("a simulated row overlaps the run with all workloads", at_least=0.95)
FULL_RUN_SEED = 4711


def simulate_every_case(scenario: Scenario) -> list[FailureImpact]:
    """Return a row for each case, from one run with all workloads and without a budget."""
    runner = Runner(seed=FULL_RUN_SEED)
    rows = []
    peak = runner.list_peaks(Experiment(scenario))[0]
    model = runner.models.get(peak.loaded)
    for case in list_cases(model, peak.pilot) + list_zone_failures(model) + list_drains(model):
        if runs := runner.decide(peak.during(case)).case_runs:
            rows.append(build_failure_matrix_row(case, runs, Circumstances(case.description.kind)))
    return sorted(rows, key=lambda row: (row.is_ongoing, row.failed.value or 0), reverse=True)


def compare_rows(
    rows: Sequence[FailureImpact], full_rows: Sequence[FailureImpact]
) -> Iterator[Observation]:
    """Compare a matrix with the result of `simulate_every_case`."""
    simulated = [row for row in rows if row.method == "simulated"]
    by_name = {
        (row.kind, name, row.has_leader): row
        for row in rows
        for name in ([row.target] if row.target == "leader" else [row.target, *row.equivalent])
    }
    seen = set()
    for full in full_rows:
        if (
            key := (full.kind, full.target, full.has_leader)
        ) in seen:  # A milder crash of the leader.
            continue
        seen.add(key)
        row = by_name[key]
        detail = f"{key}: {row.method} {row.outcome}, in full {full.outcome}"
        if full is full_rows[0]:
            is_as_bad = any(x.outcome == full.outcome and _overlaps(x, full) for x in simulated)
            yield SIMULATES_WORST.observe(row.method == "simulated" or is_as_bad, detail)
        if full.outcome == "not_recovered":
            yield FINDS_LOSS.observe(row.outcome in (full.outcome, "not_simulated"), detail)
        if row.method == "simulated":
            figures = f"{detail} {row.failed_requests} {full.failed_requests}"
            yield AGREES.observe(_overlaps(row, full), figures)
        elif row.outcome == "not_recovered":
            yield NO_FALSE_LOSS.observe(row.outcome == full.outcome, detail)


def _overlaps(row: FailureImpact, full: FailureImpact) -> bool:
    if row.is_ongoing or full.is_ongoing:  # The figures depend on the length of the run.
        return row.is_ongoing == full.is_ongoing
    a = row.failed_requests
    b = full.failed_requests
    return (a.low or 0) <= (b.high or 0) and (b.low or 0) <= (a.high or 0)


@claim("screening", takes_any_scenario=True)
def check_screening(case: Case) -> Iterator[Observation]:
    """Check the screened matrix of a scenario without its own events and thresholds."""
    omitted = ("faults", "operations", "thresholds")
    scenario = loads(json.dumps({k: v for k, v in case.document.items() if k not in omitted}))
    with patch.dict(EFFORTS, {k: replace(x, minor_rows_s=0) for k, x in EFFORTS.items()}):
        if rows := netsim.run(scenario, effort="quick").summary.failure_matrix:
            yield from compare_rows(rows, simulate_every_case(scenario))
