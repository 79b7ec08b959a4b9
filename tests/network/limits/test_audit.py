"""Limits, counted by hand from Docker's rules, and the time that counting takes."""

from __future__ import annotations

import gc
import time

import pytest

from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.limits import Limit, check_limits
from netsim.network.limits.base import LIMIT_RULES, limit_rule
from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelError


def model(text: str) -> Model:
    return build_model(loads("netsim: 1\n" + text), audit=True)


def find(found: Model, id: str, where: str) -> Limit:
    limits = [
        limit for limit in check_limits(found) if limit.id == id and limit.where.startswith(where)
    ]
    assert len(limits) == 1, [(limit.id, limit.where) for limit in check_limits(found)]
    return limits[0]


SHOP = """nodes:
  m: {role: manager, count: 3}
  w: {count: 5}
networks:
  shop: {subnet: 10.9.0.0/27, attachable: true}
services:
  web: {replicas: 6, networks: [shop], ports: ["8080:80"], update_config: {order: start-first, parallelism: %d}}
  db: {replicas: 2, networks: [shop]}
  rr: {networks: [shop], endpoint_mode: dnsrr, update_config: {order: stop-first, parallelism: 9}}
containers:
  probe: {node: w-5, networks: [shop]}
"""


def test_addresses_of_an_overlay() -> None:
    # 1 gateway + 2 virtual (not for dnsrr) + a balancer on each node with an endpoint (8: 6 web, 2 db on two more,
    # rr and probe on nodes that have one) + 9 tasks + 1 container
    found = find(model(SHOP % 1), "addresses", "shop")
    assert (found.used, found.most, found.status) == (1 + 2 + 8 + 9 + 1, 30, "ok")
    assert Limit.model_dump(found, model(SHOP % 1))["line"] == 6
    assert find(model(SHOP % 1), "addresses", "ingress").used == 1 + 1 + 8 + 6


@pytest.mark.parametrize(
    ("parallelism", "used", "status"), [(1, 22, "ok"), (4, 25, "near"), (0, 27, "near")]
)
def test_addresses_while_new_tasks_start_first(parallelism: int, used: int, status: str) -> None:
    found = find(model(SHOP % parallelism), "addresses.update", "shop")
    assert (found.used, found.status) == (used, status)


def test_addresses_when_scaled() -> None:
    """SHOP begins with 21 of 30; web may grow by 4 tasks, rr by 5; each of the eight nodes has a balancer already."""
    grown = "operations:\n- {at: 1s, scale: {web: 10, db: 1}}\n- {at: 2s, update: {rr: {replicas: 6}}}\n"
    found = find(model(SHOP % 1 + grown), "addresses.scale", "shop")
    assert (found.used, found.status) == (21 + 4 + 5, "near")
    assert Limit.model_dump(found, model(SHOP % 1 + grown))["line"] == 14
    assert find(model(SHOP % 1 + grown), "addresses.scale", "ingress").used == 16 + 4


def test_addresses_when_a_rule_scales() -> None:
    """Two tasks on two of six nodes: each task more may need a balancer, until all nodes have one."""
    text = """nodes: {m: {role: manager}, w: {count: 5}}
networks: {shop: {subnet: 10.9.0.0/28}}
services: {web: {replicas: 2, networks: [shop], ports: ["80:80"], autoscale: {target: {requests: 50/s}, max: %d}}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 10/s}}}
"""
    for most, used, status in (
        (4, 1 + 1 + 4 + 4, "ok"),
        (6, 1 + 1 + 6 + 6, "near"),
        (7, 1 + 1 + 6 + 7, "risk"),
    ):
        found = find(model(text % most), "addresses.scale", "shop")
        assert (found.used, found.most, found.status) == (used, 14, status)
    assert found.help == "a /27 is large enough"


@pytest.mark.parametrize(
    ("operations", "used", "status"),
    [
        ("{at: 1s, scale: {web: 9}}", 8 + 7, "exceeded"),
        ("{at: 1s, scale: {web: 8}}", 8 + 6, "near"),
        # One after the other there is room for both, at the same time there is not.
        (
            "{at: 1s, scale: {web: 8}}, {at: 2s, scale: {web: 2}}, {at: 3s, scale: {db: 7}}",
            8 + 6,
            "near",
        ),
        ("{at: 1s, scale: {web: 8}}, {at: 3s, update: {db: {replicas: 2}}}", 8 + 7, "exceeded"),
    ],
)
def test_what_operations_need_at_a_time(operations: str, used: int, status: str) -> None:
    """A gateway, two virtual addresses, two balancers and three tasks of 14 addresses."""
    text = f"""nodes: {{m: {{role: manager, count: 2}}}}
networks: {{shop: {{subnet: 10.9.0.0/28}}}}
services: {{web: {{replicas: 2, networks: [shop]}}, db: {{networks: [shop]}}}}
operations: [{operations}]
"""
    found = find(model(text), "addresses.scale", "shop")
    assert (found.used, found.status, found.refused) == (used, status, False)


@pytest.mark.parametrize(
    ("fault", "status"),
    [
        ("crash: w-1", "exceeded"),
        ("crash: rack=a", "exceeded"),
        ("crash: w-1, for: 60s", "risk"),  # until it is back
        ("crash: w-1, for: 5s", None),  # nobody misses it
        ("crash: m-1", None),  # nobody replaces anything
    ],
)
def test_tasks_of_a_lost_node_keep_their_addresses(fault: str, status: str | None) -> None:
    """A gateway, a virtual address, two balancers, 8 tasks on two nodes: 12 of 14, and 4 tasks are replaced."""
    text = f"""nodes: {{m: {{role: manager}}, w: {{labels: {{rack: a}}}}}}
networks: {{shop: {{subnet: 10.9.0.0/28}}}}
services: {{web: {{replicas: 8, networks: [shop]}}}}
faults: [{{at: 1s, {fault}}}]
"""
    found = [limit for limit in check_limits(model(text)) if limit.id == "addresses.lost"]
    assert [(limit.used, limit.most, limit.status) for limit in found] == (
        [(16, 14, status)] if status else []
    )
    assert all(limit.help == "a /27 is large enough" for limit in found)


@pytest.mark.parametrize(("replicas", "fits"), [(126, True), (127, False)])
def test_the_last_address_of_a_24(replicas: int, fits: bool) -> None:
    """A /24 has 254; the gateway, one virtual address and 126 balancers leave 126 for tasks."""
    text = f"nodes: {{m: {{role: manager, count: 126}}}}\nnetworks: {{shop: {{}}}}\nservices: {{web: {{replicas: {replicas}, networks: [shop]}}}}\n"
    found = model(text)
    limit = find(found, "addresses", "shop")
    assert limit.used == 128 + replicas
    assert limit.most == 254
    assert limit.status == ("near" if fits else "exceeded")
    assert len(found.tasks_without_address) == (0 if fits else 1)
    assert len(found.tasks) == 126
    if not fits:
        assert limit.help == "a /23 is large enough"
        with pytest.raises(ModelError, match="SUBNET_FULL"):
            build_model(loads("netsim: 1\n" + text))
        scenario = loads("netsim: 1\n" + text)
        scenario.tolerate()
        assert len(build_model(scenario).tasks) == 126


@pytest.mark.parametrize(
    ("count", "status"), [(818, "ok"), (819, "near"), (1023, "near"), (1024, "exceeded")]
)
def test_ports_of_a_bridge(count: int, status: str) -> None:
    containers = "".join(f"  c{i}: {{node: m-1, networks: [local]}}\n" for i in range(count))
    text = (
        "nodes: {m: {role: manager}}\nnetworks: {local: {driver: bridge}}\ncontainers:\n"
        + containers
    )
    found = find(model(text), "bridge-ports", "local on m-1")
    assert (found.used, found.most, found.status) == (count, 1023, status)


def test_ports_of_docker_gwbridge_count_the_ingress_sandbox() -> None:
    text = "nodes: {m: {role: manager}}\nnetworks: {shop: {subnet: 10.9.0.0/16}}\nservices: {web: {replicas: %d, networks: [shop]%s}}\n"
    assert find(model(text % (1023, "")), "bridge-ports", "docker_gwbridge").status == "near"
    published = model(
        "swarm: {default_addr_pool_mask_length: 20}\n" + text % (1023, ", ports: ['80:80']")
    )
    found = find(published, "bridge-ports", "docker_gwbridge")
    assert (found.used, found.status) == (1024, "exceeded")


def test_tunnel_tables() -> None:
    found = model(SHOP % 1)
    # 18 endpoints and balancers on shop, 14 on ingress; w-5 has its balancer, probe and what the scheduler put there.
    here = sum(task.node.name == "w-5" for task in found.tasks.values())
    assert here >= 1
    total = 10 + 8
    least = min(
        sum(t.node.name == n for t in found.tasks.values() if "shop" in t.addresses) + 1
        for n in found.nodes
    )
    assert find(found, "neighbours", "shop").used == total - least


@pytest.mark.parametrize(
    ("network", "nic", "used", "status"),
    [
        ("", 1500, 1500, "ok"),
        ("", 1499, 1499, "ok"),
        ("encrypted: true", 1500, 1500, "ok"),
        ("mtu: 1425, encrypted: true", 1500, 1500, "ok"),
        ("mtu: 8950", 9000, 9000, "ok"),
        ("mtu: 8950", 1500, 1500, "ok"),
        ("options: {com.docker.network.driver.mtu: 1400}", 1400, 1400, "ok"),
    ],
)
def test_packet_sizes(network: str, nic: int, used: int, status: str) -> None:
    text = f"nodes: {{m: {{role: manager, count: 3, nic: {{mtu: {nic}}}}}}}\nnetworks: {{shop: {{{network}}}}}\nservices: {{web: {{mode: global, networks: [shop]}}}}\n"
    found = find(model(text), "mtu", "shop on ")
    assert (found.used, found.most, found.status) == (used, nic, status)
    if status == "exceeded":
        assert found.help is not None
        mtu = found.help.rpartition(" ")[2]
        again = build_model(
            loads("netsim: 1\n" + text, overrides={"networks.shop.mtu": mtu}), audit=True
        )
        assert find(again, "mtu", "shop on ").status == "ok"
        larger = build_model(
            loads("netsim: 1\n" + text, overrides={"networks.shop.mtu": str(int(mtu) + 4)}),
            audit=True,
        )
        assert find(larger, "mtu", "shop on ").status == "exceeded"


@pytest.mark.parametrize(
    ("network", "cards", "used", "most", "status"),
    [
        ("", (1400, 1400), 1400, 1400, "ok"),
        ("", (1500, 1400), 1500, 1400, "exceeded"),
        ("", (1400, 9000), 1500, 1400, "exceeded"),
        ("mtu: 1350", (1500, 1400), 1400, 1400, "ok"),
        ("encrypted: true", (1400, 1400), 1400, 1400, "ok"),
        ("encrypted: true", (1500, 1400), 1500, 1400, "exceeded"),
    ],
)
def test_what_a_sender_does_not_learn_of(
    network: str, cards: tuple[int, int], used: int, most: int, status: str
) -> None:
    nodes = f"{{m: {{role: manager, nic: {{mtu: {cards[0]}}}}}, w: {{nic: {{mtu: {cards[1]}}}}}}}"
    text = f"nodes: {nodes}\nnetworks: {{shop: {{{network}}}}}\nservices: {{web: {{mode: global, networks: [shop]}}}}\n"
    found = find(model(text), "mtu", "shop on ")
    assert (found.used, found.most, found.status) == (used, most, status)


@pytest.mark.parametrize(
    ("network", "nic", "used"),
    [
        ("encrypted: true", 1400, 1426),
        ("mtu: 1425, encrypted: true", 1500, 1504),
        ("", 1400, None),
        ("encrypted: true", 1500, None),
    ],
)
def test_what_is_cut_into_fragments(network: str, nic: int, used: int | None) -> None:
    """The full packets that are larger than the sender's card, and an MTU with which none is."""
    text = f"nodes: {{m: {{role: manager, count: 3, nic: {{mtu: {nic}}}}}}}\nnetworks: {{shop: {{{network}}}}}\nservices: {{web: {{mode: global, networks: [shop]}}}}\n"
    found = [limit for limit in check_limits(model(text)) if limit.id == "fragments"]
    assert [(limit.used, limit.most, limit.status) for limit in found] == (
        [] if used is None else [(used, nic, "risk")]
    )
    if found:
        mtu = str(found[0].help).rpartition(" ")[2]
        again = build_model(
            loads("netsim: 1\n" + text, overrides={"networks.shop.mtu": mtu}), audit=True
        )
        assert not [limit for limit in check_limits(again) if limit.id == "fragments"]


def test_published_ports() -> None:
    text = """nodes: {m: {role: manager, count: 2}}
networks: {shop: {}}
services:
  web: {replicas: 2, networks: [shop], ports: [{published: 8080, target: 80, mode: host}]}
  api: {networks: [shop], ports: [{published: 7946, target: 80}, {target: 80}]}
containers:
  box: {node: m-2, ports: ["8080:80"]}
"""
    found = model(text)
    clash = find(found, "published-port", "m-2:8080/tcp")
    assert (clash.status, clash.detail) == ("exceeded", "owners: web and box")
    own = find(found, "reserved-port", "7946/tcp")
    assert own.status == "exceeded"
    assert "gossip" in own.detail
    assert find(found, "dynamic-ports", "the swarm").used == 1
    assert own.model_dump()["line"] == 6


def test_passthru_takes_one() -> None:
    text = "nodes: {m: {role: manager}}\nnetworks: {lan: {driver: macvlan, parent: eth0, mode: passthru}}\ncontainers: {a: {node: m-1, networks: [lan]}%s}\n"
    assert find(model(text % ""), "passthru", "lan").status == "ok"
    assert (
        find(model(text % ", b: {node: m-1, networks: [lan]}"), "passthru", "lan").status
        == "exceeded"
    )


@pytest.mark.parametrize(("managers", "risk"), [(1, True), (2, True), (3, False), (5, False)])
def test_quorum(managers: int, risk: bool) -> None:
    found = [
        limit.id
        for limit in check_limits(model(f"nodes: {{m: {{role: manager, count: {managers}}}}}\n"))
    ]
    assert ("single-point.managers" in found) == risk


def test_single_points() -> None:
    text = SHOP % 1 + "outside: {load_balancer: {nodes: [m-1]}}\n"
    found = {
        (limit.id, limit.where) for limit in check_limits(model(text)) if limit.status == "risk"
    }
    assert found == {
        ("single-point.service", "rr"),
        ("single-point.entry", "m-1"),
        ("single-point.switch", "switch"),
    }


def test_the_worst_come_first() -> None:
    order = ["exceeded", "risk", "near", "ok"]
    found = [order.index(limit.status) for limit in check_limits(model(SHOP % 1))]
    assert found == sorted(found)


def test_a_new_limit_is_one_function() -> None:
    def mine(found: Model):  # type: ignore[no-untyped-def]
        yield Limit("mine", "here", 3, 2, ("nodes",))

    limit_rule(mine)
    try:
        assert check_limits(model("nodes: {m: {role: manager}}\n"))[0].id == "mine"
    finally:
        LIMIT_RULES.remove(mine)


def counting(tasks: int) -> float:
    """Processor time (s) that the audit of so many containers in a hundred services on twenty networks takes."""
    networks = "".join(f"  n{i}: {{subnet: 10.{100 + i}.0.0/16}}\n" for i in range(20))
    services = "".join(
        f"  s{i}: {{replicas: {tasks // 100}, networks: [n{i % 20}]}}\n" for i in range(100)
    )
    nodes = f"nodes: {{m: {{role: manager, count: 3}}, w: {{count: {tasks // 50 - 3}}}}}\n"
    gc.disable()  # what tests before this one left behind is not counted
    began = time.process_time()
    found = model(f"{nodes}networks:\n{networks}services:\n{services}")
    limits = check_limits(found)
    spent = time.process_time() - began
    gc.enable()
    assert len(found.tasks) == tasks
    assert not [limit for limit in limits if limit.status == "exceeded"]
    return spent


def test_the_time_grows_with_the_containers_and_not_with_their_square() -> None:
    """Ten times as many take about eight times as long: 20,000 some 0.8 s."""
    few = min(counting(2_000) for _ in range(3))
    assert counting(20_000) < 25 * few
