"""A small swarm for the tests of the failure matrix, and a way to simulate only its matrix."""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from netsim.analysis.answer.plan import MATRIX_STEPS, Agenda
from netsim.analysis.answer.possible_problems import (
    FIRST_ROW_CURE,
    FURTHER_ROW_CURES,
)
from netsim.analysis.answer.state import Answer
from netsim.analysis.capacity.trial import Trial
from netsim.analysis.experiment.effort import Budget
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.inputs.loading import loads
from netsim.core.errors import Interrupted
from netsim.network.build import build_model
from netsim.results.schema.summary import Summary
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario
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
#: A task starts in 1 + 2 + 4 s (creation, pull and startup), and stops in 2 + 1 s. Gossip finds a
#: dead node in 2 + 4 s, and the load balancer in 2.5 * 3 + 1 s.
TIMED = {
    "services.web.image": "{size: 250MB, startup_time: 4s}",
    "services.db.image": "{size: 250MB, startup_time: 4s}",
    "services.web.work": "{cpu: 0s, io_wait: 50ms, workers: 100}",
    "services.db.work": "{cpu: 0s, io_wait: 100ms, workers: 100}",
    "outside.load_balancer.healthcheck": "{interval: 3s}",
}


def load_timed_shop(values: dict[str, str]) -> Scenario:
    """Return the shop with `TIMED` and other values, which may add services and workloads."""
    added = {
        path: text
        for path, text in values.items()
        if re.fullmatch(r"(services|load)\.\w+", path) and path != "load.users"
    }
    changed = {path: text for path, text in values.items() if path not in added}
    return loads(SHOP, overrides=Overrides(set=TIMED | changed, add=added))


def run_without_recommendations(overrides: dict[str, Any] | None = None) -> Trial:
    scenario = loads(SHOP, overrides=overrides or {})
    model = build_model(scenario)
    return Trial(scenario, model, [simulate(scenario, model, 1, 0)])


def simulate_matrix(
    overrides: dict[str, Any] | None = None, stop: Callable[[], bool] = lambda: False
) -> Summary:
    runner = Runner(budget=Budget(last_need=Need.DETAIL))
    base = Experiment(loads(SHOP, overrides=overrides or {}))
    size = RunSize.of_setup(runner.models.get(base.build()))
    answer = Answer(runner, base, size, verdict=[runner.decide(base)])
    runner.stop = stop
    with suppress(Interrupted):
        Agenda(answer, [*MATRIX_STEPS, FIRST_ROW_CURE, FURTHER_ROW_CURES]).run()
    return answer.build_summary().model_copy(update={"trials": runner.runs})
