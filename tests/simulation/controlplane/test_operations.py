"""Tests for operations and faults whose effect depends on a combination of options."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from tests.helpers import load_scenario_text
from tests.simulation.controlplane.swarms import build_swarm

SCENARIO_YAML = """netsim: 1
duration: 60s
warmup: 0s
nodes: {m: {role: manager, count: 3}, w: {count: 3}}
networks: {net: {}}
services: {web: {replicas: 4, networks: [net], update_config: {parallelism: 0}}}
%s
"""


def run_cluster(folder: Path, events: str) -> Any:
    cluster = build_swarm(build_model(load_scenario_text(SCENARIO_YAML % events, folder)), 1, 0)
    cluster.env.run_until_ps(60 * PS_PER_S)
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "count", "replaced"),
    [
        ("{replicas: 7}", 7, False),
        ("{replicas: 2}", 2, False),
        ("{replicas: 6, image: web:2}", 6, True),
        ("{image: web:2}", 4, True),
    ],
)
def test_update_replaces_tasks_only_if_more_than_replica_count_changes(
    tmp_path: Path, options: str, count: int, *, replaced: bool
) -> None:
    cluster = run_cluster(tmp_path, f"operations: [{{at: 5s, update: {{web: {options}}}}}]")
    running = cluster.store.services["web"].running_tasks
    assert len(running) == count
    original_tasks = [task for task in running if task.id <= 4]
    assert len(original_tasks) == (0 if replaced else min(4, count))
    assert {task.spec.image.name == "web:2" for task in running} == {replaced}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "min_s", "max_s"),
    [("", 0.01, 0.2), (", delay: 2s", 2.0, 2.1), (", factor: 100", 0.1, 2)],
)
def test_slow_disks_on_quorum_delay_raft_commits(
    tmp_path: Path, options: str, min_s: float, max_s: float
) -> None:
    """Two of three disks are slow, so each 4 ms write takes 10x, 2 s more, or 100x as long."""
    faults = f"faults: [{{at: 1s, slow_disk: m-1{options}}}, {{at: 1s, slow_disk: m-2{options}}}]"
    cluster = run_cluster(tmp_path, faults)
    start_ps = cluster.env.now_ps
    for _ in range(50):
        cluster.env.run(until=cluster.env.process(cluster.raft.commit()))
    assert min_s < (cluster.env.now_ps - start_ps) / 50 / PS_PER_S < max_s


@pytest.mark.slow
def test_rollback_during_an_update_completes_without_the_tasks_that_it_spares() -> None:
    operations = "operations: [{at: 5s, update: {web: {force: true}}}, {at: 25s, rollback: web}]"
    overrides = {"services.web.update_config": "{parallelism: 1, delay: 60s}"}

    result = netsim.run(loads(SCENARIO_YAML % operations, overrides=overrides), runs=1)

    assert [each.outcome for each in result.failovers] == ["recovered", "recovered"]
    assert result.status == "pass"


FORCED_UPDATE_YAML = """
netsim: 1
duration: 30s
runs: 1
nodes: {box: {role: manager}}
services:
  web: {ports: ["80:80"], work: {cpu: 50ms}}
load:
  users: {from: outside, to: "web:80", rate: 5/s, timeout: 2s}
operations: [{at: 5s, update: {web: {force: true}}}]
"""


@pytest.mark.slow
def test_forced_update_of_a_single_replica_is_reported_with_a_fix() -> None:
    result = netsim.run(loads(FORCED_UPDATE_YAML)).to_dict()
    assert len(result["failovers"]) == 1
    assert result["workloads"]["users"]["error_rate"]["value"] > 0


@pytest.mark.parametrize(("nodes", "managers"), [(["m-1", "m-1"], 2), (["m-1", "m-2", "m-3"], 1)])
def test_concurrent_demotions_apply_once_and_leave_a_manager(
    tmp_path: Path, nodes: list[str], managers: int
) -> None:
    operations = [{"at": "5s", "demote": node} for node in nodes]
    assert len(run_cluster(tmp_path, f"operations: {operations}").raft.peers) == managers
