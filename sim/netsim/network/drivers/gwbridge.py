"""docker_gwbridge: the way to the outside for what has only overlay networks, and the way into the mesh.

It is a bridge with icc off that the engine makes on every node of a swarm.
"""

from __future__ import annotations

from netsim.network.drivers.bridge import BridgeDriver
from netsim.scenario.schema.networks import NetworkSpec

SUBNET = "172.18.0.0/16"
#: As the engine makes it (daemon/libnetwork/default_gateway_linux.go).
GWBRIDGE_NETWORK = NetworkSpec(driver="bridge", subnet=SUBNET, icc=False)


class GatewayBridgeDriver(BridgeDriver):
    """The bridge that Docker makes itself; nobody attaches to it by name."""

    name = "docker_gwbridge"
    has_dns = False
