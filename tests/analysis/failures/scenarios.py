"""A small swarm for the tests of the failure matrix, and a way to simulate only its matrix."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Any

from netsim.analysis.answer.plan import MATRIX_STEPS, run_steps
from netsim.analysis.answer.possible_problems import POSSIBLE_PROBLEMS
from netsim.analysis.answer.state import Answer
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.experiment.effort import EFFORTS
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.loading import loads
from netsim.core.errors import Interrupted
from netsim.network.build import build_model
from netsim.results.schema.summary import Summary
from netsim.simulation.run import simulate
from netsim.simulation.runner.work import RunSize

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


def run_without_advice(overrides: dict[str, Any] | None = None) -> Trial:
    scenario = loads(SHOP, overrides=overrides or {})
    model = build_model(scenario)
    return Trial(scenario, model, [simulate(scenario, model, 1, 0)])


def simulate_matrix(
    overrides: dict[str, Any] | None = None, stop: Callable[[], bool] = lambda: False
) -> Summary:
    runner = Runner(effort=EFFORTS["quick"])
    base = Experiment(loads(SHOP, overrides=overrides or {}))
    size = RunSize.of_setup(runner.models.get(base.build()))
    answer = Answer(runner, base, size, verdict=[runner.decide(base)])
    runner.stop = stop
    with suppress(Interrupted):
        run_steps(answer, [*MATRIX_STEPS, POSSIBLE_PROBLEMS])
    return answer.build_summary().model_copy(update={"trials": runner.runs})
