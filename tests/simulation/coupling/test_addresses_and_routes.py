"""What the data plane is told when addresses, forwarding entries and routes change."""

from __future__ import annotations

import pytest

from netsim.network.path.network_choices import PathState
from netsim.simulation.coupling.connect import connect_data_plane
from netsim.simulation.dataplane.commands import CommandKind, ReusedIpAddressOwner
from tests.simulation.controlplane.exact_swarms import (
    ON_WORKER_1,
    ON_WORKERS,
    ExactSwarm,
    faults,
    operations,
    web,
)

#: The subnet is full: the gateway, two load balancers, the container and two tasks.
FULL_SUBNET = """networks: {a: {attachable: true, subnet: 10.5.0.0/29}}
containers: {box: {node: worker-2, networks: [a]}}
services: {web: {KEYS}, db: {KEYS}}""".replace(
    "KEYS", f"networks: [a], endpoint_mode: dnsrr, image: {{shutdown_time: 0s}}, {ON_WORKER_1}"
)


def connect(*lines: str, gossip: bool = False) -> ExactSwarm:
    lab = ExactSwarm(*lines, gossip=gossip)
    connect_data_plane(lab.swarm, lambda command: None)
    return lab


@pytest.mark.parametrize(
    ("service", "replicas", "owners"),
    [
        ("db", 2, [ReusedIpAddressOwner.OTHER_CONTAINER, ReusedIpAddressOwner.UNUSED]),
        ("web", 1, [ReusedIpAddressOwner.TASK]),
    ],
)
def test_node_with_stale_tables_reaches_the_next_owner_of_an_address(
    service: str, replicas: int, owners: list[ReusedIpAddressOwner]
) -> None:
    lab = connect(
        FULL_SUBNET,
        faults("at: 0s, kill_daemon: worker-2", f"at: 7s, kill_task: {service}.{replicas}"),
        operations("at: 1s, scale: {web: 0}", f"at: 5s, scale: {{{service}: {replicas}}}"),
    )

    sent = lab.run(8).sent(CommandKind.ADDRESS_REUSED)

    stale = [(each.value, each.nodes.tolist()) for each in sent if each.subject == "web.1"]
    assert stale == [(owner, [2]) for owner in owners]


def test_node_that_gossip_has_dropped_loses_the_entries_of_its_old_and_new_endpoints() -> None:
    lab = connect(
        "networks: {a: {attachable: true}}",
        "containers: {near: {node: worker-1, networks: [a]}, far: {node: worker-2, networks: [a]}}",
        web(ON_WORKER_1, "networks: [a]"),
        faults("at: 0s, block: worker-1, traffic: gossip"),
        operations("at: 10s, scale: {web: 2}"),
        gossip=True,
    )

    sent = lab.run(11).sent(CommandKind.FDB_ENTRY_REMOVE)

    added = lab.swarm.channel.task_names[lab.tasks()[1]]
    assert {x.subject for x in sent if 2 in x.nodes} == {"worker-1", "web.1", "near", added}


def test_port_at_localhost_passes_to_the_successor_on_its_own_node() -> None:
    port = "ports: [{published: 80, target: 80, mode: host}], restart_policy: {delay: 0s}"
    lab = connect(
        web("mode: global", ON_WORKERS, port),
        "load: {probe: {from: worker-1, to: 'localhost:80', rate: 1/s}}",
    )
    for at_s, task in enumerate(lab.tasks(), 1):
        lab.run(at_s).swarm.agents.kill_task(task)

    (command,) = lab.run(3).sent(CommandKind.ADDRESS_REUSED)

    old, _, new, _ = lab.swarm.channel.task_names.values()
    assert (command.subject, command.groups, command.nodes.tolist()) == (old, ((new,),), [1])


@pytest.mark.parametrize(
    ("operation", "states"),
    [
        ("connect: {box: early}", [("early", PathState.OPEN)]),
        ("connect: {box: lan}", [("own", PathState.SILENT), ("lan", PathState.OPEN)]),
        ("disconnect: {box: own}", [("own", PathState.SILENT)] * 2),  # Open ones, and new ones.
    ],
)
def test_open_connections_survive_a_new_default_route_only_through_the_nat_of_their_node(
    operation: str, states: list[tuple[str, PathState]]
) -> None:
    lab = connect(
        "networks: {own: {driver: bridge}, early: {driver: bridge},",
        "  lan: {driver: macvlan, parent: eth0}}",
        "containers: {box: {node: worker-1, networks: [own]}}",
        "load: {calls: {from: box, to: outside, rate: 1/s}}",
        operations(f"at: 1s, {operation}"),
    )

    assert [(x.network, x.value) for x in lab.run(2).sent(CommandKind.PATH_STATE)] == states


def test_old_and_new_callers_follow_a_service_to_its_new_network() -> None:
    lab = connect(
        "networks: {a: {}, b: {}}",
        f"services: {{web: {{networks: [a, b], calls: [{{to: db}}], {ON_WORKER_1}}},",
        f"  db: {{networks: [a], image: {{shutdown_time: 0s}}, {ON_WORKER_1}}}}}",
        operations("at: 1s, update: {db: {networks: [b]}}", "at: 6s, scale: {web: 2}"),
    )

    sent = lab.run(7).sent(CommandKind.CHANGE_CLIENT_NETWORK)

    callers = [lab.swarm.channel.task_names[task] for task in lab.tasks()]
    assert {each.subject: each.network for each in sent} == dict.fromkeys(callers, "b")
