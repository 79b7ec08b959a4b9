"""Every question of `plan` takes every goal, and `run` agrees with its answer."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.scenario.goals import Goals

pytestmark = [pytest.mark.full, pytest.mark.usefixtures("run_cache")]

#: web needs 1 CPU, and drains its requests when it stops. db is pinned to the only data node.
SHOP = """netsim: 1
duration: 6s
warmup: 1s
runs: 3
nodes:
  manager: {role: manager, count: 3, cores: 1, price: 1 EUR/month, labels: {rack: a}}
  app: {count: 3, cores: 1, price: 5 EUR/month, labels: {tier: app, rack: a}}
  data: {cores: 4, price: 9 EUR/month, labels: {tier: data, rack: b}}
fabric: {leaf_spine: {label: rack, spines: 2, uplink: 10Gbit}}
services:
  web:
    replicas: 6
    ports: ["80:80"]
    placement: {constraints: [node.labels.tier == app]}
    image: {startup_time: 1s, shutdown_time: 2s}
    healthcheck: {interval: 1s, start_period: 5s}
    update_config: {order: start-first, parallelism: 3}
    work: {cpu: 100ms}
    calls: [{to: db, connection: new}]
  db: {storage: local, placement: {constraints: [node.labels.tier == data]}, work: {cpu: 5ms}}
load: {users: {from: outside, to: "web:80", rate: {constant: 10/s}, connection: new, timeout: 5s}}
thresholds: [users.errors < 1%]
"""
QUESTIONS: dict[str, dict[str, Any]] = {
    "check": {},
    "max_load": {"max_load": "users"},
    "min_nodes": {"min_nodes": "app"},
    "cheapest": {"cheapest": "app"},
    "growth": {"growth": (0.05, "month"), "months": 2},
}
GOALS = {
    "n_plus": Goals(n_plus=1, accept=("db",)),
    "zero_downtime": Goals(zero_downtime=True, accept=("db",)),
    "spine_down": Goals(spine_down=True),
}


def ask(folder: Path, question: str, goals: Goals) -> netsim.Plan:
    (folder / "shop.yaml").write_text(SHOP)
    (folder / "types.yaml").write_text("small: {cores: 1, price: 5 EUR/month}")
    options = QUESTIONS[question] | goals._asdict()
    if question == "cheapest":
        options["catalog"] = folder / "types.yaml"
    search = netsim.SearchOptions(max_runs=4, tolerance=0.2)
    return netsim.plan(folder / "shop.yaml", search=search, **options)


@pytest.mark.parametrize("goal", GOALS)
@pytest.mark.parametrize("question", QUESTIONS)
def test_run_passes_the_answer_with_the_same_goal(tmp_path: Path, question: str, goal: str) -> None:
    plan = ask(tmp_path, question, GOALS[goal])

    values: dict[str, object] = {
        "thresholds": ["users.errors < 1%", *GOALS[goal].list_thresholds()]
    }
    if question in ("min_nodes", "cheapest"):
        values["nodes.app.count"] = round(plan.summary.value)
    if question == "max_load":
        values["load.users.rate"] = f"{{constant: {0.9 * plan.summary.low:.2f}/s}}"
    if question == "growth":
        values["load.users.rate"] = "{constant: 11/s}"
        assert plan.forecast.today.single_points == (() if GOALS[goal].accept else ("data-1",))
    assert plan.status in ("found", "pass")
    assert (
        netsim.run(netsim.load(tmp_path / "shop.yaml", values), effort="verdict").status == "pass"
    )


@pytest.mark.parametrize("question", ["check", "max_load", "growth"])
def test_update_of_the_only_database_misses_zero_downtime(tmp_path: Path, question: str) -> None:
    assert ask(tmp_path, question, Goals(zero_downtime=True)).status in ("fail", "impossible")
