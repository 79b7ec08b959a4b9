"""Compares simulated DNS record removal with measurements of a real swarm.

tests/data/swarm/names.jsonl describes the recording. A measurement lies outside the simulated 1st
to 99th percentile with a probability of 2%, and the number of outliers gets a binomial test at the
0.1% level. Correlated values of one trial are reduced to the first and the last node.
"""

from __future__ import annotations

import json
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from scipy.stats import binom

from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from tests.known_misses import known_miss
from tests.simulation.controlplane.swarms import (
    find_arrival_times_s,
    record_commands,
    scenario_yaml,
    swarm_from_yaml,
)

MEASUREMENTS_PATH = Path(__file__).parents[2] / "data" / "swarm" / "names.jsonl"
RUN_COUNT = 80
#: Resolution of the measurements: four names were queried in turn every 20 ms.
POLL_S = 0.03
FOUR_NODE_LAB_YAML = """
swarm: {engine: "20.10"}
hypervisors: {lab: {cores: 2, nodes: [manager-1, worker-1, worker-2, worker-3]}}
networks: {net: {}}
services:
  asker: {mode: global, networks: [net]}
  rr: {replicas: 8, networks: [net], endpoint_mode: dnsrr, image: {name: bb, shutdown_time: 25ms},
    restart_policy: {condition: none}}
  vip: {replicas: 4, networks: [net], image: {name: bb, shutdown_time: 25ms},
    restart_policy: {condition: none}}
"""


def load_trials(case: str) -> list[dict[str, Any]]:
    rows = [json.loads(line) for line in MEASUREMENTS_PATH.open()]
    return [row for row in rows if row.get("case") == case]


def assert_few_outliers(measurements: list[float], simulated: list[float]) -> None:
    low, high = np.percentile(simulated, [1, 99])
    outliers = sum(not low <= x <= high + POLL_S for x in measurements)
    assert binom.sf(outliers - 1, len(measurements), 0.02) > 0.001, (
        low,
        high,
        sorted(measurements),
    )


@cache
def simulate_commands(event: str, duration: str, run_count: int) -> list[list[DataPlaneCommand]]:
    """Return the data plane commands of each run."""
    runs = []
    for replication in range(run_count):
        cluster = swarm_from_yaml(
            scenario_yaml(FOUR_NODE_LAB_YAML + event, managers=1, workers=3, duration=duration),
            1,
            replication,
        )
        runs.append(record_commands(cluster, cluster.scenario.duration / PS_PER_S))
    return runs


def arrival_times_s(commands: list[DataPlaneCommand], kind: CommandKind) -> dict[str, list[float]]:
    """Return the sorted times at which nodes applied a change, by task. Its own node is first."""
    return {task: [*s.values()] for task, s in find_arrival_times_s(commands, kind).items()}


@pytest.mark.slow
def test_dns_removal_after_link_failure_matches_measurement() -> None:
    event = "faults: [{at: 1s, link_down: worker-3, for: 30s}]\n"
    first = []
    last = []
    for commands in simulate_commands(event, "20s", RUN_COUNT):
        times = [
            x - 1
            for received_s in arrival_times_s(commands, CommandKind.BACKEND_REMOVE).values()
            for x in received_s
            if x < 16
        ]
        by_observer = sorted(times)
        first.append(by_observer[0])
        last.append(by_observer[-1])
    trials = [[x for lost in row["lost_s"].values() for x in lost] for row in load_trials("crash")]
    assert len(trials) == 4
    assert_few_outliers([min(x) for x in trials], first)
    assert_few_outliers([max(x) for x in trials], last)


@pytest.mark.slow
def test_dns_record_of_stopping_task_is_removed_2_s_before_exit() -> None:
    event = "operations: [{at: 1s, scale: {rr: 7, vip: 3}}]\n"
    spread_s = []
    lead_s = []
    for commands in simulate_commands(event, "8s", RUN_COUNT):
        exit_s = {
            command.subject: command.at_ps / PS_PER_S
            for command in commands
            if command.kind == CommandKind.TASK_EXITED
        }
        for task, received_s in arrival_times_s(commands, CommandKind.BACKEND_WEIGHT).items():
            spread_s.append(received_s[-1] - received_s[0])
            lead_s.append(exit_s[task] - received_s[0])
    trials = load_trials("stop")
    assert len(trials) == 8
    # The delay from the CLI command to the stop depends on host load and is not compared.
    assert_few_outliers(
        [max(row["lost_s"].values()) - min(row["lost_s"].values()) for row in trials], spread_s
    )
    drains = [row["ended_s"] - row["lost_s"][row["own"]] for row in trials]
    # The drain is a fixed sleep. Delivering and handling SIGTERM adds a little.
    assert min(drains) > 2 - POLL_S
    assert np.median(drains) < 2.1
    assert min(lead_s) == pytest.approx(2.025)
    assert max(lead_s) == pytest.approx(2.025)


@pytest.mark.slow
def test_dns_removal_after_task_kill_matches_measurement() -> None:
    """The local delay is a fitted fraction of dockerd's exit handling; the rest is gossip."""
    event = "faults: [{at: 1s, kill_task: rr.8}]\n"
    local_s = []
    spread_s = []
    for commands in simulate_commands(event, "4s", RUN_COUNT):
        (received_s,) = arrival_times_s(commands, CommandKind.BACKEND_REMOVE).values()
        local_s.append(received_s[0] - 1)
        spread_s.append(received_s[-1] - received_s[0])
    trials = load_trials("kill")
    assert len(trials) == 5
    assert_few_outliers([row["lost_s"][row["own"]] for row in trials], local_s)
    assert_few_outliers(
        [max(row["lost_s"].values()) - min(row["lost_s"].values()) for row in trials], spread_s
    )


SCALE_TO_ZERO_YAML = "operations: [{at: 1s, scale: {vip: 0}}]\n"


@pytest.mark.slow
def test_lead_of_dns_removal_over_first_exit_matches_measurement() -> None:
    lead_s = []
    for commands in simulate_commands(SCALE_TO_ZERO_YAML, "8s", RUN_COUNT):
        exit_s = [
            command.at_ps / PS_PER_S
            for command in commands
            if command.kind == CommandKind.TASK_EXITED
        ]
        lead_s.append(
            min(exit_s)
            - max(max(s) for s in arrival_times_s(commands, CommandKind.BACKEND_WEIGHT).values())
        )
    trials = load_trials("zero")
    assert len(trials) == 2
    measured_s = [min(row["ended_s"]) - max(row["tasks_lost_s"].values()) for row in trials]
    reason = (
        "With four concurrent stops on busy daemons, the last removal took 0.25 and 0.29 s to "
        "reach all nodes. The simulation takes at most 0.2 s."
    )
    largest_error_s = np.abs(np.subtract.outer(lead_s, measured_s)).max()
    with known_miss(reason, error=largest_error_s, at_most=0.23):
        assert_few_outliers(measured_s, lead_s)


@pytest.mark.slow
def test_vip_name_is_removed_after_last_task_exits() -> None:
    delay_s = []
    for commands in simulate_commands(SCALE_TO_ZERO_YAML, "8s", RUN_COUNT):
        exit_s = [
            command.at_ps / PS_PER_S
            for command in commands
            if command.kind == CommandKind.TASK_EXITED
        ]
        delay_s.append(
            max(max(s) for s in arrival_times_s(commands, CommandKind.BACKEND_REMOVE).values())
            - max(exit_s)
        )
    trials = load_trials("zero")
    assert_few_outliers(
        [max(row["name_lost_s"].values()) - max(row["ended_s"]) for row in trials], delay_s
    )
    for row in trials:
        assert min(row["name_lost_s"].values()) > max(row["ended_s"]) - POLL_S


def test_measured_unused_address_times_out_only_for_clients_with_arp_entry() -> None:
    """Check the recording behind the modeling assumption that unused addresses time out.

    A real container that has not sent to the address before gets EHOSTUNREACH when ARP gives up
    after 3 s (docs/model.md).
    """
    trials = load_trials("connect")
    assert len(trials) == 4
    for row in trials:
        removed_s = max(row["lost_s"].values())
        with_arp_entry = [
            (duration_s, error) for at, duration_s, error in row["talking"] if at > removed_s
        ]
        assert len(with_arp_entry) > 25
        assert all(error == "timeout" for _, error in with_arp_entry)
        assert all(duration_s > 9 for duration_s, _ in with_arp_entry)
        without_arp_entry = [
            (duration_s, error) for at, duration_s, error in row["fresh"] if at > removed_s
        ]
        assert len(without_arp_entry) > 10
        assert all(error == "EHOSTUNREACH" for _, error in without_arp_entry)
        assert all(duration_s < 3.2 for duration_s, _ in without_arp_entry)
        assert without_arp_entry[0][0] > 2.9
