"""docker-proxy, which relays connections to a published port from within its node."""

from netsim.network.devices.base import Device


class DockerProxy(Device):
    """A user-space process that receives data on one socket and sends it on another.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).
    """

    stages = ("ip.recv", "proxy")
