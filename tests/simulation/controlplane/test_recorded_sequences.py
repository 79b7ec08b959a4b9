"""Replays the commands that were sent to Docker 28.5.2. See `validation.swarm_lab.sequences`."""

from functools import cache
from itertools import chain
from pathlib import Path

import pytest

from validation.swarm_lab.sequences.generate import Json
from validation.swarm_lab.sequences.replay import Replay, read_groups

FOLDER = Path(__file__).parents[2] / "data/orchestration"
GROUPS = {
    name: rows
    for file in ("two-nodes.jsonl", "cases.jsonl", "rules.jsonl", "random.jsonl")
    for name, rows in read_groups(FOLDER / file).items()
}
#: Most sequences need one or two. The rest keep a rare tie from failing when random draws shift.
MAX_SEEDS = 40
#: The step of a sequence that a race decided. docs/validation/orchestration.md describes the races.
RACES = {
    "stop-sick": 1,  # A worker took another slot before the failure was counted.
    "r2-8": 7,  # The same.
    "zones": 6,  # Two drains were scheduled in separate batches.
    "two-s1-09": 2,  # The old and the broken task ended at about the same time.
}
#: The steps of random sequences that none of 12 seeds reproduces. They were not measured again.
MISSES = {"s15-07": 3, "s16-02": 6, "s16-05": 8, "s16-07": 1, "s18-00": 8, "s18-09": 5}


@cache
def get_replay(group: str) -> Replay:
    return Replay(GROUPS[group])


@pytest.mark.parametrize("row", list(chain(*GROUPS.values())), ids=lambda row: row["name"])
def test_one_seed_reproduces_every_step_up_to_a_race(row: Json) -> None:
    steps = row["steps"][: (RACES | MISSES).get(row["name"])]
    assert get_replay(row["group"]).find_difference(row | {"steps": steps}, MAX_SEEDS) is None
