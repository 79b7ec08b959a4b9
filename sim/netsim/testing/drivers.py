"""Contract tests that every network driver must pass.

Subclass `DriverContract` in a pytest file to run them on your driver:

    from netsim.testing import DriverContract

    class TestWeave(DriverContract):
        driver = Weave()
        networks = ({}, {"encrypted": True})
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from typing import Any, ClassVar

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.devices import Device, Direction, Ipvs
from netsim.network.devices.base import Devices, Stages, list_stage_names_of_devices
from netsim.network.devices.subinterface import Vlan
from netsim.network.drivers import registry
from netsim.network.drivers.base import Driver
from netsim.network.linux.host_profile import EXTRA_STAGE_INSERTION_RULES, STAGE_DESCRIPTIONS
from netsim.network.model.entities import Model
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.network.path.routes import build_reply_packet_path, build_request_packet_path
from netsim.network.stage import PacketPath
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.targets import Target

__all__ = ["DriverContract", "installed"]

TESTED_NIC_MTUS_BYTES = (1280, 1500, 9000)
#: Stages that belong to sockets and NICs. A driver's devices must not have them.
STAGES_FORBIDDEN_TO_DRIVERS = {
    stage
    for stage in STAGE_DESCRIPTIONS
    if stage.partition(".")[0] in ("tcp", "udp", "dns", "tls", "nic", "irq")
} | {
    "ip.recv",
    "ip.fragment",
    "ip.reassemble",
    "rps",
    "rps.backlog",
    *EXTRA_STAGE_INSERTION_RULES,
}
#: The methods of a driver that return a chain of devices.
DEVICE_PATH_METHOD_NAMES = tuple(name for name in vars(Driver) if name.endswith("_devices"))
#: ESP pads to four bytes, so a packet on the wire can be larger than its headers suggest.
MAX_ESP_PADDING_BYTES = 3


@contextmanager
def installed(driver: Driver) -> Iterator[None]:
    """Make a driver available to scenarios within a `with` block, as if it were installed."""
    before = registry.DRIVERS_REGISTERED_BY_TESTS.get(driver.name)
    registry.DRIVERS_REGISTERED_BY_TESTS[driver.name] = driver
    try:
        yield
    finally:
        registry.DRIVERS_REGISTERED_BY_TESTS.pop(driver.name)
        if before is not None:
            registry.DRIVERS_REGISTERED_BY_TESTS[driver.name] = before


class DriverContract:
    """Base class for a network driver's pytest tests, with the checks that all drivers must pass.

    Attributes:
        driver: The driver under test.
        networks: Network settings that the driver must accept, written as in a scenario but
            without the `driver` key.
        refused: Network settings that it must reject.
        attachable: Whether containers can attach to its networks. If not, the tests that build a
            scenario do nothing.
    """

    driver: ClassVar[Driver]
    networks: ClassVar[Sequence[Mapping[str, Any]]] = ({},)
    refused: ClassVar[Sequence[Mapping[str, Any]]] = ()
    attachable: ClassVar[bool] = True

    def _network_specs(self) -> list[NetworkSpec]:
        return [self._parse_network(settings) for settings in self.networks]

    def _parse_network(self, settings: Mapping[str, Any]) -> NetworkSpec:
        return NetworkSpec.model_validate({"driver": self.driver.name, **settings})

    def _devices_by_packet_path(self, network: NetworkSpec) -> dict[str, Devices]:
        """Return the devices on each of the driver's packet paths, by driver method name."""
        return {name: getattr(self.driver, name)(network) for name in DEVICE_PATH_METHOD_NAMES}

    def _stages_by_packet_path(
        self, network: NetworkSpec
    ) -> dict[tuple[str, Direction, bool], Stages]:
        """Return the packet processing steps on each of the driver's paths.

        The keys are the driver's method name, the direction, and whether the packet is the first of
        its connection.
        """
        return {
            (name, direction, is_new): list_stage_names_of_devices(
                devices, direction, is_new=is_new
            )
            for name, devices in self._devices_by_packet_path(network).items()
            for direction in Direction
            for is_new in (True, False)
        }

    def _isolation_reasons(self, network: NetworkSpec) -> list[str | None]:
        return [
            self.driver.isolation_reason(network, same_node=True),
            self.driver.isolation_reason(network, same_node=False),
            self.driver.host_isolation_reason(network),
        ]

    def test_chains_consist_of_devices(self) -> None:
        """Check that the driver's packet paths consist of `Device` objects, not stage names."""
        unused = [name for name in dir(self.driver) if name.endswith("_stages")]
        assert not unused, (
            f"netsim never calls {unused}; override one of {DEVICE_PATH_METHOD_NAMES}"
        )
        for network in self._network_specs():
            for name, devices in self._devices_by_packet_path(network).items():
                assert all(isinstance(device, Device) for device in devices), name

    def test_name_scope_and_keys_are_valid(self) -> None:
        """Check that the driver implements `Driver` and that a scenario can refer to it."""
        assert isinstance(self.driver, Driver)
        assert self.driver.name
        assert self.driver.name == self.driver.name.strip()
        assert self.driver.scope in ("swarm", "node")
        assert self.driver.scenario_keys <= set(NetworkSpec.model_fields), "unknown network key"
        built_in = registry.BUILT_IN_DRIVERS.get(self.driver.name, self.driver)
        assert isinstance(self.driver, type(built_in)), "a built-in driver cannot be replaced"

    def test_valid_networks_are_accepted(self) -> None:
        """Check that the driver accepts all valid network settings that the test class lists."""
        for network in self._network_specs():
            assert list(self.driver.validate(network)) == []
            assert network.mode is None or network.mode in self.driver.modes
            assert set(network.options) <= self.driver.options

    def test_invalid_networks_are_rejected_with_key_and_message(self) -> None:
        """Check that the driver rejects each of the invalid network settings in `refused`.

        Each problem that it reports must have the offending key, an error code and a message.
        """
        for settings in self.refused:
            problems = list(self.driver.validate(self._parse_network(settings)))
            assert problems, settings
            for problem in problems:
                assert next(iter(problem.key), None) in NetworkSpec.model_fields, settings
                assert problem.code.isupper(), settings
                assert problem.message, settings

    def test_properties_are_consistent(self) -> None:
        """Check that the driver's scope, addressing, load balancing and VLAN do not conflict."""
        driver = self.driver
        duplicates = "nodes that can reach each other would assign the same addresses"
        assert driver.scope != "swarm" or not driver.has_subnet_per_node, duplicates
        assert not driver.has_load_balancer or (driver.has_dns and not driver.has_subnet_per_node)
        for network in self._network_specs():
            if driver.isolation_reason(network, same_node=False) is None:
                assert not (driver.has_subnet_per_node and driver.has_addresses), duplicates
                assert driver.underlay_mtu(network, 1500) > 0, "packets between nodes need a size"
            if (vlan_id := driver.vlan(network)) is not None:
                assert 0 < vlan_id < 4095
                assert Vlan() in driver.underlay_devices(network)

    def test_stages_are_known_and_not_reserved(self) -> None:
        """Check that each stage of the driver's devices has a CPU cost in the host profiles.

        The devices must also not have the socket and NIC stages that netsim adds itself.
        """
        for network in self._network_specs():
            for call, stages in self._stages_by_packet_path(network).items():
                assert set(stages) <= set(STAGE_DESCRIPTIONS) - STAGES_FORBIDDEN_TO_DRIVERS, call

    def test_receiver_removes_added_headers(self) -> None:
        """Check that headers are added only between nodes and are removed again on arrival."""
        for network in self._network_specs():
            for name, devices in self._devices_by_packet_path(network).items():
                for device in (device for device in devices if device.header_bytes):
                    assert name in ("underlay_devices", "egress_devices", "published_port_devices")
                    assert device.header_bytes > 0
                    assert all(device.list_stages(way, is_new=False) for way in Direction), device

    def test_underlay_mtu_matches_added_headers(self) -> None:
        """Check that the MTU between nodes equals the container's MTU plus the driver's headers.

        VLAN tags do not count, and a few bytes of IPsec padding are allowed.
        """
        for network in self._network_specs():
            devices = self.driver.underlay_devices(network)
            header_bytes = sum(each.header_bytes for each in devices if each.is_header_in_mtu)
            for nic_mtu in TESTED_NIC_MTUS_BYTES:
                inner_mtu = self.driver.mtu(network, nic_mtu)
                assert inner_mtu > 0
                if outer_mtu := self.driver.underlay_mtu(network, nic_mtu):
                    assert 0 <= outer_mtu - inner_mtu - header_bytes <= MAX_ESP_PADDING_BYTES

    def test_configured_mtu_is_used(self) -> None:
        """Check that a network's `mtu` key sets the containers' MTU on any NIC."""
        if not self.driver.has_addresses:
            return
        for network in self._network_specs():
            configured = network.model_copy(update={"mtu": 1234})
            mtus = {self.driver.mtu(configured, nic_mtu) for nic_mtu in TESTED_NIC_MTUS_BYTES}
            assert mtus == {1234}

    def test_replies_undo_nat(self) -> None:
        """Check that a reply passes the same NAT stages as its request."""
        for network in self._network_specs():
            for name, devices in self._devices_by_packet_path(network).items():
                outbound, inbound = (list_stage_names_of_devices(devices, way) for way in Direction)
                assert _nat_stages(outbound) == _nat_stages(inbound), name
            assert not self.driver.publishes_ports or self.driver.published_port_devices(network)

    def test_first_packet_differs_only_in_creating_entries(self) -> None:
        """Check that a connection's first packet passes the same stages as its later packets.

        The only difference allowed is that it creates table entries (`.new` stages) where later
        packets look them up (`.hit` stages).
        """
        for network in self._network_specs():
            stages = self._stages_by_packet_path(network)
            for name, direction, _ in stages:
                first = [stage.replace(".new", ".hit") for stage in stages[name, direction, True]]
                assert first == list(stages[name, direction, False]), name

    def test_replies_create_no_entries(self) -> None:
        """Check that no reply passes a stage that creates a conntrack or IPVS entry."""
        for network in self._network_specs():
            for (name, _, is_new), stages in self._stages_by_packet_path(network).items():
                assert is_new or not any(stage.endswith(".new") for stage in stages), name

    def test_vip_path_selects_one_backend(self) -> None:
        """Check that a new connection to a VIP passes IPVS backend selection exactly once.

        If the driver has no load balancer, there must be no such selection.
        """
        for network in self._network_specs():
            selections = sum(isinstance(each, Ipvs) for each in self.driver.vip_devices(network))
            assert selections == int(self.driver.has_load_balancer)

    def test_default_route_has_one_source(self) -> None:
        """Check that a network does not both provide a gateway and require docker_gwbridge.

        An internal network must do neither.
        """
        driver = self.driver
        for network in self._network_specs():
            assert not (driver.provides_gateway(network) and driver.needs_gwbridge(network))
            internal = network.model_copy(update={"internal": True})
            assert driver.name == "host" or not driver.provides_gateway(internal)
            assert not driver.needs_gwbridge(internal)

    def test_driver_is_stateless(self) -> None:
        """Check that repeated calls return the same results, because paths are cached."""
        for network in self._network_specs():
            assert self._stages_by_packet_path(network) == self._stages_by_packet_path(network)
            assert self._isolation_reasons(network) == self._isolation_reasons(network)

    def test_isolation_reasons_are_phrases(self) -> None:
        """Check that the driver's explanations of why traffic is blocked fit into an error message.

        Each must be a phrase that can follow the network's name in a sentence.
        """
        for network in self._network_specs():
            for reason in self._isolation_reasons(network):
                assert reason is None or (reason[:1].islower() and not reason.endswith("."))

    def test_containers_connect_unless_isolated(self) -> None:
        """Check that two containers on the network have a complete packet path between them.

        If the driver isolates them, the error must give the driver's explanation instead.
        """
        for model, network in self._build_models():
            for target, same_node in (("near", True), ("far", False)):
                reason = self.driver.isolation_reason(network, same_node=same_node)
                if reason is not None:
                    assert reason in _unreachable_reason(model, target)
                elif not (same_node and self.driver.needs_hairpin(network)):
                    for path in _build_request_and_reply_paths(model, target):
                        _assert_path_is_complete(path)

    def test_external_access_needs_default_route(self) -> None:
        """Check that a container can reach external hosts if and only if it has a default route."""
        for model, network in self._build_models():
            has_route = self.driver.provides_gateway(network) or self.driver.needs_gwbridge(network)
            assert (model.tasks["client"].gateway_network is not None) == has_route
            if has_route:
                request, reply = _build_request_and_reply_paths(model, "outside")
                assert request.stages[0].stage == "tcp.send"
                assert reply.stages[-1].stage == "tcp.recv"
            else:
                assert _unreachable_reason(model, "outside")

    def _build_models(self) -> Iterator[tuple[Model, NetworkSpec]]:
        """Yield a small cluster model and its network spec for each entry of `networks`.

        The cluster has three containers. "client" and "near" run on one node, and "far" on another.
        """
        is_installed = self.driver.name in registry.available_drivers()
        with nullcontext() if is_installed else installed(self.driver):
            if not self.attachable:
                return
            for settings in self.networks:
                scenario = loads(_scenario_text(self.driver, settings))
                yield build_model(scenario), self._parse_network(settings)


def _scenario_text(driver: Driver, settings: Mapping[str, Any]) -> str:
    is_predefined = driver.name in ("host", "none") and not settings
    attachable = {"attachable": True} if "attachable" in driver.scenario_keys else {}
    networks = {} if is_predefined else {"net": {"driver": driver.name, **attachable, **settings}}
    containers = {
        name: {"node": node, "networks": [driver.name if is_predefined else "net"]}
        for name, node in (("client", "m-1"), ("near", "m-1"), ("far", "m-2"))
    }
    nodes = {"m": {"role": "manager", "count": 2, "nic": {"mtu": 9000}}}
    return json.dumps({"netsim": 1, "nodes": nodes, "networks": networks, "containers": containers})


def _build_request_and_reply_paths(model: Model, target: str) -> tuple[PacketPath, PacketPath]:
    reachability = determine_how_target_is_reached(model, "client", Target(target))
    arguments = (model, reachability, "client", reachability.candidates[0], None)
    return build_request_packet_path(*arguments, is_new=True), build_reply_packet_path(*arguments)


def _nat_stages(stages: Stages) -> list[str]:
    return sorted(stage for stage in stages if stage.startswith("nat."))


def _assert_path_is_complete(path: PacketPath) -> None:
    """Assert that a path leads from socket to socket and removes all headers that it adds."""
    assert path.stages[0].stage == "tcp.send"
    assert path.stages[-1].stage == "tcp.recv"
    assert path.mss_bytes > 0
    assert sum(stage.bytes_added for stage in path.stages[1:]) == 0, "headers are left over"


def _unreachable_reason(model: Model, target: str) -> str:
    """Return why the client cannot reach a target, or "" if it can."""
    try:
        determine_how_target_is_reached(model, "client", Target(target))
    except UnreachableError as error:
        return str(error)
    return ""
