"""Tests of the order of each node's IPVS backends, against the lists of real swarms."""

from __future__ import annotations

import itertools
import json
from pathlib import Path

import numpy as np
import pytest
from numpy.typing import ArrayLike

from netsim.simulation.dataplane.setup.backend_order import BackendOrders
from tests.helpers import load_scenario_text, simulate_with_log

#: The last bytes of six tasks' addresses on five nodes (Docker 20.10, `ipvsadm -Ln --nosort`).
SIX_TASKS = [
    [8, 13, 10, 12, 9, 11],
    [12, 10, 8, 13, 9, 11],
    [12, 8, 13, 10, 11, 9],
    [12, 8, 13, 9, 11, 10],
    [12, 8, 13, 10, 9, 11],
]
#: The slots, of 24, that answered the first six connections to each of four real nodes.
FIRST_OF_24_TASKS = [[18, 4, 9, 14, 10, 19], *[[22, 6, 2, 21, 15, 24]] * 3]
SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
nodes: {{n: {{role: manager, count: 4, cores: 4}}}}
services: {{web: {{replicas: 24, ports: ['80:80'], ipvs: {{scheduler: {scheduler}}}}}}}
load: {{users: {{from: outside, to: 'web:80', rate: {{constant: 97/s}}, connection: {connection}}}}}
"""


def sample_backend_orders(task_nodes: list[int], node_count: int, key: int) -> np.ndarray:
    return np.array([*map(BackendOrders(task_nodes, node_count, key).sample, range(node_count))])


def compute_mean_kendall_tau(orders: ArrayLike) -> float:
    """Return the mean rank correlation of the rows: 1 if they are equal, and 0 if shuffled."""
    positions = np.argsort(orders, axis=1)
    signs = np.sign(positions[:, :, None] - positions[:, None, :])
    pairs = positions.shape[1] * (positions.shape[1] - 1)
    return float(np.mean([(a * b).sum() / pairs for a, b in itertools.combinations(signs, 2)]))


def count_requests_by_task(folder: Path, run: int, **keys: str) -> list[int]:
    record = simulate_with_log(load_scenario_text(SCENARIO.format(**keys), folder), run)
    return [record.resources[f"web.{slot}/workers"].served for slot in range(1, 25)]


def test_lists_of_five_nodes_are_as_similar_as_real_ones() -> None:
    taus = [
        compute_mean_kendall_tau(sample_backend_orders([0, 1, 2, 3, 4, 0], 5, key))
        for key in range(200)
    ]
    low, high = np.percentile(taus, [5, 95])
    assert 0 < low < compute_mean_kendall_tau(SIX_TASKS) < high < 1


def test_large_swarm_is_between_one_order_and_a_shuffle() -> None:
    """With four connections from each of 88 nodes, these would reach 4 and 199 of 276 tasks."""
    orders = [sample_backend_orders([n % 88 for n in range(276)], 200, key) for key in range(10)]
    assert all((np.sort(each) == np.arange(276)).all() for each in orders)
    assert len(np.unique(orders[0], axis=0)) == 200
    assert 50 < np.mean([len(set(each[:88, :4].ravel())) for each in orders]) < 170


@pytest.mark.parametrize("scheduler", ["rr", "wrr"])
def test_small_pool_piles_up_on_other_tasks_in_each_run(scheduler: str, tmp_path: Path) -> None:
    """One order for all nodes would reach 6 tasks, and shuffled ones 16 on average."""
    used = [
        np.flatnonzero(
            count_requests_by_task(tmp_path, run, scheduler=scheduler, connection="{pool: 24}")
        )
        for run in range(5)
    ]
    assert np.median([len(each) for each in used]) == len(np.unique(FIRST_OF_24_TASKS))
    assert len({tuple(each) for each in used}) > 1


def test_new_connections_reach_all_tasks_equally(tmp_path: Path) -> None:
    counts = count_requests_by_task(tmp_path, 0, scheduler="rr", connection="new")
    assert counts == [4] * 24


def compute_mean_run_length(lists: ArrayLike) -> float:
    """Return how many tasks of the same node follow each other, on average."""
    return float(np.mean([len(each) / len([*itertools.groupby(each)]) for each in lists]))


def test_twelve_tasks_of_a_node_mix_with_others_as_in_real_lists() -> None:
    lines = (Path(__file__).parents[2] / "data/lab/backend-order.jsonl").read_text().splitlines()
    trials = [each["lists"] for each in map(json.loads, lines) if each["replicas"] == 48]
    nodes, real = np.arange(48) % 4, [*map(compute_mean_run_length, trials)]

    lists = (nodes[sample_backend_orders(nodes, 4, key)] for key in range(200))

    low, high = np.percentile([*map(compute_mean_run_length, lists)], [5, 95])
    assert low < min(real) < high < 12 / 2
