"""The metrics of services, including jobs and autoscaled services."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

# One request in each second, each at the same offset within its 100 ms quota period.
LIMITED = """netsim: 1
duration: 30s
runs: 2
nodes: {box: {role: manager, cores: 4}}
services:
  web:
    ports: ["80:80"]
    resources: {limits: {cpus: 0.5}}
    work: {cpu: %s}
    calls: [{to: db, connection: {pool: 2}}]
  db: {work: {io_wait: %s}}
load:
  users: {from: outside, to: "web:80", rate: {constant: 1/s}}
"""
JOB = """netsim: 1
duration: 60s
warmup: 5s
runs: 3
nodes: {m: {role: manager, cores: 4}, w: {count: 2, cores: 4}}
services: {job: {mode: replicated-job, replicas: 4, max_concurrent: 2, image: {job_duration: %s}}}
faults: [{at: 1s, kill_task: job.1}]
"""
AUTOSCALED = """netsim: 1
duration: 20s
warmup: 1s
runs: 3
nodes: {m: {role: manager, cores: 4}, w: {count: 2, cores: 4}}
services:
  web:
    replicas: 2
    ports: ['8080:80']
    work: {cpu: 100us}
    autoscale: {target: {requests: 10/s}, max: 9, interval: 5s}
  static: {}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 60/s}, connection: new}}
"""


def test_job_reports_completed_and_failed_tasks_and_its_end() -> None:
    # Two tasks run at a time from -5 s on, and the one that is killed at 1 s starts over.
    job = netsim.run(loads(JOB % "8s")).services["job"]

    assert job.completed.samples == (4, 4, 4)
    assert job.failed.samples == (1, 1, 1)
    assert all(20 < time_s < 23 for time_s in job.finished_at_s.samples)


def test_unfinished_job_has_no_end_time() -> None:
    job = netsim.run(loads(JOB % "40s")).to_dict()["services"]["job"]

    assert job["finished_at_s"] == {"value": None, "low": None, "high": None, "samples": [None] * 3}


@pytest.mark.usefixtures("fixed_timer_phases")
def test_only_the_autoscaled_service_reports_its_replicas() -> None:
    # 60 req/s at 10 req/s per task: 2 replicas for the first 5 s, then 6 for 15 s.
    services = netsim.run(loads(AUTOSCALED)).services

    assert [name for name, each in services.items() if hasattr(each, "decisions")] == ["web"]
    assert services["web"].replicas_mean.value == pytest.approx((2 * 5 + 6 * 15) / 20)
    assert services["web"].replicas_max.samples == (6, 6, 6)
    assert services["web"].decisions.samples == (1, 1, 1)


def test_service_reports_its_rate_cpu_and_latency() -> None:
    web, db = netsim.run(loads(LIMITED % ("10ms", "30ms")), effort="verdict").services.values()

    assert (web.replicas, web.rps.value, web.requests_by_task) == (1, 1, {"web.1": 60})
    assert web.cpu.value == pytest.approx(0.01, rel=0.02)  # The rest is the socket calls.
    assert db.latency_s["p50"].value == pytest.approx(0.03, rel=0.02)
    assert web.latency_s["mean"].value == pytest.approx(0.04, rel=0.02)
    assert (web.throttled.value, web.restarts.value) == (0, 0)


def test_throttling_is_counted_as_in_cpu_stat() -> None:
    result = netsim.run(loads(LIMITED % ("120ms", "0s")), effort="verdict")

    # 120 ms of work use up the 50 ms quota twice, finish in a third period, and leave the period
    # timer running for a fourth.
    web = result.services["web"]
    assert web.throttled.value == pytest.approx(2 / 4, abs=0.02)
    assert web.throttled_s.value == pytest.approx(30 * (web.latency_s["mean"].value - 0.12), 0.05)


@pytest.mark.parametrize(
    ("times", "resource", "utilization"),
    [(("120ms", "0s"), "web.1/cpu_limit", 0.12 / 0.5), (("1ms", "900ms"), "web.1/pool", 0.9 / 2)],
)
def test_cpu_limit_or_connection_pool_can_be_the_bottleneck(
    times: tuple[str, str], resource: str, utilization: float
) -> None:
    bottleneck = netsim.run(loads(LIMITED % times), effort="verdict").bottleneck

    assert bottleneck.resource == resource
    assert bottleneck.utilization.value == pytest.approx(utilization, rel=0.02)


def test_replacement_task_counts_as_a_restart_and_serves_requests() -> None:
    text = LIMITED % ("1ms", "0s") + "faults: [{at: 5s, kill_task: db.1}]"

    db = netsim.run(loads(text), effort="verdict").services["db"]

    assert db.restarts.value == 1
    assert len(db.requests_by_task) == 2
    assert all(db.requests_by_task.values())
