"""The rows, ranges and availability that one run of an event gives, against arithmetic."""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import pytest

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.recovery_watch import RECOVERY_CONFIRMATION_PERIOD_S
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.availability import compute_availability
from netsim.analysis.failures.by_service import estimate_rescheduling_s
from netsim.analysis.failures.cases import list_drains
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.schema.availability import BudgetUse
from netsim.results.schema.outcome import Outcome
from tests.analysis.experiments import allow
from tests.analysis.failures.scenarios import PINNED_DB, SHOP
from tests.analysis.failures.scripted_matrix import ScriptedRunner
from tests.analysis.failures.test_row_rules import make_check

RPS = 10
MTBF_S, MTTR_S, BOOT_S, STARTUP_S = 365 * 86_400, 600, 50, 20
VALUES = PINNED_DB | {
    "availability": f"{{node: {{mtbf: {MTBF_S - MTTR_S}s, mttr: {MTTR_S}s}}}}",
    "load.users.rate": f"{RPS}/s",
    "nodes.manager.count": "1",
    "nodes.worker.boot_time": f"{BOOT_S}s",
    "services.db.image.startup_time": f"{STARTUP_S}s",
}


def screen(values: dict[str, str], runner_type: type[Runner] = ScriptedRunner) -> FailureMatrix:
    runner = runner_type(allowances=allow(screened_tasks=0))
    base = Experiment(loads(SHOP, overrides=values))
    return FailureMatrix(runner, base, runner.decide(base))


@cache
def screen_shop() -> FailureMatrix:
    return screen(VALUES, Runner)


@cache
def simulate_crash(node: str, *, has_leader: bool = False) -> CaseSeries:
    """Return the class of a node's crash, with one plain run. Do not modify it."""
    matrix = screen_shop()
    crashes = (x for x in matrix.series if x.case.nodes and x.case.has_leader == has_leader)
    series = replace(next(each for each in crashes if node in each.case.members))
    series.add(matrix.runner.decide(series.peak.during(series.case)))
    return series


def weigh(series: CaseSeries) -> BudgetUse:
    spec = screen_shop().base.system.availability
    (event,) = compute_availability([series], spec)["users"].events
    return event


@pytest.mark.slow
def test_pinned_service_is_down_until_its_node_has_booted_and_it_has_started() -> None:
    series = simulate_crash("worker-1")

    event = weigh(series)

    assert (series.row.method, series.row.result) == ("simulated", Outcome.NO_RECOVERY)
    assert event.lasts_until_repair
    assert event.downtime_s == pytest.approx(MTTR_S + BOOT_S + STARTUP_S, abs=10)
    assert event.unavailability == pytest.approx(event.downtime_s / MTBF_S)


def test_each_of_two_equal_nodes_costs_the_requests_that_its_crash_fails() -> None:
    series = simulate_crash("worker-2")

    event = weigh(series)

    assert (series.case.members, series.row.outcome) == (("worker-2", "worker-3"), "recovered")
    assert event.per_year == pytest.approx(2)
    assert event.downtime_s == pytest.approx(series.row.failed_requests.value / RPS)
    assert event.downtime_s > 0


def test_availability_has_the_range_of_its_only_event() -> None:
    series = simulate_crash("worker-2")
    failed = series.row.failed_requests

    found = compute_availability([series], screen_shop().base.system.availability)["users"]

    shares = [2 * count / RPS / MTBF_S for count in (failed.high, failed.value, failed.low)]
    assert [1 - found.low, 1 - found.value, 1 - found.high] == pytest.approx(shares, rel=1e-4)


def test_errors_that_remain_after_a_crash_count_beyond_the_usual_ones() -> None:
    def with_errors(rate: float) -> SimpleNamespace:
        users = SimpleNamespace(error_rate=SimpleNamespace(value=rate))
        return SimpleNamespace(workloads={"users": users})

    crash = simulate_crash("worker-2")
    series = replace(
        crash, no_fault=with_errors(0.01), during=replace(crash.during, tail=with_errors(0.11))
    )
    series.row = crash.row.model_copy(
        update={"thresholds": (make_check("few errors", "fail", "errors"),)}
    )

    added_s = weigh(series).downtime_s - weigh(crash).downtime_s

    assert added_s == pytest.approx(0.1 * (MTTR_S + BOOT_S - crash.runs[0].observed_s))


def test_range_of_one_run_is_wider_than_that_of_a_count_but_has_a_floor() -> None:
    """Detection takes some seconds, give or take a heartbeat or a probe."""
    failed = simulate_crash("worker-2").row.failed_requests
    noise = 2 * failed.value**0.5

    assert 0 < failed.low < failed.value - noise
    assert failed.value + noise < failed.high < 3 * failed.value


def test_run_that_reaches_the_bound_on_its_work_has_no_outcome() -> None:
    crash = simulate_crash("worker-2")
    (run,) = crash.runs
    cut = replace(run, record=replace(run.record, cut_short_by="bound"))

    row = replace(crash, during=replace(crash.during, case_runs=[cut])).row

    assert (row.result, crash.row.result) == (Outcome.UNFINISHED, Outcome.RECOVERS)


def test_command_of_a_calculated_row_counts_its_runs_from_one() -> None:
    update = next(x for x in screen_shop().series if x.case.description.kind == "update")

    assert update.describe_typical_run().run == 1


def test_drain_leaves_out_a_service_without_tasks() -> None:
    scenario = loads(SHOP, overrides={"services.db.replicas": "0"})

    (drain,) = list_drains(build_model(scenario))

    assert drain.description.services == ("web",)


def test_rescheduling_takes_from_two_heartbeats_to_an_election_and_a_long_grace_period() -> None:
    """Heartbeats come every 4.5 to 5.5 s, an election takes up to 20 s, and a restart waits 5 s."""
    scenario = loads(SHOP)

    time_s = estimate_rescheduling_s(scenario, scenario.services["db"])

    assert (time_s.low, time_s.high) == pytest.approx((2 * 4.5 + 5, 20 + 6 * 5.5 + 5))


def test_command_of_a_calculated_row_outlasts_twice_the_predicted_recovery() -> None:
    crash = next(x for x in screen_shop().series if "worker-2" in x.case.members)

    duration_s = float(crash.describe_typical_run().set["duration"].removesuffix("s"))

    assert duration_s > 2 * crash.prediction.duration_s + RECOVERY_CONFIRMATION_PERIOD_S


def test_simulated_row_has_its_phases_and_error_rates_over_time() -> None:
    row = simulate_crash("worker-2").row

    assert row.phases[0].kind == "detection"
    assert max(row.error_rates) > row.error_rates[-1] == 0


def test_range_of_a_lasting_outage_lies_around_the_time_to_repair() -> None:
    spec = screen_shop().base.system.availability

    found = compute_availability([simulate_crash("worker-1")], spec)["users"]

    assert found.low < found.value < found.high
    assert 1 - found.low == pytest.approx(1 - found.high, rel=0.2)


@pytest.mark.parametrize(("preferences", "rows"), [("[]", 1), ("[{spread: node.labels.zone}]", 0)])
def test_replicas_that_may_share_a_zone_get_a_row_for_that(preferences: str, rows: int) -> None:
    values = {
        "nodes.worker": "{count: 12, labels: {zone: [a, b, c]}}",
        "services.web.mode": "global",
        "services.web.replicas": "null",
        "services.db.replicas": "2",
        "services.db.placement.preferences": preferences,
    }

    zones = [x for x in screen(values).series if x.case.description.kind == "zone"]

    assert sum(x.prediction.screening.services_down == ("db",) for x in zones) == rows
