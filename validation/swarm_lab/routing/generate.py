"""Draws scenarios for two nodes: topologies, layouts of subnets, and the cases of small MTUs.

The lab's kernel may lack IPVS, VLANs and ipvlan, so services use DNS round robin and host ports.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from random import Random
from typing import Any

Data = dict[str, Any]

NODES = ("node-1", "node-2")
SMALL_MTU_BYTES = 1454
_OPTION = "com.docker.network.bridge."
_NETWORK_KINDS: dict[str, Data] = {
    "bridge": {"driver": "bridge"},
    "second": {"driver": "bridge"},
    "noicc": {"driver": "bridge", "icc": False},
    "closed": {"driver": "bridge", "internal": True},
    "nomasq": {"driver": "bridge", "options": {_OPTION + "enable_ip_masquerade": False}},
    "routed": {"driver": "bridge", "options": {_OPTION + "gateway_mode_ipv4": "routed"}},
    "overlay": {"driver": "overlay", "attachable": True},
    "private": {"driver": "overlay", "attachable": True, "internal": True},
    "lan": {"driver": "macvlan", "parent": "eth0"},
}
#: Address pools and the prefix lengths of their subnets.
_POOLS = (
    *[("10.0.0.0/8", 24)] * 4,
    ("10.20.0.0/16", 26),
    ("172.16.0.0/12", 24),
    ("172.16.0.0/12", 16),
    ("172.18.0.0/16", 24),
    ("172.19.0.0/16", 24),
    ("192.168.0.0/16", 24),
)
_SUBNET_TEMPLATES = (
    "10.0.{}.0/24",
    "10.0.{}.128/25",
    "10.{}.0.0/16",
    "10.20.{}.0/24",
    "172.1{}.5.0/24",
    "172.2{}.0.0/16",
    "192.168.{}.0/24",
)


def create_scenario(**keys: object) -> Data:
    """Return a scenario with the lab's nodes and the given top-level keys."""
    nodes = {"node": {"role": "manager", "count": len(NODES)}}
    return {"netsim": 1, "swarm": {"engine": "28.5"}, "nodes": nodes, **keys}


def draw_topology(seed: int, *, has_userland_proxy: bool = True) -> Data:
    """Draw networks with containers and services, and operations that change one container."""
    random = Random(seed)
    kinds = random.sample(sorted(_NETWORK_KINDS), 5)
    # Docker orders networks by name, so the names begin with random letters.
    letters = random.sample("acegkmtz", len(kinds))
    networks = {f"{x}-{kind}": _NETWORK_KINDS[kind] for x, kind in zip(letters, kinds, strict=True)}
    containers = {f"c{k}": _draw_container(random, networks, 8000 + k) for k in range(1, 9)}
    overlays = [name for name, spec in networks.items() if spec["driver"] == "overlay"]
    services = {name: _draw_service(random, overlays) for name in ("s1", "s2") if overlays}
    scenario = create_scenario(networks=networks, containers=containers, services=services)
    scenario["operations"] = list(_draw_operations(random, containers, networks))
    if not has_userland_proxy:
        scenario["nodes"]["node"]["userland_proxy"] = False
    return scenario


def _draw_container(random: Random, networks: Data, port: int) -> Data:
    names = random.sample(sorted(networks), random.choice((1, 2, 2, 3)))
    attachments = {name: {"gw_priority": random.choice((0, 0, 0, 1, -1))} for name in names}
    container: Data = {"node": random.choice(NODES), "networks": attachments}
    is_internal = all(networks[name].get("internal") for name in names)
    if not is_internal and random.random() < 0.6:
        container["ports"] = [f"{port}:{port}"]
    return container


def _draw_service(random: Random, overlays: list[str]) -> Data:
    return {
        "networks": random.sample(overlays, random.randint(1, len(overlays))),
        "endpoint_mode": "dnsrr",
        "placement": {"constraints": [f"node.hostname == {random.choice(NODES)}"]},
    }


def _draw_operations(random: Random, containers: Data, networks: Data) -> Iterator[Data]:
    """Yield a `connect` or `disconnect` for each of three containers."""
    for name in random.sample(sorted(containers), 3):
        attached = containers[name]["networks"]
        network = random.choice(sorted(networks))
        verb = "disconnect" if network in attached else "connect"
        yield {"at": "1s", verb: {name: network}}


def draw_subnet_layout(seed: int) -> Data:
    """Draw an address pool and networks with or without a subnet, each with one task."""
    random = Random(seed)
    pool, prefix_length = random.choice(_POOLS)
    scenario = create_scenario(networks={}, containers={}, services={})
    scenario["nodes"]["node"]["count"] = 1
    scenario["swarm"] |= {
        "default_addr_pool": [pool],
        "default_addr_pool_mask_length": prefix_length,
    }
    for number in range(1, random.randint(2, 4) + 1):
        name = f"n{number}"
        network = scenario["networks"][name] = {"driver": random.choice(("overlay", "bridge"))}
        if random.random() < 0.6:
            digit = random.choice((0, 0, 1, 2, 7, 8, 9))
            network["subnet"] = random.choice(_SUBNET_TEMPLATES).format(digit)
        if network["driver"] == "overlay":
            scenario["services"][f"s{number}"] = {"networks": [name], "endpoint_mode": "dnsrr"}
        else:
            scenario["containers"][f"c{number}"] = {"node": NODES[0], "networks": [name]}
    return scenario


def iter_mtu_cases() -> Iterator[Data]:
    """Yield one transfer each to or from a container on a node whose NIC has a small MTU.

    The node `small-1` is the lab's first node, and `large-1` its second.
    """
    networks = {
        "plain": {"driver": "bridge"},
        "lowered": {"driver": "bridge", "mtu": SMALL_MTU_BYTES},
        "overlay": {"driver": "overlay", "attachable": True},
    }
    small = {"role": "manager", "nic": {"mtu": SMALL_MTU_BYTES}, "hostnames": [NODES[0]]}
    nodes = {"small": small, "large": {"hostnames": [NODES[1]]}}
    transfers = (
        {"from": "app", "to": "outside", "request_size": 100, "response_size": 1000},
        {"from": "app", "to": "outside", "request_size": 100, "response_size": 50_000},
        {"from": "app", "to": "outside", "request_size": 50_000, "response_size": 100},
        {"from": "outside", "to": "small-1:8000", "request_size": 50_000, "response_size": 100},
        {"from": "outside", "to": "small-1:8000", "request_size": 100, "response_size": 50_000},
        {"from": "large-1", "to": "small-1:8000", "request_size": 50_000, "response_size": 100},
    )
    for network in ("bridge", *networks):
        app = {"node": NODES[0], "networks": [network], "ports": ["8000:8000"]}
        for is_blocked, transfer in product((False, True), transfers):
            scenario = create_scenario(nodes=nodes, networks=networks, containers={"app": app})
            scenario["load"] = {"transfer": transfer}
            if is_blocked:
                scenario["faults"] = [{"at": "0s", "block": "small-1", "traffic": "icmp"}]
            yield scenario
