"""The budget of whole answers: it holds, and no job, cluster or effort changes its runs."""

from __future__ import annotations

import sys

import pytest

import netsim
from netsim.analysis.experiment.scheduler import Scheduler
from tests.analysis.experiments import set_budget
from tests.analysis.trap_swarms import generate_trap_swarm

pytestmark = pytest.mark.slow

#: These swarms want 20 to 200 s, so this ends each of them at another point.
BUDGET_S = 9


@pytest.mark.sample("0", "3")
@pytest.mark.parametrize("seed", range(30))
def test_generated_swarm_stays_within_its_budget(
    monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    set_budget(monkeypatch, BUDGET_S)

    result = netsim.run(generate_trap_swarm(seed), effort="quick")

    assert BUDGET_S / 2 < result.manifest.work_s <= result.manifest.budget_s == BUDGET_S
    assert result.manifest.open_work_s > 0
    assert not result.summary.missing_parts
    assert result.summary.capacity or "max_load" in result.summary.skipped_steps
    for row in result.summary.failure_matrix:
        assert row.may_be_overloaded or not row.doubts
        if row.doubts or row.method == "screened":
            assert row.result not in ("no_impact", "recovers")


@pytest.mark.full
def test_runs_of_quick_are_the_first_ones_of_full(monkeypatch: pytest.MonkeyPatch) -> None:
    set_budget(monkeypatch, BUDGET_S, full_s=2 * BUDGET_S)
    award = Scheduler._award

    def list_awards(effort: str) -> list[tuple[str, float]]:
        awards = []

        def note(scheduler, entries):
            awarded = award(scheduler, entries)
            awards.append((entries[0].figure.name, scheduler.work_s))
            return awarded

        monkeypatch.setattr(Scheduler, "_award", note)
        netsim.run(generate_trap_swarm(4), effort=effort)
        return awards

    quick, full = list_awards("quick"), list_awards("full")

    assert 5 < len(quick) < len(full)
    assert full[: len(quick)] == quick


@pytest.mark.full
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux can fork safely")
def test_answer_that_the_budget_ends_is_equal_with_any_number_of_jobs(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    set_budget(monkeypatch, 2 * BUDGET_S)
    monkeypatch.setattr("netsim.simulation.runner.executor.MIN_WORKER_CALL_S", 0)

    one, two, eight = (
        netsim.run(generate_trap_swarm(1), effort="quick", execution=netsim.Execution(jobs=jobs))
        for jobs in (1, 2, 8)
    )

    assert one.manifest.open_work_s > 0
    assert one.summary == two.summary == eight.summary
    assert one.manifest.work_s == two.manifest.work_s == eight.manifest.work_s
