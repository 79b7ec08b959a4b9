"""Packets between nodes that are larger than a card takes.

Docker does not look at the cards when it sets a network's MTU. What is then put around a full packet makes it
too large. If it is so for the sender's own card, a tunnel may tell the sender, whose TCP then sends less, or the kernel
cuts the packet into fragments. If only the receiver's card takes less, nobody is told: full packets vanish there, while small ones pass.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from netsim.network.linux.sysctl import (
    PMTU_CHECKSUM_FIXED_IN,
    has_pmtu_checksum_bug,
    has_tunnel_pmtu_discovery,
)
from netsim.network.model.entities import Model, NetworkPlan, SwarmNode
from netsim.network.model.problems import ModelProblems


class LargestPacket(NamedTuple):
    """The largest packet (bytes) that a network sends between nodes, and the node whose card takes least of it.

    Where senders are told or their kernel cuts, this is what the largest card of a sender lets pass, and where they are told in vain
    what it does not."""

    plan: NetworkPlan
    node: SwarmNode
    size_bytes: int

    @property
    def is_oversize(self) -> bool:
        """Whether the card does not take it."""
        return self.size_bytes > self.node.effective_mtu_bytes


def pmtu_black_hole_bytes(plan: NetworkPlan, node: SwarmNode) -> int | None:
    """Where a node's kernel tells TCP of too large packets in vain: the largest packet (bytes) that its tunnel takes. More vanishes there."""
    driver, network = plan.driver, plan.spec
    told = driver.reports_path_mtu(network) and driver.can_fragment(network)
    if not told or not has_pmtu_checksum_bug(node.profile.kernel["version"]):
        return None
    most = driver.reported_mtu(network, node.nic.mtu)
    return most if driver.mtu(network, node.nic.mtu) > most else None


def fragmented_packets(model: Model) -> Iterator[LargestPacket]:
    """Full packets (bytes) that a sender's kernel cuts into fragments for its own card: of each network, the worst node."""
    for plan, nodes in _sending_nodes(model):
        driver, network, cuts = plan.driver, plan.spec, []
        if not driver.can_fragment(network):
            continue
        for node in nodes:
            inner, card = driver.mtu(network, node.nic.mtu), node.nic.mtu
            more = driver.underlay_mtu(network, card) - inner
            if driver.reports_path_mtu(network) and has_tunnel_pmtu_discovery(
                node.profile.kernel["version"]
            ):
                inner = min(inner, driver.reported_mtu(network, card))
            if inner + more > card:
                cuts.append(LargestPacket(plan, node, inner + more))
        if cuts:
            yield max(cuts, key=lambda sent: sent.size_bytes - sent.node.nic.mtu)


def _sending_nodes(model: Model) -> Iterator[tuple[NetworkPlan, list[SwarmNode]]]:
    """Networks that have endpoints on more than one node, or whose endpoints stand in the underlay, with the first of their nodes of each
    kind: the others have the same card."""
    for name, plan in model.networks.items():
        nodes = list(map(model.nodes.__getitem__, model.endpoint_counts.get(name, ())))
        if name == model.ingress_network and nodes:
            nodes = list(model.nodes.values())
        if len(nodes) >= 2 or plan.driver.is_on_underlay:
            kinds: dict[tuple[str, bool], SwarmNode] = {}
            for node in nodes:
                kinds.setdefault((node.group, node.is_guest), node)
            yield plan, list(kinds.values())


def largest_packets(model: Model) -> Iterator[LargestPacket]:
    """Of every network that sends packets between nodes."""
    for plan, nodes in _sending_nodes(model):
        sizes = [(plan.driver.underlay_mtu(plan.spec, node.nic.mtu), node) for node in nodes]
        if sizes and (
            plan.driver.reports_path_mtu(plan.spec) or plan.driver.can_fragment(plan.spec)
        ):
            most = max(
                size if pmtu_black_hole_bytes(plan, node) else min(size, node.nic.mtu)
                for size, node in sizes
            )
            sizes = [(most, node) for _, node in sizes]
        sent = [LargestPacket(plan, node, size) for size, node in sizes if size]
        if sent:
            yield max(sent, key=lambda one: one.size_bytes - one.node.effective_mtu_bytes)


def check_packet_sizes(model: Model, problems: ModelProblems) -> None:
    """One problem for each network whose full packets are too large for a card.

    A scenario that was told to `Scenario.tolerate` runs all the same: its packets are dropped at that card.
    """
    for sent in largest_packets(model):
        if sent.is_oversize and not model.scenario.tolerant:
            name = sent.plan.name
            most = f"packets between nodes of at most {sent.node.effective_mtu_bytes} bytes, the MTU of {_whose(sent.node)}"
            own = name in model.scenario.networks
            path = ("networks", name) if own else ("nodes", sent.node.group, "nic", "mtu")
            problems.add(path, "PACKET_TOO_LARGE", most, f"{sent.size_bytes} bytes", mtu_help(sent))


def _whose(node: SwarmNode) -> str:
    return node.name if node.effective_mtu_bytes == node.nic.mtu else "the fabric"


def largest_fitting_mtu(sent: LargestPacket) -> int:
    """The MTU of the network with which its packets fit (bytes)."""
    driver, network, most = sent.plan.driver, sent.plan.spec, sent.node.effective_mtu_bytes
    fits = driver.mtu(network, most) - (sent.size_bytes - most)
    while driver.underlay_mtu(network.model_copy(update={"mtu": fits}), most) > most:
        fits -= 1
    return fits


def mtu_help(sent: LargestPacket) -> str:
    """What to write so that its packets fit."""
    help = f"set networks.{sent.plan.name}.mtu: {largest_fitting_mtu(sent)}"
    if pmtu_black_hole_bytes(sent.plan, sent.node) is None:
        return help
    mended = ", ".join(
        f"{major}.{minor}.{release}" for (major, minor), release in PMTU_CHECKSUM_FIXED_IN.items()
    )
    version = sent.node.profile.kernel["version"]
    return f"{help}; Linux {version} tells senders with a wrong checksum, {mended} and from 6.5 on rightly"
