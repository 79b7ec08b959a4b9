"""Tests that the setup which replicas and runs share changes no result."""

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.run import simulate
from tests.run_summary import RunSummary, summarize_run

pytestmark = pytest.mark.slow

RACKS = """netsim: 1
duration: 1s
warmup: 0s
nodes:
  old: {count: 3, role: manager, labels: {rack: [a, b, c]}}
  new: {count: 6, profile: tuned, labels: {rack: [a, b, c]}}
fabric: {leaf_spine: {spines: 2, uplink: 1Gbit}}
networks: {app: {}}
services:
  web:
    replicas: 9
    networks: [app]
    ports: ['80:80']
    calls: [{to: db}, {to: tasks.db, connection: new}, {to: tasks.db, discovery: 15s}]
  db: {replicas: 9, networks: [app]}
load:
  users: {from: outside, to: 'web:80', rate: 100/s}
  jobs: {from: web, to: db, rate: 50/s}
"""


def summarize(model: Model, seed: int) -> RunSummary:
    return summarize_run(simulate(model.scenario, model, seed, 0, keep_requests=True))


def test_run_is_the_same_without_shared_routes_and_clients(monkeypatch: pytest.MonkeyPatch) -> None:
    model = build_model(scenario := loads(RACKS))
    assert any(client.like for client in Topology(scenario, model, 1, 0).clients)
    summarize(model, 2)  # Builds the routes for other nodes and racks.
    shared = summarize(model, 1)

    monkeypatch.setattr(SimulatedClient, "is_independent_of_replica", lambda _: False)

    assert summarize(build_model(scenario), 1) == shared
