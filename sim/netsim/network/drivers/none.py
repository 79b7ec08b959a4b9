"""The network none: a namespace with a loopback interface and nothing else."""

from __future__ import annotations

from netsim.network.drivers.base import Driver
from netsim.scenario.schema.networks import NetworkSpec


class NullDriver(Driver):
    """No way in, no way out."""

    name = "none"
    has_addresses = False
    has_dns = False

    def isolation_reason(self, network: NetworkSpec, same_node: bool) -> str | None:
        return "has only a loopback interface"

    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        return "has only a loopback interface"
