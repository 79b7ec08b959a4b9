"""Whose death leaves something without a place, and memory that is used up, counted by hand."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import Limit, check_limits


def limits(text: str, id: str) -> list[Limit]:
    found = check_limits(
        build_model(loads("netsim: 1\nnetworks: {app: {subnet: 10.9.0.0/27}}\n" + text), audit=True)
    )
    return [limit for limit in found if limit.id == id]


@pytest.mark.parametrize(("memory", "left"), [("8G", 2), ("9G", 0)])
def test_room(memory: str, left: int) -> None:
    """Six tasks that reserve 3 GiB: with 8 GiB two fit on a node, with 9 GiB three."""
    found = limits(
        f"""nodes: {{node: {{count: 3, role: manager, memory: {memory}}}}}
services: {{web: {{replicas: 6, networks: [app], resources: {{reservations: {{memory: 3G}}}}}}}}
""",
        "single-point.place",
    )
    assert [limit.used for limit in found] == ([left] if left else [])
    if found:
        assert found[0].where == "node-1 (and 2 like it)"
        assert found[0].status == "risk"
        assert (
            "insufficient resources on 2 nodes; 1 node not available for new tasks"
            in found[0].detail
        )


def test_constraints_ports_and_most_replicas() -> None:
    found = limits(
        """nodes: {m: {count: 3, role: manager}, w: {count: 2, labels: {disk: [ssd, hdd]}}}
services:
  db: {networks: [app], placement: {constraints: [node.labels.disk == ssd]}}
  log: {replicas: 5, networks: [app], ports: [{target: 80, published: 80, mode: host}]}
  free: {replicas: 9, networks: [app]}
""",
        "single-point.place",
    )
    told = {(limit.path[1], limit.where) for limit in found}
    assert ("db", "w-1") in told
    assert {name for name, _ in told} == {"db", "log"}


def test_addresses() -> None:
    """A gateway, a virtual address, four balancers and 16 tasks are 22 of 30; each node has 4 tasks. With 21 tasks one has 6."""
    text = "nodes: {{m: {{count: 4, role: manager}}}}\nservices: {{web: {{replicas: {}, networks: [app]}}}}\n"
    assert not limits(text.format(16), "single-point.addresses")
    (found,) = limits(text.format(21), "single-point.addresses")
    assert (found.used, found.most, found.status, found.help) == (
        33,
        30,
        "risk",
        "a /26 is large enough",
    )


def test_memory_of_limits_and_nodes() -> None:
    text = """nodes: {m: {role: manager, memory: 1G}}
services: {web: {replicas: 3, networks: [app], memory: 300M, resources: {limits: {memory: 256M}}}}
"""
    (limit,) = limits(text, "memory.limit")
    assert (limit.used, limit.most, limit.status, limit.refused) == (300, 256, "exceeded", False)
    (limit,) = limits(text, "memory.node")
    assert (limit.used, limit.most, limit.status) == (900, 1024, "near")


def test_reserved_memory_of_nodes_that_do_not_say_what_they_have() -> None:
    """Two tasks of 3 GiB on each."""
    text = """nodes: {node: {count: 3, role: manager}}
services: {web: {replicas: 6, networks: [app], resources: {reservations: {memory: 3G}}}}
"""
    (found,) = limits(text, "memory.unknown")
    assert (found.used, found.most, found.status, found.help) == (
        6144,
        None,
        "risk",
        "nodes.node.memory",
    )
    assert not limits(text.replace("manager}", "manager, memory: 9G}"), "memory.unknown")
