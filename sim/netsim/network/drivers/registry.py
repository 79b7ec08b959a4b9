"""Every driver by name: the built-in ones, and those of installed packages.

A package adds a driver with an entry point of the group ``netsim.drivers`` that names an instance or a class:

    [project.entry-points."netsim.drivers"]
    weave = "my_package.weave:Weave"

This is how Docker's network plugins are modelled. Its stages are of those that host profiles know.
"""

from __future__ import annotations

from functools import cache
from importlib.metadata import entry_points

from netsim.network.drivers import gwbridge
from netsim.network.drivers.base import Driver
from netsim.network.drivers.bridge import BridgeDriver, DefaultBridgeDriver
from netsim.network.drivers.gwbridge import GatewayBridgeDriver
from netsim.network.drivers.host import HostDriver
from netsim.network.drivers.ingress import IngressDriver
from netsim.network.drivers.ipvlan import IpvlanDriver
from netsim.network.drivers.macvlan import MacvlanDriver
from netsim.network.drivers.none import NullDriver
from netsim.network.drivers.overlay import OverlayDriver
from netsim.scenario.schema.networks import NetworkSpec

ENTRY_POINT_GROUP = "netsim.drivers"
DEFAULT_BRIDGE = "bridge"
GWBRIDGE = "docker_gwbridge"
INGRESS = "ingress"

#: By the word that a network's ``driver`` says.
BUILT_IN_DRIVERS: dict[str, Driver] = {
    d.name: d
    for d in (
        OverlayDriver(),
        BridgeDriver(),
        MacvlanDriver(),
        IpvlanDriver(),
        HostDriver(),
        NullDriver(),
    )
}
#: Networks that Docker makes itself, by their names.
_PREDEFINED_NETWORK_DRIVERS: dict[str, Driver] = {
    DEFAULT_BRIDGE: DefaultBridgeDriver(),
    GWBRIDGE: GatewayBridgeDriver(),
    "host": BUILT_IN_DRIVERS["host"],
    "none": BUILT_IN_DRIVERS["none"],
}
_INGRESS_DRIVER = IngressDriver()
#: How Docker makes them, in the order in which they get their subnets.
PREDEFINED_NETWORKS: dict[str, NetworkSpec] = {
    INGRESS: NetworkSpec(driver="overlay", ingress=True),
    DEFAULT_BRIDGE: NetworkSpec(driver="bridge", subnet="172.17.0.0/16"),
    GWBRIDGE: gwbridge.GWBRIDGE_NETWORK,
    "host": NetworkSpec(driver="host"),
    "none": NetworkSpec(driver="none"),
}


#: Drivers that are there for a while, as in tests; see `netsim.testing.installed`.
TEMPORARY_DRIVERS: dict[str, Driver] = {}


class DriverError(RuntimeError):
    """An installed package's driver cannot be used; the text says which and why."""


@cache
def _load_plugin_drivers() -> dict[str, Driver]:
    by_name: dict[str, Driver] = {}
    for point in entry_points(group=ENTRY_POINT_GROUP):
        try:
            made = point.load()
            driver = made() if isinstance(made, type) else made
        except Exception as error:  # what somebody else's module raises is not for us to know
            raise DriverError(
                f"the network driver {point.name} ({point.value}) cannot be loaded: {error}"
            ) from error
        if not isinstance(driver, Driver):
            raise DriverError(
                f"{point.value} is no network driver: see netsim.network.drivers.base"
            )
        by_name[point.name] = driver
    return by_name


def available_drivers() -> dict[str, Driver]:
    """All drivers that a network may name. A built-in one cannot be replaced."""
    return _load_plugin_drivers() | TEMPORARY_DRIVERS | BUILT_IN_DRIVERS


def driver_of(name: str, network: NetworkSpec) -> Driver:
    """The driver of a network. Raises ``KeyError`` for a driver that is not there."""
    if name in _PREDEFINED_NETWORK_DRIVERS:
        return _PREDEFINED_NETWORK_DRIVERS[name]
    if network.ingress:
        return _INGRESS_DRIVER
    return BUILT_IN_DRIVERS.get(network.driver) or available_drivers()[network.driver]


def all_drivers() -> list[Driver]:
    """All of them once, with those of the networks that Docker makes itself."""
    return [
        *available_drivers().values(),
        _PREDEFINED_NETWORK_DRIVERS[DEFAULT_BRIDGE],
        _PREDEFINED_NETWORK_DRIVERS[GWBRIDGE],
        _INGRESS_DRIVER,
    ]


@cache
def header_bytes_by_stage() -> dict[str, int]:
    """Bytes per packet that the drivers' stages add (or take off)."""
    return {stage: count for driver in all_drivers() for stage, count in driver.stage_bytes.items()}
