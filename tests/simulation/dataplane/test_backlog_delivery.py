"""A new consumer can take more messages than the tables have free rows."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

# About 5,000 jobs pile up while the consumer is down. Its successor takes them all at once.
BACKLOG = """netsim: 1
duration: 100s
warmup: 0s
runs: 1
nodes: {node: {role: manager, cores: 4}}
queues: {jobs: {at: broker}}
services:
  web:
    ports: ["80:80"]
    calls: [{publish: jobs, timeout: 2s}]
  broker: {ulimits: {nofile: 100000}}
  consumer:
    consume: jobs
    restart_policy: {delay: 50s}
    ulimits: {nofile: 100000}
    work: {workers: 10000}
load:
  users: {from: outside, to: "web:80", rate: 100/s, timeout: 5s}
faults: [{at: 1s, kill_task: consumer}]
"""


@pytest.mark.full
def test_checked_tables_grow_while_a_backlog_is_delivered() -> None:
    jobs = netsim.run(loads(BACKLOG), engine="checked").queues["jobs"]

    assert jobs.depth["max"].value > 4500
    assert jobs.acknowledged.value == pytest.approx(jobs.published.value, abs=5)
