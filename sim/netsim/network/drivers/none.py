"""The driver of the network "none", where a container has only a loopback interface."""

from __future__ import annotations

from typing_extensions import override

from netsim.network.drivers.base import Driver
from netsim.scenario.schema.networks import NetworkSpec


class NullDriver(Driver):
    """Driver that gives a container no network access."""

    name = "none"
    has_addresses = False
    has_dns = False

    @override
    def isolation_reason(self, network: NetworkSpec, *, same_node: bool) -> str | None:
        return "has only a loopback interface; use another network"

    @override
    def host_isolation_reason(self, network: NetworkSpec) -> str | None:
        return "has only a loopback interface; use another network"
