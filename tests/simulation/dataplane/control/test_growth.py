"""Tests that the bookkeeping of a fault grows no faster than the swarm, by counting its steps."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.path.attachments import networks_of_service
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control import session_control
from netsim.simulation.dataplane.driver import memory
from netsim.simulation.dataplane.driver.row_index import SCANS_BEFORE_SORTING, RowIndex
from netsim.simulation.dataplane.failures import log, names
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.setup import topology
from netsim.simulation.run import SimulationRun, simulate

SCENARIO = """
netsim: 1
duration: 2s
warmup: 1s
nodes:
  manager: {role: manager, availability: drain}
  front: {count: 2, labels: {tier: front}}
  back: {count: 4, labels: {tier: back}}
outside: {load_balancer: {nodes: front}}
services:
  chat: {replicas: 4, ports: ["80:80"], placement: {constraints: [node.labels.tier == front]}}
  idle:
    replicas: 12
    placement: {constraints: [node.labels.tier == back]}
    calls: [{to: chat}]
load: {browsers: {from: outside, to: "chat:80", sessions: 40}}
"""
CRASH = {"faults": [{"at": "1s", "crash": "back"}]}


def run(overrides: dict[str, Any]) -> RunRecord:
    scenario = loads(SCENARIO, overrides=overrides)
    return simulate(scenario, build_model(scenario), 1, 0)


def spy_on(owner: type, method: str) -> Any:
    return patch.object(owner, method, autospec=True, side_effect=getattr(owner, method))


def count_checked_sessions(overrides: dict[str, Any]) -> tuple[int, RunRecord]:
    update = session_control._update_sessions
    with patch.object(session_control, "_update_sessions", wraps=update) as spy:
        record = run(overrides)
    return sum(len(call.args[1]) for call in spy.call_args_list), record


def test_an_index_finds_the_same_rows_after_it_has_stopped_scanning() -> None:
    column = np.random.default_rng(1).integers(-1, 100, 500)
    index = RowIndex(column)

    for value in range(-2, 2 * SCANS_BEFORE_SORTING):
        expected = [row for row, each in enumerate(column.tolist()) if each == value]
        assert index.find_rows(value).tolist() == expected
    assert index.scan_count == SCANS_BEFORE_SORTING


def test_nodes_that_crash_together_share_one_pass_over_each_table() -> None:
    with patch.object(memory, "RowIndex", wraps=RowIndex) as spy:
        checked_count, _ = count_checked_sessions(CRASH)

    assert checked_count == 40
    assert spy.call_count == 2  # The connections and the attempts.


@pytest.mark.parametrize(("task", "expected"), [("idle.1", 0), ("chat.1", 10)])
def test_an_exit_checks_only_the_sessions_of_its_task(task: str, expected: int) -> None:
    checked_count, record = count_checked_sessions({"faults": [{"at": "1s", "kill_task": task}]})

    assert checked_count == len(record.sessions["browsers"].outages_ps) == expected


@pytest.mark.slow
def test_gossip_is_evaluated_and_passed_on_once_for_each_step() -> None:
    scenario = loads(SCENARIO, overrides=CRASH | {"duration": "30s", "nodes.back.count": 12})
    simulation = SimulationRun(build_model(scenario), 1, 0, may_lag=True)
    commands: list[DataPlaneCommand] = []
    simulation.swarm.channel.subscribe(commands.append, CommandKind.BACKEND_CHANGES)
    evaluations_by_time: Counter[int] = Counter()
    evaluate = simulation.swarm.failovers.on_member_dead

    def count(observers: np.ndarray) -> None:
        evaluations_by_time[simulation.env.now_ps] += 1
        evaluate(observers)

    with patch.object(simulation.swarm.failovers, "on_member_dead", count):
        simulation.run()

    assert set(evaluations_by_time.values()) == {1}
    assert len({command.at_ps for command in commands}) == len(commands)
    assert max(len(command.backends.tasks) for command in commands) > 1


@pytest.mark.slow
def test_failures_between_many_changes_share_their_lookups() -> None:
    users = {
        "from": "idle",
        "to": "chat",
        "rate": "100/s",
        "timeout": "1s",
        "dns": {"cache": "30s"},
    }
    settings = {
        "duration": "25s",
        "faults": [{"at": "1s", "crash": "front-2"}],
        "load.browsers": users,
        "services.chat.ports": [],
        "services.chat.replicas": 8,
        "services.chat.endpoint_mode": "dnsrr",
    }
    with (
        patch.object(names, "iter_clients", wraps=names.iter_clients) as walks,
        spy_on(log.FailureLog, "add") as additions,
        spy_on(log.FailureLog, "_add_to_tallies") as tallies,
    ):
        run(settings)

    assert walks.call_count == 1
    assert additions.call_count > 5
    assert tallies.call_count == 1


def test_a_task_that_still_serves_saves_counting_the_others() -> None:
    simulation = SimulationRun(build_model(loads(SCENARIO)), 1, 0)
    history = simulation.data_plane.memory.failures.history
    answers = []

    with spy_on(TaskHistory, "count_serving") as counts:
        for time_ps, slot in enumerate((4, 3, 2, 1)):
            history.observe(DataPlaneCommand(CommandKind.TASK_EXITED, f"chat.{slot}"), time_ps)
            answers.append(history.has_serving("chat", time_ps))

    assert answers == [True, True, True, False]
    assert counts.call_count == 2


def test_the_networks_of_a_service_are_found_without_looking_at_the_others() -> None:
    model = replace(build_model(loads(SCENARIO)))  # A copy has empty caches, as for a new task.

    with spy_on(Model, "tasks_of") as lookups:
        networks_of_service(model, "chat")

    assert [call.args[1] for call in lookups.call_args_list] == ["chat"]


def test_the_deliveries_to_a_consumer_are_found_without_looking_at_most_others() -> None:
    settings = {
        "queues": {"jobs": {"at": "chat"}},
        "services.chat.replicas": 1,
        "services.idle": {"replicas": 64, "consume": "jobs"},
    }
    scenario = loads(SCENARIO, overrides=settings)
    swarm = topology.Topology(scenario, build_model(scenario), 1, 0)

    with patch.object(topology, "_get_consumer", wraps=topology._get_consumer) as lookups:
        found = [each.target.name for each in swarm.iter_deliveries_of("idle.7")]

    assert found == ["idle.7"]
    assert lookups.call_count <= 8  # A binary search among 64, and its check.
    assert len(list(swarm.iter_deliveries_of("chat.1"))) == 64
