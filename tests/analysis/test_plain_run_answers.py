"""Default answers for small swarms, against what long plain runs of the same files show.

The expected figures are from runs of 200 to 1,300 s with the event as a fault, or at the load.
"""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path

import pytest

import netsim
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from tests.known_misses import known_miss

pytestmark = pytest.mark.full

FILES = Path(__file__).parents[1] / "data" / "answers"
SCENARIOS = Path(__file__).parents[2] / "scenarios"
S_PER_MONTH = 30 * 86_400


def list_rows(name: str) -> tuple[FailureImpact, ...]:
    return netsim.run(FILES / name, effort="quick").summary.failure_matrix


def get_lasting_rate(row: FailureImpact, workload: str) -> float:
    return next(x.final_error_rate for x in row.harms if x.place == Place("workload", workload))


@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize(
    ("file", "true_rps"),
    [
        (SCENARIOS / "quickstart.yaml", 312),
        (FILES / "wiki.yaml", 307),
        (FILES / "old-and-new.yaml", 517),
        (SCENARIOS / "capacity/web-shop.yaml", 381),
        (SCENARIOS / "capacity/growth.yaml", 213),
        (SCENARIOS / "sweeps/apps/gateway.yaml", 5917),
        (SCENARIOS / "sweeps/apps/pooled-calls.yaml", 92),
    ],
    ids=lambda each: getattr(each, "stem", ""),
)
def test_max_load_is_near_that_of_long_runs(file: Path, true_rps: float, seed: int) -> None:
    result = netsim.run(file, seed=seed, effort="quick", failure_matrix=False)

    rps = result.summary.capacity.rps
    expectation = nullcontext()
    if (file.stem, seed) == ("pooled-calls", 1):
        assert rps.low <= true_rps <= rps.high
        reason = "the p99 stays within 2% of its limit from 90 to 112 req/s"
        expectation = known_miss(reason, error=rps.value / true_rps - 1, at_most=0.22)
    with expectation:
        assert rps.value == pytest.approx(true_rps, rel=0.1)


def test_full_tasks_without_a_backlog_pass() -> None:
    scenario = netsim.load(FILES / "old-and-new.yaml", overrides={"load.users.rate": "400/s"})

    assert netsim.run(scenario, effort="verdict").status == "pass"


@pytest.mark.usefixtures("only_max_load")
def test_range_names_the_caller_that_may_run_out_of_ports() -> None:
    result = netsim.run(FILES / "unnamed-range.yaml", effort="full", failure_matrix=False)

    assert len(result.summary.range_per_s.closing_callers) == 1


def test_calls_that_hang_on_dead_connections_come_first() -> None:
    worst = list_rows("hidden-outage.yaml")[0]

    assert (worst.target, worst.is_ongoing) == ("cachehost-1", True)


def test_lasting_share_is_the_one_after_the_other_tasks_have_started() -> None:
    worst = list_rows("early-share.yaml")[0]

    assert worst.target in ("zone=b", "store-2")
    assert get_lasting_rate(worst, "users") == pytest.approx(0.3, abs=0.04)


def test_drain_that_is_cut_short_is_not_final() -> None:
    drain = next(row for row in list_rows("cut-drain.yaml") if row.kind == "drain")

    assert drain.result != Outcome.NO_RECOVERY
    assert not drain.is_ongoing


def test_hang_lasts_until_the_workers_of_its_callers_are_full() -> None:
    summary = netsim.run(FILES / "short-hang.yaml", effort="quick").summary

    events = [x for each in summary.availability.values() for x in each.events]
    downtime_s = S_PER_MONTH * max(x.unavailability for x in events if x.target == "mail")
    assert downtime_s == pytest.approx(400, rel=1 / 3)


def test_workload_that_keeps_failing_is_among_the_harms() -> None:
    row = next(row for row in list_rows("wrong-victim.yaml") if row.target == "store-1")

    assert get_lasting_rate(row, "customers") == pytest.approx(1, abs=0.02)


def test_one_run_does_not_pass_a_threshold_for_unlike_crashes() -> None:
    result = netsim.run(FILES / "merged-crashes.yaml", effort="verdict")

    check = next(each for each in result.thresholds if each.kind == "failure_matrix")
    assert (check.status, check.value) == ("fail", pytest.approx(75, rel=0.25))


def test_workload_that_fails_at_any_load_keeps_its_load_in_the_matrix() -> None:
    assert list_rows("left-out.yaml")[0].is_ongoing


def test_consumers_share_a_queue_by_their_size() -> None:
    rows = netsim.run(FILES / "two-consumers.yaml", effort="verdict").summary.failure_matrix

    assert max(row.screening.utilization for row in rows) < 1


def test_gate_compares_rows_with_lasting_errors() -> None:
    file = FILES / "gate-blind.yaml"

    comparison = netsim.compare(
        file, file, overrides={"swarm.dispatcher_heartbeat": "60s"}, effort="quick"
    )

    assert any(each.metric.startswith("failure_matrix.") for each in comparison.regressions)


def test_hang_ends_once_health_checks_have_killed_the_stuck_tasks() -> None:
    """The provider never answers the calls that it got while it hung."""
    scenario = netsim.load(FILES / "stuck-workers.yaml")

    rows = netsim.run(scenario, effort="verdict", failure_matrix=True).summary.failure_matrix

    hang = next(row for row in rows if row.kind == "external")
    assert (hang.outcome, hang.is_ongoing) == ("recovered", False)
