"""The max load never lies above the load at which a resource is full."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

# The timeout hides the call from the calculated bound, so only the runs can find the limit.
SCENARIO = """\
netsim: 1
duration: 10s
nodes:
  front: {role: manager, cores: 16, nic: {rate: 10Gbit}}
  storage: {cores: 4, nic: {rate: 1Gbit}}
services:
  web:
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 1ms, workers: 4000}
    calls: [{to: files, response_size: 100kB, connection: {pool: 500}, timeout: 2s}]
  files:
    placement: {constraints: [node.role == worker]}
    work: {cpu: 200us, workers: 8}
load:
  users: {from: outside, to: "web:80", rate: 600/s, connection: new, timeout: 3s}
thresholds: [users.latency.p99 < 2s]
"""
#: Over VXLAN, 1,398 bytes of payload take 1,538 bytes on the wire.
LINK_FULL_RPS = 1e9 / 8 / (100_000 * 1538 / 1398)


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_max_load_is_just_below_the_rate_that_fills_a_link() -> None:
    summary = netsim.run(loads(SCENARIO), effort="quick", failure_matrix=False).summary

    assert 0.9 * LINK_FULL_RPS < summary.capacity.rps.value < LINK_FULL_RPS
