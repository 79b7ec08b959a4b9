"""What it costs a node to come to an overlay on which services are, beside what real engines took (``tests/data/lab/attach.jsonl``)."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest

from netsim.network.model.swarm_constants import swarm_table
from netsim.scenario.engine_versions import get_engine_value
from tests.simulation.controlplane.swarms import samples, swarm

S = 10**12
SERVICES = 60
ROWS = [
    json.loads(line)
    for line in (Path(__file__).parents[2] / "data" / "lab" / "attach.jsonl").open()
][1:]
CROWDED = f"""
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
{"".join(f"  app-{k}: {{networks: [shared], endpoint_mode: MODE, placement: {{constraints: [node.role == manager]}}}}{chr(10)}" for k in range(SERVICES))}
operations: [{{at: 1s, scale: {{late: 1}}}}]
"""


def core_s(engine: str, case: str, **words: object) -> float:
    found = [
        row["core_s"]
        for row in ROWS
        if (row["case"], row["engine"]) == (case, engine) and words.items() <= row.items()
    ]
    return float(np.median(found))


def crowded(engine: str, mode: str = "vip") -> str:
    return CROWDED.replace("ENGINE", engine).replace("MODE", mode)


@pytest.mark.parametrize("engine", ["20.10", "28.5"])
def test_the_values_are_those_of_real_engines(engine: str) -> None:
    first, second = (core_s(engine, "attach", services=0, task=task) for task in (1, 2))
    assert get_engine_value("network_work_s", engine) == pytest.approx(first - second, rel=0.1)
    many = core_s(engine, "attach", services=300, task=1) - core_s(
        engine, "attach", services=300, task=2
    )
    endpoint = (many - first + second) / 300
    assert 0 < endpoint < 0.002
    assert get_engine_value("service_work_s", engine) == pytest.approx(
        core_s(engine, "mark") + endpoint, rel=0.05
    )


def test_a_network_adds_as_much_to_a_start() -> None:
    """Of what a replica takes with a network, the share that it does not without one; the machine was another than that of the starts."""
    shares = []
    for engine in ("20.10", "28.5"):
        used = {
            there: sum(
                sum(row["core_s"][1:])
                for row in ROWS
                if (row["case"], row["engine"]) == ("grow", engine) and row["network"] is there
            )
            for there in (True, False)
        }
        shares.append((1 - used[False] / used[True]) * get_engine_value("start_work_s", engine))
    assert swarm_table().attach_work_ps / S == pytest.approx(np.mean(shares), rel=0.2)


def test_a_node_that_is_new_on_a_network_learns_its_services_one_after_the_other() -> None:
    """On 20.10 seconds go by until a new task can call all of them; since 24.0 it is a tenth."""
    whole = {}
    for engine in ("20.10", "29.7"):
        least = SERVICES * get_engine_value("service_work_s", engine)
        took = [
            b - a
            for a, b in zip(
                *(samples(crowded(engine), name, 3) for name in ("replaced_s", "recovered_s")),
                strict=True,
            )
        ]
        assert all(0.5 * least < one < 1.5 * least + 0.5 for one in took), (engine, took, least)
        whole[engine] = np.median(took)
    assert whole["20.10"] > 5 * whole["29.7"]


def test_names_come_in_turn() -> None:
    world = swarm(crowded("20.10"))
    known = []
    tasks = [world.store.services[f"app-{k}"].tasks[0] for k in range(SERVICES)]
    for second in (1, 4, 6, 19):
        world.env.run(until=second * S)
        known.append(sum(world.views.has_backend(1, task) for task in tasks))
    assert known[0] == known[3] == SERVICES
    assert 0 < known[1] < known[2] < SERVICES


def test_services_without_a_virtual_address_need_no_rules() -> None:
    found = [samples(crowded("20.10", "dnsrr"), name, 3) for name in ("replaced_s", "recovered_s")]
    assert np.median(found[1]) - np.median(found[0]) < 0.5
