"""What users meet behind ``software: traefik``, against a real one before a real swarm (Traefik 3.7.15, Docker 20.10.24, five nodes, 50 requests a
second for four tasks, five Traefiks that each saw every event). Where other work slowed the swarm down, the rules that were found there count: a list
that is up to 15 s old, and silence from tasks that are gone."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import load_scenario_text

TEXT = """
netsim: 1
duration: 45s
warmup: 6s
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4}
networks: {web: {}}
services:
  traefik:
    software: traefik
    networks: [web]
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.hostname == manager-1]}
    calls: [{to: app}]
  app:
    replicas: 4
    networks: [web]
    placement: {constraints: [node.role == worker]}
    image: {name: "app:1", startup_time: 1500ms, shutdown_time: 10ms}
    work: {io_wait: 2ms}
load:
  users: {from: outside, to: "traefik:80", rate: 50/s, timeout: 100s}
"""
UPDATE = "operations: [{at: 5s, update: {app: {image: {name: 'app:2', startup_time: 1500ms, shutdown_time: 10ms}}}}]"
#: What happens to app, and how it is updated; how long the run is (s); from when to when the last failing request may be sent (s after it); requests lost,
#: in seconds of the whole load. Rows that were measured on a slow swarm have the ranges of the two rules for a calm one (every 15 s a new
#: list, and silence), over all times at which lists may be asked for; new tasks run sooner here than the 2 s of the rules, so the ends may be earlier.
CASES = {
    "killed": ("faults: [{at: 5s, kill_task: random(app)}]", "", 45, (0, 15.3), (0, 3.9)),
    "cable": ("faults: [{at: 5s, link_down: random(app)}]", "", 60, (10.9, 28.4), (2.5, 7.2)),
    "stop-first": (UPDATE, "{order: stop-first}", 60, (13.6, 28.2), (4.1, 8.8)),
    "start-first": (UPDATE, "{order: start-first}", 60, (0, 22.6), (0, 9.4)),
    "stop-first, 10 s apart": (UPDATE, "{order: stop-first, delay: 10s}", 85, (0, 58.4), (0, 11.8)),
    "start-first, 10 s apart": (
        UPDATE,
        "{order: start-first, delay: 10s}",
        85,
        (0, 52.8),
        (0, 7.9),
    ),
    "scaled down": (
        "operations: [{at: 5s, scale: {app: 2}}]",
        "",
        45,
        (0, 21.8),
        (0, 9.5),
    ),  # none, if the next list is soon enough
}


def ran(
    what: str, folder: Path, replication: int, more: str = "", duration_s: int = 45
) -> RunRecord:
    text = TEXT.replace("duration: 45s", f"duration: {duration_s}s")
    if more:
        text = text.replace("    replicas: 4\n", f"    replicas: 4\n    update_config: {more}\n")
    scenario = load_scenario_text(text + what, folder)
    return simulate_with_control_plane(
        DataPlane, scenario, build_model(scenario), 1, replication, keep_requests=True
    )


@pytest.mark.parametrize("name", CASES)
def test_as_measured(name: str, tmp_path: Path) -> None:
    what, more, duration_s, (least_s, most_s), lost_s = CASES[name]
    for replication in range(2):
        log = ran(what, tmp_path, replication, more, duration_s).workloads["users"].log
        failed = log.outcome != 0
        assert least_s <= log.start_ps[failed].max(initial=5 * 10**12) / 1e12 - 5 <= most_s
        assert lost_s[0] <= failed.sum() / 50 <= lost_s[1]
        # 504 after the time-out of the dial; some are refused (502) as a process has just ended.
        took_s = (log.finish_ps - log.start_ps)[
            log.outcome == REQUEST_OUTCOMES.index("timeout")
        ] / 1e12
        assert not len(took_s) or np.median(took_s) == pytest.approx(30, abs=0.2)


def test_nothing_fails_while_tasks_are_added(tmp_path: Path) -> None:
    record = ran("operations: [{at: 5s, scale: {app: 8}}]", tmp_path, 0)
    assert not record.workloads["users"].log.outcome.any()


def test_an_empty_list_is_answered_at_once(tmp_path: Path) -> None:
    """No task is left: time-outs until the next list, up to 25 s later, then 404 at once; and again 7 to 22 s after tasks are ordered."""
    log = (
        ran(
            "operations: [{at: 5s, scale: {app: 0}}, {at: 45s, scale: {app: 4}}]",
            tmp_path,
            0,
            duration_s=75,
        )
        .workloads["users"]
        .log
    )
    at_s, took_s = log.start_ps / 1e12, (log.finish_ps - log.start_ps) / 1e12
    empty = at_s[(log.outcome == REQUEST_OUTCOMES.index("no_backend")) & (took_s < 0.1)]
    assert empty.min() - 5 <= 25
    assert 7 <= empty.max() - 45 <= 22
