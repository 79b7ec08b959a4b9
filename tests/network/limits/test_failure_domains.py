"""Tests of single points of failure and of the limits of hypervisors and racks."""

import pytest

from netsim.network.limits import check_limits
from tests.network.limits.helpers import SHOP, find_limit, find_limits, model_of, usage

#: Arguments: the number of managers, further guests of hypervisor a, and the replicas of web.
HYPERVISORS = """nodes: {m: {role: manager, count: %d, cores: 2}, w: {count: 2, cores: 4}}
hypervisors: {a: {cores: 8, nodes: [m-1, %s w-1]}, b: {cores: 2, nodes: [w-2]}}
networks: {net: {}}
services:
  web: {replicas: %d, networks: [net], placement: {constraints: [node.role == worker]}}
  all: {mode: global, networks: [net]}
"""


@pytest.mark.parametrize(
    ("guests", "vcpus", "status"), [("", 6, "ok"), ("m-2,", 8, "ok"), ("m-2, m-3,", 10, "risk")]
)
def test_more_vcpus_than_cpus_is_a_risk(guests: str, vcpus: int, status: str) -> None:
    first, second = (find_limit(HYPERVISORS % (3, guests, 2), "hypervisor.cores", h) for h in "ab")

    assert usage(first) == (vcpus, 8, status)
    assert usage(second) == (4, 2, "risk")
    assert first.line == 3


def test_guests_that_can_send_more_than_the_hypervisor_nic_are_a_risk() -> None:
    text = """nodes: {m: {role: manager, count: 3, nic: {rate: 10Gbit}}}
hypervisors: {h: {cores: 8, nodes: [m-*], nic: {rate: 25Gbit}}}
"""

    assert usage(find_limit(text, "hypervisor.nic", "h")) == (30, 25, "risk")


@pytest.mark.parametrize(
    ("managers", "guests", "expected"),
    [
        (3, "", (1, 1, "ok")),
        (3, "m-2,", (2, 1, "risk")),
        (5, "m-2,", (2, 2, "ok")),
        (5, "m-2, m-3,", (3, 2, "risk")),
    ],
)
def test_hypervisor_with_more_managers_than_the_quorum_can_lose_is_a_risk(
    managers: int, guests: str, expected: tuple[int, int, str]
) -> None:
    limit = find_limit(HYPERVISORS % (managers, guests, 2), "single-point.hypervisor-quorum", "a")

    assert usage(limit) == expected
    assert limit.line == 3


@pytest.mark.parametrize(("replicas", "expected"), [(2, []), (3, [(2, 1, "risk")])])
def test_two_replicas_on_one_hypervisor_are_a_risk(replicas: int, expected: list) -> None:
    limits = find_limits(HYPERVISORS % (3, "", replicas), "single-point.hypervisor-replicas")

    assert list(map(usage, limits)) == expected


@pytest.mark.parametrize(
    ("constraints", "expected"),
    [
        ("node.labels.rack == a, node.role == worker", (2, 1, "risk")),
        ("node.role == manager", (1, 1, "ok")),
    ],
)
def test_all_replicas_in_one_rack_are_a_risk(constraints: str, expected: tuple) -> None:
    text = """nodes:
  m: {role: manager, count: 3, labels: {rack: [a, b, c]}}
  w: {count: 4, labels: {rack: [a, a, b, b]}}
fabric: {leaf_spine: {}}
networks: {net: {}}
services: {web: {replicas: 2, networks: [net], placement: {constraints: [%s]}}}
"""

    limit = find_limit(text % constraints, "single-point.rack-replicas", "web in rack a")

    assert usage(limit) == expected


@pytest.mark.parametrize("count", [1, 2, 3, 5])
def test_fewer_than_three_managers_are_a_risk(count: int) -> None:
    text = f"nodes: {{m: {{role: manager, count: {count}}}}}"

    assert bool(find_limits(text, "single-point.managers")) == (count < 3)


@pytest.mark.parametrize("count", [1, 2, 3])
def test_fewer_than_three_store_nodes_are_a_risk(count: int) -> None:
    text = f"nodes: {{h: {{}}, s: {{count: {count}}}}}\ncluster_store: {{kind: etcd, nodes: [s-*]}}"

    assert bool(find_limits(text, "single-point.store")) == (count < 3)


def test_single_replica_entry_node_and_switch_are_risks() -> None:
    limits = check_limits(model_of(SHOP % 1 + "outside: {load_balancer: {nodes: [m-1]}}\n"))

    assert {(limit.id, limit.where) for limit in limits if limit.status == "risk"} == {
        ("single-point.service", "rr"),
        ("single-point.entry", "m-1"),
        ("single-point.switch", "switch"),
    }
