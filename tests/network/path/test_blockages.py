"""The node settings that block traffic for a whole run, whom they affect, and their repairs."""

from __future__ import annotations

import pytest

from netsim.network.path.blockages import list_traffic_blockages
from netsim.network.path.unreachable_tasks import list_unreachable_tasks
from netsim.network.traffic import DropRule, TrafficKind
from tests.network.limits.edges import build
from tests.network.limits.helpers import find_limits

#: The caller is on `edge-1`, and api has a task on each of the three nodes.
SWARM = """nodes: {edge: {role: manager, %(edge)s}, back: {count: 2, %(back)s}}
outside: {load_balancer: {nodes: [edge-1]}}
services:
  web: {placement: {constraints: [node.role == manager]}, calls: [{to: api, %(call)s}]}
  api: {mode: global, %(api)s}
%(more)s
"""
NO_IPVS, BUG = "ipvs: false", "nic: {vxlan_checksum_bug: true}"
DNSRR = "endpoint_mode: dnsrr"
ENABLE_IPVS, USE_DNSRR = ("nodes", "edge", "ipvs"), ("services", "api", "endpoint_mode")


def format_swarm(**keys: str) -> str:
    return SWARM % (dict.fromkeys(("edge", "back", "call", "api", "more"), "") | keys)


@pytest.mark.parametrize(
    ("keys", "is_in_use"),
    [
        ({"edge": NO_IPVS}, [True]),
        ({"back": NO_IPVS}, [False]),  # Only the caller's node balances.
        ({"edge": NO_IPVS, "api": DNSRR}, [False]),
        ({"edge": NO_IPVS, "more": "swarm: {engine: '29.10', firewall_backend: nftables}"}, []),
        ({"back": BUG}, [True]),
        ({"back": "nic: {vxlan_checksum_bug: true, offloads: [gro]}"}, []),
        ({"back": BUG, "more": "underlay: {vpn: wireguard}"}, []),
    ],
)
def test_setting_blocks_only_the_traffic_that_depends_on_it(
    keys: dict[str, str], is_in_use: list[bool]
) -> None:
    blockages = list_traffic_blockages(build(format_swarm(**keys)))

    assert [each.is_in_use for each in blockages] == is_in_use


@pytest.mark.parametrize(
    ("port", "repairs"),
    [
        ("", [{USE_DNSRR: "dnsrr"}, {ENABLE_IPVS: True}]),
        ("{published: 80, target: 80, mode: host}", [{USE_DNSRR: "dnsrr"}, {ENABLE_IPVS: True}]),
        ("'80:80'", [{ENABLE_IPVS: True}]),
    ],
)
def test_dnsrr_avoids_ipvs_unless_the_service_is_on_the_routing_mesh(
    port: str, repairs: list[dict[tuple[str, ...], object]]
) -> None:
    (blockage,) = list_traffic_blockages(build(format_swarm(edge=NO_IPVS, api=f"ports: [{port}]")))

    assert [each.values for each in blockage.repairs] == repairs


@pytest.mark.parametrize(
    ("call", "api", "assumes_new_connections"),
    [
        ("", "", [True]),
        ("connection: {pool: 4}", "", [False]),
        ("dns: {next_address: 200ms}, timeout: 1s", DNSRR, []),
        ("dns: {next_address: 2s}, timeout: 1s", DNSRR, [True]),
        ("dns: {next_address: 200ms}, timeout: 1s", "", [True]),
    ],
)
def test_unreachable_tasks_matter_unless_the_caller_tries_another_address_in_time(
    call: str, api: str, assumes_new_connections: list[bool]
) -> None:
    found = list_unreachable_tasks(build(format_swarm(back=BUG, call=call, api=api)))

    assert [(x.broken_paths, x.paths, x.assumes_new_connections) for x in found] == [
        (2, 3, each) for each in assumes_new_connections
    ]


def test_tasks_on_a_node_that_the_swarm_abandons_do_not_stay_unreachable() -> None:
    rules = (f"{{at: 1s, block: back-1, traffic: {kind}}}" for kind in ("vxlan", "gossip"))

    assert list_unreachable_tasks(build(format_swarm(more=f"faults: [{', '.join(rules)}]"))) == []


def test_checksum_bug_is_repaired_by_turning_off_only_that_offload() -> None:
    nic = "nic: {vxlan_checksum_bug: true, offloads: [gro, tx-checksum]}"

    (blockage,) = list_traffic_blockages(build(format_swarm(back=nic)))

    assert blockage.repairs[0].values == {("nodes", "back", "nic", "offloads"): ("gro",)}
    assert blockage.rules == [DropRule(TrafficKind.VXLAN, frozenset({1, 2}), frozenset({0, 1, 2}))]


@pytest.mark.parametrize(("keys", "count"), [("", 0), ("discovery: 5s", 1)])
def test_caller_of_the_task_addresses_skips_silent_ones_unless_it_is_a_proxy(
    keys: str, count: int
) -> None:
    text = format_swarm(back=BUG, call=f"dns: {{next_address: 200ms}}, timeout: 1s, {keys}")

    assert len(list_unreachable_tasks(build(text.replace("to: api", "to: tasks.api")))) == count


def test_other_addresses_do_not_help_if_all_tasks_are_unreachable() -> None:
    api = f"{DNSRR}, placement: {{constraints: [node.role == worker]}}"
    text = format_swarm(back=BUG, call="dns: {next_address: 200ms}, timeout: 1s", api=api)

    (found,) = list_unreachable_tasks(build(text))

    assert (found.broken_paths, found.paths, found.assumes_new_connections) == (2, 2, False)


@pytest.mark.parametrize(
    ("engine", "port", "is_blocked"),
    [
        ("20.10", 7789, True),
        ("24.0.2", 7789, True),
        ("23.0.7", 7789, False),
        ("20.10", 4789, False),
    ],
)
def test_old_engines_encrypt_only_the_usual_port(engine, port, is_blocked):
    text = f"""swarm: {{engine: "{engine}", data_path_port: {port}}}
nodes: {{node: {{role: manager, count: 2}}}}
networks: {{app: {{encrypted: true}}}}
services:
  web: {{replicas: 2, networks: [app], calls: [{{to: api}}]}}
  api: {{replicas: 2, networks: [app]}}
"""

    assert len(find_limits(text, "engine_defect")) == is_blocked
    assert len(find_limits(text, "unreachable-tasks")) == is_blocked
