"""Each event has one interval, and a standing fault is a part of the system."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim

pytestmark = pytest.mark.slow

EXAMPLES = Path(__file__).parent / "examples"


def run(name: str, effort: str = "verdict", **values: str) -> netsim.Result:
    return netsim.run(netsim.load(EXAMPLES / f"{name}.yaml", values), runs=2, effort=effort)


@pytest.mark.parametrize("managers", [1, 3])
@pytest.mark.parametrize(
    "fault", ["reboot: manager-1", "crash: manager-1, for: 2s", "link_down: manager-1, for: 3s"]
)
def test_recovered_event_has_a_time_that_covers_its_outage(fault: str, managers: int) -> None:
    pinned = "[node.hostname == manager-1]"
    values = {"faults": f"[{{at: 10s, {fault}}}]", "nodes.manager.count": str(managers)}
    values |= {f"services.{name}.placement.constraints": pinned for name in ("nginx", "db")}
    [event] = run("manager-reboot", **values).failovers
    assert event.outcome == "recovered"
    for recovered_s, outage_s in zip(
        event.recovered_s.samples, event.outage_s.samples, strict=True
    ):
        assert recovered_s >= outage_s


@pytest.mark.parametrize("further", ["", ", {at: 120s, kill_task: api.1}"])
def test_further_harmless_event_does_not_hide_a_long_reboot(further: str) -> None:
    faults = f"[{{at: 10s, reboot: manager-1}}{further}]"
    result = run("manager-reboot", faults=faults, thresholds="[failover.recovery_time < 20s]")
    assert result.status == "fail"


def test_errors_of_a_slow_reboot_belong_to_its_boot_time() -> None:
    result = run("manager-reboot", **{"nodes.manager.boot_time": "70s"})
    phase = result.failovers[0].longest_phase
    assert result.status == "pass"
    assert (phase.kind, phase.setting) == ("boot", "nodes.manager.boot_time")
    assert phase.duration_s == pytest.approx(70, abs=3)


def test_lasting_errors_are_blamed_on_the_event_that_failed_requests() -> None:
    [check] = (x for x in run("pinned-firewall").thresholds if x.status == "fail")
    assert check.reason.params["event"] == "crash worker-1"


@pytest.mark.full
@pytest.mark.parametrize("at", ["0s", "-1s"])
def test_row_keeps_a_standing_fault_and_agrees_with_the_same_crash(at: str) -> None:
    result = run("standing-firewall", **{"faults[0].at": at})
    row = next(x for x in result.summary.failure_matrix if x.target == "worker-1")
    written = run("standing-firewall", **row.typical_run.set)
    assert (result.status, row.result, row.cause.code) == ("fail", "no_recovery", "blocked")
    assert written.failovers[-1].outcome == row.outcome == "not_recovered"


@pytest.mark.full
def test_max_load_keeps_a_standing_fault() -> None:
    """Responses of 100 kB fill 20 Mbit/s at 25 req/s."""
    values = {
        "faults": "[{at: 0s, link: '*', rate: 20Mbit}]",
        "outside.load_balancer.nodes": "[worker-1]",
        "load.users.response_size": "100kB",
        "thresholds": "[users.errors < 1%]",
    }
    capacity = run("standing-firewall", "quick", **values).summary.capacity
    assert 15 < 5 * capacity.factor.value < 25
