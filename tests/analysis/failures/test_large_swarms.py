"""The first rows of large swarms against long plain runs of the same events."""

from __future__ import annotations

import pytest

import netsim
from tests.helpers import REPO_ROOT
from tools.consistency.large_failover import compare_row, iter_rows_with_long_runs

pytestmark = pytest.mark.full

SWARMS = REPO_ROOT / "tests" / "data" / "large_swarms"


def test_tail_is_judged_only_once_the_new_tasks_serve() -> None:
    """These tasks have no health check. In the miss `large-failover-1`, load slows their start."""
    pairs = list(iter_rows_with_long_runs((SWARMS / "market.yaml").read_text()))

    observations = [x for pair in pairs for x in compare_row(*pair)]
    misses = [x for x in observations if not x.value and "range" not in x.figure]
    assert len(observations) >= 3
    assert misses == []


def test_collapse_is_recognized_and_gets_a_recommendation() -> None:
    summary = netsim.run(SWARMS / "booking.yaml", effort="quick").summary
    row = summary.failure_matrix[0]
    [fix] = (x for x in summary.recommendations if x.failure_matrix_index == 0)
    assert (row.kind, row.method, row.cause.code) == ("zone", "simulated", "overload")
    assert row.result in ("no_recovery", "unfinished")  # The run may reach its bound first.
    assert row.error_rates[-1] > 0.9
    assert fix.after.outcome == "recovered"


def test_lost_spine_leaves_the_flagship_too_slow_and_not_back_to_normal() -> None:
    values = {"duration": "25s", "warmup": "2s", "faults": "[{at: 1s, switch_down: spine-1}]"}
    scenario = netsim.load(REPO_ROOT / "scenarios" / "datacenter.yaml", values)
    [event] = netsim.run(scenario, runs=1, effort="verdict").failovers
    assert (event.outcome, event.recovered_s.value) == ("degraded", None)
