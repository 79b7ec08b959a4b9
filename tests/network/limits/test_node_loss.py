"""Tests of the limits that a node failure would exceed."""

from tests.network.limits.helpers import find_limit, find_limits, usage

NETWORK = "networks: {app: {subnet: 10.9.0.0/27}}\n"
#: Six tasks reserve 3 GiB each on three nodes. The argument is the memory of a node.
RESERVATIONS = (
    NETWORK
    + """nodes: {node: {count: 3, role: manager, memory: %s}}
services: {web: {replicas: 6, networks: [app], resources: {reservations: {memory: 3G}}}}
"""
)


def test_tasks_are_stranded_if_other_nodes_lack_memory() -> None:
    limit = find_limit(RESERVATIONS % "8G", "single-point.placement")

    assert usage(limit) == (2, None, "risk")
    assert limit.detail.params["nodes"] == ("node-1", "node-2", "node-3")
    assert limit.detail.params["scheduler_error"] == (
        "no suitable node (insufficient resources on 2 nodes; 1 node not available for new tasks)"
    )


def test_no_task_is_stranded_if_other_nodes_have_enough_memory() -> None:
    assert find_limits(RESERVATIONS % "9G", "single-point.placement") == []


def test_constraints_and_host_ports_strand_tasks() -> None:
    text = """nodes: {m: {count: 3, role: manager}, w: {count: 2, labels: {disk: [ssd, hdd]}}}
services:
  db: {networks: [app], placement: {constraints: [node.labels.disk == ssd]}}
  log: {replicas: 5, networks: [app], ports: [{target: 80, published: 80, mode: host}]}
  free: {replicas: 9, networks: [app]}
"""

    limits = find_limits(NETWORK + text, "single-point.placement")

    assert {limit.path for limit in limits} == {"services.db", "services.log"}
    assert [limit.where for limit in limits if limit.path == "services.db"] == ["w-1"]


def test_subnet_without_spare_addresses_for_one_nodes_tasks_is_a_risk() -> None:
    text = NETWORK + "nodes: {m: {count: 4, role: manager}}\n"
    text += "services: {web: {replicas: %d, networks: [app]}}\n"

    limit = find_limit(text % 21, "single-point.addresses")

    # A gateway, a VIP, four load balancers and 21 tasks, of which one node has 6.
    assert usage(limit) == (1 + 1 + 4 + 21 + 6, 30, "risk")
    assert limit.fix.params["prefix_length"] == 26
    assert find_limits(text % 16, "single-point.addresses") == []
