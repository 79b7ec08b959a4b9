"""A stored run is reused only for the same run of the same system."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner.cache import RunCache
from netsim.simulation.runner.run import SimulationJob
from tests.results.made_up import make_model, make_run


def fetch(cache: RunCache, events: int, index: int = 0, seed: int = 1, **sections: str) -> int:
    """Return the events of the stored run, or else store a run with these."""

    def simulate() -> RunRecord:
        return make_run(events=events)

    job = SimulationJob(make_model(**sections), "fast", seed, is_trial=False)
    return cache.get(job, index, simulate).events


@pytest.mark.parametrize(
    ("other", "is_reused"),
    [
        ({}, True),
        ({"name": "renamed"}, True),
        ({"index": 1}, False),
        ({"seed": 2}, False),
        ({"duration": "50s"}, False),
        ({"nodes": "{node: {role: manager, count: 3, cores: 2}}"}, False),
        ({"faults": "[{at: 1s, crash: node-2}]"}, False),
    ],
)
def test_key_has_the_seed_the_run_and_the_system(
    tmp_path: Path, other: dict, *, is_reused: bool
) -> None:
    fetch(RunCache(tmp_path), 1)
    later = RunCache(tmp_path)

    assert fetch(later, 2, **other) == (1 if is_reused else 2)
    assert len(later.reused) == is_reused


def test_damaged_entry_is_replaced(tmp_path: Path) -> None:
    fetch(RunCache(tmp_path), 1)
    (file,) = tmp_path.glob("*/*")
    file.write_bytes(file.read_bytes()[:-1])

    assert [fetch(RunCache(tmp_path), events) for events in (2, 3)] == [2, 2]
