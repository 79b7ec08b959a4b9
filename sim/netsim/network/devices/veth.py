"""The veth pair, which connects a container's network namespace to a bridge."""

from netsim.network.devices.base import Device


class Veth(Device):
    """A virtual Ethernet cable between two network namespaces.

    Handlers in `simulation.dataplane.handlers`: `skb.sum_stage_costs` (CPU time).
    """

    stages = ("veth",)
