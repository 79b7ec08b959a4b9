"""Tests nodes that share the physical cores of a hypervisor."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

import netsim
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.targets import Selector
from netsim.simulation.controlplane.faults.targets import resolve_nodes
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from tests.simulation.controlplane.swarms import build_swarm
from tests.simulation.dataplane.planes import build_plane, run_to_completion
from tools.examples import EXAMPLE_FILES

#: Two nodes that serve requests of 8 ms at a constant rate. The placeholders are each node's cores,
#: the hypervisors and each node's request rate.
TWO_NODES = """netsim: 1
duration: 10s
warmup: 1s
start: cold
nodes: {m: {role: manager, cores: 1, profile: zero.yaml}, a: {cores: %d, profile: zero.yaml},
  b: {cores: %d, profile: zero.yaml}}
%s
networks: {net: {driver: overlay}}
outside: {load_balancer: {algorithm: round-robin}}
services:
  x: {networks: [net], placement: {constraints: [node.hostname == a-1]},
    ports: [{published: 1, target: 80}], work: {cpu: 8ms, workers: 9}}
  y: {networks: [net], placement: {constraints: [node.hostname == b-1]},
    ports: [{published: 2, target: 80}], work: {cpu: 8ms, workers: 9}}
load:
  u: {from: outside, to: 'x:1', rate: {constant: %s}, connection: {pool: 20}}
  v: {from: outside, to: 'y:2', rate: {constant: %s}, connection: {pool: 20}}
"""


def run_scenario(
    tmp_path: Path, text: str, timed_commands: list[tuple[int, DataPlaneCommand]]
) -> RunRecord:
    plane = build_plane(text, tmp_path, replication=1)
    for at_ps, command in timed_commands:
        while plane.advance(at_ps) < at_ps:
            pass
        plane.apply([command])
    return run_to_completion(plane)


def compute_core_utilization(record: RunRecord) -> dict[str, float]:
    return {
        name: resource.busy_ps / record.duration_ps
        for name, resource in record.resources.items()
        if resource.kind == "cpu"
    }


@pytest.mark.slow
def test_two_nodes_on_one_core_get_half_each(tmp_path: Path) -> None:
    text = TWO_NODES % (1, 1, "hypervisors: {h: {cores: 1, nodes: [a-1, b-1]}}", "100/s", "100/s")
    alone = run_scenario(tmp_path, TWO_NODES % (1, 1, "", "100/s", "100/s"), [])
    assert compute_core_utilization(alone)["a-1/cpu0"] == pytest.approx(0.8)
    assert compute_core_utilization(alone)["b-1/cpu0"] == pytest.approx(0.8)
    shared = run_scenario(tmp_path, text, [])
    # One core gets 1.6 cores of work, so it completes 125 of 200 req/s, half for each node.
    assert compute_core_utilization(shared)["h/cpu0"] == pytest.approx(1, abs=0.001)
    assert "a-1/cpu0" not in shared.resources
    rates_per_s = [
        workload.completed_in_measured_period / 10 for workload in shared.workloads.values()
    ]
    assert rates_per_s == pytest.approx([62.5, 62.5], rel=0.03)


@pytest.mark.slow
def test_hypervisor_with_enough_cores_matches_separate_machines(tmp_path: Path) -> None:
    separate = run_scenario(tmp_path, TWO_NODES % (1, 2, "", "100/s", "200/s"), [])
    hypervisor = "hypervisors: {h: {cores: 3, nodes: [a-*, b-*]}}"
    shared = run_scenario(tmp_path, TWO_NODES % (1, 2, hypervisor, "100/s", "200/s"), [])
    for name, workload in separate.workloads.items():
        assert np.array_equal(workload.log.finish_ps, shared.workloads[name].log.finish_ps)
    assert [compute_core_utilization(shared)[f"h/cpu{k}"] for k in range(3)] == [
        compute_core_utilization(separate)[name] for name in ("a-1/cpu0", "b-1/cpu0", "b-1/cpu1")
    ]


def test_failed_node_frees_shared_core(tmp_path: Path) -> None:
    text = TWO_NODES % (1, 1, "hypervisors: {h: {cores: 1, nodes: [a-1, b-1]}}", "100/s", "100/s")
    record = run_scenario(tmp_path, text, [(0, DataPlaneCommand(CommandKind.NODE_DOWN, "b-1"))])
    # Once the backlog from the warm-up has drained, the surviving node uses 80% of the core.
    log = record.workloads["u"].log
    is_late = log.start_ps > 5 * 10**12
    assert is_late.any()
    assert (log.finish_ps[is_late] - log.start_ps[is_late]).max() < 30 * 10**9
    assert record.workloads["v"].completed_in_measured_period == 0
    busy_by_slice_ps = record.resources["h/cpu0"].busy_by_slice_ps
    second_half_ps = busy_by_slice_ps[len(busy_by_slice_ps) // 2 :]
    assert sum(second_half_ps) / (record.duration_ps / 2) == pytest.approx(0.8, abs=0.01)


def test_hypervisor_name_resolves_to_all_its_nodes() -> None:
    scenario = netsim.load(EXAMPLE_FILES["hypervisor"])
    model = build_model(scenario)
    swarm = build_swarm(model, 1, 1)
    names = [list(model.nodes)[k] for k in resolve_nodes(swarm, Selector("hv-b"))]
    assert names == ["manager-2", "worker-2", "worker-5", "worker-8"]
