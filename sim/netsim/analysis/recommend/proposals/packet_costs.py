"""Proposals that give packets a shorter path, or that need fewer packets."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.host_network import list_connected_endpoints, plan_host_network
from netsim.analysis.experiment.improvement import is_larger
from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.messages import message
from netsim.network.model.mtu_checks import iter_largest_packet_per_network, largest_fitting_mtu
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario


def propose_host_network(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the host network for the services of the workload at which a cause is."""
    if cause.where in cause.scenario.load:
        values = plan_host_network(cause.model, cause.where)
        names = list(dict.fromkeys(path[1] for path in values))
        yield from propose_settings(
            cause.scenario, values, message("change.host_network", names=names)
        )


def propose_loopback(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the host network for a node's own clients. Loopback reuses ports in TIME_WAIT."""
    load = cause.scenario.load.get(cause.where)
    if load and load.from_ in cause.model.nodes:
        yield from propose_host_network(cause)


def propose_larger_mtu(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose the MTU that the NICs allow for a workload's overlays, or else jumbo frames.

    A full link gains only the size of the headers. That is worth a try for a bulk transfer, if the
    NICs need no change.
    """
    scenario = cause.scenario
    is_link = cause.code == "link"
    workloads = [
        name
        for name, load in scenario.load.items()
        if name == cause.where or (is_link and load.bulk)
    ]
    names = [name for each in workloads for name in list_connected_endpoints(scenario, each)]
    used = {network for name in names for network in scenario.endpoints[name].networks}
    nic_mtu = min(spec.nic.mtu for spec in scenario.nodes.values())
    jumbo_mtu = get_proposed("jumbo_mtu_bytes")
    for packet in iter_largest_packet_per_network(cause.model):
        name = packet.network.name
        if name not in used or name not in scenario.networks:
            continue
        mtu = largest_fitting_mtu(packet)
        values: dict[PathTuple, int] = {}
        if is_larger(mtu, packet.size_bytes):
            step = message("change.mtu", network=name, mtu=mtu)
        elif not is_link and is_larger(jumbo_mtu, nic_mtu) and _may_have_jumbo_frames(scenario):
            mtu += jumbo_mtu - nic_mtu
            values = {("nodes", group, "nic", "mtu"): jumbo_mtu for group in scenario.nodes}
            step = message("change.jumbo_frames", network=name, mtu=mtu, nic_mtu=jumbo_mtu)
        else:
            continue
        values["networks", name, "mtu"] = mtu
        yield from propose_settings(scenario, values, step)


def _may_have_jumbo_frames(scenario: Scenario) -> bool:
    """Return False if a cloud, a WAN, a VPN or the fabric sets the size of the frames."""
    if any(spec.machine for spec in scenario.nodes.values()):
        return False
    return not (
        scenario.fabric.mtu or scenario.fabric.wan or scenario.underlay.vpn or scenario.underlay.mtu
    )
