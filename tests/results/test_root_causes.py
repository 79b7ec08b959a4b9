"""A failure belongs to what would have to change, and the outcome and the phases agree with it."""

from __future__ import annotations

from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.impact.outcome import Circumstances, classify, measure_client_impact
from netsim.results.schema.outcome import Outcome
from netsim.scenario.fan_out import list_indispensable_endpoints
from netsim.simulation.run import simulate
from tests.results.test_causes import CALL, CHAIN, DB, get_shares, run_chain

#: web can serve 50 of the 40 req/s, so it needs 4 s for each second of backlog.
BUSY_WEB = {
    "nodes.front.cores": 1,
    "services.web.work.cpu": "20ms",
    "load.users.rate": "{constant: 40/s}",
}
STALL = {"faults": "[{at: 2s, degrade_task: db.1, delay: 4s, for: 3s}]"}
KILL = {"faults": "[{at: 2s, kill_task: db.1}]"}


@pytest.mark.slow
def test_busy_cpus_do_not_matter_while_a_needed_service_is_down() -> None:
    crash = {"faults": "[{at: 2s, crash: back-1}]", f"{CALL}.timeout": "1s", "duration": "30s"}

    (busy,) = run_chain(BUSY_WEB | crash).failovers
    (idle,) = run_chain(BUSY_WEB | crash | {"nodes.front.cores": 8}).failovers

    assert idle.failed_requests == pytest.approx(busy.failed_requests, rel=0.01)
    assert get_shares(busy.causes) == {"no_suitable_node db": 1}
    assert busy.sample_request is not None


@pytest.mark.slow
@pytest.mark.parametrize("duration", ["30s", "17s"], ids=["drained", "draining"])
def test_backlog_belongs_to_the_outage_that_left_it(duration: str) -> None:
    (event,) = run_chain(BUSY_WEB | STALL | {"duration": duration}).failovers

    assert get_shares(event.causes)["degraded_task db"] > 0.95
    assert (event.phases[0].kind, event.longest_phase.kind) == ("fault", "backlog")


@pytest.mark.slow
@pytest.mark.parametrize(
    "rate",
    ["55/s", "[[3s, 40/s], [6s, 70/s], [15s, 70/s], [16s, 1/s]]"],
    ids=["lasting", "peak"],
)
def test_overload_is_not_blamed_on_an_outage_before_it(rate: str) -> None:
    load = {"load.users.rate": f"{{constant: {rate}}}", "duration": "35s"}

    shares = get_shares(run_chain(BUSY_WEB | STALL | load).summary.causes)

    assert shares["degraded_task db"] < 0.3


@pytest.mark.slow
@pytest.mark.parametrize(("replicas", "expected"), [(8, "imbalance db"), (2, "workers db")])
def test_full_task_is_an_imbalance_if_even_balancing_would_do(replicas: int, expected: str) -> None:
    """One channel takes all 40 req/s to one task, which can serve 12.5."""
    pinned = {
        f"{CALL}.connection": "{streams: 1000}",
        f"{DB}.work": "{io_wait: 80ms, workers: 1}",
        f"{DB}.replicas": replicas,
    }

    assert get_shares(run_chain(pinned).summary.causes)[expected] > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(("replicas", "expected"), [(1, "single_replica db"), (2, "not_ready db")])
def test_health_check_is_missed_only_if_another_task_is_ready(replicas: int, expected: str) -> None:
    slow_start = {
        f"{DB}.replicas": replicas,
        f"{DB}.image.startup_time": "10s",
        f"{CALL}.connection": "new",
        "duration": "20s",
    }

    assert get_shares(run_chain(KILL | slow_start).summary.causes)[expected] > 0.9


@pytest.mark.slow
@pytest.mark.parametrize(("target", "callee"), [("db.1", "db"), ("bank", "bank")])
def test_calls_that_hang_beyond_a_fault_belong_to_it(target: str, callee: str) -> None:
    overrides = {
        "external": "{bank: {response_time: 5ms}}",
        f"{CALL}.to": callee,
        "faults": f"[{{at: 2s, degrade_task: {target}, delay: 1d, for: 1s}}]",
    }

    assert get_shares(run_chain(overrides).summary.causes) == {f"degraded_task {callee}": 1}


@pytest.mark.slow
def test_losing_the_only_entry_node_is_no_recovery() -> None:
    overrides = {
        "outside.load_balancer.nodes": "[back-2]",
        "nodes.back.count": 2,
        f"{DB}.placement.constraints": "[node.hostname == back-1]",
        "faults": "[{at: 2s, crash: back-2}]",
        "duration": "40s",
    }

    (event,) = run_chain(overrides).failovers

    assert get_shares(event.causes) == {"no_entry_node back-2": 1}
    assert event.outcome == "not_recovered"
    assert {phase.kind for phase in event.phases} == {"unrecovered"}


@pytest.mark.slow
@pytest.mark.parametrize(("errors", "outcome"), [("100%", "not_recovered"), ("10%", "degraded")])
def test_endless_fault_that_fails_most_requests_is_no_recovery(errors: str, outcome: str) -> None:
    (event,) = run_chain(
        {"faults": f"[{{at: 2s, degrade_task: db.1, errors: {errors}}}]"}
    ).failovers

    assert event.outcome == outcome


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "result", "delay_s"),
    [(1, Outcome.DELAYS_REQUESTS, 6.3), (2, Outcome.NO_IMPACT, 0)],
)
def test_outage_that_retries_hide_is_a_delay(
    replicas: int, result: Outcome, delay_s: float
) -> None:
    """The sixth retry comes after 0.1 + 0.2 + ... + 3.2 s, and is the first after the fault."""
    overrides = {
        f"{DB}.replicas": replicas,
        f"{CALL}.connection": "new",
        "faults": "[{at: 2s, degrade_task: db.1, errors: 100%, for: 5s}]",
        "load.users.rate": "{constant: 2/s}",
        "outside.rtt": "1ms",
        "load.users.retries": "{max: 8, backoff: 100ms}",
        "duration": "30s",
    }
    scenario = loads(CHAIN, overrides=overrides)

    impact = measure_client_impact(simulate(scenario, build_model(scenario), 1, 0), 0)

    assert classify([impact], Circumstances()).result == result
    assert impact.select("workload")[0].delay_s == pytest.approx(delay_s, abs=0.1)


@pytest.mark.slow
def test_requests_in_their_backoff_are_not_a_backlog() -> None:
    overrides = {
        "faults": "[{at: 2s, degrade_task: db.1, errors: 100%, for: 5s}]",
        "load.users.retries": "{max: 1, backoff: 30s}",
        "duration": "20s",
    }

    (event,) = run_chain(overrides).failovers

    assert (event.outcome_cause.code, event.outcome_cause.where) == ("degraded_task", "db")


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("overrides", "expected"),
    [
        ({}, ["web", "db"]),
        ({f"{CALL}.share": "90%"}, ["web"]),
        ({f"{CALL}.optional": "true"}, ["web"]),
        ({f"{CALL}.wait": "false"}, ["web"]),
        ({"services.web.routes": "{/a: {}, /b: {calls: []}}"}, ["web"]),
        (
            {"services.web.routes": "{/a: {}, /b: {calls: []}}", "load.users.route": "/a"},
            ["web", "db"],
        ),
    ],
)
def test_indispensable_services(overrides: dict[str, Any], expected: list[str]) -> None:
    scenario = loads(CHAIN, overrides=overrides)

    assert list_indispensable_endpoints(scenario, "users") == expected


def test_harmless_event_gets_no_part_of_the_next_outage() -> None:
    harmless = "{at: 3s, degrade_task: web.1, delay: 1ms, for: 9s}"
    outage = "{at: 3500ms, degrade_task: db.1, errors: 100%, for: 3s}"
    settings = {"faults": f"[{harmless}, {outage}]", "load.users.rate": "{constant: 7/s}"}

    first, second = run_chain(settings).failovers

    assert (first.failed_requests, first.outage_s.value) == (0, 0)
    assert second.failed_requests == pytest.approx(3 * 7, abs=2)
