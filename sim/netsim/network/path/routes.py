"""Composes the stages of the network drivers into request and reply paths."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from netsim.network.drivers.base import Stages
from netsim.network.drivers.ingress import IngressDriver
from netsim.network.linux.qdisc import count_flow_queues
from netsim.network.linux.sysctl import has_tunnel_pmtu_discovery
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import (
    OUTSIDE_ENDPOINT,
    DeployedNetwork,
    Model,
    SwarmNode,
    cached_per_model,
    nic_tx_queue_name,
)
from netsim.network.model.fabric import iter_inter_switch_port_capacities
from netsim.network.model.mtu_checks import pmtu_black_hole_threshold_bytes
from netsim.network.path.builder import TCP_IP_HEADER_BYTES, PathBuilder
from netsim.network.path.reachability import HOST_NETWORK_NAME, Reachability
from netsim.network.path.stage import LinkSpec, PacketPath, StageExecutionContext
from netsim.scenario.schema.nodes import NicSpec

INTERNET_MTU_BYTES = 1500
#: The limit of fq_codel, the qdisc in front of the transmit ring (net/sched/sch_fq_codel.c).
QDISC_LIMIT_PACKETS = 10_240


def build_request_packet_path(
    model: Model,
    reachability: Reachability,
    src: str,
    dst: str,
    entry_node: str | None,
    *,
    is_new: bool = False,
    udp: bool = False,
) -> PacketPath:
    """Build the path of a request.

    Args:
        model: The swarm.
        reachability: The result of `resolve_target` for this source.
        src: A task, a container, a node or "outside".
        dst: The selected backend, one of `reachability.candidates`.
        entry_node: The selected entry node of the routing mesh, or None if it is not used.
        is_new: Build the path of a connection's first packet.
        udp: Build the path of a datagram.
    """
    client, server = _node_of(model, src), _node_of(model, dst)
    entry = model.nodes[entry_node] if entry_node else None
    deployed_network = model.networks[reachability.network]
    egress = model.networks[reachability.egress_network]
    driver, network, kind = deployed_network.driver, deployed_network.spec, reachability.kind
    mtu_bytes = _path_mtu_bytes(model, reachability, client, server, entry, udp=udp)
    builder = PathBuilder(model, mtu_bytes, deployed_network, udp=udp, is_new=is_new)
    # These take a container to a port of a remote or local node. Nodes need no such stages.
    to_remote_port = egress.driver.egress_stages(egress.spec, is_new=is_new)
    to_local_port = egress.driver.to_host_stages(egress.spec, is_new=is_new)
    if kind == "ingress":
        assert entry is not None
        assert server is not None
        _add_routing_mesh_request_stages(
            builder, deployed_network, client, to_remote_port, entry, server, is_new=is_new
        )
    elif kind == "host":
        published = driver.published_port_stages(network, is_new=is_new)
        _add_stages_between_hosts(builder, client, server, to_remote_port, published)
    elif kind == "vip" and isinstance(driver, IngressDriver):
        # The client enters the mesh on its own node, so the sandbox runs in the client's thread.
        before = to_local_port + _remove_forwarding_stages(
            driver.sandbox_stages(network, is_new=is_new)
        )
        _add_container_to_container_stages(
            builder, deployed_network, client, server, before, driver.redirect_stages(is_new=is_new)
        )
    elif kind in ("vip", "direct"):
        before = driver.vip_stages(network, is_new=is_new) if kind == "vip" else ()
        _add_container_to_container_stages(builder, deployed_network, client, server, before, ())
    elif client is not None and client is server:
        stages = _same_node_stages(deployed_network, kind, is_new=is_new)
        builder.send(client, *to_local_port, *stages, "ip.recv").deliver(client)
    else:
        _add_stages_between_hosts(
            builder, client, server, driver.egress_stages(network, is_new=is_new), ()
        )
    return builder.build()


def build_reply_packet_path(
    model: Model, reachability: Reachability, src: str, dst: str, entry_node: str | None
) -> PacketPath:
    """Build the path of the reply from `dst` to `src`. See `build_request_packet_path`."""
    client, server = _node_of(model, src), _node_of(model, dst)
    entry = model.nodes[entry_node] if entry_node else None
    deployed_network = model.networks[reachability.network]
    egress = model.networks[reachability.egress_network]
    driver, network, kind = deployed_network.driver, deployed_network.spec, reachability.kind
    builder = PathBuilder(
        model, _path_mtu_bytes(model, reachability, server, client, entry), deployed_network
    )
    from_remote_port = egress.driver.egress_reply_stages(egress.spec)
    from_local_port = egress.driver.from_host_stages(egress.spec, is_new=False)
    if kind == "ingress":
        assert entry is not None
        assert server is not None
        _add_routing_mesh_reply_stages(
            builder, deployed_network, client, from_remote_port, entry, server
        )
    elif kind == "host":
        published = driver.published_port_reply_stages(network)
        _add_stages_between_hosts(builder, server, client, published, from_remote_port)
    elif kind == "vip" and isinstance(driver, IngressDriver):
        after = _remove_forwarding_stages(driver.sandbox_reply_stages(network)) + from_local_port
        _add_container_to_container_stages(
            builder, deployed_network, server, client, driver.redirect_reply_stages(), after
        )
    elif kind in ("vip", "direct"):
        after = driver.vip_reply_stages(network) if kind == "vip" else ()
        _add_container_to_container_stages(builder, deployed_network, server, client, (), after)
    elif client is not None and client is server:
        stages = _same_node_reply_stages(deployed_network, kind)
        builder.send(client, *stages, *from_local_port, "ip.recv").deliver(client)
    else:
        _add_stages_between_hosts(builder, server, client, (), driver.egress_reply_stages(network))
    return builder.build()


def _same_node_stages(deployed_network: DeployedNetwork, kind: str, *, is_new: bool) -> Stages:
    """Return the stages of a request between a node and a container on it, in either direction."""
    if kind == "loopback":
        return ()
    if kind == "own":
        return _remove_forwarding_stages(
            deployed_network.driver.published_port_stages(deployed_network.spec, is_new=is_new)
        )
    if kind in ("node", "proxy"):
        stages = deployed_network.driver.from_host_stages(deployed_network.spec, is_new=is_new)
        return stages if kind == "node" else ("ip.recv", "proxy", *stages)
    return deployed_network.driver.to_host_stages(deployed_network.spec, is_new=is_new)


def _same_node_reply_stages(deployed_network: DeployedNetwork, kind: str) -> Stages:
    """Return the stages of a reply between a node and a container on it, in either direction."""
    if kind == "loopback":
        return ()
    if kind == "own":
        return _remove_forwarding_stages(
            deployed_network.driver.published_port_reply_stages(deployed_network.spec)
        )
    if kind in ("node", "proxy"):
        stages = deployed_network.driver.to_host_stages(deployed_network.spec, is_new=False)
        return stages if kind == "node" else (*stages, "ip.recv", "proxy")
    return deployed_network.driver.from_host_stages(deployed_network.spec, is_new=False)


def _remove_forwarding_stages(stages: Stages) -> Stages:
    """Remove the IP forwarding step from a list of steps, for traffic within one node."""
    return tuple(stage for stage in stages if stage != "ip.forward")


def _add_container_to_container_stages(
    builder: PathBuilder,
    deployed_network: DeployedNetwork,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    before: Stages,
    after: Stages,
) -> None:
    """Add the processing steps between two containers on the same network to a packet path.

    `before` and `after` are extra steps at the sender and at the receiver.
    """
    driver, network = deployed_network.driver, deployed_network.spec
    if sender is not None and sender is receiver and not driver.needs_hairpin(network):
        # The kernel processes a veth's backlog in the sender's context.
        local = driver.local_stages(network)
        builder.send(sender, *before, *local, *after, "ip.recv").deliver(receiver)
    else:
        transmit, receive = driver.transmit_stages(network), driver.receive_stages(network)
        _add_stages_between_hosts(
            builder, sender, receiver, (*before, *transmit), (*receive, *after)
        )


def _add_stages_between_hosts(
    builder: PathBuilder,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    transmit_stages: Stages,
    receive_stages: Stages,
) -> None:
    """Add the steps from a sender, over the physical network, to a receiver to a packet path.

    A `sender` or `receiver` of None is an external host.
    """
    if sender is not None:
        builder.send(sender, *transmit_stages, "nic.xmit")
    _add_links_between_nics(builder, sender, receiver)
    if receiver is not None:
        builder.receive(receiver, "nic.rx", *receive_stages).deliver(receiver)


def _add_links_between_nics(
    builder: PathBuilder, sender: SwarmNode | None, receiver: SwarmNode | None
) -> None:
    """Add the links and switches between two NICs. None stands for an external host."""
    if sender is None:
        assert receiver is not None
        builder.add_stages_from_external_host(receiver)
    elif receiver is None:
        builder.add_stages_to_external_host(sender)
    else:
        builder.add_nic_to_nic_stages(sender, receiver)


def _add_routing_mesh_request_stages(
    builder: PathBuilder,
    deployed_network: DeployedNetwork,
    client: SwarmNode | None,
    client_stages: Stages,
    entry: SwarmNode,
    server: SwarmNode,
    *,
    is_new: bool,
) -> None:
    driver, network = deployed_network.driver, deployed_network.spec
    assert isinstance(driver, IngressDriver)
    if client is not None:
        builder.send(client, *client_stages, "nic.xmit")
    _add_links_between_nics(builder, client, entry)
    # This is not `receive`, because IPVS has yet to select the backend that reads the packet.
    builder.add_cpu_stages(
        entry,
        StageExecutionContext.SOFTIRQ,
        "nic.rx",
        *driver.sandbox_stages(network, is_new=is_new),
    )
    if entry is server:
        stages = driver.local_stages(network)
    else:
        builder.add_cpu_stages(
            entry, StageExecutionContext.SOFTIRQ, *driver.transmit_stages(network), "nic.xmit"
        )
        builder.add_nic_to_nic_stages(entry, server)
        stages = ("nic.rx", *driver.receive_stages(network))
    builder.receive(server, *stages, *driver.redirect_stages(is_new=is_new)).deliver(server)


def _add_routing_mesh_reply_stages(
    builder: PathBuilder,
    deployed_network: DeployedNetwork,
    client: SwarmNode | None,
    client_stages: Stages,
    entry: SwarmNode,
    server: SwarmNode,
) -> None:
    driver, network = deployed_network.driver, deployed_network.spec
    assert isinstance(driver, IngressDriver)
    redirect, sandbox = driver.redirect_reply_stages(), driver.sandbox_reply_stages(network)
    if entry is server:
        builder.send(server, *redirect, *driver.local_stages(network), *sandbox, "nic.xmit")
    else:
        transmit, receive = driver.transmit_stages(network), driver.receive_stages(network)
        builder.send(server, *redirect, *transmit, "nic.xmit").add_nic_to_nic_stages(server, entry)
        builder.add_cpu_stages(
            entry, StageExecutionContext.SOFTIRQ, "nic.rx", *receive, *sandbox, "nic.xmit"
        )
    _add_links_between_nics(builder, entry, client)
    if client is not None:
        builder.receive(client, "nic.rx", *client_stages).deliver(client)


def _node_of(model: Model, name: str) -> SwarmNode | None:
    """Return the node that a task runs on. A node's name returns that node itself.

    Returns None for "outside", which stands for external hosts.
    """
    if name == OUTSIDE_ENDPOINT:
        return None
    return model.nodes[name] if name in model.nodes else model.tasks[name].node


def _path_mtu_bytes(
    model: Model,
    reachability: Reachability,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    entry: SwarmNode | None,
    *,
    udp: bool = False,
) -> int:
    """Return the largest IP packet that the sender uses.

    Both ends announce an MSS, and the smaller one applies (RFC 9293, 3.7.1). The sender also learns
    its local NIC's MTU if the packet is routed there (RFC 1191), or if a tunnel reports it.
    """
    deployed_network, kind = model.networks[reachability.network], reachability.kind
    driver, network = deployed_network.driver, deployed_network.spec
    if kind == "loopback" or (
        kind == "direct" and driver.name == HOST_NETWORK_NAME and sender is receiver
    ):
        # The loopback MTU of 65,536 bytes is larger than any GSO skb.
        return load_tcp_constants().unit_bytes + TCP_IP_HEADER_BYTES
    nodes = [node for node in (sender, receiver, entry) if node is not None]
    mtus = [driver.mtu(network, node.nic.mtu) for node in nodes]
    if sender is None or receiver is None:
        mtus.append(INTERNET_MTU_BYTES)
    if kind in ("nat", "routed", "host"):
        mtus += [node.nic.mtu for node in nodes]
    if reachability.egress_network != HOST_NETWORK_NAME and sender is not None:
        egress = model.networks[reachability.egress_network]
        mtus.append(egress.driver.mtu(egress.spec, sender.nic.mtu))
    if entry is not None:
        mtus.append(entry.nic.mtu)
        sender, receiver = (sender or entry), (receiver or entry)
    if sender is not None and sender is not receiver and driver.reports_path_mtu(network):
        kernel = sender.profile.kernel["version"]
        is_reported = not driver.can_fragment(network) or has_tunnel_pmtu_discovery(kernel)
        if is_reported and (
            udp or pmtu_black_hole_threshold_bytes(deployed_network, sender) is None
        ):
            mtus.append(driver.reported_mtu(network, sender.nic.mtu))
    return min(mtus)


@cached_per_model
def build_link_specs_by_resource_name(model: Model) -> Mapping[str, LinkSpec]:
    """Return the capacity of every NIC transmit queue and switch port, by resource name."""
    specs: dict[str, LinkSpec] = {}
    by_nic: dict[int, tuple[LinkSpec, LinkSpec]] = {}  # The nodes of a group share one NIC object.
    for node in model.nodes.values():
        if id(node.nic) not in by_nic:
            by_nic[id(node.nic)] = _nic_link_specs(model, node.nic)
        # The engines rely on the links of a bond being consecutive.
        directions = (node.tx_queue_names_per_link, node.switch_port_names_per_link)
        for names, spec in zip(directions, by_nic[id(node.nic)], strict=True):
            for number, name in enumerate(names, 1):
                specs[name] = (
                    spec if node.nic.bond is None else replace(spec, bond_link_number=number)
                )
    for name, hypervisor in model.scenario.hypervisors.items():
        if hypervisor.nic is not None:
            transmit, receive = _nic_link_specs(model, hypervisor.nic)
            specs |= {nic_tx_queue_name(name, hypervisor.nic): transmit, f"switch/{name}": receive}
    specs |= {
        name: LinkSpec(rate, buffer)
        for name, rate, buffer in iter_inter_switch_port_capacities(model)
    }
    specs[f"switch/{OUTSIDE_ENDPOINT}"] = LinkSpec(None)
    return specs


def _nic_link_specs(model: Model, nic: NicSpec) -> tuple[LinkSpec, LinkSpec]:
    """Return the capacities of a NIC's outbound and inbound directions, in that order.

    A cloud provider's rate limits apply to each direction separately.
    """
    link = LinkSpec(nic.rate, packets_per_s=None if nic.pps is None else round(nic.pps))
    if nic.burst is not None:
        link = replace(link, baseline_bps=nic.burst.baseline, credit_bytes=nic.burst.credit)
    ring_packets = nic.ring + QDISC_LIMIT_PACKETS
    return (
        replace(link, ring_packets=ring_packets, flow_queue_count=count_flow_queues(nic.qdisc)),
        replace(link, buffer_bytes=model.fabric.buffer),
    )
