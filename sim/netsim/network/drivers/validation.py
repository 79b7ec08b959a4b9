"""What the drivers refuse, told as problems of the scenario, and what its other checks have to know of them."""

from __future__ import annotations

import math
from collections.abc import Iterator
from ipaddress import IPv4Address, IPv4Network
from typing import Any

from netsim.network.drivers.attach_checks import check_members
from netsim.network.drivers.base import MTU_OPTION, Driver, mtu_option
from netsim.network.drivers.bridge import ICC_OPTION, MASQUERADE_OPTION
from netsim.network.drivers.ipam import usable_address_range
from netsim.network.drivers.ipvlan import IpvlanDriver
from netsim.network.drivers.macvlan import MacvlanDriver
from netsim.network.drivers.overlay import DSR_OPTION
from netsim.network.drivers.port_checks import check_publishing
from netsim.network.drivers.registry import (
    DEFAULT_BRIDGE,
    GWBRIDGE,
    PREDEFINED_NETWORKS,
    available_drivers,
    driver_of,
)
from netsim.network.drivers.scheduler_checks import check_schedulers
from netsim.network.drivers.subinterface import parent_nic_name
from netsim.scenario.engine_versions import get_engine_value
from netsim.scenario.problems import PathTuple, suggest
from netsim.scenario.schema.attachments import get_static_address
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.validation.collector import ProblemCollector

#: Options that are true or false; those that Docker takes as true where they are there without a value.
FLAGS = {ICC_OPTION, MASQUERADE_OPTION, DSR_OPTION, "encrypted"}
BARE = {DSR_OPTION, "encrypted"}
#: Docker's options that are words of a network here, by driver, and how they are written.
AS_WORDS = {
    "parent": "parent: eth0",
    "macvlan_mode": "mode: bridge",
    "ipvlan_mode": "mode: l2",
    "ipvlan_flag": "mode: l2-private",
}
#: Words of a network that are for some drivers only.
_WORDS = ("encrypted", "attachable", "ingress", "parent", "icc")


class DriverFacts:
    """What the checks of a scenario ask about its networks; names that are not there answer no."""

    def __init__(self, finder: ProblemCollector) -> None:
        self.finder = finder
        self.networks = {**PREDEFINED_NETWORKS, **finder.scenario.networks}
        self.known = available_drivers()

    def driver(self, name: str) -> Driver | None:
        """The driver of a network."""
        network = self.networks.get(name)
        if network is None or network.driver not in self.known:
            return None
        return driver_of(name, network)

    def named(self, network: str) -> bool:
        """Whether endpoints on it can be called: by name, or by the node's address."""
        driver = self.driver(network)
        return driver is None or driver.has_dns or driver.is_on_underlay

    def exposed(self, network: str) -> bool:
        """Whether the outside reaches endpoints on it without a published port."""
        driver = self.driver(network)
        return driver is not None and driver.is_on_underlay

    def check(self) -> None:
        """All problems of networks and of the attachments to them."""
        for name, network in self.finder.scenario.networks.items():
            self._network(name, network)
        self._meshes()
        self._parents()
        for path, network_name in self._attachments():
            self._attachment(path, network_name)
        check_members(self)
        check_publishing(self)
        check_schedulers(self.finder)

    def _least(self, word: str) -> Any:
        """The least that the engines of the nodes allow."""
        scenario = self.finder.scenario
        return min(get_engine_value(word, scenario.release(group)) for group in scenario.nodes)

    def _network(self, name: str, network: NetworkSpec) -> None:
        path: PathTuple = ("networks", name)
        add = self.finder.report_mismatch
        if network.driver not in self.known:
            names = list(self.known)
            add(
                (*path, "driver"),
                "UNKNOWN_DRIVER",
                "a network driver",
                network.driver,
                suggest(network.driver, names, "drivers"),
            )
            return
        if network.driver in ("host", "none"):
            help = f"attach to the network {network.driver}, which is always there"
            add(
                (*path, "driver"),
                "RESERVED_NAME",
                "a driver of which there may be more networks",
                network.driver,
                help,
            )
            return
        driver = driver_of(name, network)
        for word in _WORDS:
            value = getattr(network, word)
            if value != NetworkSpec.model_fields[word].default and word not in driver.scenario_keys:
                able = " or ".join(
                    other.name for other in self.known.values() if word in other.scenario_keys
                )
                found = f"{word} with the driver {network.driver}"
                add(
                    (*path, word),
                    "NOT_FOR_DRIVER",
                    f"{word} on a network of the driver {able}",
                    found,
                )
        if network.mode is not None and network.mode not in driver.modes:
            modes = ", ".join(driver.modes)
            expected = f"one of {modes}" if modes else f"no mode with the driver {network.driver}"
            add(
                (*path, "mode"),
                "BAD_VALUE",
                expected,
                network.mode,
                suggest(network.mode, driver.modes),
            )
        for key in network.options:
            if key not in driver.options:
                expected = f"an option of the driver {network.driver}"
                add(
                    (*path, "options", key),
                    "UNKNOWN_OPTION",
                    expected,
                    key,
                    self._option_help(key, driver),
                )
        if MTU_OPTION in network.options and network.mtu is not None:
            help = "mtu is what containers see; the option of an overlay is what its packets between nodes may have"
            add(
                (*path, "options", MTU_OPTION),
                "BAD_VALUE",
                "mtu or the option, not both",
                "both",
                help,
            )
        if MTU_OPTION in network.options and not 576 <= (mtu_option(network) or 0) <= 65_535:
            value = network.options[MTU_OPTION]
            add(
                (*path, "options", MTU_OPTION), "BAD_VALUE", "an MTU from 576 to 65535 bytes", value
            )
        for key in sorted(FLAGS & set(network.options)):
            bare = key in BARE and network.options[key] == ""
            if not bare and str(network.options[key]).lower() not in ("true", "false", "1", "0"):
                add((*path, "options", key), "BAD_VALUE", "true or false", network.options[key])
        if network.ingress and network.driver != "overlay":
            add(
                (*path, "driver"),
                "BAD_VALUE",
                "overlay, as the ingress network spans the swarm",
                network.driver,
            )
        if network.subnet is not None and IPv4Network(network.subnet).prefixlen > self._least(
            "smallest_subnet"
        ):
            help = "Docker Engine takes a /31 from 23.0 on (swarm.engine)"
            add((*path, "subnet"), "BAD_SUBNET", "a subnet of /30 or larger", network.subnet, help)
        self._overlaps_own(name, network, driver)
        for refusal in driver.validate(network):
            add((*path, *refusal.key), refusal.code, refusal.expected, refusal.found, refusal.help)

    def _option_help(self, key: str, driver: Driver) -> str | None:
        """What to write instead: the word, the driver that has the option, or the nearest option."""
        if key in AS_WORDS and driver.has_parent:
            return f"write it as a word of the network, like {AS_WORDS[key]}"
        others = [other.name for other in self.known.values() if key in other.options]
        if others:
            return f"it is an option of the driver {' or '.join(others)}"
        return suggest(key, sorted(driver.options), "options")

    def _overlaps_own(self, name: str, network: NetworkSpec, driver: Driver) -> None:
        """Networks of a node share its address space with docker0, and in a swarm with docker_gwbridge."""
        if driver.scope != "node" or network.subnet is None:
            return
        for own in (
            DEFAULT_BRIDGE,
            *((GWBRIDGE,) if self.finder.scenario.cluster_store is None else ()),
        ):
            theirs = PREDEFINED_NETWORKS[own].subnet
            if theirs is not None and IPv4Network(theirs).overlaps(IPv4Network(network.subnet)):
                expected = f"a subnet apart from {theirs}, which Docker gives to {own}"
                self.finder.report_mismatch(
                    ("networks", name, "subnet"), "SUBNET_OVERLAP", expected, network.subnet
                )

    def _meshes(self) -> None:
        meshes = [
            name for name, network in self.finder.scenario.networks.items() if network.ingress
        ]
        for name in meshes[1:]:
            help = f"{meshes[0]} is the swarm's ingress network"
            self.finder.report_mismatch(
                ("networks", name, "ingress"), "INGRESS_TWICE", "one ingress network", name, help
            )

    def _parents(self) -> None:
        """A parent is a card of some nodes, carries one kind of interface, and with ipvlan or passthru one network."""
        scenario = self.finder.scenario
        cards = {group.nic.name for group in scenario.nodes.values()}
        users: dict[str, tuple[str, NetworkSpec]] = {}
        for name, network in scenario.networks.items():
            driver = self.driver(name)
            if (
                driver is None
                or not driver.has_parent
                or network.parent is None
                or parent_nic_name(network) is None
            ):
                continue
            path: PathTuple = ("networks", name, "parent")
            if parent_nic_name(network) not in cards:
                self.finder.report_mismatch(
                    path,
                    "UNKNOWN_INTERFACE",
                    "a card of the nodes",
                    network.parent,
                    suggest(network.parent, sorted(cards), "cards"),
                )
            other = users.setdefault(network.parent, (name, network))
            if other[0] == name:
                continue
            # ipvlan's driver refuses any second network (createNetwork in drivers/ipvlan/ipvlan_network.go), macvlan's did.
            kinds = (
                {IpvlanDriver.name}
                if self._least("macvlan_shares")
                else {IpvlanDriver.name, MacvlanDriver.name}
            )
            alone = "passthru" in (network.mode, other[1].mode) or (
                network.driver == other[1].driver and network.driver in kinds
            )
            if other[1].driver != network.driver or alone:
                what = (
                    "a parent without another network"
                    if alone
                    else f"a parent without {other[1].driver}"
                )
                self.finder.report_mismatch(
                    path, "PARENT_CLASH", what, network.parent, f"{other[0]} stands on it"
                )

    def _attachments(self) -> Iterator[tuple[PathTuple, str]]:
        scenario = self.finder.scenario
        for name, service in scenario.services.items():
            for i, network in enumerate(service.networks):
                yield ("services", name, "networks", i), network
        for name, container in scenario.containers.items():
            for i, network in enumerate(container.networks):
                yield ("containers", name, "networks", i), network
        for i, operation in enumerate(scenario.operations):
            for name, networks in operation.new_networks():
                for j, network in enumerate(networks):
                    yield ("operations", i, "update", name, "networks", j), network
        self._fixed()

    def _attachment(self, path: PathTuple, name: str) -> None:
        network, driver = self.networks.get(name), self.driver(name)
        if network is None or driver is None:
            return
        add, party = self.finder.report_mismatch, path[1]
        service = path[0] != "containers"
        if name == GWBRIDGE:
            help = "Docker itself attaches what needs a way out"
            add(path, "NETWORK_SCOPE", "a network that is attached by its name", name, help)
        elif network.ingress:
            add(
                path,
                "NETWORK_SCOPE",
                "a network that is not the swarm's ingress",
                name,
                "publish a port instead",
            )
        elif service and not driver.supports_services:
            add(
                path,
                "NETWORK_SCOPE",
                "a network that spans the swarm",
                name,
                "services attach to overlay networks",
            )
        elif (
            not service
            and driver.scope == "swarm"
            and self.finder.scenario.cluster_store is None
            and not network.attachable
        ):
            help = f"set networks.{name}.attachable: true"
            add(path, "NOT_ATTACHABLE", "an attachable network", name, help)
        scenario = self.finder.scenario
        if path[0] == "operations":
            mine = dict(scenario.operations[int(path[1])].new_networks())[str(path[3])]
        else:
            mine = (scenario.services if service else scenario.containers)[str(party)].networks
        if not driver.has_addresses and len(mine) > 1:
            add(path, "NETWORK_ALONE", f"{name} as the only network", f"{len(mine)} networks")
        if service and get_static_address(name) is not None:
            help = "the swarm gives tasks their addresses"
            add(
                (*path[:-1], str(name), "ipv4_address"),
                "STATIC_ADDRESS",
                "a fixed address of a container, not of a service",
                get_static_address(name),
                help,
            )

    def _fixed(self) -> None:
        """Fixed addresses lie in the network's own subnet, and nobody has them at that time."""
        taken: dict[tuple[str, str, str], list[tuple[float, float, str]]] = {}
        scenario = self.finder.scenario
        asked: list[tuple[PathTuple, str, str, float]] = [
            (("containers", party, "networks", str(name)), party, name, -math.inf)
            for party, container in scenario.containers.items()
            for name in container.networks
        ]
        asked += [
            (("operations", i, "connect", party, str(name)), party, name, operation.at)
            for i, operation in enumerate(scenario.operations)
            for party, name in (operation.connect or {}).items()
            if party in scenario.containers
        ]
        for where_said, party, name, since in asked:
            address, network = get_static_address(name), scenario.networks.get(name)
            if address is not None:
                container, path = scenario.containers[party], (*where_said, "ipv4_address")
                expected = self._wrong_address(name, network, address)
                if expected is not None:
                    self.finder.report_mismatch(path, "STATIC_ADDRESS", expected, address)
                    continue
                driver = self.driver(name)
                where = container.node if driver is not None and driver.has_subnet_per_node else ""
                until, held = (
                    self._leaves(party, name, since),
                    taken.setdefault((name, where, address), []),
                )
                for begin, end, other in held:
                    if other != party and begin < until and since < end:
                        self.finder.report_mismatch(
                            path,
                            "STATIC_ADDRESS",
                            "an address that is free",
                            address,
                            f"{other} has it",
                        )
                        break
                held.append((since, until, party))

    def _leaves(self, container: str, network: str, since: float) -> float:
        """When a container that joined a network is taken off it."""
        ends = (
            operation.at
            for operation in self.finder.scenario.operations
            if (operation.disconnect or {}).get(container) == network and operation.at > since
        )
        return min(ends, default=math.inf)

    def _wrong_address(self, name: str, network: NetworkSpec | None, address: str) -> str | None:
        if network is None or network.subnet is None:
            return f"a network with a subnet of its own instead of {name}"
        subnet, wanted = IPv4Network(network.subnet), IPv4Address(address)
        if wanted not in subnet:
            return f"an address in the subnet {subnet} of {name}"
        gateway, last = (IPv4Address(number) for number in usable_address_range(subnet))
        if not gateway < wanted <= last:
            return f"an address from {gateway + 1} to {last}, since {gateway} is the gateway"
        return None


def is_passthru(network: NetworkSpec) -> bool:
    """Whether one endpoint has the parent to itself."""
    return network.driver == MacvlanDriver.name and network.mode == "passthru"
