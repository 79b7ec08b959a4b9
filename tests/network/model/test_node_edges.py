"""The nodes, links and tasks of a model, and the load of its control plane."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.devices.nic import TUNNEL_TSO_OFFLOAD
from netsim.network.devices.vpn import VPN_STAGE
from netsim.network.model.entities import list_peak_models
from netsim.network.model.fabric import (
    find_nodes_targeted_by_fault,
    group_nodes_by_zone,
    iter_bond_and_ecmp_link_groups,
)
from netsim.network.model.gossip_load import push_pull_interval_ps, steady_gossip_bps
from netsim.network.model.links import iter_link_groups
from netsim.network.model.manager_costs import compute_manager_demand, get_operation_cpu_s
from netsim.network.model.problems import ModelError
from netsim.network.model.resource_labels import resource_label
from netsim.network.model.swarm_constants import get_dockerd_behavior, load_swarm_constants
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.schema.targets import Selector
from tests.network.limits.edges import ONE_NODE, build, managers

SITES = """nodes:
  m: {role: manager, labels: {rack: a, site: x}, nic: {bond: {links: 2}}}
  w: {count: 2, labels: {rack: b, site: y}}
hypervisors: {h: {cores: 16, nodes: [w-2], nic: {}}}
fabric: {leaf_spine: {spines: 2}, wan: {rate: 1Gbit, latency: 1ms}}
"""


def test_virtual_machine_has_its_hypervisors_cpus_and_no_tunnel_offload() -> None:
    _, bare, guest = build(SITES).nodes.values()
    explicit = SITES.replace(
        "count: 2,", f"count: 2, nic: {{offloads: [tso, {TUNNEL_TSO_OFFLOAD}]}},"
    )

    assert (bare.machine, bare.physical_machine_core_count, bare.hypervisor_nic) == ("w-1", 4, None)
    assert (guest.index, guest.machine, guest.physical_machine_core_count) == (2, "h", 16)
    assert set(bare.nic.offloads) - set(guest.nic.offloads) == {TUNNEL_TSO_OFFLOAD}
    assert TUNNEL_TSO_OFFLOAD in build(explicit).nodes["w-2"].nic.offloads


def test_vpn_gives_each_node_its_cost_and_mtu() -> None:
    text = ONE_NODE + "underlay: {vpn: wireguard, %s}"

    node = build(text % "").nodes["m-1"]
    cost = node.profile.cost(VPN_STAGE)

    assert (cost.fixed_ps, cost.per_packet_ps) == (500_000, 1_500_000)
    assert (cost.per_byte_fs, cost.cold_start_ps) == (500_000, 5_000_000)
    assert node.underlay_mtu_bytes == 1500 - 80
    assert build(text % "mtu: 1300").nodes["m-1"].underlay_mtu_bytes == 1300


def test_links_are_grouped_by_what_they_connect() -> None:
    model = build(SITES)

    groups = {each[:3]: each.names for each in iter_link_groups(model)}

    assert groups["node", "m-1", "in"] == ("switch/m-1/1", "switch/m-1/2")
    assert groups["hypervisor", "h", "out"] == ("h/eth0.tx",)
    assert groups["rack", "b", "out"] == ("switch/b.up1", "switch/b.up2")
    assert groups["site", "y", "out"] == ("switch/y.wan",)
    assert len(groups) == 2 * (3 + 1 + 2) + 2 + 1
    one_switch = iter_link_groups(build(ONE_NODE + "fabric: {rate: 1Gbit}"))
    assert [each.kind for each in one_switch] == ["node", "node", "backplane", "outside"]


def test_flows_are_spread_over_spines_and_balanced_bonds() -> None:
    backup = SITES.replace("links: 2", "mode: active-backup").replace("spines: 2", "spines: 1")

    groups = list(iter_bond_and_ecmp_link_groups(build(SITES)))

    assert [name for name, *_ in groups[1:4]] == ["switch/m-1/", "switch/a.up", "switch/a.down"]
    assert [each[1:] for each in groups] == [(2, True)] * 6
    assert [each[1:] for each in iter_bond_and_ecmp_link_groups(build(backup))] == [(2, False)] * 2


def test_zone_with_all_nodes_is_left_out() -> None:
    zones = group_nodes_by_zone(build(SITES.replace("site: y", "site: x")))

    assert zones == {"rack=a": ["m-1"], "rack=b": ["w-1", "w-2"]}


def test_fault_targets_nodes_unless_a_service_has_the_name() -> None:
    second = SITES.replace("nic: {}}}", "nic: {}}, g: {cores: 4, nodes: [w-1]}}")
    model = build(second + "services: {m: {}}")
    expected = {"h": ["w-2"], "w": ["w-1", "w-2"], "m-1": ["m-1"], "m": [], "leader": []}

    found = {text: find_nodes_targeted_by_fault(model, Selector(text)) for text in expected}

    assert {text: [node.name for node in nodes] for text, nodes in found.items()} == expected


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("rack: b, ", "", ("MISSING", "nodes.w.labels")),
        ("rack: b", "rack: a", ("BAD_VALUE", "nodes.w.labels")),
        ("1ms", "1ms, between: {x/x: 2ms}", ("BAD_VALUE", "fabric.wan.between")),
        ("1ms", "1ms, between: {x/y: 2ms, x/z: 2ms}", ("BAD_VALUE", "fabric.wan.between")),
        ("1ms", "1ms, between: {x/y/x: 2ms}", ("BAD_VALUE", "fabric.wan.between")),
    ],
)
def test_labels_must_describe_the_fabric(old: str, new: str, problem: tuple[str, str]) -> None:
    with pytest.raises(ModelError) as error:
        build(SITES.replace(old, new))

    (found,) = error.value.problems
    assert found.code == problem[0]
    assert found.path.startswith(problem[1])


def test_weight_of_a_task_is_that_of_its_node() -> None:
    text = """nodes: {m: {role: manager, cores: 2}, w: {cores: 8}}
services:
  cpus: {mode: global, ipvs: {scheduler: wrr, weights: cores}}
  groups: {mode: global, ipvs: {scheduler: wrr, weights: {w: 3}}}
containers: {box: {node: w-1}}
"""
    assert [task.ipvs_weight for task in build(text).tasks.values()] == [2, 8, 1, 3, 1]


def test_task_has_its_own_sysctls_and_resolver_unless_it_shares_a_network() -> None:
    text = """networks: {net: {}}
services:
  own: {networks: [net], sysctls: {net.ipv4.tcp_tw_reuse: 1}}
  mesh: {ports: ['80:80']}
  plain: {}
containers: {box: {node: m-1, count: 2, ports: ['80']}}
"""
    model = build(ONE_NODE + text)
    sources = ("own.1", "plain.1", "m-1", "outside")

    assert [model.get_namespace_settings(each)["tcp_tw_reuse"] for each in sources] == [1, 2, 2, 2]
    assert [x.endpoint for x in model.tasks.values() if model.has_embedded_dns(x)] == [
        "own",
        "mesh",
    ]
    assert [len(model.tasks_of(name)) for name in ("own", "box", "m-1")] == [1, 2, 0]
    assert list_peak_models(model)[0] is model


def test_entry_nodes_are_those_that_are_up_in_the_order_of_their_election() -> None:
    model = build(managers(3))
    vrrp = build(managers(3) + "outside: {load_balancer: {vrrp: {priorities: {m-2: 200}}}}")

    assert replace(model, down_nodes=frozenset({"m-2"})).entry_nodes() == ("m-1", "m-3")
    assert replace(model, down_nodes=frozenset(model.nodes)).entry_nodes() == ("m-1", "m-2", "m-3")
    assert vrrp.entry_nodes() == ("m-2", "m-3", "m-1")


def test_leader_is_sized_for_the_most_tasks_of_each_service() -> None:
    text = """swarm: {dispatcher_heartbeat: 2s}
services:
  scaled: {replicas: 3}
  updated: {}
  shrunk: {replicas: 4}
  auto: {ports: ['80:80'], autoscale: {target: {requests: 5/s}, max: 20}}
  unused: {replicas: 0}
load: {users: {from: outside, to: 'auto:80', rate: 1/s}}
operations:
- {at: 1s, scale: {scaled: 70, shrunk: 1}}
- {at: 2s, update: {updated: {replicas: 6}, unused: {image: new}}}
"""
    demand = compute_manager_demand(build(managers(4) + text))

    assert demand == pytest.approx(
        (100, 0.007 + 4 * 0.00056 / 2, 100 * 0.00118 + 4 * 0.0039, 99e6 + 100 * 42e3 + 4 * 220e3)
    )
    assert get_operation_cpu_s("load", is_leader=False) < get_operation_cpu_s("load")


def test_push_pull_interval_grows_with_each_doubling_above_32_members() -> None:
    assert [push_pull_interval_ps(30, n) for n in (2, 32, 33, 64, 65)] == [30, 30, 60, 60, 90]


def test_gossip_consists_of_probes_state_exchanges_and_bulk_syncs() -> None:
    text = """networks: {net: {}, alone: {}}
services: {web: {replicas: 2, networks: [net]}, db: {networks: [alone]}}
"""
    constants = replace(
        load_swarm_constants(),
        probe_interval_ps=2 * PS_PER_S,
        push_pull_interval_ps=10 * PS_PER_S,
        bulk_sync_interval_ps=20 * PS_PER_S,
        ping_bytes=100,
        ack_bytes=60,
        stream_bytes=400,
        stream_compression=0.5,
        member_state_bytes=100,
        network_entry_bytes=50,
        table_message_bytes=200,
        peer_message_bytes=200,
        table_compression=0.5,
    )
    probes = (100 + 60) / 2
    # Three nodes are in the ingress network, two in net, and one in the third.
    exchanges = 2 * (400 + 0.5 * (3 * 100 + 6 * 50)) / 10
    ingress = 2 * (0.5 * 200 * 3 + 2 * 400) / 20
    net = 2 * 0.5 * 200 * (2 * 2 + 2) / 20
    common = probes + exchanges + ingress

    bytes_per_s = steady_gossip_bps(build(managers(3) + text), constants) / 8

    assert sorted(bytes_per_s) == pytest.approx([common, common + net, common + net])
    assert steady_gossip_bps(build(ONE_NODE), constants).tolist() == [0]
    assert steady_gossip_bps(build(managers(2)), constants).all()


def test_machine_is_frozen_if_one_percent_of_its_cpu_time_is_left() -> None:
    is_frozen = load_swarm_constants().is_machine_frozen

    assert [is_frozen(stolen) for stolen in (0.989, 0.99, 1)] == [False, True, True]


def test_label_distinguishes_the_two_kinds_of_ports() -> None:
    labels = (resource_label(f"a -> b/{kind}_ports") for kind in ("snat", "ephemeral"))

    assert [each.params for each in labels] == [
        {"path": "a -> b", "is_snat": x} for x in (True, False)
    ]


def test_container_is_attached_to_a_network_only_after_it_connects() -> None:
    text = """networks: {first: {driver: bridge}, later: {driver: bridge}}
containers: {box: {node: m-1, networks: [first]}}
operations: [{at: 1s, connect: {box: later}}]
"""
    task = build(ONE_NODE + text).containers["box"]

    assert (task.networks, task.attached_networks) == (("first", "later"), ["first"])


def test_costs_of_dockerd_are_in_picoseconds() -> None:
    behavior = get_dockerd_behavior("28.0")

    assert behavior.container_start_cpu_ps / PS_PER_S == pytest.approx(
        get_engine_behavior_value("start_work_s", "28.0")
    )
