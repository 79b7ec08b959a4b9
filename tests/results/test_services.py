"""The metrics of jobs and autoscaled services."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.loading import loads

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


def test_only_the_autoscaled_service_reports_its_replicas() -> None:
    # 60 req/s at 10 req/s per task: 2 replicas for the first 5 s, then 6 for 15 s.
    services = netsim.run(loads(AUTOSCALED)).services

    assert list(services) == ["web"]
    assert services["web"].replicas_mean.value == pytest.approx((2 * 5 + 6 * 15) / 20)
    assert services["web"].replicas_max.samples == (6, 6, 6)
    assert services["web"].decisions.samples == (1, 1, 1)
