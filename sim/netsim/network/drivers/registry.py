"""Finds network drivers by name, among the built-in drivers and installed plug-ins.

A package adds a driver, for example to model a Docker network plug-in, with an entry point that
names a `netsim.network.plugins.Driver` class or instance:

    [project.entry-points."netsim.drivers"]
    weave = "my_package.weave:Weave"

Its devices can use only the stages in `data/stages.yaml`, for which host profiles have costs.
"""

from __future__ import annotations

from functools import cache
from importlib.metadata import entry_points

from netsim.core.errors import NetsimError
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
from netsim.scenario.schema.root import Scenario

DRIVER_ENTRY_POINT_GROUP = "netsim.drivers"
DEFAULT_BRIDGE_NAME = "bridge"
GWBRIDGE_NAME = gwbridge.GWBRIDGE_NAME
INGRESS_NETWORK_NAME = "ingress"

#: By the value of a network's `driver` key.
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
#: By network name.
_PREDEFINED_NETWORK_DRIVERS: dict[str, Driver] = {
    DEFAULT_BRIDGE_NAME: DefaultBridgeDriver(),
    GWBRIDGE_NAME: GatewayBridgeDriver(),
    "host": BUILT_IN_DRIVERS["host"],
    "none": BUILT_IN_DRIVERS["none"],
}
_INGRESS_DRIVER = IngressDriver()
#: The networks that Docker creates itself.
PREDEFINED_NETWORKS: dict[str, NetworkSpec] = {
    INGRESS_NETWORK_NAME: NetworkSpec(driver="overlay", ingress=True),
    DEFAULT_BRIDGE_NAME: NetworkSpec(driver="bridge"),
    GWBRIDGE_NAME: gwbridge.GWBRIDGE_NETWORK,
    "host": NetworkSpec(driver="host"),
    "none": NetworkSpec(driver="none"),
}


#: Drivers that `netsim.testing` registers for the duration of a test.
DRIVERS_REGISTERED_BY_TESTS: dict[str, Driver] = {}


class DriverError(NetsimError, RuntimeError):
    """An installed network driver plug-in cannot be loaded."""


@cache
def _load_plugin_drivers() -> dict[str, Driver]:
    by_name: dict[str, Driver] = {}
    for point in entry_points(group=DRIVER_ENTRY_POINT_GROUP):
        try:
            loaded = point.load()
            driver = loaded() if isinstance(loaded, type) else loaded
        except Exception as error:  # A plug-in can raise anything.
            raise DriverError(
                f'cannot load network driver "{point.name}" ({point.value}): {error}. '
                "Fix or uninstall the package that provides it."
            ) from error
        if not isinstance(driver, Driver):
            raise DriverError(
                f'cannot load network driver "{point.name}": {point.value} must implement '
                "netsim.network.plugins.Driver"
            )
        if unused := [name for name in dir(driver) if name.endswith("_stages")]:
            raise DriverError(
                f'cannot load network driver "{point.name}": netsim does not call {unused[0]}. '
                "Return devices from methods such as underlay_devices instead."
            )
        by_name[point.name] = driver
    return by_name


def available_drivers() -> dict[str, Driver]:
    """Return the drivers that a network can use, by name. Plug-ins cannot replace built-in ones."""
    return _load_plugin_drivers() | DRIVERS_REGISTERED_BY_TESTS | BUILT_IN_DRIVERS


def get_network_driver(name: str, network: NetworkSpec) -> Driver:
    """Return the driver of a network.

    Raises:
        KeyError: The network names a driver that is not installed.
    """
    if name in _PREDEFINED_NETWORK_DRIVERS:
        return _PREDEFINED_NETWORK_DRIVERS[name]
    if network.ingress:
        return _INGRESS_DRIVER
    return BUILT_IN_DRIVERS.get(network.driver) or available_drivers()[network.driver]


def find_driver(scenario: Scenario, name: str) -> Driver | None:
    """Return the driver of a named network, or None if the network or its driver is unknown."""
    network = scenario.networks.get(name) or PREDEFINED_NETWORKS.get(name)
    if network is None or network.driver not in available_drivers():
        return None
    return get_network_driver(name, network)
