"""Tests of default routes, network attachments and published ports in a model."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT, build_model
from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelError
from netsim.scenario.problems import ScenarioError

BASE_SCENARIO = """netsim: 1
nodes: {m: {role: manager, count: 2}}
networks:
  alpha: {driver: bridge}
  zulu: {driver: bridge}
  deep: {driver: bridge, internal: true}
  lan: {driver: macvlan, parent: eth0}
  ov: {attachable: true}
  shut: {attachable: true, internal: true}
"""


def build_with(text: str) -> Model:
    return build_model(loads(BASE_SCENARIO + text))


@pytest.mark.parametrize(
    ("networks", "egress"),
    [
        ("[zulu, alpha]", "alpha"),  # Alphabetical order breaks ties.
        ("{zulu: {gw_priority: 1}, alpha: {}}", "zulu"),  # The priority comes first.
        ("{zulu: {}, alpha: {gw_priority: -1}}", "zulu"),
        ("[zulu, lan]", "lan"),
        ("[deep, zulu]", "zulu"),  # An internal network has no gateway.
        ("{deep: {gw_priority: 9}, zulu: {}}", "zulu"),
        ("[deep]", None),
        ("[ov]", "docker_gwbridge"),
        ("[ov, shut]", "docker_gwbridge"),
        ("[shut]", None),
        ("[ov, zulu]", "zulu"),  # A bridge replaces docker_gwbridge.
        ("[ov, deep]", "docker_gwbridge"),
        ("[deep, shut]", None),
        ("[lan, ov]", "lan"),
        ("[host]", "host"),
        ("[none]", None),
        ("[]", "bridge"),
        ("[bridge, zulu]", "bridge"),
    ],
)
def test_default_route_follows_dockers_endpoint_order(networks: str, egress: str | None) -> None:
    model = build_with(f"containers: {{c: {{node: m-1, networks: {networks}}}}}\n")
    assert model.tasks["c"].gateway_network == egress
    assert ("docker_gwbridge" in model.tasks["c"].addresses) == (egress == "docker_gwbridge")


def test_task_with_an_ingress_port_gets_docker_gwbridge_despite_internal_networks() -> None:
    model = build_with("""services:
  a: {networks: [shut], ports: ['80:80']}
  b: {networks: [shut]}
  c: {ports: ['81:80']}
  d: {ports: [{published: 82, target: 80, mode: host}]}
""")
    egress = {name: model.tasks[f"{name}.1"].gateway_network for name in "abcd"}
    assert egress == {"a": "docker_gwbridge", "b": None, "c": "docker_gwbridge", "d": "bridge"}
    assert set(model.tasks["c.1"].addresses) == {"ingress", "docker_gwbridge"}


def test_custom_ingress_network_replaces_the_default_one() -> None:
    text = BASE_SCENARIO + "  mesh: {ingress: true, subnet: 10.77.0.0/16, mtu: 1300}\n"
    model = build_model(loads(text + "services: {a: {networks: [ov], ports: ['80:80']}}\n"))
    assert model.ingress_network == "mesh"
    assert "ingress" not in model.networks
    assert model.tasks["a.1"].addresses["mesh"].startswith("10.77.0.")
    assert set(model.networks["mesh"].load_balancer_ips) == {"m-1", "m-2"}


def test_dynamic_allocation_skips_static_addresses() -> None:
    text = BASE_SCENARIO.replace(
        "lan: {driver: macvlan, parent: eth0}",
        "lan: {driver: macvlan, parent: eth0, subnet: 10.7.0.0/29}",
    )
    text += """containers:
  a: {node: m-1, networks: [lan]}
  b: {node: m-2, networks: {lan: {ipv4_address: 10.7.0.3}}}
  c: {node: m-1, networks: [lan]}
"""
    model = build_model(loads(text))
    assert [model.tasks[name].addresses["lan"] for name in "abc"] == [
        "10.7.0.2",
        "10.7.0.3",
        "10.7.0.4",
    ]


def test_nodes_share_a_macvlan_subnet_but_not_a_bridge_subnet() -> None:
    model = build_with(
        "containers:\n"
        + "".join(f"  c{i}: {{node: m-{i}, networks: [lan, zulu]}}\n" for i in (1, 2))
    )
    lan, zulu = ({model.tasks[f"c{i}"].addresses[name] for i in (1, 2)} for name in ("lan", "zulu"))
    assert len(lan) == 2
    assert len(zulu) == 1


def test_dnsrr_and_macvlan_services_have_no_vip() -> None:
    model = build_with("""services:
  a: {networks: [ov], endpoint_mode: dnsrr}
  b: {networks: [lan]}
  c: {networks: [ov]}
""")
    assert set(model.networks["ov"].vips) == {"c"}
    assert not model.networks["lan"].vips
    assert not model.networks["lan"].load_balancer_ips


def test_ports_of_containers_are_published_on_their_node() -> None:
    model = build_with("""containers:
  a: {node: m-1, ports: ['8080:80', '81']}
  b: {node: m-2, ports: ['8080:80', '81', '82']}
""")
    assert [(p.endpoint, p.published, p.mode) for p in model.ports] == [
        ("a", 8080, "host"),
        ("a", 32768, "host"),
        ("b", 8080, "host"),
        ("b", 32768, "host"),
        ("b", 32769, "host"),
    ]


def test_exhausting_the_dynamic_port_range_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    assert (FIRST_DYNAMIC_PORT, LAST_DYNAMIC_PORT) == (30000, 32767)
    monkeypatch.setattr("netsim.network.build.LAST_DYNAMIC_PORT", 30002)
    ports = ", ".join(["{target: 80}"] * 4)
    with pytest.raises(ModelError, match=r"PORTS_EXHAUSTED services\.a\.ports\[3\]"):
        build_with(f"services: {{a: {{networks: [ov], ports: [{ports}]}}}}\n")


def test_ingress_network_rejects_direct_server_return() -> None:
    with pytest.raises(ScenarioError, match=r"BAD_VALUE networks\.mesh\.options\.dsr"):
        build_with("  mesh: {ingress: true, options: {dsr: 'true'}}\n")
