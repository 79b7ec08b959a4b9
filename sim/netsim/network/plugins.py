"""The stable interface for third-party network drivers and IPVS schedulers.

Plug-ins should import from this module only, because the modules behind it can move.

A network driver subclasses `Driver`, or a built-in driver, and is registered under the entry point
group `netsim.drivers`. It composes built-in devices and its own subclasses of `Device`.

An IPVS scheduler is a module with a function `schedule(tables, service, packet)`, registered under
`netsim.schedulers`. It reads the backends with `dest_at` and its own state with `view_ints_at`.
`netsim.testing` helps to test both.

Example:
    >>> from netsim.network.plugins import OverlayDriver
    >>> class WeaveDriver(OverlayDriver):
    ...     name = "weave"
"""

from netsim.core.jit.records import view_ints_at
from netsim.network.devices import (
    Bridge,
    Device,
    Direction,
    IpsecTunnel,
    Ipvs,
    Tunnel,
    Veth,
    VxlanTunnel,
)
from netsim.network.devices.base import Devices, Stages
from netsim.network.devices.nat import Conntrack, Nat, Router
from netsim.network.drivers.base import Driver, DriverProblem
from netsim.network.drivers.bridge import BridgeDriver
from netsim.network.drivers.overlay import OverlayDriver
from netsim.network.linux.ipvs.layout import dest_at
from netsim.scenario.schema.networks import NetworkSpec

__all__ = [
    "Bridge",
    "BridgeDriver",
    "Conntrack",
    "Device",
    "Devices",
    "Direction",
    "Driver",
    "DriverProblem",
    "IpsecTunnel",
    "Ipvs",
    "Nat",
    "NetworkSpec",
    "OverlayDriver",
    "Router",
    "Stages",
    "Tunnel",
    "Veth",
    "VxlanTunnel",
    "dest_at",
    "view_ints_at",
]
