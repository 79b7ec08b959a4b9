"""The max load and the remedies for NAT ports, the upstream resolver and IPVS's idle timeout."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from tests.simulation.dataplane.test_connection_lab import DATA, LATE
from tests.simulation.dataplane.test_external import CALL, load

pytestmark = pytest.mark.slow


def test_fix_proposes_keepalive_for_late_responses(tmp_path: Path) -> None:
    (path := tmp_path / "late.yaml").write_text(LATE.replace("0.1/m", "1/m"))

    fix = netsim.fix(str(path))

    (step,) = (each for each in fix.manual_steps if each.goal.kind == "thresholds")
    assert (step.title.code, step.after.status) == ("change.tcp_keepalive", "pass")


def test_max_load_allows_for_nat_ports_that_a_short_run_does_not_fill() -> None:
    scenario = netsim.load(DATA / "nat-closed.yaml", {"duration": "20s"})

    summary = netsim.run(scenario, advice="quick", failure_matrix=False).summary

    assert summary.capacity.cause.code == "ports"
    assert summary.capacity.rps.value == pytest.approx(8.5, rel=0.15)  # As measured.


def test_max_load_is_half_of_the_resolvers_queries() -> None:
    overrides = {"nodes.node.resolver.qps": 200, "services.web.work.workers": 1000}
    scenario = load({f"{CALL}.connection": "new", **overrides})

    summary = netsim.run(scenario, advice="quick", failure_matrix=False).summary

    assert summary.capacity.cause.code == "dns"
    assert summary.capacity.rps.value == pytest.approx(100, rel=0.05)


def test_bursts_above_the_resolvers_limit_are_not_blamed_on_the_timeout() -> None:
    overrides = {"nodes.node.resolver.qps": 20, "load.users.rate": "9/s", "duration": "60s"}
    scenario = load(
        {f"{CALL}.connection": "new", "thresholds": "[users.errors < 0.1%]", **overrides}
    )

    summary = netsim.run(scenario, advice="quick", failure_matrix=False).summary

    assert {each.code for each in (summary.capacity.cause, *summary.causes)} == {"dns"}


def test_recommended_max_load_stays_within_the_ports() -> None:
    """A port is open for 3.03 s and in TIME_WAIT for 60 s."""
    call, bank = "{to: bank, connection: new}", "{rtt: 30ms, response_time: {constant: 3s}}"
    values = {"services.web.work.workers": 1000, "load.users.rate": "300/s", "warmup": "4s"}
    scenario = load({CALL: call, "external.bank": bank, "load.users.connection": "new", **values})

    summary = netsim.run(scenario, advice="quick", failure_matrix=False).summary

    assert summary.recommendations[0].after.rps.value == pytest.approx(28232 / 63.03, rel=0.005)
