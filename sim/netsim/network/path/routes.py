"""The stages between two endpoints, there and back: what the drivers of their networks say, in order."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from netsim.network.drivers.ingress import IngressDriver
from netsim.network.linux.qdisc import count_flow_queues
from netsim.network.linux.sysctl import has_tunnel_pmtu_discovery
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import (
    OUTSIDE,
    Model,
    NetworkPlan,
    SwarmNode,
    cached_per_model,
    nic_tx_resource,
)
from netsim.network.model.fabric import fabric_ports
from netsim.network.model.mtu_checks import pmtu_black_hole_bytes
from netsim.network.path.builder import TCP_IP_HEADER_BYTES, PathBuilder
from netsim.network.path.reachability import HOST, Reachability, UnreachableError, resolve_target
from netsim.network.path.stage import LinkSpec, PacketPath, StageContext
from netsim.scenario.schema.nodes import NicSpec

__all__ = [
    "Reachability",
    "UnreachableError",
    "link_specs",
    "resolve_target",
    "reply_path",
    "request_path",
]

INTERNET_MTU_BYTES = 1500  # the internet's
#: fq_codel's limit, the qdisc in front of the transmit ring (Linux: net/sched/sch_fq_codel.c)
QDISC_LIMIT_PACKETS = 10_240


def request_path(
    model: Model,
    reached: Reachability,
    src: str,
    dst: str,
    via: str | None,
    new: bool,
    udp: bool = False,
) -> PacketPath:
    """The way of a message from ``src`` to the chosen ``dst``; ``new``: the first packet of a connection; ``udp``: of a
    datagram."""
    source, target = _node(model, src), _node(model, dst)
    plan = model.networks[reached.network]
    driver, network = plan.driver, plan.spec
    mtu = _mtu(model, reached, plan, source, target, model.nodes[via] if via else None, udp)
    walk = PathBuilder(model, mtu, plan, udp, new)
    if reached.kind == "ingress":
        assert via is not None
        assert target is not None
        _mesh_request(
            walk, plan, source, _leaving(model, reached, False, new), model.nodes[via], target, new
        )
    elif reached.kind == "host":
        _across(
            walk,
            source,
            target,
            _leaving(model, reached, False, new),
            driver.published_port_stages(network, new),
        )
    elif reached.kind == "vip" and isinstance(driver, IngressDriver):
        assert source is not None
        assert target is not None
        _own_mesh_request(walk, plan, source, _leaving(model, reached, True, new), target, new)
    elif reached.kind in ("vip", "direct"):
        before = driver.vip_stages(network, new) if reached.kind == "vip" else ()
        _inside(walk, plan, source, target, before, ())
    elif source is not None and source is target:
        walk.send(
            source,
            *_leaving(model, reached, True, new),
            *_own_node(plan, reached.kind, new),
            "ip.recv",
        ).deliver(source)
    else:
        _across(walk, source, target, driver.egress_stages(network, new), ())
    return walk.path(walk.mss_bytes)


def reply_path(
    model: Model, reached: Reachability, src: str, dst: str, via: str | None
) -> PacketPath:
    """The way of the answer from ``dst`` back to ``src``."""
    source, target = _node(model, src), _node(model, dst)
    plan = model.networks[reached.network]
    driver, network = plan.driver, plan.spec
    mtu = _mtu(model, reached, plan, target, source, model.nodes[via] if via else None)
    walk = PathBuilder(model, mtu, plan)
    if reached.kind == "ingress":
        assert via is not None
        assert target is not None
        _mesh_reply(walk, plan, source, _back(model, reached, False), model.nodes[via], target)
    elif reached.kind == "host":
        _across(
            walk,
            target,
            source,
            driver.published_port_reply_stages(network),
            _back(model, reached, False),
        )
    elif reached.kind == "vip" and isinstance(driver, IngressDriver):
        assert source is not None
        assert target is not None
        _own_mesh_reply(walk, plan, source, _back(model, reached, True), target)
    elif reached.kind in ("vip", "direct"):
        after = driver.vip_reply_stages(network) if reached.kind == "vip" else ()
        _inside(walk, plan, target, source, (), after)
    elif source is not None and source is target:
        walk.send(
            source, *_own_node_reply(plan, reached.kind), *_back(model, reached, True), "ip.recv"
        ).deliver(source)
    else:
        _across(walk, target, source, (), driver.egress_reply_stages(network))
    return walk.path(walk.mss_bytes)


def _leaving(model: Model, reached: Reachability, own: bool, new: bool) -> tuple[str, ...]:
    """From a container to the port of a node, which is its ``own`` or behind the card: nothing from a node or the outside."""
    plan = model.networks[reached.egress_network]
    return (
        plan.driver.to_host_stages(plan.spec, new)
        if own
        else plan.driver.egress_stages(plan.spec, new)
    )


def _back(model: Model, reached: Reachability, own: bool) -> tuple[str, ...]:
    """The same on the way back."""
    plan = model.networks[reached.egress_network]
    return (
        plan.driver.from_host_stages(plan.spec, False)
        if own
        else plan.driver.egress_reply_stages(plan.spec)
    )


def _own_node(plan: NetworkPlan, kind: str, new: bool) -> tuple[str, ...]:
    """Between a node and an endpoint on it, or inside either: what is between the two sockets."""
    if kind == "loopback":
        return ()
    if kind == "own":
        return _unrouted(plan.driver.published_port_stages(plan.spec, new))
    if kind in ("node", "proxy"):
        inner = plan.driver.from_host_stages(plan.spec, new)
        return inner if kind == "node" else ("ip.recv", "proxy", *inner)
    return plan.driver.to_host_stages(plan.spec, new)


def _own_node_reply(plan: NetworkPlan, kind: str) -> tuple[str, ...]:
    """The same on the way back."""
    if kind == "loopback":
        return ()
    if kind == "own":
        return _unrouted(plan.driver.published_port_reply_stages(plan.spec))
    if kind in ("node", "proxy"):
        inner = plan.driver.to_host_stages(plan.spec, False)
        return inner if kind == "node" else (*inner, "ip.recv", "proxy")
    return plan.driver.from_host_stages(plan.spec, False)


def _unrouted(stages: tuple[str, ...]) -> tuple[str, ...]:
    """What a node's own process meets: the same rules in OUTPUT, and no forwarding between two interfaces."""
    return tuple(stage for stage in stages if stage != "ip.forward")


def _own_mesh_request(
    walk: PathBuilder,
    plan: NetworkPlan,
    source: SwarmNode,
    leaving: tuple[str, ...],
    target: SwarmNode,
    new: bool,
) -> None:
    """A process on a node asks the mesh there: the sandbox is passed in the sender's context."""
    driver, network = plan.driver, plan.spec
    assert isinstance(driver, IngressDriver)
    before, after = (
        (*leaving, *_unrouted(driver.sandbox_stages(network, new))),
        driver.redirect_stages(new),
    )
    if source is target:
        walk.send(source, *before, *driver.local_stages(network), *after, "ip.recv").deliver(target)
    else:
        _across(
            walk,
            source,
            target,
            (*before, *driver.transmit_stages(network)),
            (*driver.receive_stages(network), *after),
        )


def _own_mesh_reply(
    walk: PathBuilder,
    plan: NetworkPlan,
    source: SwarmNode,
    back: tuple[str, ...],
    target: SwarmNode,
) -> None:
    driver, network = plan.driver, plan.spec
    assert isinstance(driver, IngressDriver)
    before, after = (
        driver.redirect_reply_stages(),
        (*_unrouted(driver.sandbox_reply_stages(network)), *back),
    )
    if source is target:
        walk.send(target, *before, *driver.local_stages(network), *after, "ip.recv").deliver(source)
    else:
        _across(
            walk,
            target,
            source,
            (*before, *driver.transmit_stages(network)),
            (*driver.receive_stages(network), *after),
        )


def _inside(
    walk: PathBuilder,
    plan: NetworkPlan,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    before: tuple[str, ...],
    after: tuple[str, ...],
) -> None:
    """From one endpoint of a network to another; ``before`` and ``after``: stages that balancing adds."""
    driver, network = plan.driver, plan.spec
    if sender is not None and sender is receiver and not driver.needs_hairpin(network):
        # The veth's backlog is worked off in the sender's context.
        local = driver.local_stages(network)
        walk.send(sender, *before, *local, *after, "ip.recv").deliver(receiver)
    else:
        _across(
            walk,
            sender,
            receiver,
            (*before, *driver.transmit_stages(network)),
            (*driver.receive_stages(network), *after),
        )


def _across(
    walk: PathBuilder,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    before: tuple[str, ...],
    after: tuple[str, ...],
) -> None:
    """Over the wire, from a node or the outside (None) to another; ``before`` the sender's card, ``after`` the
    receiver's."""
    if sender is None:
        assert receiver is not None
        walk.from_outside(receiver).receive(receiver, "nic.rx", *after).deliver(receiver)
        return
    walk.send(sender, *before, "nic.xmit")
    if receiver is None:
        walk.to_outside(sender)
    else:
        walk.hop(sender, receiver).receive(receiver, "nic.rx", *after).deliver(receiver)


def _mesh_request(
    walk: PathBuilder,
    plan: NetworkPlan,
    source: SwarmNode | None,
    leaving: tuple[str, ...],
    via: SwarmNode,
    target: SwarmNode,
    new: bool,
) -> None:
    driver, network = plan.driver, plan.spec
    assert isinstance(driver, IngressDriver)
    if source is None:
        walk.from_outside(via)
    else:
        walk.send(source, *leaving, "nic.xmit").hop(source, via)
    walk.run(
        via, StageContext.SOFTIRQ, "nic.rx", *driver.sandbox_stages(network, new)
    )  # who reads is not chosen yet
    if via is target:
        walk.receive(target, *driver.local_stages(network), *driver.redirect_stages(new)).deliver(
            target
        )
        return
    walk.run(via, StageContext.SOFTIRQ, *driver.transmit_stages(network), "nic.xmit").hop(
        via, target
    )
    walk.receive(
        target, "nic.rx", *driver.receive_stages(network), *driver.redirect_stages(new)
    ).deliver(target)


def _mesh_reply(
    walk: PathBuilder,
    plan: NetworkPlan,
    source: SwarmNode | None,
    back: tuple[str, ...],
    via: SwarmNode,
    target: SwarmNode,
) -> None:
    driver, network = plan.driver, plan.spec
    assert isinstance(driver, IngressDriver)
    door = driver.sandbox_reply_stages(network)
    if via is target:
        walk.send(
            target,
            *driver.redirect_reply_stages(),
            *driver.local_stages(network),
            *door,
            "nic.xmit",
        )
    else:
        walk.send(
            target, *driver.redirect_reply_stages(), *driver.transmit_stages(network), "nic.xmit"
        ).hop(target, via)
        walk.run(
            via, StageContext.SOFTIRQ, "nic.rx", *driver.receive_stages(network), *door, "nic.xmit"
        )
    if source is None:
        walk.to_outside(via)
    else:
        walk.hop(via, source).receive(source, "nic.rx", *back).deliver(source)


def _node(model: Model, name: str) -> SwarmNode | None:
    """The node of an endpoint; None for the outside."""
    if name == OUTSIDE:
        return None
    return model.nodes[name] if name in model.nodes else model.tasks[name].node


def _mtu(
    model: Model,
    reached: Reachability,
    plan: NetworkPlan,
    sender: SwarmNode | None,
    receiver: SwarmNode | None,
    via: SwarmNode | None,
    udp: bool = False,
) -> int:
    """The largest packet: both ends of a connection announce theirs, the smaller one counts (RFC 9293, 3.7.1).

    What is routed to the card meets the card's MTU too, and learns of it from its own host (RFC 1191). So does what
    is put into a tunnel that tells its senders: then it is the card of the node where the tunnel begins.
    """
    own = reached.kind == "direct" and plan.driver.name == HOST and sender is receiver
    if (
        reached.kind == "loopback" or own
    ):  # lo takes 65,536 bytes, which is more than a unit of TCP has
        return load_tcp_constants().unit_bytes + TCP_IP_HEADER_BYTES
    driver, network = plan.driver, plan.spec
    nodes = [node for node in (sender, receiver, via) if node is not None]
    mtus = [driver.mtu(network, node.nic.mtu) for node in nodes]
    if reached.kind in ("nat", "routed", "host"):
        mtus += [node.nic.mtu for node in nodes]
    if reached.egress_network != HOST and sender is not None:
        out = model.networks[reached.egress_network]
        mtus.append(out.driver.mtu(out.spec, sender.nic.mtu))
    if via is not None:
        mtus.append(via.nic.mtu)
        sender, receiver = (sender or via), (receiver or via)
    if sender is not None and sender is not receiver and driver.reports_path_mtu(network):
        hears = not driver.can_fragment(network) or has_tunnel_pmtu_discovery(
            sender.profile.kernel["version"]
        )
        hears &= udp or pmtu_black_hole_bytes(plan, sender) is None
        mtus += [driver.reported_mtu(network, sender.nic.mtu)] if hears else []
    if len(nodes) < (2 if via is None else 3):
        mtus.append(INTERNET_MTU_BYTES)
    return min(mtus)


@cached_per_model
def link_specs(model: Model) -> Mapping[str, LinkSpec]:
    """Every LINK station. A cloud's caps hold for each direction of a card by itself."""
    specs: dict[str, LinkSpec] = {}
    cards: dict[int, tuple[LinkSpec, LinkSpec]] = {}  # those of a group are one object
    for node in model.nodes.values():
        if id(node.nic) not in cards:
            cards[id(node.nic)] = (
                _sending(node.nic),
                replace(_capped(node.nic), buffer_bytes=model.fabric.buffer),
            )
        sends, receives = cards[id(node.nic)]
        # One after the other, as who spreads over them counts on.
        specs |= dict.fromkeys(node.tx_resources, sends) | dict.fromkeys(
            node.switch_resources, receives
        )
        for names in (
            (node.tx_resources, node.switch_resources) if node.nic.bond is not None else ()
        ):
            specs |= {
                name: replace(specs[name], bond_link_number=cable)
                for cable, name in enumerate(names, 1)
            }
    for name, spec in model.scenario.hypervisors.items():
        if spec.nic is not None:
            specs[nic_tx_resource(name, spec.nic)] = _sending(spec.nic)
            specs[f"switch/{name}"] = replace(_capped(spec.nic), buffer_bytes=model.fabric.buffer)
    specs |= {name: LinkSpec(rate, buffer) for name, rate, buffer in fabric_ports(model)}
    specs[f"switch/{OUTSIDE}"] = LinkSpec(None)
    return specs


def _capped(nic: NicSpec) -> LinkSpec:
    """One direction of one cable."""
    card = LinkSpec(nic.rate, packets_per_s=None if nic.pps is None else round(nic.pps))
    if nic.burst is None:
        return card
    return replace(card, baseline_bps=nic.burst.baseline, credit_bytes=nic.burst.credit)


def _sending(nic: NicSpec) -> LinkSpec:
    return replace(
        _capped(nic),
        ring_packets=nic.ring + QDISC_LIMIT_PACKETS,
        flow_queue_count=count_flow_queues(nic.qdisc),
    )
