"""Splitting the latency of only a sample of the requests changes nothing but the split's noise."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.run import simulate

pytestmark = pytest.mark.slow

SCENARIO = """netsim: 1
duration: 2s
warmup: 100ms
nodes: {node: {count: 2, role: manager, cores: 4}}
networks: {app: {}}
services:
  web:
    replicas: 2
    networks: [app]
    ports: ['80:80']
    work: {cpu: {exponential: {mean: 1ms}}}
    calls: [{to: db, count: 2}]
  db: {networks: [app], work: {io_wait: {exponential: {mean: 2ms}}, workers: 16}}
load: {users: {from: outside, to: 'web:80', rate: 2500/s, connection: {pool: 200}}}
"""


def test_sampled_breakdown_matches_that_of_all_requests() -> None:
    scenario = loads(SCENARIO)
    sampled, full = (
        simulate(scenario, build_model(scenario), 1, 0, keep_requests=keep).workloads["users"]
        for keep in (False, True)
    )

    assert np.array_equal(sampled.histogram, full.histogram)
    assert sampled.components_ps.sum(axis=1) == pytest.approx(full.components_ps.sum(axis=1))
    assert not np.array_equal(sampled.components_ps, full.components_ps)
    # The means of 600 sampled requests with a CV of about 1 have a standard error of 4%.
    columns = [LatencyComponent.APP_WORK, LatencyComponent.APP_WAIT, LatencyComponent.OUTSIDE]
    assert sampled.components_ps.sum(axis=0)[columns] == pytest.approx(
        full.components_ps.sum(axis=0)[columns], rel=0.12
    )
