"""Tests that the built-in drivers pass `DriverContract`, and that faulty drivers fail it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from netsim.network.devices import Bridge, Device, Direction, Ipvs, Nat, Tunnel, Veth
from netsim.network.devices.base import Devices, Stages
from netsim.network.drivers.base import Driver, DriverProblem
from netsim.network.drivers.bridge import BridgeDriver
from netsim.network.drivers.macvlan import MacvlanDriver
from netsim.network.drivers.overlay import OverlayDriver
from netsim.network.drivers.registry import (
    BUILT_IN_DRIVERS,
    PREDEFINED_NETWORKS,
    available_drivers,
    get_network_driver,
)
from netsim.scenario.schema.networks import NetworkSpec
from netsim.testing import DriverContract


class TestOverlay(DriverContract):
    driver = BUILT_IN_DRIVERS["overlay"]
    networks = (
        {},
        {"internal": True},
        {"encrypted": True},
        {"mtu": 1300, "encrypted": True},
        {"mtu": 8950},
        {"options": {"dsr": True}},
        {"options": {"encapsulation": "geneve"}},
        {"options": {"com.docker.network.driver.mtu": 1430, "encrypted": True}},
        {"options": {"encrypted": ""}},
    )
    refused = (
        {"ingress": True, "internal": True},
        {"ingress": True, "attachable": True},
        {"options": {"encapsulation": "gre"}},
    )


class TestBridge(DriverContract):
    driver = BUILT_IN_DRIVERS["bridge"]
    networks = (
        {},
        {"icc": False},
        {"internal": True},
        {"mtu": 9000},
        {"options": {"com.docker.network.bridge.enable_ip_masquerade": False}},
        {"options": {"com.docker.network.bridge.gateway_mode_ipv4": "routed"}},
        {"internal": True, "options": {"com.docker.network.bridge.gateway_mode_ipv4": "isolated"}},
    )
    refused = (
        {"options": {"com.docker.network.bridge.gateway_mode_ipv4": "isolated"}},
        {"options": {"com.docker.network.bridge.gateway_mode_ipv4": "open"}},
    )


class TestMacvlan(DriverContract):
    driver = BUILT_IN_DRIVERS["macvlan"]
    networks = (
        {"parent": "eth0"},
        {"parent": "eth0.50"},
        {"internal": True},
        {"parent": "eth0", "mtu": 1400},
        *({"parent": "eth0", "mode": mode} for mode in ("bridge", "private", "vepa", "passthru")),
    )
    refused = ({}, {"parent": "eth0.5000"}, {"parent": "eth 0"})


class TestIpvlan(DriverContract):
    driver = BUILT_IN_DRIVERS["ipvlan"]
    networks = (
        {"parent": "eth0"},
        {"internal": True},
        *(
            {"parent": "eth0.50", "mode": mode}
            for mode in ("l2", "l3", "l3s", "l2-private", "l3-vepa")
        ),
    )


class TestHost(DriverContract):
    driver = BUILT_IN_DRIVERS["host"]


class TestNone(DriverContract):
    driver = BUILT_IN_DRIVERS["none"]


class TestIngress(DriverContract):
    driver = get_network_driver("ingress", PREDEFINED_NETWORKS["ingress"])
    attachable = False


class TestDefaultBridge(DriverContract):
    driver = get_network_driver("bridge", PREDEFINED_NETWORKS["bridge"])
    attachable = False


class TestGatewayBridge(DriverContract):
    driver = get_network_driver("docker_gwbridge", PREDEFINED_NETWORKS["docker_gwbridge"])
    attachable = False


def test_every_built_in_driver_has_a_contract_test() -> None:
    tested = {type(case.driver) for case in DriverContract.__subclasses__()}
    predefined = [get_network_driver(name, spec) for name, spec in PREDEFINED_NETWORKS.items()]
    assert {type(driver) for driver in (*available_drivers().values(), *predefined)} <= tested


class OneWayTunnel(Tunnel):
    """Adds a header that nothing removes, in a stage that has no cost."""

    header_bytes = 50
    outbound_stages = ("vxlan.encap", "teleport")
    inbound_stages = ()


class EagerConntrack(Device):
    """Creates an entry for every packet."""

    stages = ("conntrack.new",)


class OneWayNat(Nat):
    """Does not translate replies."""

    def list_stages(self, direction: Direction, *, is_new: bool) -> Stages:
        return ("nat.snat",) if direction is Direction.OUTBOUND else ()


class SecondNic(Device):
    """Has a stage that belongs to the NIC."""

    stages = ("nic.xmit",)


class Careless(Driver):
    """A driver that violates most rules of the contract."""

    name = "careless"
    scope = "swarm"
    calls = 0

    def provides_gateway(self, network: NetworkSpec) -> bool:
        return True

    def needs_gwbridge(self, network: NetworkSpec) -> bool:
        return True

    def underlay_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return nic_mtu + 9

    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        return None if same_node else "No."

    def underlay_devices(self, network: NetworkSpec) -> Devices:
        self.calls += 1
        return (*(Veth(),) * self.calls, OneWayTunnel())

    def egress_devices(self, network: NetworkSpec) -> Devices:
        return (EagerConntrack(),)

    def vip_devices(self, network: NetworkSpec) -> Devices:
        return (Ipvs(),)

    def local_stages(self, network: NetworkSpec) -> Stages:
        return ("veth",)


RULES_THAT_CARELESS_VIOLATES = [
    "test_chains_consist_of_devices",
    "test_stages_are_known_and_not_reserved",
    "test_receiver_removes_added_headers",
    "test_underlay_mtu_matches_added_headers",
    "test_first_packet_differs_only_in_creating_entries",
    "test_replies_create_no_entries",
    "test_vip_path_selects_one_backend",
    "test_default_route_has_one_source",
    "test_driver_is_stateless",
    "test_isolation_reasons_are_phrases",
    "test_properties_are_consistent",
]


@pytest.mark.parametrize("rule", RULES_THAT_CARELESS_VIOLATES)
def test_contract_detects_each_violation(rule: str) -> None:
    case: Any = DriverContract()
    case.driver = Careless()
    with pytest.raises(AssertionError):
        getattr(case, rule)()


class Forgetful(OverlayDriver):
    """An overlay that ignores the configured MTU and does not undo SNAT for replies."""

    name = "forgetful"

    def mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return 1400

    def underlay_mtu(self, network: NetworkSpec, nic_mtu: int) -> int:
        return 1450

    def vip_devices(self, network: NetworkSpec) -> Devices:
        return (OneWayNat(), *super().vip_devices(network))


class Selfish(BridgeDriver):
    """A bridge that spans nodes with duplicate addresses, and whose ports have no devices."""

    name = "selfish"
    scope = "swarm"

    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        return None

    def underlay_devices(self, network: NetworkSpec) -> Devices:
        return (Veth(), Bridge(), SecondNic())

    def published_port_devices(self, network: NetworkSpec) -> Devices:
        return ()


class Vague(MacvlanDriver):
    """A macvlan that reports problems without a key or message, and adds no VLAN tag."""

    name = "vague"

    def validate(self, network: NetworkSpec) -> Iterator[DriverProblem]:
        if network.parent is None:
            yield DriverProblem((), "no", "", None)

    def underlay_devices(self, network: NetworkSpec) -> Devices:
        return self.local_devices(network)


def failed_rules(driver: Driver, networks: tuple[dict[str, Any], ...]) -> set[str]:
    """Return the names of the contract tests that a driver fails."""
    case: Any = DriverContract()
    case.driver, case.networks, case.refused = driver, networks, ({},) if driver.has_parent else ()
    case.attachable = driver.scope == "node" or "attachable" in driver.scenario_keys
    found = set()
    for rule in (name for name in dir(DriverContract) if name.startswith("test_")):
        try:
            getattr(case, rule)()
        except AssertionError:
            found.add(rule)
    return found


def test_contract_detects_subtle_violations() -> None:
    assert failed_rules(Forgetful(), ({"attachable": True},)) == {
        "test_configured_mtu_is_used",
        "test_replies_undo_nat",
    }
    assert failed_rules(Selfish(), ({},)) >= {
        "test_properties_are_consistent",
        "test_stages_are_known_and_not_reserved",
        "test_replies_undo_nat",
    }
    assert failed_rules(Vague(), ({"parent": "eth0.50"},)) == {
        "test_invalid_networks_are_rejected_with_key_and_message",
        "test_properties_are_consistent",
    }
