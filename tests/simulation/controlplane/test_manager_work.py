"""Compares the managers' work with the measurements of `validation.swarm_lab.manager_costs`."""

import json
from pathlib import Path
from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.limits import check_limits
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane import swarms

RECORDING = Path(__file__).parents[2] / "data/orchestration/managers.jsonl"
#: The costs were fitted to the first three sizes.
UNSEEN = [json.loads(line) for line in RECORDING.read_text().splitlines()[3:]]


def scale_yaml(workers: int, tasks: int, size: str = "cores: 1", networks: str = "") -> str:
    return f"""netsim: 1
duration: 300s
warmup: 0s
nodes: {{manager: {{count: 3, role: manager, {size}}}, worker: {{count: {workers}}}}}
networks: {{net: {{subnet: 10.64.0.0/16}}}}
services:
  app: {{replicas: 0, networks: [{networks}], placement: {{constraints: [node.role == worker]}}}}
operations: [{{scale: {{app: {tasks}}}}}]
faults: [{{at: 60s, kill_daemon: leader}}]
"""


def compare_with_leader(row: dict[str, Any]) -> dict[str, tuple[float, float]]:
    """Return netsim's and the measured figures. CPU times exclude the idle load."""

    def get_cpu_s(phase: str, idle_as: int = 0) -> float:
        idle_cpus = row["idle"]["cpu_s"][idle_as] / row["idle"]["duration_s"]
        return row[phase]["cpu_s"][0] - idle_cpus * row[phase]["duration_s"]

    text = scale_yaml(row["workers"], row["tasks"], networks="net")
    swarm = swarms.disable_gossip(swarms.swarm_from_yaml(text))
    swarm.env.run_until_ps(59 * PS_PER_S)
    started_ps = swarm.raft.work.total_ps.copy()
    swarm.env.run_until_ps(120 * PS_PER_S)
    takeover_ps = max((swarm.raft.work.total_ps - started_ps).values())
    need = compute_demand(swarm.model).managers
    rss_mb = max(row[phase]["rss_mb"][0] for phase in ("assign", "report", "failover"))
    return {
        "start_s": (max(started_ps.values()) / PS_PER_S, get_cpu_s("assign") + get_cpu_s("report")),
        "takeover_s": (takeover_ps / PS_PER_S, get_cpu_s("failover", idle_as=1)),
        "idle_cpus": (need.cpus, row["idle"]["cpu_s"][0] / row["idle"]["duration_s"]),
        "memory_mb": (need.memory_bytes / 1e6, rss_mb),
    }


@pytest.mark.full
def test_costs_are_within_factor_1_5_at_size_not_used_for_fitting() -> None:
    for name, (predicted, measured) in compare_with_leader(UNSEEN[0]).items():
        assert 1 / 1.5 < predicted / measured < 1.5, name


@pytest.mark.full
def test_scaling_waits_for_the_leader_and_occupies_its_cpu() -> None:
    small, large = (swarms.swarm_from_yaml(scale_yaml(100, 500, f"cores: {n}")) for n in (1, 4))
    commands = swarms.record_commands(small)
    leader = small.underlay.names[small.raft.leader]
    small_s, large_s = (swarms.run_until_milestone(x, "replaced_s", 0) for x in (small, large))
    work = (x.value for x in commands if (x.kind, x.subject) == (CommandKind.DOCKERD_WORK, leader))
    cpu_s = sum(work) / PS_PER_S
    assert 500 * 0.003 < cpu_s < 500 * 0.008  # The measured range per task.
    assert large_s < cpu_s < small_s


@pytest.mark.parametrize(("memory", "status"), [("256MB", "exceeded"), ("1GB", "ok")])
def test_limit_compares_memory_with_peak_tasks(memory: str, status: str) -> None:
    """A real manager needed 390 MB for 10,000 pending tasks."""
    model = build_model(loads(scale_yaml(1, 10_000, f"memory: {memory}")))
    (limit,) = (each for each in check_limits(model) if each.id == "manager.memory")
    assert limit.status == status
    assert 390e6 < limit.used * 2**20 < 1.5 * 390e6
