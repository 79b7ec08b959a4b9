"""Compares what the networks need with the limits of bridges, tunnels and NICs (their MTU)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import Message, message
from netsim.network.devices import Bridge, IpsecTunnel, VxlanTunnel
from netsim.network.drivers.macvlan import is_macvlan_passthru_mode
from netsim.network.drivers.registry import GWBRIDGE_NAME
from netsim.network.limits.base import (
    NEAR_LIMIT_USAGE_FRACTION,
    Limit,
    limit_rule,
    make_limit,
    scenario_key_path_of_network,
)
from netsim.network.model.bridge_mtus import is_dropped_by_fabric, list_oversize_bridges
from netsim.network.model.entities import Model
from netsim.network.model.mtu_checks import (
    LargestPacket,
    find_routing_mesh_path_mtu_bytes,
    iter_largest_packet_per_network,
    iter_packets_needing_fragmentation,
    largest_fitting_mtu,
    pmtu_black_hole_threshold_bytes,
)
from netsim.scenario.problems import format_key_path


def _count_endpoints_by_network_and_node(model: Model) -> dict[str, Counter[str]]:
    """Count the containers and load-balancer sandboxes on each network and node.

    Networks without any are left out.
    """
    counts = {name: Counter(model.endpoint_counts.get(name)) for name in model.networks}
    for name, deployed_network in model.networks.items():
        counts[name].update(deployed_network.load_balancer_ips.keys())
    counts[GWBRIDGE_NAME].update(model.networks[model.ingress_network].load_balancer_ips.keys())
    return {name: by_node for name, by_node in counts.items() if by_node}


@limit_rule
def check_bridge_port_limit(model: Model) -> Iterator[Limit]:
    """Check that no Linux bridge needs more ports than the kernel allows.

    Each attached container needs one port, and an overlay's VXLAN device needs another.
    """
    for name, by_node in _count_endpoints_by_network_and_node(model).items():
        driver = model.networks[name].driver
        if model.networks[name].has_bridge:
            node, count = by_node.most_common(1)[0]
            used = count + (driver.scope == "swarm" and len(by_node) > 1)
            yield make_limit(
                "bridge-ports",
                f"{name} on {node}",
                used,
                Bridge.max_ports,
                scenario_key_path_of_network(model, name),
                message(
                    "limit.bridge_ports", network=name, node=node, used=used, max=Bridge.max_ports
                ),
                message("limit.fix_bridge_ports"),
                is_hard=True,
            )


@limit_rule
def check_encrypted_overlay_gso_bug(model: Model) -> Iterator[Limit]:
    """Find encrypted overlays on kernels that drop their GSO packets.

    Users have reported a drop from 113 to 0.3 MB/s (coreos/bugs#2294), from 900 to between 3 and
    55 Mbit/s (weave#3075), and to 1% of the throughput (moby#33133).
    """
    for name, by_node in model.endpoint_counts.items():
        deployed_network = model.networks[name]
        devices = deployed_network.driver.underlay_devices(deployed_network.spec)
        if len(by_node) < 2 or IpsecTunnel() not in devices:
            continue
        affected = [node for node in by_node if IpsecTunnel.drops_gso_packets(model.nodes[node])]
        if affected:
            yield make_limit(
                "encrypted-gso",
                f"{name} on {affected[0]}",
                len(affected),
                0,
                scenario_key_path_of_network(model, name),
                message(
                    "limit.encrypted_gso",
                    network=name,
                    nodes=affected,
                    kernel=str(model.nodes[affected[0]].profile.kernel["version"]),
                ),
                message("limit.fix_encrypted_gso"),
            )


@limit_rule
def check_arp_flooding(model: Model) -> Iterator[Limit]:
    """Find bridges with so many containers that an ARP broadcast does not reach them all."""
    for name, by_node in _count_endpoints_by_network_and_node(model).items():
        node, count = by_node.most_common(1)[0]
        maximum = Bridge.max_flooded_ports(model.nodes[node])
        if model.networks[name].has_bridge and count > NEAR_LIMIT_USAGE_FRACTION * maximum:
            yield make_limit(
                "arp",
                f"{name} on {node}",
                count,
                maximum,
                scenario_key_path_of_network(model, name),
                message("limit.arp", network=name, node=node, used=count, max=maximum),
                message("limit.fix_arp"),
            )


@limit_rule
def check_neighbor_and_fdb_table_sizes(model: Model) -> Iterator[Limit]:
    """Check the size of the neighbor and forwarding (FDB) tables that overlay networks need.

    A node keeps one entry in each table for every endpoint on another node.
    """
    fdb_entries: Counter[str] = Counter()
    for name, by_node in _count_endpoints_by_network_and_node(model).items():
        if model.networks[name].driver.scope == "swarm":
            total = by_node.total()
            remote = Counter({node: total - local for node, local in by_node.items()})
            fdb_entries.update(remote)
            node, used = remote.most_common(1)[0]
            configured = round(model.get_kernel_settings(node)["gc_thresh3"])
            maximum = max(configured, VxlanTunnel.max_neighbor_entries)
            yield make_limit(
                "neighbors",
                f"{name} on {node}",
                used,
                maximum,
                scenario_key_path_of_network(model, name),
                message("limit.neighbors", network=name, node=node, used=used, max=maximum),
                message("limit.fix_overlay_size"),
            )
    for node, used in fdb_entries.most_common(1):
        yield make_limit(
            "fdb",
            node,
            used,
            VxlanTunnel.max_fdb_entries,
            ("networks",),
            message("limit.fdb", node=node, used=used, max=VxlanTunnel.max_fdb_entries),
            message("limit.fix_overlay_size"),
        )


@limit_rule
def check_packets_fit_underlay_mtu(model: Model) -> Iterator[Limit]:
    """Compare each network's largest packet between nodes with the MTU of the underlay."""
    for packet in iter_largest_packet_per_network(model):
        network = packet.network.name
        node = packet.node
        yield make_limit(
            "mtu",
            f"{network} on {node.name}",
            packet.size_bytes + node.vpn_header_bytes,
            node.effective_mtu_bytes,
            scenario_key_path_of_network(model, network),
            message(
                "limit.mtu",
                network=network,
                node=node.name,
                packet_bytes=packet.size_bytes + node.vpn_header_bytes,
                mtu_bytes=node.effective_mtu_bytes,
            ),
            _suggest_mtu(packet) if packet.is_oversize else None,
            is_hard=True,
            near_fraction=1,
        )


@limit_rule
def check_fragmentation(model: Model) -> Iterator[Limit]:
    """Find networks whose full-size packets the sender's kernel has to fragment."""
    for packet in iter_packets_needing_fragmentation(model):
        network = packet.network.name
        node = packet.node
        yield make_limit(
            "fragments",
            f"{network} on {node.name}",
            packet.size_bytes,
            node.max_unfragmented_bytes,
            scenario_key_path_of_network(model, network),
            message(
                "limit.fragments",
                network=network,
                node=node.name,
                packet_bytes=packet.size_bytes,
                mtu_bytes=node.max_unfragmented_bytes,
            ),
            _suggest_mtu(packet),
            near_fraction=1,
        )


@limit_rule
def check_routing_mesh_path_mtu(model: Model) -> Iterator[Limit]:
    """Report a routing mesh whose large requests depend on path MTU discovery.

    Full-size packets from external clients then do not fit in the ingress network's tunnel. Large
    requests hang if a firewall drops the ICMP errors that make clients send smaller packets.
    """
    if (mtu_bytes := find_routing_mesh_path_mtu_bytes(model)) is not None:
        network = model.ingress_network
        yield make_limit(
            "path-mtu",
            network,
            mtu_bytes,
            None,
            scenario_key_path_of_network(model, network),
            message("limit.path_mtu", network=network, mtu_bytes=mtu_bytes),
            message("limit.sentence", clause=message("change.ingress_mtu", mtu_bytes=mtu_bytes)),
        )


@limit_rule
def check_bridge_mtus(model: Model) -> Iterator[Limit]:
    """Find bridges whose containers ask other hosts for packets that cannot reach their node."""
    for bridge in list_oversize_bridges(model):
        name = bridge.network.name
        node = bridge.node
        max_bytes = node.effective_mtu_bytes
        detail = message(
            "limit.bridge_mtu",
            network=name,
            node=node.name,
            mtu_bytes=bridge.mtu_bytes,
            max_bytes=max_bytes,
            is_silent=is_dropped_by_fabric(bridge.network, node),
        )
        key = format_key_path(bridge.key_path)
        fix = message("limit.fix_bridge_mtu", network=name, mtu_bytes=max_bytes, key=key)
        path = scenario_key_path_of_network(model, name)
        where = f"{name} on {node.name}"
        yield make_limit("bridge-mtu", where, bridge.mtu_bytes, None, path, detail, fix)


def _suggest_mtu(packet: LargestPacket) -> Message:
    has_bug = pmtu_black_hole_threshold_bytes(packet.network, packet.node) is not None
    return message(
        "limit.fix_mtu",
        network=packet.network.name,
        mtu_bytes=largest_fitting_mtu(packet),
        buggy_kernel=str(packet.node.profile.kernel["version"]) if has_bug else None,
    )


@limit_rule
def check_one_passthru_endpoint_per_node(model: Model) -> Iterator[Limit]:
    """Check that a macvlan network in passthru mode has only one endpoint per node."""
    for name, by_node in _count_endpoints_by_network_and_node(model).items():
        if is_macvlan_passthru_mode(model.networks[name].spec):
            node, used = by_node.most_common(1)[0]
            yield make_limit(
                "passthru",
                f"{name} on {node}",
                used,
                1,
                scenario_key_path_of_network(model, name),
                message("limit.passthru", network=name, node=node, used=used),
                message("limit.fix_passthru"),
                is_hard=True,
                near_fraction=1,
            )
