"""Checks a scenario's networks for settings that Docker or their drivers would reject."""

from __future__ import annotations

from collections.abc import Iterable
from ipaddress import IPv4Network
from itertools import combinations
from typing import Any

from netsim.network.drivers.attach_checks import check_network_attachments
from netsim.network.drivers.base import MTU_OPTION, Driver, parse_mtu_option
from netsim.network.drivers.bridge import (
    INTER_CONTAINER_TRAFFIC_OPTION,
    MASQUERADE_OPTION,
    get_bridge_gateway_mode,
)
from netsim.network.drivers.gateway import sort_networks_in_dns_search_order
from netsim.network.drivers.port_checks import check_published_ports
from netsim.network.drivers.registry import (
    available_drivers,
    find_driver,
    get_network_driver,
)
from netsim.network.drivers.scheduler_checks import check_ipvs_scheduler_settings
from netsim.network.drivers.subinterface import parent_nic_name
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.problems import format_yaml_value, join_quoted, suggest_valid_names
from netsim.scenario.schema.attachments import get_gateway_priority
from netsim.scenario.schema.networks import NetworkSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.collector import ProblemCollector

BOOLEAN_OPTIONS = {INTER_CONTAINER_TRAFFIC_OPTION, MASQUERADE_OPTION}
#: Docker's driver options that are network keys in a scenario, each with an example.
SCENARIO_KEY_BY_DOCKER_OPTION = {
    "parent": "parent: eth0",
    "macvlan_mode": "mode: bridge",
    "ipvlan_mode": "mode: l2",
    "ipvlan_flag": "mode: l2-private",
}
DRIVER_SPECIFIC_KEYS = ("encrypted", "attachable", "ingress", "parent", "icc")


class NetworkDriverValidator:
    """Answers the scenario validator's questions about network drivers and runs their checks.

    It implements the `NetworkDriverChecker` protocol.
    """

    def __init__(self, collector: ProblemCollector) -> None:
        """Store `collector`, which provides the scenario and receives the problems found in it."""
        self.collector = collector

    def is_reachable_by_name(self, network: str) -> bool:
        """Return whether endpoints on a network can be called by name or by node address."""
        driver = find_driver(self.collector.scenario, network)
        return driver is None or driver.has_dns or driver.is_on_underlay

    def sort_in_dns_search_order(self, networks: Iterable[str]) -> list[str]:
        """Return a container's networks in the order in which Docker looks for a name in them."""
        scenario = self.collector.scenario
        # Unknown networks and drivers are reported elsewhere.
        specs = {
            name: spec for name, spec in scenario.networks.items() if find_driver(scenario, name)
        }
        attachments = [(n, specs.get(n, NetworkSpec()), get_gateway_priority(n)) for n in networks]
        return sort_networks_in_dns_search_order(attachments, is_swarm_mode=scenario.has_swarm)

    def is_reachable_from_outside(self, network: str) -> bool:
        """Return whether external clients reach endpoints on a network without a published port."""
        driver = find_driver(self.collector.scenario, network)
        spec = self.collector.scenario.networks.get(network)
        is_unprotected = spec is not None and get_bridge_gateway_mode(spec) == "nat-unprotected"
        return is_unprotected or (driver is not None and driver.is_on_underlay)

    def check(self) -> None:
        """Report all problems of networks, attachments, published ports and IPVS schedulers."""
        for name, network in self.collector.scenario.networks.items():
            _check_network(self.collector, name, network)
        _check_only_one_ingress_network(self.collector)
        _check_parent_interfaces(self.collector)
        check_network_attachments(self.collector)
        check_published_ports(self.collector)
        check_ipvs_scheduler_settings(self.collector)


def _min_setting_across_engine_versions(scenario: Scenario, key: str) -> Any:
    """Return the lowest value of a version-dependent setting among the nodes' Docker Engines."""
    return min(get_engine_behavior_value(key, scenario.release(group)) for group in scenario.nodes)


def _check_network(collector: ProblemCollector, name: str, network: NetworkSpec) -> None:
    path = ("networks", name)
    drivers = available_drivers()
    if not collector.check_reference((*path, "driver"), network.driver, drivers, "driver"):
        return
    if network.driver in ("host", "none"):
        collector.report(
            (*path, "driver"),
            "RESERVED_NAME",
            f'cannot create a network with driver "{network.driver}"',
            f'remove this network and attach to the predefined network "{network.driver}"',
        )
        return
    driver = get_network_driver(name, network)
    for key in DRIVER_SPECIFIC_KEYS:
        is_set = getattr(network, key) != NetworkSpec.model_fields[key].default
        if is_set and key not in driver.scenario_keys:
            supporting = [other.name for other in drivers.values() if key in other.scenario_keys]
            collector.report(
                (*path, key),
                "UNSUPPORTED_OPTION",
                f'driver "{network.driver}" does not support the key "{key}"',
                f"remove it, or use driver {join_quoted(supporting, 'or')}",
            )
    if network.mode is not None and network.mode not in driver.modes:
        collector.report(
            (*path, "mode"),
            "BAD_VALUE",
            f'driver "{network.driver}" has no mode {format_yaml_value(network.mode)}',
            f"valid modes: {', '.join(driver.modes)}" if driver.modes else 'remove "mode"',
        )
    _check_driver_options(collector, name, network, driver)
    if network.ingress and network.driver != "overlay":
        problem = (
            f'an ingress network must span the swarm, which driver "{network.driver}" cannot do'
        )
        collector.report((*path, "driver"), "BAD_VALUE", problem, 'set "driver: overlay"')
    if network.subnet is not None:
        _check_subnet_size(collector, name, IPv4Network(network.subnet))
    _check_further_subnets(collector, name, network)
    for rejected in driver.validate(network):
        collector.report((*path, *rejected.key), rejected.code, rejected.message, rejected.help)


def _check_driver_options(
    collector: ProblemCollector, name: str, network: NetworkSpec, driver: Driver
) -> None:
    for key, value in network.options.items():
        path = ("networks", name, "options", key)
        if key not in driver.options:
            problem = (
                f'netsim does not accept {format_yaml_value(key)} under "options" '
                f'for driver "{network.driver}"'
            )
            collector.report(path, "UNKNOWN_OPTION", problem, _help_for_unknown_option(key, driver))
        if key == MTU_OPTION and network.mtu is not None:
            collector.report(
                path,
                "BAD_VALUE",
                f'the network sets both the key "mtu" and the option "{MTU_OPTION}"',
                'set either "mtu" (the MTU inside containers) or the option (on an overlay, the '
                "MTU between nodes), not both",
            )
        mtu_bytes = parse_mtu_option(network)
        if key == MTU_OPTION and mtu_bytes != 0 and not 576 <= (mtu_bytes or 0) <= 65_535:
            collector.report_mismatch(path, "BAD_VALUE", "an MTU from 576 to 65535 bytes", value)
        if key in BOOLEAN_OPTIONS and str(value).lower() not in ("true", "false", "1", "0"):
            collector.report_mismatch(path, "BAD_VALUE", "true or false", value)


def _help_for_unknown_option(key: str, driver: Driver) -> str | None:
    """Return a help line for an option that a driver does not have."""
    if key in SCENARIO_KEY_BY_DOCKER_OPTION and driver.has_parent:
        return f'set it directly on the network, for example "{SCENARIO_KEY_BY_DOCKER_OPTION[key]}"'
    if others := [other.name for other in available_drivers().values() if key in other.options]:
        return f"remove it, or use driver {join_quoted(others, 'or')}"
    return suggest_valid_names(key, sorted(driver.options), "options")


def _check_subnet_size(collector: ProblemCollector, name: str, subnet: IPv4Network) -> None:
    smallest = _min_setting_across_engine_versions(collector.scenario, "smallest_subnet")
    if subnet.prefixlen > smallest:
        path = ("networks", name, "subnet")
        help = 'use at least 4 addresses (a /30); a /31 needs "swarm.engine" 23.0 or later'
        collector.report(path, "BAD_SUBNET", f"subnet {subnet} is too small", help)


def _check_further_subnets(collector: ProblemCollector, name: str, network: NetworkSpec) -> None:
    path = ("networks", name)
    if network.extra_subnets and not (network.subnet and network.driver == "overlay"):
        problem = '"extra_subnets" needs an overlay network with a "subnet"'
        collector.report((*path, "extra_subnets"), "BAD_SUBNET", problem, 'use "subnet" instead')
    subnets = list(map(IPv4Network, network.subnets))
    for first, second in combinations(subnets, 2):
        if first.overlaps(second):
            problem = f"the subnets {first} and {second} overlap"
            collector.report((*path, "extra_subnets"), "BAD_SUBNET", problem, "remove one of them")
    for index, text in enumerate(network.ip_ranges):
        part = IPv4Network(text)
        subnet = next((each for each in subnets if part.subnet_of(each)), None)
        if subnet is None or part.num_addresses == 1:
            problem = f"the IP range {part} needs two or more addresses in its own subnet"
            help = 'set "subnet" to a range that contains it'
            collector.report((*path, "ip_ranges", index), "BAD_SUBNET", problem, help)
        else:
            subnets.remove(subnet)


def _check_only_one_ingress_network(collector: ProblemCollector) -> None:
    names = [name for name, network in collector.scenario.networks.items() if network.ingress]
    for name in names[1:]:
        collector.report(
            ("networks", name, "ingress"),
            "INGRESS_TWICE",
            f'only one ingress network is allowed, and "{names[0]}" is already the ingress network',
            'remove "ingress" from one of them',
        )


def _can_share_parent(scenario: Scenario, network: NetworkSpec, other: NetworkSpec) -> bool:
    """Return whether two networks can have the same parent interface."""
    if other.driver != network.driver or "passthru" in (network.mode, other.mode):
        return False
    # ipvlan rejects any second network (createNetwork in drivers/ipvlan/ipvlan_network.go),
    # and so does macvlan in older versions.
    if network.driver == "macvlan":
        return bool(_min_setting_across_engine_versions(scenario, "macvlan_shares"))
    return network.driver != "ipvlan"


def _check_parent_interfaces(collector: ProblemCollector) -> None:
    """Check the parent interfaces (host NICs) of macvlan and ipvlan networks.

    Reports an interface that no node has, and networks that cannot share the same interface.
    """
    scenario = collector.scenario
    nics = sorted({group.nic.name for group in scenario.nodes.values()})
    first_user: dict[str, str] = {}
    for name, network in scenario.networks.items():
        driver = find_driver(scenario, name)
        nic = parent_nic_name(network)
        if driver is None or not driver.has_parent or network.parent is None or nic is None:
            continue
        path = ("networks", name, "parent")
        if nic not in nics:
            problem = f'no node has a NIC named "{nic}"'
            collector.report(
                path, "UNKNOWN_INTERFACE", problem, suggest_valid_names(nic, nics, "NICs")
            )
        other_name = first_user.setdefault(network.parent, name)
        other = scenario.networks[other_name]
        if other_name != name and not _can_share_parent(scenario, network, other):
            collector.report(
                path,
                "PARENT_CLASH",
                f'cannot share the parent interface "{network.parent}" with the {other.driver} '
                f'network "{other_name}"',
                f'use a different parent, such as "{nic}.N", where N is an unused VLAN ID',
            )
