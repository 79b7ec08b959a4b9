"""Helpers that build small swarms without load and read results from their runs."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache, lru_cache
from typing import TypeVar
from unittest.mock import patch

import numpy as np

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import (
    DockerdBehavior,
    SwarmConstants,
    get_dockerd_behavior,
    load_swarm_constants,
)
from netsim.results.records.run_record import RunRecord
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.coupling.connect import connect_data_plane
from netsim.simulation.dataplane.commands import (
    CommandKind,
    DataPlaneCommand,
    build_backend_command,
)
from netsim.simulation.environment import PicosecondEnvironment
from netsim.simulation.run import simulate
from validation.swarm_lab.pairs.replay import LAB_JOIN_SPACING_PS

ValueT = TypeVar("ValueT")
#: Milestones that depend on gossip. The others are identical without gossip, which takes most of
#: the simulation time.
GOSSIP_MILESTONES = ("gossip_removed_s", "recovered_s")
HEADER_YAML = """
netsim: 1
name: lab
duration: {duration}
warmup: {warmup}
nodes:
  manager: {{count: {managers}, role: manager, cores: 2}}
  worker: {{count: {workers}, cores: 2}}
"""
#: The lab that the measurements come from: five Docker 20.10 daemons on one two-core host.
SINGLE_HOST_LAB_YAML = """
swarm: {engine: "20.10"}
hypervisors: {lab: {cores: 2, nodes: [manager-1, manager-2, manager-3, worker-1, worker-2]}}
networks: {shop: {}}
services:
  web: {replicas: 10, networks: [shop], endpoint_mode: dnsrr}
"""


def scenario_yaml(
    body: str, managers: int = 3, workers: int = 2, duration: str = "40s", warmup: str = "20s"
) -> str:
    """Return a scenario with two-core `manager` and `worker` nodes, followed by `body`."""
    return (
        HEADER_YAML.format(managers=managers, workers=workers, duration=duration, warmup=warmup)
        + body
    )


def build_swarm(model: Model, seed: int, replication: int) -> SwarmCluster:
    """Create a simulated swarm with its own clock and no traffic, to study its control plane."""
    env = PicosecondEnvironment(-model.scenario.warmup_ps)
    return build_control_plane(model, seed, replication, env).swarm


@cache
def simulate_runs(scenario: str, count: int, seed: int = 1) -> list[RunRecord]:
    """Simulate the control plane of a YAML scenario `count` times, each for its full duration."""
    model = build_model(loads(scenario))
    return [simulate(model.scenario, model, seed, k) for k in range(count)]


@dataclass(frozen=True)
class LabMachine:
    """The state of the lab host during one series of measurements.

    Attributes:
        background_threads: Mean number of unrelated busy threads. The default was fitted to the
            first series.
        start_cpu_factor: CPU time of a container start, relative to the default.
        first_run: Index of the first run, so that separate series use separate random streams.
    """

    background_threads: float = 2.8
    start_cpu_factor: float = 1.0
    first_run: int = 0

    def build_swarm_table(self) -> SwarmConstants:
        """Return the Swarm constants with this host's background load and timers."""
        return replace(
            load_swarm_constants(),
            background_threads=self.background_threads,
            join_spacing_ps=LAB_JOIN_SPACING_PS,
        )

    def build_dockerd_behavior(self, release: str) -> DockerdBehavior:
        """Return the behavior of a Docker release with this host's container start cost."""
        behavior = get_dockerd_behavior(release)
        return replace(
            behavior,
            container_start_cpu_ps=round(self.start_cpu_factor * behavior.container_start_cpu_ps),
        )


def build_swarms(
    scenario: str, count: int, lab: LabMachine = LabMachine(), *, gossip: bool = True
) -> list[SwarmCluster]:  # noqa: B008
    """Return one cluster for each of `count` runs.

    The clusters are cached, so an earlier call may already have advanced their clocks.
    """
    return _build_cached_swarms(scenario, count, lab, gossip=gossip)


@lru_cache(maxsize=4)
def _build_cached_swarms(
    scenario: str, count: int, lab: LabMachine, *, gossip: bool
) -> list[SwarmCluster]:
    model = build_model(loads(scenario))
    table = lab.build_swarm_table()
    with (
        patch("netsim.simulation.controlplane.swarm.load_swarm_constants", lambda: table),
        patch(
            "netsim.simulation.controlplane.shared.context.get_dockerd_behavior",
            lab.build_dockerd_behavior,
        ),
    ):
        clusters = [build_swarm(model, 1, lab.first_run + k) for k in range(count)]
    return clusters if gossip else [disable_gossip(cluster) for cluster in clusters]


def get_member_states(cluster: SwarmCluster) -> np.ndarray:
    """Return the gossip state that each node (row) holds for each member (column)."""
    return cluster.members.get_beliefs_about_members(np.arange(len(cluster.store.nodes)))["state"].T


def disable_gossip(cluster: SwarmCluster) -> SwarmCluster:
    """Mark the gossip loop as running so that it never starts, and return the cluster."""
    cluster.membership.is_running = True
    return cluster


def record_commands(cluster: SwarmCluster, until_s: float = 0) -> list[DataPlaneCommand]:
    """Run a new cluster until a time, and return the growing list of its data plane commands."""
    commands: list[DataPlaneCommand] = []

    def record(command: DataPlaneCommand) -> None:
        if command.backends is None:
            commands.append(command)
            return
        for kind, task, nodes in command.backends:
            commands.append(build_backend_command(kind, task, command.at_ps, nodes))

    connect_data_plane(cluster, record)
    cluster.env.run_until_ps(round(until_s * PS_PER_S))
    return commands


def find_arrival_times_s(
    commands: list[DataPlaneCommand], kind: CommandKind
) -> dict[str, dict[int, float]]:
    """Return when each node first applied a kind of command, by subject and node, in time order."""
    times_s: dict[str, dict[int, float]] = {}
    for command in commands:
        if command.kind == kind and command.nodes is not None:
            for node in command.nodes.tolist():
                times_s.setdefault(command.subject, {}).setdefault(node, command.at_ps / PS_PER_S)
    return times_s


def run_until_found(cluster: SwarmCluster, probe: Callable[[], ValueT | None]) -> ValueT | None:
    """Advance in 1 s steps until `probe` returns a value; return None if the run ends first."""
    end_ps = cluster.scenario.duration
    while (value := probe()) is None and cluster.env.now_ps < end_ps:
        cluster.env.run_until_ps(min(cluster.env.now_ps + PS_PER_S, end_ps))
    return value


def run_until_milestone(cluster: SwarmCluster, milestone: str, fault: int) -> float | None:
    """Return the seconds from fault number `fault` to a milestone, or None if it never occurs."""
    failovers = cluster.failovers.records
    return run_until_found(
        cluster,
        lambda: (
            failovers[fault].milestone_times_s.get(milestone) if len(failovers) > fault else None
        ),
    )


def run_until_event(cluster: SwarmCluster, event: str, after_s: float = -1e9) -> float | None:
    """Return the time in seconds of the first such timeline event after `after_s`, or None."""

    def find_event_time_s() -> float | None:
        times = (float(str(row["t_s"])) for row in cluster.timeline if row["what"] == event)
        return next((at for at in times if at > after_s), None)

    return run_until_found(cluster, find_event_time_s)


def sample_milestone(
    scenario: str,
    milestone: str,
    count: int,
    fault: int = 0,
    lab: LabMachine = LabMachine(),  # noqa: B008
) -> list[float]:
    """Return the seconds from a fault to a milestone in `count` runs, which must all reach it."""
    clusters = build_swarms(scenario, count, lab, gossip=milestone in GOSSIP_MILESTONES)
    times_s = [run_until_milestone(cluster, milestone, fault) for cluster in clusters]
    assert None not in times_s, times_s
    return [time_s for time_s in times_s if time_s is not None]


def swarm_from_yaml(scenario: str, seed: int = 1, replication: int = 0) -> SwarmCluster:
    """Build a cluster from a YAML scenario without starting its clock."""
    return build_swarm(build_model(loads(scenario)), seed, replication)
