"""What a row counts for the time after its run, against long plain runs."""

import pytest

from tests.analysis.failures.test_light_rows import screen, simulate

pytestmark = pytest.mark.slow

METERS = """
netsim: 1
duration: 2s
nodes:
  manager: {role: manager, availability: drain}
  edge: {count: 2, cores: 4, labels: {tier: edge}}
  app: {count: 2, cores: 4, labels: {tier: app}}
outside: {load_balancer: {nodes: edge, healthcheck: {interval: 2s, failures: 2}}}
services:
  gateway:
    software: haproxy
    mode: global
    ports: [{published: 443, target: 443, mode: host}]
    placement: {constraints: [node.labels.tier == edge]}
    work: {cpu: 200us}
    calls: [{to: ingest, connection: new, timeout: 5s}]
  ingest: {software: go, replicas: 4, placement: {constraints: [node.labels.tier == app]}}
load:
  meters: {from: outside, to: "gateway:443", rate: 560/s, connection: {pool: 500}, timeout: 5s}
"""
HANG = """
netsim: 1
duration: 2s
nodes: {node: {role: manager}}
external: {db: {}}
services:
  web: {ports: ["80:80"], calls: [{to: db, connection: new, timeout: 8s, retries: 3}]}
load: {users: {from: outside, to: "web:80", rate: 100/s, connection: new, timeout: 5s}}
"""


def test_ports_that_run_out_after_a_crash_fail_their_excess_for_good() -> None:
    """28,232 ports last for 60 s each, so one proxy opens 470 of the 560 connections a second."""
    row = simulate(screen(METERS), "crash edge").row

    assert row.is_ongoing
    assert row.projected_failures == pytest.approx((560 - 28_232 / 60) * 1800, rel=0.2)


def test_no_bound_on_its_work_ends_a_run_during_a_hang(monkeypatch) -> None:
    monkeypatch.setattr("netsim.analysis.experiment.observation.MIN_WORK_BOUND_S", 0.01)
    monkeypatch.setattr("netsim.analysis.experiment.observation.BOUND_FACTOR", 1)

    row = simulate(screen(HANG), "degrade_task db").row

    assert row.observed_s > row.duration_s > 90
    assert row.projected_failures <= 100 * (30 + row.observed_s - row.duration_s)
