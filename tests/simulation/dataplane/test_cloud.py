"""NAT gateways, the limits of external services and of single flows, and full tables."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import Limit, check_limits
from netsim.results.records.run_record import RequestOutcome
from tests.helpers import simulate_with_log
from tests.simulation.dataplane.scripts import run_script

SCENARIO = """
netsim: 1
duration: 20s
nodes: {node: {count: 2, role: manager}}
outside: {rtt: 1ms, nat_gateway: {}}
external: {api: {response_time: 10ms}}
services:
  app:
    replicas: 2
    ports: ["80:80"]
    calls: [{to: api, connection: new, connect_timeout: 500ms, timeout: 10m}]
load:
  users: {from: outside, to: "app:80", rate: {constant: 100/s}}
"""
GATEWAY, CALL = "outside.nat_gateway", "services.app.calls[0]"
IDLE = {
    "duration": "4000s",
    "warmup": "800s",
    "services.app.replicas": 1,
    "load.users.rate.constant": "0.15/m",
    f"{CALL}.connection": "{pool: 1}",
    GATEWAY: "aws",
}


def simulate(
    overrides: dict, text: str = SCENARIO
) -> tuple[np.ndarray, set[str], dict[str, Limit]]:
    """Return the requests' outcomes, the causes of failures, and the limits by ID."""
    scenario = loads(text, overrides=overrides)
    record = simulate_with_log(scenario)
    limits = check_limits(build_model(scenario))
    causes = {each.cause.code for each in record.failures}
    return record.workloads["users"].requests.outcome, causes, {x.id: x for x in limits}


@pytest.mark.sample(every=6)
@pytest.mark.parametrize(
    ("overrides", "share"),
    [
        ({GATEWAY: "{ports: 1500, reuse_delay: 60s}"}, 0.25),
        ({GATEWAY: "{ports: 7500, reuse_delay: 300s}"}, 0.25),
        ({GATEWAY: "{ports_per_node: 1500, reuse_delay: 60s}"}, 0.5),
        ({GATEWAY: "{ports: 1500, reuse_delay: 60s}", "external.api.addresses": 2}, 0.5),
        ({GATEWAY: "{ports: 1500, reuse_delay: 60s}", f"{CALL}.to": "outside"}, 0.25),
        ({GATEWAY: "{ports: 50}", "external.api.response_time": "2s"}, 0.25),
    ],
)
def test_full_gateway_admits_what_littles_law_allows(overrides: dict, share: float) -> None:
    outcomes, causes, limits = simulate(overrides)

    assert np.mean(outcomes == RequestOutcome.COMPLETED) == pytest.approx(share, rel=0.05)
    assert causes == {"gateway_ports"}
    assert limits["gateway-ports"].usage == pytest.approx(1 / share, rel=0.01)


@pytest.mark.slow
def test_response_that_is_late_after_waiting_for_a_port_blames_the_gateway() -> None:
    call = "[{to: api, connection: new, timeout: 3s}]"

    _, causes, _ = simulate(
        {GATEWAY: "{ports: 50}", "external.api.response_time": "2s", "services.app.calls": call}
    )

    assert causes == {"gateway_ports"}


@pytest.mark.slow
def test_private_service_bypasses_the_gateway() -> None:
    _, causes, limits = simulate({GATEWAY: "gcp", "external.api.private": True})

    assert not causes
    assert "gateway-ports" not in limits


@pytest.mark.parametrize(
    ("overrides", "outcome", "share"),
    [
        ({}, RequestOutcome.RESET, 0.5),  # The request after a failure has a new connection.
        (
            {GATEWAY: "{preset: aws, on_idle: drop}", f"{CALL}.timeout": "5s"},
            RequestOutcome.TIMEOUT,
            0.5,
        ),
        (
            {f"{CALL}.connection": "new", "external.api.response_time": "6m"},
            RequestOutcome.TIMEOUT,
            1,
        ),
    ],
)
def test_forgotten_connection_fails(overrides: dict, outcome: int, share: float) -> None:
    outcomes, causes, limits = simulate(IDLE | overrides)

    assert np.mean(outcomes == outcome) == share
    assert causes == {"gateway_timeout"}
    assert limits["gateway-idle"].status == "risk"


@pytest.mark.parametrize(
    "overrides",
    [
        {"services.app.sysctls.tcp_keepalive_time": 300},
        {f"{CALL}.connection": "{pool: 1, keepalive: {interval: 300s}}"},
        {f"{CALL}.connection": "{pool: 1, idle: 300s}"},
        {GATEWAY: "gcp"},
    ],
)
def test_connection_that_is_not_idle_for_too_long_works(overrides: dict) -> None:
    _, causes, limits = simulate(IDLE | overrides)

    assert not causes
    assert "gateway-idle" not in limits or limits["gateway-idle"].usage < 1


@pytest.mark.slow
def test_external_connection_limit_refuses_by_erlangs_formula() -> None:
    api = "{rtt: 10us, response_time: 20ms, connections: 2, addresses: 3}"

    outcomes, causes, _ = simulate({"external.api": api, "load.users.rate": "100/s"})

    # B(2, 2) is 0.4, and the standard error of 2,000 requests is about 0.012.
    assert np.mean(outcomes == RequestOutcome.REFUSED) == pytest.approx(0.4, abs=0.04)
    assert causes == {"connections"}


def test_external_rate_limit_is_shared_by_callers_and_addresses() -> None:
    outcomes, causes, limits = simulate(
        {
            "external.api": "{rate_limit: {rate: 4/s}, addresses: 2}",
            "load.users.rate.constant": "10/s",
        }
    )

    assert np.mean(outcomes == RequestOutcome.RATE_LIMIT) == pytest.approx(0.6, abs=1 / 200)
    assert causes == {"rate_limit"}
    assert limits["external-rate"].usage == 2.5


@pytest.mark.slow
def test_list_of_external_services_gets_equal_shares() -> None:
    text = SCENARIO.replace("10ms}}", "10ms}, other: {rate_limit: {rate: 10/s}}}")

    outcomes, _, limits = simulate({f"{CALL}.to": "[api, other]"}, text)

    assert np.mean(outcomes == RequestOutcome.RATE_LIMIT) == pytest.approx(0.4, abs=0.002)
    assert limits["external-rate"].usage == 5


@pytest.mark.parametrize(
    ("text", "count"),
    [(SCENARIO, 0), (SCENARIO.replace(", nat_gateway: {}", ""), 1)],
    ids=["gateway", "none"],
)
def test_gateway_is_traced_or_its_absence_is_noted(text: str, count: int) -> None:
    scenario = loads(text, overrides={"nodes.node.machine": "aws/m8i.large"})

    findings = netsim.check(scenario).findings
    trace = netsim.trace(scenario, "app", "api")

    assert [each.code for each in findings].count("assumed-public-addresses") == count
    assert [each.stage for each in trace.request].count("nat.gateway") == 1 - count


@pytest.mark.full
@pytest.mark.parametrize(
    ("overrides", "cause", "key"),
    [
        ({GATEWAY: "gcp"}, "gateway_ports", "connection"),
        (
            {"external.api.connections": 6, f"{CALL}.connection": "{pool: 8, min_size: 8}"},
            "connections",
            "connection",
        ),
    ],
)
def test_limit_beyond_the_nodes_is_the_bottleneck_and_has_a_fix(
    overrides: dict, cause: str, key: str
) -> None:
    summary = netsim.run(loads(SCENARIO, overrides=overrides), runs=2, effort="quick").summary

    assert summary.capacity.cause.code == cause
    assert any(key in path for path in summary.recommendations[0].set)


@pytest.mark.parametrize(
    ("flows", "encrypted", "limits"), [(1, False, 1), (3, False, 3), (3, True, 1)]
)
def test_each_flow_has_a_limit_and_ipsec_is_one_flow(
    flows: int, limits: int, *, encrypted: bool
) -> None:
    text = f"""
netsim: 1
duration: 5s
nodes: {{node: {{count: 2, role: manager, nic: {{flow_rate: 100Mbit}}}}}}
networks: {{net: {{attachable: true, encrypted: {str(encrypted).lower()}}}}}
containers: {{a: {{node: node-1, networks: [net]}}, b: {{node: node-2, networks: [net]}}}}
load: {{copy: {{from: a, to: b, bulk: 10MB, flows: {flows}}}}}
"""

    speed = netsim.run(loads(text), runs=1, effort="verdict").workload_metrics["copy"].speed_bps

    assert 0.85 < speed.value / (limits * 100e6) < 0.95  # The rest is headers.


@pytest.mark.slow
def test_table_that_reused_ports_keep_full_starts_as_in_a_long_run() -> None:
    text = """
netsim: 1
duration: 10s
nodes: {big: {role: manager, cores: 16, memory: 64GiB}, small: {memory: 4GiB}}
services:
  proxy: {replicas: 4, placement: {constraints: [node.role == worker]}}
  search: {replicas: 10, placement: {constraints: [node.role == manager]}}
load: {users: {from: proxy, to: search, rate: 1667/s, timeout: 2s}}
"""

    # A shorter run would have only the worst phase of the search for ports.
    outcomes, _, limits = simulate({"duration": "60s"}, text)

    # Each entry is replaced when its port comes free after 60 s. Long runs fail 33% to 38%.
    assert np.mean(outcomes != RequestOutcome.COMPLETED) == pytest.approx(
        1 - 65_536 / 60 / 1667, abs=0.04
    )
    assert 65_536 < limits["conntrack"].used <= 4 * 28_232


def test_connections_of_each_service_in_a_list_are_checked() -> None:
    text = SCENARIO.replace("external: {", "external: {db: {connections: 15}, ")
    scenario = loads(
        text, overrides={f"{CALL}.to": "[api, db]", f"{CALL}.connection": "{pool: 10}"}
    )

    limits = check_limits(build_model(scenario))

    assert [(x.where, x.used) for x in limits if x.id == "connections"] == [("db", 20)]


@pytest.mark.full
def test_gateway_that_uneven_load_fills_is_shown_as_full(tmp_path: Path) -> None:
    # One connection takes all requests to one node, which needs 200 ports instead of 100.
    overrides = {
        GATEWAY: "{ports_per_node: 150, reuse_delay: 20s}",
        "load.users.rate.constant": "10/s",
        "load.users.connection": "{pool: 1}",
        f"{CALL}.connect_timeout": "50ms",
    }

    result = netsim.run(loads(SCENARIO, overrides=overrides), runs=1, effort="verdict")
    result.save(tmp_path)

    assert "ports 100%" in (tmp_path / "report.html").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("api", "gateway", "served"),
    [
        ("connections: 3, addresses: 2", "null", 3),
        ("rate_limit: {rate: 2/s, burst: 5}", "null", 5),
        ("rate_limit: {rate: 2/s}", "null", 2),
        ("", "{ports: 3}", 3),
        ("", "{ports_per_node: 3}", 6),
        ("private: true", "{ports: 3}", 8),
    ],
)
def test_simultaneous_calls_from_two_nodes_that_an_external_service_gets(
    api: str, gateway: str, served: int
) -> None:
    settings = {
        "external": f"{{bank: {{rtt: 1ms, response_time: 500ms, {api}}}}}",
        GATEWAY: gateway,
        "services.web.replicas": 2,
        "services.web.placement": "{max_replicas_per_node: 1}",
    }

    record = run_script("{to: bank, timeout: 900ms}", "", range(10, 81, 10), settings=settings)

    assert np.sum(record.workloads["users"].log.outcome == RequestOutcome.COMPLETED) == served
