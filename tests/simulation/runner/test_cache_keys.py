"""A stored run is reused only for the same run of the same system."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner.cache import RunCache
from netsim.simulation.runner.fingerprint import hash_scenario
from netsim.simulation.runner.run import SimulationJob
from tests.results.made_up import make_model, make_run


def fetch(cache: RunCache, events: int, index: int = 0, seed: int = 1, **sections: str) -> int:
    """Return the events of the stored run, or else store a run with these."""

    def simulate() -> RunRecord:
        return make_run(events=events)

    job = SimulationJob(make_model(**sections), "fast", seed, is_trial=False)
    return cache.get(job, index, simulate).events


@pytest.mark.slow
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


def test_key_has_the_engine_and_the_kind_of_run(tmp_path: Path) -> None:
    job = SimulationJob(make_model(), "fast", 1)
    original = make_model(duration="50s").scenario
    changes = [{}, {"engine": "flow"}, {"is_trial": True}, {"end_key": 3}, {"built_from": original}]
    cache = RunCache(tmp_path)

    for change in (*changes, {}):
        cache.get(job._replace(**change), 0, make_run)

    # A command does not count its own runs as reused.
    assert (len(list(tmp_path.glob("*/*"))), len(cache.missed), cache.reused) == (5, 5, set())


def test_key_has_the_profile_beside_the_scenario_and_the_ignored_limits(tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text("netsim: 1\nnodes: {a: {role: manager, profile: host.yaml}}")
    hashes = []
    for speed in (2, 3, 2):
        (tmp_path / "host.yaml").write_text(f"base: stock\nspeed: {speed}")
        hashes.append(hash_scenario(load(file)))
    unlimited = load(file)
    unlimited.ignore_limits()

    assert hashes[1] != hashes[0] == hashes[2] != hash_scenario(unlimited)


def test_run_that_was_used_least_recently_makes_room(tmp_path: Path) -> None:
    for index in (0, 1):
        fetch(RunCache(tmp_path), 10 + index, index)
    for file in tmp_path.glob("*/*"):
        os.utime(file, (1000, 1000))
    cache = RunCache(tmp_path, max_bytes=file.stat().st_size * 5 // 2)

    fetch(cache, 0, index=0)
    fetch(cache, 12, index=2)

    assert [fetch(cache, 99, index) for index in (0, 2, 1)] == [10, 12, 99]
