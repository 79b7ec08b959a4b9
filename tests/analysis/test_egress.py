"""The max load and the proposals for NAT ports, the upstream resolver and IPVS's idle timeout."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.presentation import build_run_view
from netsim.results.figures.network_map import NetworkMap
from tests.simulation.dataplane.test_connection_lab import DATA, LATE
from tests.simulation.dataplane.test_external import CALL, load

pytestmark = pytest.mark.slow


@pytest.mark.full
def test_fix_proposes_keepalive_for_late_responses(tmp_path: Path) -> None:
    (path := tmp_path / "late.yaml").write_text(LATE.replace("0.1/m", "1/m"))

    fix = netsim.fix(str(path))

    (step,) = (each for each in fix.manual_steps if each.goal.kind == "thresholds")
    assert (step.title.code, step.after.status) == ("change.tcp_keepalive", "pass")


@pytest.mark.usefixtures("only_max_load")
def test_max_load_allows_for_nat_ports_that_a_short_run_does_not_fill() -> None:
    scenario = netsim.load(DATA / "nat-closed.yaml", {"duration": "20s"})

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    assert summary.capacity.cause.code == "ports"
    assert summary.capacity.rps.value == pytest.approx(8.5, rel=0.15)  # As measured.


@pytest.mark.usefixtures("only_max_load")
def test_max_load_is_half_of_the_resolvers_queries() -> None:
    overrides = {"nodes.node.resolver.qps": 200, "services.web.work.workers": 1000}
    scenario = load({f"{CALL}.connection": "new", **overrides})

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    assert summary.capacity.cause.code == "dns"
    assert summary.capacity.rps.value == pytest.approx(100, rel=0.05)


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_bursts_above_the_resolvers_limit_are_not_blamed_on_the_timeout() -> None:
    overrides = {"nodes.node.resolver.qps": 20, "load.users.rate": "9/s", "duration": "60s"}
    scenario = load(
        {f"{CALL}.connection": "new", "thresholds": "[users.errors < 0.1%]", **overrides}
    )

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    assert {each.code for each in (summary.capacity.cause, *summary.causes)} == {"dns"}


@pytest.mark.full
def test_recommended_max_load_stays_within_the_ports() -> None:
    """A port is open for 3.03 s and in TIME_WAIT for 60 s."""
    call, bank = "{to: bank, connection: new}", "{rtt: 30ms, response_time: {constant: 3s}}"
    values = {"services.web.work.workers": 1000, "load.users.rate": "300/s", "warmup": "4s"}
    scenario = load({CALL: call, "external.bank": bank, "load.users.connection": "new", **values})

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    assert summary.recommendations[0].after.rps.value == pytest.approx(28232 / 63.03, rel=0.005)


PAYMENTS = """netsim: 1
duration: 40s
runs: 1
nodes: {m: {role: manager}, w: {count: 2}}
outside: {load_balancer: {nodes: [m-1]}}
external: {pay: {rtt: 30ms, response_time: 100ms}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    calls: [{to: pay, connection: new, timeout: 900ms}]
load: {users: {from: outside, to: "web:80", rate: 50/s, timeout: 2s}}
"""


def test_task_on_only_the_ingress_network_resolves_names_through_dockerd() -> None:
    """Half of the 50 req/s fail until gossip removes the node, after about five seconds."""
    faults = "[{at: 5s, kill_daemon: w-1, for: 10s}]"

    (event,) = netsim.run(loads(PAYMENTS, overrides={"faults": faults})).failovers

    assert 75 < event.failed_requests < 300


def test_first_errors_of_the_next_fault_do_not_prolong_a_recovery() -> None:
    faults = [
        {"at": at, "degrade_task": "pay", "errors": "50%", "for": "10s"} for at in ("5s", "23s")
    ]

    first, _ = netsim.run(loads(PAYMENTS, overrides={"faults": faults})).failovers

    assert first.recovered_s.value == pytest.approx(10, abs=1)


@pytest.mark.full
def test_keep_alive_is_recommended_for_a_table_that_bursts_fill(tmp_path: Path) -> None:
    """Two tables of 4,096 entries take 68 connections per second on average."""
    (profile := tmp_path / "host.yaml").write_text(
        "name: host\nbase: stock\nkernel: {nf_conntrack_max: 4096}\n"
    )
    (file := tmp_path / "shop.yaml").write_text(PAYMENTS)
    scenario = netsim.load(
        file, {"nodes.w.profile": profile.name, "load.users.connection": "{pool: 50}"}
    )

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    assert summary.capacity.cause.code == "conntrack"
    assert [*summary.recommendations[0].set] == ["services.web.calls[0].connection"]


def test_table_that_overflows_below_its_calculated_limit_is_shown_as_full(tmp_path: Path) -> None:
    """One of the two tasks gets five of the nine connections, and DNS queries need entries too."""
    (tmp_path / "host.yaml").write_text("name: host\nbase: stock\nkernel: {nf_conntrack_max: 4096}")
    (file := tmp_path / "shop.yaml").write_text(PAYMENTS.replace("100ms", "1ms"))
    values = {"nodes.w.profile": "host.yaml", "load.users.connection": "{pool: 9}"}

    result = netsim.run(netsim.load(file, values | {"load.users.rate": "60/s"}), effort="verdict")

    # A few connections come back to a port that is still tracked, and replace its entry.
    assert 0.95 < result.bottleneck.utilization.value / (30 * 120 / 4096) < 1
    assert "overflowed" in build_run_view(result).bottleneck.detail
    assert max(node.fullest.utilization for node in NetworkMap(result).nodes.values()) == 1


#: Each of two workers holds 25 * 120.13 = 3,003 of its 4,096 ports. One alone would need 147%.
FEW_GATEWAY_PORTS = {"outside.nat_gateway": "{ports_per_node: 4096, reuse_delay: 120s}"}


@pytest.mark.full
def test_crash_that_leaves_too_few_ports_fails_requests_until_it_is_fixed() -> None:
    scenario = loads(PAYMENTS, overrides=FEW_GATEWAY_PORTS)

    matrix = netsim.run(scenario, effort="verdict", failure_matrix=True).summary.failure_matrix

    row = next(each for each in matrix if each.kind == "node" and "web" in each.services)
    assert row.is_ongoing
    assert row.screening.utilization == pytest.approx(1.47, abs=0.01)


@pytest.mark.parametrize(
    ("rate", "outcome", "utilization"), [("36/s", "degraded", 1), ("30/s", "recovered", 0.44)]
)
def test_run_that_ends_before_the_ports_run_out_shows_no_recovery(
    rate: str, outcome: str, utilization: float
) -> None:
    """One worker has the ports for 4,096 / 120.13 = 34.1 req/s."""
    crash = {"faults": "[{at: 2s, crash: w-1}]", "duration": "60s", "load.users.rate": rate}

    result = netsim.run(loads(PAYMENTS, overrides=FEW_GATEWAY_PORTS | crash))

    (event,) = result.failovers
    assert not any(harm.is_ongoing for harm in event.harms)
    assert event.outcome == outcome
    assert result.bottleneck.utilization.value == pytest.approx(utilization, abs=0.01)
