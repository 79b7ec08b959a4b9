"""The stable interface for third-party network drivers and IPVS schedulers.

Plug-ins should import from this module only, because the modules behind it can move.

A network driver subclasses `Driver`, or a built-in driver, and is registered under the entry point
group `netsim.drivers`. An IPVS scheduler is a module with a function
`schedule(tables, service, packet)`, registered under `netsim.schedulers`. It reads the backends
with `dest_at` and its own state with `view_ints_at`. `netsim.testing` has contract tests for both.

Example:
    >>> from netsim.network.plugins import OverlayDriver
    >>> class WeaveDriver(OverlayDriver):
    ...     name = "weave"
"""

from netsim.core.jit.records import view_ints_at
from netsim.network.drivers.base import Driver, DriverProblem, Stages, conntrack_stage
from netsim.network.drivers.bridge import BridgeDriver
from netsim.network.drivers.overlay import OverlayDriver
from netsim.network.linux.ipvs.layout import dest_at
from netsim.scenario.schema.networks import NetworkSpec

__all__ = [
    "BridgeDriver",
    "Driver",
    "DriverProblem",
    "NetworkSpec",
    "OverlayDriver",
    "Stages",
    "conntrack_stage",
    "dest_at",
    "view_ints_at",
]
