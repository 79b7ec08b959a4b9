"""Tests of the batch algorithm. Unless noted, the counts were measured on Docker 28.5.2."""

import random
from collections import Counter
from collections.abc import Sequence

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.batches import place_batch
from netsim.network.model.ranking import TaskPlacementRanker
from netsim.network.model.rescheduling import Rescheduler

NODES = """netsim: 1
nodes: {n: {role: manager, count: 5, cores: 1, memory: 1GiB, labels: {zone: [a, a, b, b, c]}}}
"""
ZONES = "placement: {preferences: [{spread: node.labels.zone}]}"


def scale(keys: str, before: Sequence[int], added: int, seed: int) -> list[int]:
    """Return the tasks on each node after one batch."""
    model = build_model(loads(f"{NODES}services: {{web: {{{keys}}}}}"))
    spec = model.scenario.services["web"]
    ranker = TaskPlacementRanker(model.nodes.values())
    counts = Counter[str]()
    for node, count in zip(ranker.nodes, before, strict=True):
        ranker.add_tasks(node, spec, counts, count)
    place_batch(ranker, spec, counts, added, draw=random.Random(seed).random)
    return [counts[name] for name in model.nodes]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "before", "added", "after"),
    [
        ("", [6, 6, 0, 0, 0], 9, [1, 1, 6, 6, 7]),
        ("", [4, 4, 0, 0, 0], 6, [1, 1, 4, 4, 4]),
        ("", [3, 3, 0, 0, 0], 1, [0, 0, 1, 3, 3]),
        ("", [0, 0, 0, 0, 0], 7, [1, 1, 1, 2, 2]),
        ("placement: {max_replicas_per_node: 2}", [2, 2, 1, 0, 0], 3, [1, 1, 2, 2, 2]),
    ],
)
def test_last_empty_node_takes_most_of_a_batch(
    keys: str, before: list[int], added: int, after: list[int]
) -> None:
    assert all(sorted(scale(keys, before, added, seed)) == after for seed in range(3))


def test_one_zone_is_filled_to_the_mean_before_the_next() -> None:
    outcomes = {tuple(scale(ZONES, [3, 3, 0, 0, 0], 4, seed)) for seed in range(8)}
    assert outcomes == {(3, 3, 2, 2, 0), (3, 3, 0, 0, 4)}  # The first one was measured.


def test_full_zone_leaves_its_share_to_the_others() -> None:
    """By calculation: each node has room for two tasks."""
    keys = f"{ZONES}, resources: {{reservations: {{cpus: 0.5}}}}"
    assert all(scale(keys, [0] * 5, 12, seed) == [2] * 5 for seed in range(3))


def test_screening_moves_the_tasks_of_lost_nodes_as_one_batch() -> None:
    """By the rule of the first case: of two empty nodes, the first gets only one task."""
    first, second, lost = (", ".join(f"web.{k + i}" for i in range(4)) for k in (1, 5, 9))
    placement = f"n-1: [{first}], n-2: [{second}], n-3: [{lost}], n-4: [], n-5: []"
    text = f"{NODES}swarm: {{tasks: {{{placement}}}}}\nservices: {{web: {{replicas: 12}}}}"
    (move,) = Rescheduler(build_model(loads(text))).lose(["n-3"])
    assert sorted(Counter(move.targets).values()) == [1, 3]


def test_node_keeps_getting_tasks_until_the_next_one_is_strictly_better() -> None:
    """By SwarmKit's nodeLess: after its first task, n-1 only ties with n-2."""
    assert scale("", [0, 1, 5, 5, 5], 2, seed=0) == [2, 1, 5, 5, 5]


@pytest.mark.parametrize(
    ("reservation", "tasks"),
    [("memory: 512MiB", 2), ("memory: 536870913B", 1), ("cpus: 0.5", 2), ("cpus: 0.501", 1)],
)
def test_reservations_may_fill_a_node_exactly(reservation: str, tasks: int) -> None:
    """By calculation: each node has 1 CPU and 1 GiB."""
    assert scale(f"resources: {{reservations: {{{reservation}}}}}", [0] * 5, 15, 0) == [tasks] * 5
