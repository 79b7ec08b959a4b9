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
from netsim.network.drivers.bridge import Bridge, DefaultBridge
from netsim.network.drivers.gwbridge import GatewayBridge
from netsim.network.drivers.host import Host
from netsim.network.drivers.ingress import Ingress
from netsim.network.drivers.ipvlan import Ipvlan
from netsim.network.drivers.macvlan import Macvlan
from netsim.network.drivers.none import Nothing
from netsim.network.drivers.overlay import Overlay
from netsim.scenario.schema.networks import NetworkSpec

GROUP = "netsim.drivers"
DEFAULT_BRIDGE = "bridge"
GWBRIDGE = "docker_gwbridge"
INGRESS = "ingress"

#: By the word that a network's ``driver`` says.
BUILT_IN: dict[str, Driver] = {
    d.name: d for d in (Overlay(), Bridge(), Macvlan(), Ipvlan(), Host(), Nothing())
}
#: Networks that Docker makes itself, by their names.
_OWN: dict[str, Driver] = {
    DEFAULT_BRIDGE: DefaultBridge(),
    GWBRIDGE: GatewayBridge(),
    "host": BUILT_IN["host"],
    "none": BUILT_IN["none"],
}
_MESH = Ingress()
#: How Docker makes them, in the order in which they get their subnets.
OWN_NETWORKS: dict[str, NetworkSpec] = {
    INGRESS: NetworkSpec(driver="overlay", ingress=True),
    DEFAULT_BRIDGE: NetworkSpec(driver="bridge", subnet="172.17.0.0/16"),
    GWBRIDGE: gwbridge.NETWORK,
    "host": NetworkSpec(driver="host"),
    "none": NetworkSpec(driver="none"),
}


#: Drivers that are there for a while, as in tests; see `netsim.testing.installed`.
EXTRA: dict[str, Driver] = {}


class DriverError(RuntimeError):
    """An installed package's driver cannot be used; the text says which and why."""


@cache
def _installed() -> dict[str, Driver]:
    by_name: dict[str, Driver] = {}
    for point in entry_points(group=GROUP):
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


def drivers() -> dict[str, Driver]:
    """All drivers that a network may name. A built-in one cannot be replaced."""
    return _installed() | EXTRA | BUILT_IN


def driver_of(name: str, network: NetworkSpec) -> Driver:
    """The driver of a network. Raises ``KeyError`` for a driver that is not there."""
    if name in _OWN:
        return _OWN[name]
    if network.ingress:
        return _MESH
    return BUILT_IN.get(network.driver) or drivers()[network.driver]


def every_driver() -> list[Driver]:
    """All of them once, with those of the networks that Docker makes itself."""
    return [*drivers().values(), _OWN[DEFAULT_BRIDGE], _OWN[GWBRIDGE], _MESH]


@cache
def stage_bytes() -> dict[str, int]:
    """Bytes per packet that the drivers' stages add (or take off)."""
    return {
        stage: count for driver in every_driver() for stage, count in driver.stage_bytes.items()
    }
