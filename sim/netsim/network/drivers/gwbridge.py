"""The docker_gwbridge network, a bridge that Docker creates on every node of a swarm.

It gives external access to tasks that have only overlay networks, and it connects the node's
published ports to the ingress sandbox.
"""

from __future__ import annotations

from netsim.network.drivers.bridge import BridgeDriver
from netsim.scenario.schema.networks import NetworkSpec

GWBRIDGE_NAME = "docker_gwbridge"
#: Docker's settings for this network (daemon/libnetwork/default_gateway_linux.go).
GWBRIDGE_NETWORK = NetworkSpec(driver="bridge", icc=False)


class GatewayBridgeDriver(BridgeDriver):
    """Driver of docker_gwbridge. Only Docker itself attaches containers to it."""

    name = GWBRIDGE_NAME
    has_dns = False
