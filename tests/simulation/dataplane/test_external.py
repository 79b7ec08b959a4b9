"""Calls that leave the swarm, compared with arithmetic."""

from __future__ import annotations

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.results.records.run_record import RequestOutcome
from netsim.scenario.schema.root import Scenario
from tests.helpers import SECOND_PS, simulate_with_log
from tests.scenario.helpers import collect_problems
from tools.consistency.leaks import find_leaks

TEXT = """\
netsim: 1
duration: 10s
warmup: 1s
nodes: {node: {role: manager, cores: 8, resolver: {latency: 5ms}}}
outside: {rtt: 0s}
networks: {back: {}}
external:
  bank: {rtt: 30ms, response_time: {constant: 200ms}, addresses: 2}
services:
  web:
    networks: [back]
    ports: ["80:80"]
    work: {cpu: 10us, workers: 20}
    calls: [{to: bank, timeout: 3s}]
  db: {networks: [back], ports: ["81:80"], work: {cpu: 10us, io_wait: {constant: 7ms}}}
load:
  users: {from: outside, to: "web:80", rate: {constant: 40/s}, timeout: 5s}
"""
CALL = "services.web.calls[0]"


def load(overrides: dict[str, object]) -> Scenario:
    return loads(TEXT, overrides=overrides)


def get_utilization(scenario: Scenario, kind: str) -> float:
    resources = compute_demand(build_model(scenario)).resources
    return max((each.utilization for each in resources if each.kind == kind), default=0)


@pytest.mark.parametrize(
    ("call", "expected_ms"),
    [
        ("{to: bank}", 30 + 200),
        ("{to: bank, client: grpc}", 30 + 200),
        ("{to: bank, connection: new}", 5 + 30 + 30 + 200),
        ("{to: bank, connection: new, dns: {cache: 1m}}", 30 + 30 + 200),
        ("{to: bank, connection: {max_idle: 0, pool: 99, tls: true}}", 5 + 3 * 30 + 200),
        ("{to: outside}", 0),
        ("{to: 'node-1:81'}", 7),
        ("{to: db.1}", 7),
    ],
)
def test_latency_is_the_sum_of_round_trips_and_response_time(call: str, expected_ms: int) -> None:
    log = simulate_with_log(load({CALL: call})).workloads["users"].requests

    assert (log.outcome == RequestOutcome.COMPLETED).all()
    assert 0 < np.median(log.finish_ps - log.start_ps) * 1000 / SECOND_PS - expected_ms < 3


@pytest.mark.parametrize("target", ["bank", "outside"])
def test_packet_loss_of_the_clients_spares_external_services(target: str) -> None:
    scenario = load({"outside.loss": "5%", "load.users.from": "db", "load.users.to": target})

    log = simulate_with_log(scenario).workloads["users"].requests

    assert ((log.finish_ps - log.start_ps).max() > 0.3 * SECOND_PS) == (target == "outside")


def test_demand_counts_the_wait_against_the_callers_workers() -> None:
    assert get_utilization(load({}), "workers") == pytest.approx(40 * 0.23 / 20, rel=0.01)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "failed"),
    [
        ("bank, errors: 25%", 0.25),
        ("bank.1, refuse: true", 0.5),
        ("bank, delay: 4s", 1),
    ],
)
def test_degraded_service_is_the_cause_of_its_callers_errors(fault: str, failed: float) -> None:
    overrides = {
        "faults": f"[{{at: 0s, degrade_task: {fault}}}]",
        f"{CALL}.connection": "new",
        "services.web.work.workers": 1000,
    }

    result = netsim.run(load(overrides), runs=1, effort="verdict")

    assert result.workload_metrics["users"].error_rate.value == pytest.approx(failed, abs=0.08)
    cause = result.failovers[0].causes[0].message
    assert (cause.code, cause.params["service"]) == ("impact.degraded_external", "bank")


def test_trace_passes_nat_and_takes_the_services_own_round_trip() -> None:
    trace = netsim.trace(load({}), "web", "bank")

    assert (trace.kind, trace.backend) == ("nat", "bank.1")
    assert trace.total_ns == pytest.approx(30e6, rel=0.01)


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(("dns", "queries"), [("{}", 2), ("{aaaa: false}", 1), ("{cache: 5s}", 0)])
def test_resolver_admits_its_rate_of_queries(dns: str, queries: int) -> None:
    call = f"{{to: bank, connection: new, timeout: 1s, dns: {dns}}}"
    overrides = {"nodes.node.resolver.qps": 20, "services.web.work.workers": 1000, "warmup": "2s"}
    scenario = load({CALL: call, "duration": "3s", **overrides})

    log = simulate_with_log(scenario).workloads["users"].requests

    assert get_utilization(scenario, "dns_queries") == pytest.approx(40 * queries / 20)
    admitted = 20 / (40 * queries) if queries else 1
    assert np.mean(log.outcome == RequestOutcome.COMPLETED) == pytest.approx(admitted, abs=0.03)


def test_two_aws_nodes_resolve_names_for_1024_connections_per_second() -> None:
    nodes = "{role: manager, count: 2, machine: aws/c5.4xlarge}"
    scenario = load({"nodes.node": nodes, "services.web.replicas": 8, f"{CALL}.connection": "new"})

    assert 40 / get_utilization(scenario, "dns_queries") == pytest.approx(1024)


@pytest.mark.full
@pytest.mark.parametrize("rate", [900, 1000])
def test_containers_of_a_node_share_its_nat_ports(rate: int) -> None:
    """Each of the four has enough ephemeral ports for 470 connections/s."""
    workload = f"{{from: db, to: outside, rate: {rate}/s, connection: new, timeout: 2s}}"
    overrides = {"nodes.node.kernel": "'5.15'", "services.db.replicas": 4, "duration": "240s"}
    scenario = load({"load.users": workload, "outside.clients": 1, **overrides})

    log = simulate_with_log(scenario).workloads["users"].requests

    assert (get_utilization(scenario, "snat_ports") > 1) == (rate == 1000)
    assert (np.mean(log.outcome == RequestOutcome.SNAT_EXHAUSTED) > 0.001) == (rate == 1000)


@pytest.mark.parametrize(
    ("old", "new", "line", "hint"),
    [
        ("to: bank", "to: stripe", 14, "external: {stripe:"),
        ("to: bank", "to: bnak", 14, '"bank"'),
        ("bank", "db", 8, "external: {db-provider:"),
    ],
)
def test_wrong_name_is_reported_with_what_to_write(
    old: str, new: str, line: int, hint: str
) -> None:
    (problem,) = collect_problems(TEXT.replace(old, new))

    assert problem.line == line
    assert hint in str(problem.help)


@pytest.mark.slow
@pytest.mark.parametrize(
    "client",
    [
        "connection: new, dns: {next_address: 100ms}",
        "connection: {pool: 3, tls: true}, dns: {next_address: timeout, cache: 1s}, retries: 1",
        "client: grpc",
    ],
)
def test_faults_during_external_calls_leak_nothing(client: str) -> None:
    text = TEXT.replace("timeout: 3s", f"timeout: 1s, {client}").replace("5ms}", "5ms, qps: 70}")
    text += """\
  upload: {from: db, to: bank, bulk: 1MiB}
  metrics: {from: db, to: bank, datagram: 300B, rate: 5/s}
faults:
  - {at: 0s, degrade_task: bank.1, refuse: true, for: 3s}
  - {at: 2s, degrade_task: bank.2, delay: 2s, errors: 50%, for: 2s}
  - {at: 5s, link_down: node-1, for: 2s}
  - {at: 6s, kill_task: web.1}
"""

    assert find_leaks(loads(text), "checked") == []
