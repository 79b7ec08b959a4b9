"""Finds the overlays that Docker creates without an error, but never gives any addresses.

Their tasks stay in the state "new". `subnets` has the third cause, an overlap.
"""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.drivers.overlay import VNI_OPTION, list_requested_vnis
from netsim.network.model.entities import Model
from netsim.network.model.problems import ModelProblems
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.problems import PathTuple

#: The VXLAN ID of the first overlay, which is Docker's own ingress network.
FIRST_VNI = 4096


class UnallocatedNetwork(NamedTuple):
    """An overlay that has tasks, but no addresses for them.

    Attributes:
        network: Its name.
        key_path: The key that causes it.
        value: The IPv6 subnet or the VXLAN ID.
        other: The network that already has that ID, or None for an IPv6 subnet.
    """

    network: str
    key_path: PathTuple
    value: str
    other: str | None = None


def list_unallocated_networks(model: Model) -> list[UnallocatedNetwork]:
    """Return the overlays in use that stay without addresses. They are created in file order."""
    scenario = model.scenario
    managers = (name for name, group in scenario.nodes.items() if group.role == "manager")
    allocates_ipv6 = all(
        get_engine_behavior_value("allocates_ipv6_subnets", scenario.release(x)) for x in managers
    )
    owners = (
        {} if model.ingress_network in scenario.networks else {FIRST_VNI: model.ingress_network}
    )
    found = []
    for name, spec in scenario.networks.items():
        if spec.driver != "overlay":
            continue
        vnis = list_requested_vnis(spec)
        if spec.ipv6_subnet and not allocates_ipv6:
            found.append(
                UnallocatedNetwork(name, ("networks", name, "ipv6_subnet"), spec.ipv6_subnet)
            )
        elif taken := [vni for vni in vnis if vni in owners]:
            path = ("networks", name, "options", VNI_OPTION)
            found.append(UnallocatedNetwork(name, path, str(taken[0]), owners[taken[0]]))
        else:
            owners |= dict.fromkeys(vnis, name)
    return [each for each in found if each.network in model.endpoint_counts]


def report_unallocated_networks(model: Model, problems: ModelProblems) -> None:
    """Report each of these networks as a problem of the scenario."""
    for network, path, value, other in list_unallocated_networks(model):
        reason = f'network "{other}" has its VXLAN ID' if other else "it has the IPv6 subnet"
        problems.report(
            path,
            "NETWORK_UNALLOCATED",
            f'no task starts on network "{network}", because {reason} {value}',
            "remove the option, so that Docker chooses an ID"
            if other
            else "remove the IPv6 subnet",
        )
