"""Two defects of NetworkDB that decide a failover, and the rate at which a burst spreads."""

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.simulation.controlplane.gossip.table_packets import fill_packets
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.environment import PicosecondEnvironment
from tests.simulation.controlplane.exact_swarms import ExactSwarm, placed, ps, web


def drain_six_overlays(engine, seed):
    """Return when the last task runs, if six tasks with an overlay each move to an empty node."""
    names = [f"t{number}" for number in range(6)]
    task = "image: {shutdown_time: 0s}, placement: {constraints: [node.labels.kind == app]}"
    text = f"""netsim: 1
duration: 100s
swarm: {{engine: '{engine}', tasks: {{worker-2: [{", ".join(f"{x}.1" for x in names)}]}}}}
nodes: {{manager: {{role: manager}}, edge: {{}}, worker: {{count: 2, labels: {{kind: app}}}}}}
networks: {{{", ".join(f"{x}net: {{attachable: true}}" for x in names)}}}
services: {{{", ".join(f"{x}: {{networks: [{x}net], {task}}}" for x in names)}}}
containers: {{probe: {{node: edge-1, networks: [{", ".join(f"{x}net" for x in names)}]}}}}
operations: [{{at: 0s, drain: worker-2}}]
"""
    model = build_model(loads(text))
    env = PicosecondEnvironment(-model.scenario.warmup_ps)
    swarm, *_ = build_control_plane(model, seed, 0, env)
    env.run_until_ps(ps(100))
    services = swarm.store.services.values()
    return max(task.times.started_ps or 0 for each in services for task in each.tasks) / ps(1)


@pytest.mark.slow
def test_overlapping_syncs_delay_starts_by_30_s_before_docker_29_6():
    """On Docker 28.5.2, the last task ran after 30.5 s in 3 of 5 trials."""
    times_s = [drain_six_overlays("28.5.2", seed) for seed in range(20)]

    late_s = [each for each in times_s if each > 10]
    assert 8 <= len(late_s) <= 17
    assert all(each % 30 < 2 for each in late_s)
    assert max(drain_six_overlays("29.6", seed) for seed in range(5)) < 10


def stop_first_task(engine):
    """Return a swarm in which only worker-1 knows yet that its task is stopping."""
    swarm = placed("web.1", "web.2").replace("{tasks", f"{{engine: '{engine}', tasks")
    lab = ExactSwarm("networks: {a: {}}", swarm, web("replicas: 2, networks: [a]")).run(1)
    lab.swarm.networkdb.next_sync_ps[:] = ps(100)
    lab.swarm.networkdb.drain_task(lab.tasks()[0])
    return lab


@pytest.mark.parametrize(("engine", "is_used"), [("28.5", True), ("25.0", False), ("29.0", False)])
def test_stopping_task_that_arrives_in_a_bulk_sync_stays_until_it_exits(engine, is_used):
    lab = stop_first_task(engine)
    task = lab.tasks()[0]

    lab.swarm.networkdb.run_bulk_sync(2, 1)

    assert lab.run(70).swarm.views.is_scheduled_to(2, task) == is_used
    lab.swarm.networkdb.unpublish_task(task)
    assert not lab.run(72).swarm.views.has_backend(2, task)


def test_stopping_task_that_arrives_by_gossip_is_not_brought_back():
    lab = stop_first_task("28.5").run(2)

    lab.swarm.networkdb.run_bulk_sync(2, 1)

    assert not lab.swarm.views.is_scheduled_to(2, lab.tasks()[0])


@pytest.mark.parametrize(("engine", "is_used"), [("28.5", True), ("29.0", False)])
def test_node_that_joins_during_the_grace_period_uses_the_stopping_task(engine, is_used):
    lab = stop_first_task(engine).run(2)

    lab.time_s(lab.swarm.agents.bindings.join_networks(lab.tasks()[1], 0))

    assert lab.run(5).swarm.views.is_scheduled_to(0, lab.tasks()[0]) == is_used


@pytest.mark.parametrize(
    ("networks", "moves_peer", "expected"), [(1, False, 5), (1, True, 3), (2, True, 6)]
)
def test_each_network_gets_one_packet_of_1395_bytes(networks, moves_peer, expected):
    """An endpoint's entry has 240 B, and that of its peer 190 B."""
    database = ExactSwarm("networks: {a: {}}", web("networks: [a]")).swarm.networkdb
    for entry_id in range(1, 41):
        database.write_entry(entry_id, 0, entry_id % networks, moves_peer=moves_peer)

    sent = []
    with np.errstate(over="ignore"):
        for _ in range(4):
            count = fill_packets(database.table, 0)
            sent += database.table.selected_messages[:count].tolist()

    assert len(set(sent)) == len(sent) == 4 * expected


def time_join_s(replicas):
    """Return how long an empty node takes to join the network of some tasks on two workers."""
    pinned = "placement: {constraints: [node.role == worker]}"
    service = web(f"replicas: {replicas}, networks: [a], endpoint_mode: dnsrr, {pinned}")
    lab = ExactSwarm("networks: {a: {}}", service).run(1)
    joins = lab.swarm.bindings.joins
    lab.swarm.traffic.join_networks(0, ["a"])
    joins.start(0, "a", [1, 2])
    (time_s,) = lab.time_s(joins.wait(0, "a"))
    return time_s


def test_join_takes_longer_for_each_entry_and_member():
    """Docker 28.5.2 answered a sync of about 430 entries after 6 to 33 ms."""
    member_count = 2

    assert 0.006 < (time_join_s(210) - time_join_s(2)) / member_count < 0.033
