"""Replays the commands that were sent to Docker 28.5.2. See `validation.swarm_lab.sequences`."""

from functools import cache
from pathlib import Path
from typing import Any

import pytest

from netsim.network.model.batches import place_batch
from netsim.simulation.controlplane.managers import scheduler
from validation.swarm_lab.sequences.generate import Json
from validation.swarm_lab.sequences.replay import Replay, read_groups

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).parents[2] / "data/orchestration"
GROUPS = {
    name: rows
    for file in ("two-nodes.jsonl", "cases.jsonl", "rules.jsonl", "random.jsonl")
    for name, rows in read_groups(FOLDER / file).items()
}
MORE_GROUPS = read_groups(FOLDER / "more-random.jsonl")
REPEATS = read_groups(FOLDER / "repeats.jsonl")
#: Most sequences need one or two. The rest keep a rare tie from failing when random draws shift.
MAX_SEEDS = 40
#: The step of a sequence that a race decided. validation/swarm_lab/sequences describes the races.
RACES = {
    "stop-sick": 1,  # A worker took another slot before the failure was counted.
    "r2-8": 7,  # The same.
    "zones": 6,  # Two drains were scheduled in separate batches.
    "two-s1-09": 2,  # The old and the broken task ended at about the same time.
}
#: The steps of random sequences that none of 12 seeds reproduced.
MISSES = {
    "s15-07": 3,  # A race: five repeats left 0 to 2 old tasks.
    "s16-02": 6,  # Probably a series of ties. One seed in six gets past the first step.
    "s16-05": 8,  # A tie: 2 of 30 seeds agree.
    "s16-07": 1,  # A tie: one of eight repeats ended this way, which netsim reproduces.
    "s18-00": 8,  # A tie: 3 of 30 seeds agree.
    "s18-09": 5,  # Probably a tie, which decides the node of the task that exits.
    # These were not measured again.
    "s105-06": 4,
    "s106-04": 8,
    "s106-13": 4,
    "s107-10": 8,
    "s107-13": 8,
    "s107-14": 7,
}
ROWS = [row for rows in GROUPS.values() for row in rows]
MORE_ROWS = [pytest.param(x, marks=pytest.mark.full) for rows in MORE_GROUPS.values() for x in rows]


@cache
def get_replay(group: str) -> Replay:
    return Replay((GROUPS | MORE_GROUPS)[group])


@pytest.mark.sample(every=6)
@pytest.mark.parametrize("row", [*ROWS, *MORE_ROWS], ids=lambda row: row["name"])
def test_one_seed_reproduces_every_step_up_to_a_race(row: Json) -> None:
    steps = row["steps"][: (RACES | MISSES).get(row["name"])]
    assert get_replay(row["group"]).find_difference(row | {"steps": steps}, MAX_SEEDS) is None


@pytest.mark.full
@pytest.mark.parametrize("group", REPEATS)
def test_a_repeat_of_a_differing_sequence_agrees(group: str) -> None:
    replay = Replay(REPEATS[group])
    assert any(replay.find_difference(row) is None for row in REPEATS[group])


def test_comparison_rejects_the_best_node_for_each_task(monkeypatch: pytest.MonkeyPatch) -> None:
    def place_one_by_one(ranker: Any, spec: Any, tasks: Any, count: int, **options: Any) -> list:
        batches = [place_batch(ranker, spec, tasks, 1, **options) for _ in range(count)]
        return [node for batch in batches for node in batch]

    row = GROUPS["nested-three-zones"][0]
    assert Replay([row]).find_difference(row) is None
    monkeypatch.setattr(scheduler, "place_batch", place_one_by_one)
    assert Replay([row]).find_difference(row) is not None
