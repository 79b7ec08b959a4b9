"""A task's threads and a churning connection pool get a cause and a simulated fix."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

EVENT_LOOP = """netsim: 1
runs: 2
duration: 20s
nodes: {box: {role: manager, cores: 8}}
services:
  web: {ports: ["80:80"], work: {cpu: 10ms, threads: 1}}
load:
  users: {from: outside, to: "web:80", rate: 150/s, connection: new, timeout: 5s}
"""
#: With kept connections, the database could handle about 32 req/s.
CHURN = """netsim: 1
runs: 2
nodes: {box: {role: manager, cores: 2}}
services:
  app:
    ports: ["80:80"]
    work: {cpu: 5ms}
    calls: [{to: db, count: 10, connection: {pool: 100, max_idle: 2}}]
  db: {resources: {limits: {cpus: 0.25}}, work: {cpu: 700us, connect_cpu: 12ms}}
load:
  users: {from: outside, to: "app:80", rate: 24/s, timeout: 10s}
thresholds: [users.latency.p99 < 300ms]
"""


@pytest.mark.full
@pytest.mark.parametrize("workers", [1, 10_000])
def test_event_loop_needs_replicas_or_processes_and_not_cores(workers: int) -> None:
    scenario = loads(EVENT_LOOP, overrides={"services.web.work.workers": workers})

    result = netsim.run(scenario, effort="full")

    capacity = result.summary.capacity
    assert (capacity.cause.code, capacity.cause.where) == ("threads", "web")
    assert 150 * capacity.factor.value == pytest.approx(100, rel=0.1)
    assert {next(iter(fix.set)) for fix in result.summary.recommendations} == {
        "services.web.replicas",
        "services.web.work.threads",
    }


@pytest.mark.full
def test_churning_pool_overloads_its_database_and_needs_more_idle_connections() -> None:
    summary = netsim.run(loads(CHURN), effort="quick", failure_matrix=False).summary

    assert (summary.capacity.cause.code, summary.capacity.cause.where) == ("cpu_limit", "db")
    assert summary.recommendations[0].set["services.app.calls[0].connection.max_idle"] == "20"
