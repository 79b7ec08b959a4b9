"""Tests that the control plane issues its commands without knowing the future."""

from __future__ import annotations

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.faults.power import NodePower
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from tests.simulation.controlplane.swarms import record_commands, scenario_yaml, swarm_from_yaml

SERVICE_YAML = """
outside: {rtt: 40ms, load_balancer: {healthcheck: {interval: 2s, failures: 3, timeout: 1s}}}
networks: {shop: {subnet: 10.5.0.0/20}}
services: {web: {mode: global, networks: [shop], ports: [{published: 80, target: 80, mode: host}]}}
load: {users: {from: outside, to: 'web:80', rate: {constant: 1/s}}}
"""


def summarize(commands: list[DataPlaneCommand]) -> list[tuple[object, ...]]:
    return [(c.kind, c.subject, c.at_ps, c.nodes is None or c.nodes.tolist()) for c in commands]


def test_command_in_the_past_is_rejected() -> None:
    cluster = swarm_from_yaml(scenario_yaml(SERVICE_YAML))
    cluster.env.run(until=1)
    with pytest.raises(AssertionError):
        cluster.channel.send(DataPlaneCommand(CommandKind.NODE_UP, "worker-1", PS_PER_S - 1))


def test_connecting_a_data_plane_adds_no_event_to_a_quiet_run() -> None:
    event_counts = []
    for is_connected in (False, True):
        cluster = swarm_from_yaml(scenario_yaml(SERVICE_YAML))
        if is_connected:
            record_commands(cluster, cluster.env.now)
        cluster.env.run(until=20)
        event_counts.append(next(cluster.env._eid))
    assert event_counts[0] == event_counts[1]


def test_unplanned_crash_gives_same_commands_as_planned_crash() -> None:
    planned = swarm_from_yaml(scenario_yaml(SERVICE_YAML + "faults: [{at: 5s, crash: worker-1}]"))
    cluster = swarm_from_yaml(scenario_yaml(SERVICE_YAML))
    commands = record_commands(cluster, 5)
    NodePower(cluster).power_off(cluster.underlay.index["worker-1"])
    cluster.env.run(until=20)
    assert summarize(commands) == summarize(record_commands(planned, 20))
    assert {command.kind for command in commands} >= {
        CommandKind.BACKEND_REMOVE,
        CommandKind.EXTERNAL_LB_REMOVE,
        CommandKind.HOST_PORT_REMOVE,
    }


def test_backend_change_takes_one_command_per_gossip_step_not_per_node() -> None:
    text = scenario_yaml(SERVICE_YAML + "faults: [{at: 1s, kill_task: web.1}]", workers=80)
    commands = record_commands(swarm_from_yaml(text), 4)
    removals = [c.nodes for c in commands if c.kind == CommandKind.BACKEND_REMOVE]
    assert sum(len(nodes) for nodes in removals if nodes is not None) == 83
    assert len(removals) < 40
