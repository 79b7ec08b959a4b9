"""A small swarm for the tests of the failure matrix, and a way to simulate only its matrix."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from netsim.analysis.advice.advise import CompletedSimulation
from netsim.analysis.failure_matrix.build import add_failure_matrix
from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.results.schema.summary import Summary
from netsim.simulation.run import simulate

RPS = 20
# web runs on all three workers, and db on the first of them.
SHOP = f"""
netsim: 1
duration: 5s
warmup: 1s
runs: 1
nodes:
  manager: {{role: manager, count: 3}}
  worker: {{count: 3}}
networks: {{shop: {{}}}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: ["80:80"]
    placement: {{constraints: [node.role == worker]}}
    stop_grace_period: 1s
    calls: [{{to: db, timeout: 500ms, connection: new}}]
  db:
    networks: [shop]
    placement: {{constraints: [node.role == worker]}}
    stop_grace_period: 1s
load:
  users: {{from: outside, to: "web:80", rate: {RPS}/s, connection: new, timeout: 1s}}
"""
PINNED_DB = {"services.db.placement.constraints": "[node.hostname == worker-1]"}


def run_without_advice(overrides: dict[str, Any] | None = None) -> CompletedSimulation:
    scenario = loads(SHOP, overrides=overrides or {})
    model = build_model(scenario)
    return CompletedSimulation(scenario, model, [simulate(scenario, model, 1, 0)], "fast")


def simulate_matrix(
    overrides: dict[str, Any] | None = None, stop: Callable[[], bool] = lambda: False
) -> Summary:
    return add_failure_matrix(
        Summary(), run_without_advice(overrides), "quick", stop, lambda _: None
    )
