"""Small swarms for tests, and what their replications say."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache, lru_cache
from typing import TypeVar
from unittest.mock import patch

import numpy as np

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.model.swarm_constants import (
    DockerdBehavior,
    SwarmTable,
    dockerd_behavior,
    swarm_table,
)
from netsim.results.records.run_record import RunRecord
from netsim.simulation.controlplane.simulate import build_swarm, simulate_control_plane
from netsim.simulation.controlplane.swarm import SwarmCluster

S = 10**12
Found = TypeVar("Found")
#: Numbers that gossip tells. All others are the same to the last digit without it, and it takes most of a simulation's time.
BY_GOSSIP = ("gossip_removed_s", "recovered_s")
HEAD = """
netsim: 1
name: lab
duration: {duration}
warmup: {warmup}
nodes:
  manager: {{count: {managers}, role: manager, cores: 2}}
  worker: {{count: {workers}, cores: 2}}
"""
#: The machine on which the real swarm ran: two cores for all of its nodes, and the engine.
ONE_MACHINE = """
swarm: {engine: "20.10"}
hypervisors: {lab: {cores: 2, nodes: [manager-1, manager-2, manager-3, worker-1, worker-2]}}
networks: {shop: {}}
services:
  web: {replicas: 10, networks: [shop], endpoint_mode: dnsrr}
"""


def text(
    rest: str, managers: int = 3, workers: int = 2, duration: str = "40s", warmup: str = "20s"
) -> str:
    """A scenario without load."""
    return HEAD.format(managers=managers, workers=workers, duration=duration, warmup=warmup) + rest


@cache
def records(scenario: str, count: int, seed: int = 1) -> list[RunRecord]:
    """So many replications from begin to end."""
    model = build_model(loads(scenario))
    return [simulate_control_plane(model.scenario, model, seed, k) for k in range(count)]


@dataclass(frozen=True)
class Lab:
    """The machine of a series of trials. ``other_work``: threads of others on average, None for as many as shipped; ``start_work``: processor
    time that a container's start takes there, in that of the shipped table; ``first``: the first replication, as each trial met other luck."""

    other_work: float | None = None
    start_work: float = 1.0
    first: int = 0

    def table(self) -> SwarmTable:
        table = swarm_table()
        return (
            table if self.other_work is None else replace(table, background_threads=self.other_work)
        )

    def engine(self, release: str) -> DockerdBehavior:
        found = dockerd_behavior(release)
        return replace(found, start_work_ps=round(self.start_work * found.start_work_ps))


def worlds(scenario: str, count: int, lab: Lab = Lab(), gossip: bool = True) -> list[SwarmCluster]:  # noqa: B008
    """So many replications as far as somebody has asked of them (see `until`), on the machine of a series."""
    return _worlds(scenario, count, lab, gossip)


@lru_cache(maxsize=4)
def _worlds(scenario: str, count: int, lab: Lab, gossip: bool) -> list[SwarmCluster]:
    model, table = build_model(loads(scenario)), lab.table()
    with (
        patch("netsim.simulation.controlplane.swarm.swarm_table", lambda: table),
        patch("netsim.simulation.controlplane.context.dockerd_behavior", lab.engine),
    ):
        found = [build_swarm(model, 1, lab.first + k) for k in range(count)]
    return found if gossip else [silent(world) for world in found]


def view(world: SwarmCluster) -> np.ndarray:
    """What each node (row) thinks of each other one."""
    return world.members.get_beliefs(np.arange(len(world.store.nodes)))["state"].T


def silent(world: SwarmCluster) -> SwarmCluster:
    """The same without gossip: it counts as awake already, so nothing begins it."""
    world.membership.is_running = True
    return world


def until(world: SwarmCluster, told: Callable[[], Found | None]) -> Found | None:
    """What is told as soon as there is something to tell; None if a run ends without."""
    end_ps = world.scenario.duration
    while (found := told()) is None and world.env.now < end_ps:
        world.env.run(until=min(world.env.now + S, end_ps))
    return found


def number_of(world: SwarmCluster, number: str, fault: int) -> float | None:
    """One of a fault. The first time counts, so nothing that would come later changes it."""
    marks = world.failovers.records
    return until(
        world, lambda: marks[fault].milestones_s.get(number) if len(marks) > fault else None
    )


def seen(world: SwarmCluster, what: str, after_s: float = -1e9) -> float | None:
    """When a word stands in the timeline for the first time after a moment (s)."""

    def told() -> float | None:
        times = (float(str(row["t_s"])) for row in world.timeline if row["what"] == what)
        return next((at for at in times if at > after_s), None)

    return until(world, told)


def samples(
    scenario: str,
    number: str,
    count: int,
    fault: int = 0,
    lab: Lab = Lab(),  # noqa: B008
) -> list[float]:
    """One number of one fault on the machine of a series; every replication must have it, and goes on until it does."""
    runs = worlds(scenario, count, lab, number in BY_GOSSIP)
    found = [number_of(world, number, fault) for world in runs]
    assert None not in found, found
    return [x for x in found if x is not None]


def swarm(scenario: str, seed: int = 1, replication: int = 0) -> SwarmCluster:
    """A swarm before its clock starts."""
    return build_swarm(build_model(loads(scenario)), seed, replication)
