"""Tests of the memory limits of containers and nodes."""

from tests.network.limits.helpers import find_limit, find_limits, usage

SCENARIO = """nodes: {m: {role: manager, memory: 1G}}
services: {web: {replicas: 3, memory: 300M, resources: {limits: {memory: 256M}}}}
"""


def test_task_above_its_memory_limit_exceeds_it_but_can_be_simulated() -> None:
    limit = find_limit(SCENARIO, "memory.limit")

    assert usage(limit) == (300, 256, "exceeded")
    assert not limit.blocks_simulation


def test_node_memory_is_shared_by_its_tasks() -> None:
    assert usage(find_limit(SCENARIO, "memory.node")) == (900, 1024, "near")


def test_reservations_on_nodes_without_a_memory_size_are_a_risk() -> None:
    text = """nodes: {node: {count: 3, role: manager%s}}
services: {web: {replicas: 6, resources: {reservations: {memory: 3G}}}}
"""

    limit = find_limit(text % "", "memory.unknown")

    assert usage(limit) == (6144, None, "risk")
    assert limit.fix.params == {"group": "node"}
    assert find_limits(text % ", memory: 9G", "memory.unknown") == []
