"""Tasks that are killed because their health checks time out get a cause and a simulated fix."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

# After DDMAL/Rodan#797. For a minute, twice as many uploads arrive as the four workers can serve.
UPLOAD_PEAK = """netsim: 1
duration: 4m
runs: 2
nodes: {box: {role: manager, cores: 8}}
services:
  main:
    ports: ["80:8000"]
    image: {name: app, startup_time: 20s, shutdown_time: 1s}
    healthcheck: {test: "curl -f http://localhost:8000/health", start_period: 1m, %s}
    work: {cpu: 1s, io_wait: 7s, workers: 4}
load:
  uploads:
    from: outside
    to: "main:80"
    rate: {constant: [[0s, 0.1/s], [29s, 0.1/s], [30s, 1/s], [90s, 1/s], [91s, 0.1/s]]}
    timeout: 5m
"""
TIGHT, LOOSE = "interval: 10s, timeout: 5s, retries: 2", "interval: 30s, timeout: 30s, retries: 5"
# One worker can serve 0.5 req/s, but random arrivals make checks wait long before that.
SLOW_REQUESTS = """netsim: 1
duration: 30m
runs: 2
nodes: {box: {role: manager, cores: 4}}
services:
  web:
    ports: ["80:80"]
    healthcheck: {interval: 5s, timeout: 3s, retries: 2}
    work: {cpu: 10ms, io_wait: 1990ms, workers: 1}
load:
  users: {from: outside, to: "web:80", rate: 0.05/s, timeout: 10m}
"""
# Three tasks can serve 12 req/s, and two only 8. The third cannot move to another node.
CASCADE = """netsim: 1
duration: 150s
runs: 1
nodes: {manager: {role: manager}, worker: {count: 3, cores: 4}}
outside: {load_balancer: {nodes: [manager-1]}}
services:
  web:
    replicas: 3
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    image: {name: app, startup_time: 30s, shutdown_time: 1s}
    healthcheck: {interval: 3s, timeout: 2s, retries: 2, start_period: 1m}
    work: {cpu: 10ms, io_wait: 490ms, workers: 2}
load:
  users: {from: outside, to: "web:80", rate: {constant: 10/s}, timeout: 1m, connection: new}
"""


@pytest.mark.full
def test_tight_check_kills_the_task_at_a_peak_and_a_loose_one_does_not() -> None:
    tight, loose = (
        netsim.run(loads(UPLOAD_PEAK % check), effort="verdict").to_dict()
        for check in (TIGHT, LOOSE)
    )
    assert tight["summary"]["result"] == "fail"
    assert tight["services"]["main"]["restarts"]["value"] >= 1
    assert [(each["code"], each["where"]) for each in tight["summary"]["causes"]] == [
        ("health_check", "main")
    ]
    assert not loose["summary"]["causes"]
    assert loose["services"]["main"]["restarts"]["value"] == 0
    assert loose["workloads"]["uploads"]["failed"] == 0


@pytest.mark.full
def test_more_workers_help_both_the_peak_and_the_check() -> None:
    summary = netsim.run(loads(UPLOAD_PEAK % TIGHT), effort="quick").to_dict()["summary"]
    workers = summary["recommendations"][0]
    assert workers["after"]["error_rate"] == 0 < workers["before"]["error_rate"]
    assert list(workers["set"]) == ["services.main.work.workers"]


@pytest.mark.full
def test_the_check_is_the_bottleneck_if_it_fails_before_the_workers_are_full() -> None:
    summary = netsim.run(loads(SLOW_REQUESTS), effort="full", failure_matrix=False).to_dict()[
        "summary"
    ]
    assert summary["capacity"]["cause"]["code"] == "health_check"
    assert summary["capacity"]["rps"]["value"] < 0.35
    fix = summary["recommendations"][0]
    assert "services.web.healthcheck.timeout" in fix["set"]
    for factor, status in ((1, "pass"), (1.25, "fail")):
        rate = f"{factor * fix['after']['rps']['value']:.2f}/s"
        changes = fix["set"] | {"load.users.rate": rate, "duration": "4h"}
        long = netsim.run(loads(SLOW_REQUESTS, overrides=changes), effort="verdict", seed=9, runs=5)
        assert long.status == status


@pytest.mark.full
def test_losing_one_task_gets_the_others_killed() -> None:
    scenario = loads(CASCADE + "faults: [{at: 10s, kill_task: web.1}]")
    result = netsim.run(scenario, effort="quick", failure_matrix=False).to_dict()
    assert result["services"]["web"]["restarts"]["value"] >= 3
    assert result["failovers"][0]["cause"]["code"] == "health_check"
    assert "services.web.healthcheck.timeout" in result["summary"]["recommendations"][0]["set"]


@pytest.mark.full
def test_the_failure_matrix_names_the_cascade() -> None:
    summary = netsim.run(loads(CASCADE), effort="quick").to_dict()["summary"]
    assert not summary["causes"]
    row = next(row for row in summary["failure_matrix"] if row["target"].startswith("worker"))
    assert row["cause"]["code"] == "health_check"
