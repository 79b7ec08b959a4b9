"""Tests that the bookkeeping of a fault grows no faster than the swarm, by counting its steps."""

from __future__ import annotations

from typing import Any
from unittest.mock import patch

import numpy as np
import pytest

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.control import session_control
from netsim.simulation.dataplane.driver import memory
from netsim.simulation.dataplane.driver.row_index import SCANS_BEFORE_SORTING, RowIndex
from netsim.simulation.run import simulate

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
