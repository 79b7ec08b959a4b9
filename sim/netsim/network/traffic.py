"""The kinds of traffic between nodes, and rules that drop some of them between some nodes.

Firewalls, VPN outages and defects of a NIC or of Docker Engine all become `DropRule`s. The control
plane and the data plane read the rules as two bit masks per node. Each kind of traffic owns a range
of bits, and each rule one bit in that range, so a packet is dropped if
`sender_mask & receiver_mask & traffic` is not 0.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from netsim.core.errors import NetsimError

MAX_RULES_PER_TRAFFIC_KIND = 9
_BIT_MASK_PER_TRAFFIC_KIND = tuple(
    (2**MAX_RULES_PER_TRAFFIC_KIND - 1) << (MAX_RULES_PER_TRAFFIC_KIND * kind) for kind in range(7)
)


class TrafficKind:
    """Bit masks for the kinds of traffic that a `DropRule` can match. Combine them with `|`.

    `VXLAN` is the traffic of unencrypted overlays, and `ESP` that of encrypted ones. `GOSSIP` is
    memberlist and NetworkDB. `CONTROL` is Raft and the agents' sessions. `OTHER` is everything
    else between node addresses, such as connections to published ports.

    The last two concern a single node, which must be both a sender and a receiver of the rule.
    `ICMP` is the "fragmentation needed" errors about its MTU to external hosts. `IPVS` is new
    connections through its load balancers, which are refused instead of dropped.
    """

    VXLAN, ESP, GOSSIP, CONTROL, OTHER, ICMP, IPVS = _BIT_MASK_PER_TRAFFIC_KIND
    OVERLAY = VXLAN | ESP
    CONTROL_PLANE = GOSSIP | CONTROL
    BETWEEN_NODES = OVERLAY | CONTROL_PLANE | OTHER


#: What a firewall rule for each value of a `block` fault's `traffic` drops. A node's firewall sees
#: the VXLAN packets of an encrypted overlay again after they have been decrypted.
#: `gossip_udp` leaves the port open for TCP, so it acts as a loss and not as a rule.
TRAFFIC_BY_FIREWALL_RULE = {
    "vxlan": TrafficKind.OVERLAY,
    "esp": TrafficKind.ESP,
    "gossip": TrafficKind.GOSSIP,
    "control": TrafficKind.CONTROL,
    "icmp": TrafficKind.ICMP,
}


class LossClass:
    """The classes of packets that a `link` fault with `traffic` distinguishes, as array indices."""

    OTHER, VXLAN, ESP, GOSSIP_UDP, GOSSIP_TCP, CONTROL = range(6)
    COUNT = 6


#: What a `link` fault loses for each value of its `traffic`.
LOSS_CLASSES_BY_TRAFFIC = {
    "vxlan": (LossClass.VXLAN, LossClass.ESP),
    "esp": (LossClass.ESP,),
    "gossip": (LossClass.GOSSIP_UDP, LossClass.GOSSIP_TCP),
    "gossip_udp": (LossClass.GOSSIP_UDP,),
    "control": (LossClass.CONTROL,),
}
#: The class of the connections of each `TrafficKind` that the control plane uses.
LOSS_CLASS_BY_TRAFFIC_KIND = {
    TrafficKind.VXLAN: LossClass.VXLAN,
    TrafficKind.ESP: LossClass.ESP,
    TrafficKind.GOSSIP: LossClass.GOSSIP_TCP,
    TrafficKind.CONTROL: LossClass.CONTROL,
}


class DropRule(NamedTuple):
    """Drops some kinds of traffic from any of the senders to any of the receivers.

    Attributes:
        traffic: A combination of `TrafficKind` masks.
        senders: Node indexes.
        receivers: Node indexes.
    """

    traffic: int
    senders: frozenset[int]
    receivers: frozenset[int]

    def in_both_directions(self) -> tuple[DropRule, DropRule]:
        """Return this rule and the one that drops the same traffic in the opposite direction."""
        return self, DropRule(self.traffic, self.receivers, self.senders)

    def separates(self, node: int, other: int, traffic: int) -> bool:
        """Return whether the rule drops this traffic between two nodes in either direction."""
        return bool(self.traffic & traffic) and any(
            node in rule.senders and other in rule.receivers for rule in self.in_both_directions()
        )


def encode_drop_rules_as_node_masks(
    rules: Iterable[DropRule], node_count: int
) -> tuple[list[int], list[int]]:
    """Encode rules that drop traffic between nodes as two bit masks per node.

    Each rule gets one bit for each kind of traffic that it drops. A packet is dropped if its
    sender's mask, its receiver's mask and its `TrafficKind` have a bit in common.

    Returns:
        The sender masks and the receiver masks, each indexed by node.

    Raises:
        NetsimError: Too many rules for one kind of traffic remain after those with the same senders
            or the same receivers have been merged.
    """
    rules = list(rules)
    masks = ([0] * node_count, [0] * node_count)
    for kind in _BIT_MASK_PER_TRAFFIC_KIND:
        pairs = [(rule.senders, rule.receivers) for rule in rules if rule.traffic & kind]
        pairs = _merge_by_first_set_and_swap(_merge_by_first_set_and_swap(pairs))
        if len(pairs) > MAX_RULES_PER_TRAFFIC_KIND:
            raise NetsimError(
                f"cannot block one kind of traffic between more than {MAX_RULES_PER_TRAFFIC_KIND} "
                "different sets of nodes at once; let fewer faults overlap"
            )
        for number, pair in enumerate(pairs):
            for mask_by_node, nodes in zip(masks, pair, strict=True):
                for node in nodes:
                    mask_by_node[node] |= (kind & -kind) << number
    return masks


def _merge_by_first_set_and_swap(
    pairs: list[tuple[frozenset[int], frozenset[int]]],
) -> list[tuple[frozenset[int], frozenset[int]]]:
    """Merge pairs of node sets that have the same first set, and swap the sets in each pair.

    For example, (A, B) and (A, C) become (B | C, A). Two calls merge (senders, receivers) pairs by
    their senders and then by their receivers.
    """
    merged: dict[frozenset[int], frozenset[int]] = {}
    for first, second in pairs:
        merged[first] = merged.get(first, frozenset()) | second
    return [(second, first) for first, second in merged.items()]
