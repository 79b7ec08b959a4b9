"""The subnets, addresses, MTUs and firewall ports of a model."""

from __future__ import annotations

from contextlib import nullcontext

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.bridge_mtus import list_oversize_bridges
from netsim.network.model.mtu_checks import (
    find_routing_mesh_path_mtu_bytes,
    iter_largest_packet_per_network,
    iter_packets_needing_fragmentation,
    largest_fitting_mtu,
    pmtu_black_hole_threshold_bytes,
)
from netsim.network.model.problems import ModelError
from netsim.network.model.required_ports import list_required_ports
from netsim.network.model.subnets import (
    DEFAULT_LOCAL_SUBNETS,
    find_free_subnet,
    list_subnet_overlaps,
)
from netsim.scenario.problems import Problem, ScenarioError
from tests.network.limits.edges import ONE_NODE, build, managers

PUBLISHED = "services: {web: {ports: ['80:80']}}\n"


def find_problem(text: str) -> Problem:
    with pytest.raises(ModelError) as error:
        build_model(loads("netsim: 1\n" + text))
    (problem,) = error.value.problems
    return problem


def list_subnets(text: str) -> dict[str, str]:
    return {name: each.subnet for name, each in build(text).networks.items() if each.subnet}


def test_each_network_gets_the_lowest_free_subnet_of_its_pool() -> None:
    networks = "networks: {fixed: {subnet: 10.0.1.128/25}, a: {}, local: {driver: bridge}}"

    assert list_subnets(ONE_NODE + networks) == {
        "bridge": "172.17.0.0/16",
        "docker_gwbridge": "172.18.0.0/16",
        "local": "172.19.0.0/16",
        "ingress": "10.0.0.0/24",
        "fixed": "10.0.1.128/25",
        "a": "10.0.2.0/24",
    }
    assert list_subnets("nodes: {m: {}}") == {"bridge": "172.17.0.0/16"}
    replaced = list_subnets(ONE_NODE + "networks: {mesh: {ingress: true}}")
    assert (replaced["mesh"], "ingress" in replaced) == ("10.0.0.0/24", False)
    last = [str(each) for each in DEFAULT_LOCAL_SUBNETS[14:16]]
    assert (last, len(DEFAULT_LOCAL_SUBNETS)) == (["172.31.0.0/16", "192.168.0.0/20"], 31)


def test_pool_may_be_as_small_as_one_subnet() -> None:
    text = ONE_NODE + "swarm: {default_addr_pool: [10.5.0.0/24]}\n"

    assert list_subnets(text)["ingress"] == "10.5.0.0/24"


def test_network_without_a_free_subnet_is_an_error() -> None:
    text = """networks:
  first: {driver: bridge, subnet: 172.16.0.0/12}
  second: {driver: bridge, subnet: 192.168.0.0/16}
  a: {driver: bridge}
"""
    problem = find_problem(ONE_NODE + text)

    assert (problem.code, problem.path) == ("ADDRESS_POOL_EXHAUSTED", "networks.a")
    assert "daemon.json" in problem.help


def list_overlaps(text: str) -> list[tuple[object, ...]]:
    overlaps = list_subnet_overlaps(build(text))
    return [(x.network.name, x.other.name, x.key_path[1], x.free_subnet) for x in overlaps]


def test_later_of_two_overlapping_overlays_is_refused() -> None:
    text = ONE_NODE + "networks: {a: {subnet: 10.0.0.0/16}, b: {subnet: 10.0.0.0/25}}"

    assert list_overlaps(text) == [
        ("a", "ingress", "a", "10.128.0.0/16"),
        ("b", "ingress", "b", "10.129.0.0/25"),
    ]
    assert find_free_subnet({}, 9, avoid=["10.200.0.0/24"]) is None


def test_local_network_overlaps_only_networks_on_its_node() -> None:
    text = """networks: {net: {subnet: 10.7.0.0/24}, lan: {driver: bridge, subnet: 10.7.0.0/16}}
services: {web: {replicas: %d, networks: [net]}}
containers: {box: {node: %s, networks: [lan]}}
"""
    text = managers(2) + text

    assert list_overlaps(text % (1, "m-1")) == [("net", "lan", "net", "10.128.0.0/24")]
    assert list_overlaps(text % (1, "m-2")) == []
    assert list_overlaps(text % (0, "m-1")) == []
    assert find_problem(text % (1, "m-1")).code == "SUBNET_OVERLAP"


def test_ingress_network_comes_after_docker0_and_before_other_bridges() -> None:
    pool = "swarm: {default_addr_pool: [%s]}\n"
    lan = "networks: {lan: {driver: bridge, subnet: 10.0.0.0/20}}\n"

    assert list_overlaps(ONE_NODE + PUBLISHED + pool % "172.17.0.0/16") == [
        ("ingress", "bridge", "default_addr_pool", "10.128.0.0/16")
    ]
    assert list_overlaps(
        managers(2) + PUBLISHED + lan + "containers: {box: {node: m-2, networks: [lan]}}"
    ) == [("lan", "ingress", "lan", "10.128.0.0/20")]
    assert list_subnets(ONE_NODE + pool % "172.18.0.0/16")["docker_gwbridge"] == "172.19.0.0/16"


def test_addresses_go_to_vips_load_balancers_tasks_and_containers_in_this_order() -> None:
    text = """networks: {net: {subnet: 10.9.0.0/24, attachable: true}}
services: {web: {networks: [net], ports: ['80:80']}}
containers:
  box: {node: m-1, networks: [net]}
  fixed: {node: m-1, networks: {net: {ipv4_address: 10.9.0.4}}}
"""
    model = build(managers(2) + text)
    net = model.networks["net"]

    assert (net.gateway, net.vips) == ("10.9.0.1", {"web": "10.9.0.2"})
    assert (net.load_balancer_ips, net.requested_address_counts) == ({"m-1": "10.9.0.3"}, {"": 6})
    assert [x.addresses["net"] for x in model.tasks.values()] == [f"10.9.0.{n}" for n in (5, 6, 4)]
    assert model.tasks["web.1"].addresses["docker_gwbridge"] == "172.18.0.3"
    assert list(model.networks["ingress"].load_balancer_ips) == ["m-1", "m-2"]
    assert model.endpoint_counts["net"] == {"m-1": 3}


def test_task_cannot_start_without_the_load_balancer_of_its_node() -> None:
    """Of six addresses, the gateway and the VIP leave four for five load balancers."""
    text = managers(5) + "networks: {net: {subnet: 10.9.0.0/29}}\n"
    text += "services: {web: {replicas: %d, networks: [net]}}"

    model = build(text % 7)

    assert model.networks["net"].requested_address_counts == {"": 2 + 5 + 7}
    assert (len(model.networks["net"].load_balancer_ips), model.tasks) == (4, {})
    assert "/28 (14 addresses)" in find_problem(text % 7).help
    assert "/27 (30 addresses)" in find_problem(text % 8).help


def test_bridge_has_its_own_subnet_on_each_node() -> None:
    text = """nodes: {m: {count: 2}}
networks: {lan: {driver: bridge, subnet: 10.9.0.0/29}}
containers: {a: {node: m-1, count: 5, networks: [lan]}, b: {node: m-2, count: 6, networks: [lan]}}
"""
    model = build(text)
    problem = find_problem(text)

    assert model.networks["lan"].requested_address_counts == {"m-1": 6, "m-2": 7}
    assert len(model.tasks_without_address) == 1
    assert (problem.code, problem.path) == ("SUBNET_FULL", "networks.lan")
    assert 'on node "m-2"' in problem.message


OVERLAY = "networks: {net: {%s}}\nservices: {web: {mode: global, networks: [net]}}\n"


def test_kernel_with_the_checksum_bug_drops_packets_above_the_path_mtu() -> None:
    cases = (("6.1.45", 1499), ("6.1.45", 1500), ("6.1.46", 1499))
    texts = [managers(2, f"kernel: {v}, nic: {{mtu: {n}}}") + OVERLAY % "" for v, n in cases]

    models = map(build, texts)
    problem = find_problem(texts[0])

    sizes = [pmtu_black_hole_threshold_bytes(x.networks["net"], x.nodes["m-1"]) for x in models]
    assert sizes == [1449, None, None]
    assert (problem.code, problem.path) == ("PACKET_TOO_LARGE", "networks.net")
    assert '1500 bytes between nodes, but the MTU of node "m-1" is 1499' in problem.message
    assert '"mtu: 1449" on network "net", or upgrade' in problem.help


def test_mesh_reports_the_path_mtu_of_its_narrowest_entry_node() -> None:
    text = "nodes: {m: {role: manager, kernel: '%s', nic: {mtu: 1400}}, w: {}}\n" + PUBLISHED
    model = build(text % "6.8")
    unaffected = (text % "5.8", text % "5.9", managers(1, "nic: {mtu: 1400}") + PUBLISHED)

    assert find_routing_mesh_path_mtu_bytes(model) == 1350
    assert find_routing_mesh_path_mtu_bytes(model, model.nodes["w-1"]) is None
    assert {find_routing_mesh_path_mtu_bytes(build(each)) for each in unaffected} == {None}
    assert find_problem(text % "6.8").path == "nodes.m.nic.mtu"


def test_kernel_without_tunnel_discovery_fragments_at_the_narrowest_node() -> None:
    nodes = (
        "nodes: {m: {role: manager, kernel: 5.4, nic: {mtu: 1450}}, w: {kernel: 5.4, nic: {%s}}}"
    )

    (packet,) = iter_packets_needing_fragmentation(build(f"{nodes}\n{OVERLAY}" % ("mtu: 1400", "")))

    assert (packet.node.name, packet.size_bytes) == ("w-1", 1500)
    assert largest_fitting_mtu(packet) == 1350


def test_vpn_headers_count_against_the_mtu_of_the_fabric() -> None:
    text = managers(2) + "underlay: {vpn: wireguard}\nfabric: {mtu: %d}\n" + OVERLAY % ""

    (fits,), (large,) = (iter_largest_packet_per_network(build(text % n)) for n in (1480, 1479))

    assert (fits.size_bytes, fits.is_oversize, large.is_oversize) == (1420, False, True)
    assert (
        "1480 bytes between nodes, but the MTU of the fabric" in find_problem(text % 1479).message
    )
    assert largest_fitting_mtu(large) == 1479 - 60 - 50


def test_only_bridges_that_lead_to_other_hosts_can_be_oversize() -> None:
    text = """nodes: {m: {nic: {mtu: 1400}}}
networks:
  wide: {driver: bridge, mtu: 1401}
  fitting: {driver: bridge, mtu: 1400}
  closed: {driver: bridge, internal: true}
containers: {box: {node: m-1, networks: [wide, fitting, closed]}}
"""
    (bridge,) = list_oversize_bridges(build(text))

    assert (bridge.mtu_bytes, bridge.key_path) == (1401, ("networks", "wide", "mtu"))


def list_ports(text: str) -> list[tuple[object, ...]]:
    return [tuple(each.model_dump().values()) for each in list_required_ports(build(text))]


def test_firewall_must_allow_only_what_the_swarm_uses() -> None:
    control = [
        ("control", ("tcp",), 2377, "managers", ()),
        ("gossip", ("tcp", "udp"), 7946, "nodes", ()),
    ]

    assert list_ports(ONE_NODE + OVERLAY % "") == list_ports("nodes: {m: {count: 2}}") == []
    assert list_ports(managers(2)) == control
    assert list_ports(managers(2) + OVERLAY % "")[2:] == [
        ("vxlan", ("udp",), 4789, "nodes", ("net",))
    ]
    encrypted = list_ports(managers(2) + OVERLAY % "encrypted: true")
    assert encrypted[-1] == ("esp", ("esp",), None, "nodes", ("net",))
    vpn = list_ports(managers(2) + "underlay: {vpn: wireguard}")
    assert vpn == [("vpn", ("udp",), 51_820, "nodes", ()), *control]


def test_icmp_is_needed_if_a_nic_is_narrower_than_its_networks() -> None:
    narrow = list_ports(managers(2, "nic: {mtu: 1400}") + PUBLISHED)
    box = "nodes: {m: {nic: {mtu: %d}}}\ncontainers: {box: {node: m-1}}\n"

    assert narrow[-1] == ("icmp", ("icmp",), None, "clients", ("ingress", "docker_gwbridge"))
    assert list_ports(box % 1400 + "fabric: {mtu: 1400}") == []  # A switch sends no errors.
    assert list_ports(box % 1499 + "fabric: {mtu: 1500}")[0][0] == "icmp"
    assert list_ports(box % 1500 + "swarm: {bridge_mtu: 9000}") == []  # The internet is no wider.


def test_only_services_in_vip_mode_on_an_overlay_get_a_vip() -> None:
    text = """networks: {net: {attachable: true}, lan: {driver: macvlan, parent: eth0}}
services: {web: {networks: [net, lan]}, rr: {networks: [net], endpoint_mode: dnsrr}}
"""
    networks = build(ONE_NODE + text).networks

    assert list(networks["net"].vips) == ["web"]
    assert networks["lan"].vips == networks["lan"].load_balancer_ips == {}


def test_packets_that_fit_exactly_are_neither_fragmented_nor_refused() -> None:
    model = build_model(loads("netsim: 1\n" + managers(2, "kernel: 5.4") + OVERLAY % ""))

    assert not list(iter_packets_needing_fragmentation(model))


def test_dynamic_port_skips_the_numbers_that_services_ask_for() -> None:
    services = "services: {a: {ports: [{target: 80}]}, b: {ports: ['30000:80']}}"

    assert [port.published for port in build(ONE_NODE + services).ports] == [30001, 30000]


@pytest.mark.parametrize("driver", ["bridge", "macvlan, parent: eth0"])
def test_driver_option_sets_the_mtu_of_a_local_network(driver: str) -> None:
    options = "options: {com.docker.network.driver.mtu: 1300}"

    network = build(ONE_NODE + f"networks: {{n: {{driver: {driver}, {options}}}}}").networks["n"]

    assert network.driver.mtu(network.spec, 1500) == 1300


def test_full_subnet_of_an_implicit_network_points_to_the_size_of_the_pool() -> None:
    services = "services: {web: {replicas: 20, ports: ['80:80']}}\n"

    with pytest.raises(ModelError) as error:
        build_model(
            loads(f"netsim: 1\n{ONE_NODE}{services}swarm: {{default_addr_pool_mask_length: 28}}")
        )

    problems = {(each.code, each.path) for each in error.value.problems}
    assert problems == {("SUBNET_FULL", "swarm.default_addr_pool_mask_length")}


@pytest.mark.parametrize(("connect_s", "is_valid"), [(3, True), (1, False)])
def test_static_address_is_free_once_its_holder_has_disconnected(
    connect_s: int, *, is_valid: bool
) -> None:
    address = "{lan: {ipv4_address: 10.7.0.9}}"
    text = f"""netsim: 1
{ONE_NODE}networks: {{lan: {{driver: bridge, subnet: 10.7.0.0/24}}}}
containers: {{old: {{node: m-1, networks: {address}}}, new: {{node: m-1}}}}
operations:
  - {{at: 2s, disconnect: {{old: lan}}}}
  - {{at: {connect_s}s, connect: {{new: {address}}}}}
"""

    with nullcontext() if is_valid else pytest.raises(ScenarioError, match="STATIC_ADDRESS"):
        loads(text)


@pytest.mark.parametrize(
    "text",
    [
        "services: {web: {ipvs: {scheduler: wlcc}}}",
        "services: {web: {}}\noperations: [{at: 1s, update: {web: {ipvs: {scheduler: wlcc}}}}]",
    ],
)
def test_unknown_scheduler_is_rejected_with_the_nearest_name(text: str) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(f"netsim: 1\n{ONE_NODE}{text}")

    (problem,) = error.value.problems
    assert problem.path.endswith("web.ipvs.scheduler")
    assert "wlc" in problem.help


def test_containers_on_different_nodes_can_have_the_same_address_on_a_bridge() -> None:
    fixed = "networks: {lan: {ipv4_address: 10.7.0.9}}"
    text = f"""networks: {{lan: {{driver: bridge, subnet: 10.7.0.0/24}}}}
containers: {{a: {{node: m-1, {fixed}}}, b: {{node: m-2, {fixed}}}}}
"""

    containers = build(managers(2) + text).containers.values()

    assert [each.addresses["lan"] for each in containers] == ["10.7.0.9"] * 2
