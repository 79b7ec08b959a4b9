"""macvlan: every container has a MAC address of its own on the node's card.

``bridge``: containers of one node reach each other inside the card's driver; ``private``: never; ``vepa``: by way
of the switch, if it sends frames back where they came from; ``passthru``: one container has the card to itself.
"""

from __future__ import annotations

from netsim.network.drivers.subinterface import SubinterfaceDriver
from netsim.scenario.schema.networks import NetworkSpec


class MacvlanDriver(SubinterfaceDriver):
    """A MAC address for each container."""

    name = "macvlan"
    modes = ("bridge", "private", "vepa", "passthru")

    def isolation_reason(self, network: NetworkSpec, same_node: bool) -> str | None:
        mode = network.mode or self.modes[0]
        if same_node and mode == "private":
            return "is private: its containers on one node never reach each other"
        if same_node and mode == "passthru":
            return "is passthru: one container has the parent to itself"
        return super().isolation_reason(network, same_node)

    def needs_hairpin(self, network: NetworkSpec) -> bool:
        return network.mode == "vepa"
