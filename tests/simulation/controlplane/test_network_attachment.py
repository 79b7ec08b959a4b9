"""Tests for the cost of attaching a node to an overlay network that has many services.

The measurements of real engines are in tests/data/lab/attach.jsonl.
"""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.engine_versions import get_engine_behavior_value
from tests.simulation.controlplane.swarms import sample_milestone, swarm_from_yaml

SERVICE_COUNT = 60
TRIALS = [
    json.loads(line)
    for line in (Path(__file__).parents[2] / "data" / "lab" / "attach.jsonl").open()
][1:]
APPS_YAML = "".join(
    f"  app-{k}: {{networks: [shared], endpoint_mode: MODE, "
    "placement: {constraints: [node.role == manager]}}\n"
    for k in range(SERVICE_COUNT)
)
CROWDED_YAML = f"""
netsim: 1
name: crowded
duration: 20s
warmup: 1s
swarm: {{engine: "ENGINE"}}
nodes:
  manager: {{role: manager, cores: 4}}
  worker: {{cores: 4}}
networks: {{shared: {{subnet: 10.20.0.0/20}}}}
services:
  late: {{replicas: 0, networks: [shared], placement: {{constraints: [node.role == worker]}}}}
{APPS_YAML}
operations: [{{at: 1s, scale: {{late: 1}}}}]
"""


def median_cpu_s(engine: str, case: str, **filters: object) -> float:
    """Return the median CPU time of the trials whose fields match `filters`."""
    cpu_s = [
        row["core_s"]
        for row in TRIALS
        if (row["case"], row["engine"]) == (case, engine) and filters.items() <= row.items()
    ]
    return float(np.median(cpu_s))


def crowded_network_yaml(engine: str, mode: str = "vip") -> str:
    return CROWDED_YAML.replace("ENGINE", engine).replace("MODE", mode)


@pytest.mark.parametrize("engine", ["20.10", "28.5"])
def test_attachment_cpu_costs_match_real_engines(engine: str) -> None:
    first, second = (median_cpu_s(engine, "attach", services=0, task=task) for task in (1, 2))
    assert get_engine_behavior_value("network_work_s", engine) == pytest.approx(
        first - second, rel=0.1
    )
    crowded_cost_s = median_cpu_s(engine, "attach", services=300, task=1) - median_cpu_s(
        engine, "attach", services=300, task=2
    )
    endpoint_cost_s = (crowded_cost_s - first + second) / 300
    assert 0 < endpoint_cost_s < 0.002
    assert get_engine_behavior_value("service_work_s", engine) == pytest.approx(
        median_cpu_s(engine, "mark") + endpoint_cost_s, rel=0.05
    )


def test_network_share_of_start_cost_matches_measurement() -> None:
    """Compare fractions, because these trials ran on a different host than the start trials."""
    costs_s = []
    for engine in ("20.10", "28.5"):
        used = {
            has_network: sum(
                sum(row["core_s"][1:])
                for row in TRIALS
                if (row["case"], row["engine"]) == ("grow", engine)
                and row["network"] is has_network
            )
            for has_network in (True, False)
        }
        costs_s.append(
            (1 - used[False] / used[True]) * get_engine_behavior_value("start_work_s", engine)
        )
    assert load_swarm_constants().attach_work_ps / PS_PER_S == pytest.approx(
        np.mean(costs_s), rel=0.2
    )


@pytest.mark.slow
def test_newly_attached_node_programs_services_sequentially() -> None:
    """On 20.10 it takes seconds until a new task can call all services; since 24.0, a tenth."""
    median_s = {}
    for engine in ("20.10", "29.7"):
        expected_s = SERVICE_COUNT * get_engine_behavior_value("service_work_s", engine)
        delays_s = [
            b - a
            for a, b in zip(
                *(
                    sample_milestone(crowded_network_yaml(engine), name, 3)
                    for name in ("replaced_s", "recovered_s")
                ),
                strict=True,
            )
        ]
        assert all(0.5 * expected_s < delay_s < 1.5 * expected_s + 0.5 for delay_s in delays_s), (
            engine,
            delays_s,
            expected_s,
        )
        median_s[engine] = np.median(delays_s)
    assert median_s["20.10"] > 5 * median_s["29.7"]


@pytest.mark.slow
def test_backends_appear_gradually_on_newly_attached_node() -> None:
    cluster = swarm_from_yaml(crowded_network_yaml("20.10"))
    backend_counts = []
    tasks = [cluster.store.services[f"app-{k}"].tasks[0] for k in range(SERVICE_COUNT)]
    for second in (1, 4, 6, 19):
        cluster.env.run_until_ps(second * PS_PER_S)
        backend_counts.append(sum(cluster.views.has_backend(1, task) for task in tasks))
    assert backend_counts[0] == backend_counts[3] == SERVICE_COUNT
    assert 0 < backend_counts[1] < backend_counts[2] < SERVICE_COUNT


@pytest.mark.slow
def test_dnsrr_services_add_no_attachment_delay() -> None:
    times_s = [
        sample_milestone(crowded_network_yaml("20.10", "dnsrr"), name, 3)
        for name in ("replaced_s", "recovered_s")
    ]
    assert np.median(times_s[1]) - np.median(times_s[0]) < 0.5
