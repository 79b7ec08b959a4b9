"""What follows a rejection. `test_recorded_sequences` compares the rejections with Docker."""

from netsim.core.time_units import PS_PER_S
from tests.simulation.controlplane.swarms import disable_gossip, scenario_yaml, swarm_from_yaml


def test_promoted_node_stops_the_container_of_a_service_for_workers() -> None:
    body = """services: {web: {replicas: 2, placement: {constraints: [node.role == worker]}}}
operations: [{at: 1s, promote: worker-1}]
"""
    cluster = disable_gossip(swarm_from_yaml(scenario_yaml(body)))
    cluster.env.run_until_ps(30 * PS_PER_S)
    assert [len(each) for each in cluster.agents.containers] == [0, 0, 0, 0, 2]
