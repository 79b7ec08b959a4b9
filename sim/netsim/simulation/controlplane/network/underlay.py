"""The physical network as control messages see it: power, links, loss, delay and partitions.

Control messages do not pass through the data plane. A message is either lost or arrives after the
delay of its links, plus the queueing delay that the latest sample of the data plane found.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

from collections.abc import Iterable

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.time_units import NEVER_PS
from netsim.network.model.entities import Model
from netsim.network.model.fabric import nodes_by_rack
from netsim.network.path.blockages import list_permanent_drop_rules
from netsim.network.traffic import (
    LOSS_CLASS_BY_TRAFFIC_KIND,
    DropRule,
    LossClass,
    TrafficKind,
    encode_drop_rules_as_node_masks,
)
from netsim.scenario.fabric_parts import list_fabric_links, list_spines
from netsim.simulation.controlplane.network import reachability
from netsim.simulation.controlplane.network.reachability import Bools, FabricState, UnderlayArrays
from netsim.simulation.controlplane.network.transmitters import (
    ParallelLinkGroups,
    assign_ids_to_names,
)
from netsim.simulation.dataplane.commands import DaemonState

#: One-way delay through the network stacks of two idle hosts: half of an 80 us round trip.
HOST_STACK_DELAY_PS = 40_000_000


class Underlay:
    """The physical network as control messages see it: each node's power, link, loss and delay.

    Change a node's state with `set_node_state`. After changing any other array, call
    `recompute_delay_and_loss_flags`.

    Attributes:
        powered: Whether the host is on.
        daemon_states: The state of dockerd.
        joined: Whether dockerd is a member of the swarm.
        frozen: Whether the host is a virtual machine that gets no CPU time.
        paused: Whether dockerd hangs, while the kernel and the containers go on.
        live: Whether the node is powered, runs dockerd, has joined and is not frozen or paused.
        rejoin_errors: Why a restarted node could not rejoin: "locked" or "expired".
        tx_up: Whether the node's link can send.
        rx_up: Whether the node's link can receive.
        loss_rate: Packet loss, by direction (`DIRECTION_TX`, `DIRECTION_RX`) and node.
        selective_loss_rate: Further loss, by `LossClass`, direction and node.
        link_delay_ps: Added delay, by direction and node.
        link_jitter_ps: The largest deviation from that delay.
        rate_limit_bps: Reduced bandwidth, by direction and node; 0 means the NIC's full rate.
        rate_limit_end_ps: When the reduced bandwidth ends, by direction and node.
        fabric_loss_rate: Packet loss, by direction and entry of `list_fabric_links`.
        fabric_delay_ps: Added delay, by direction and entry of `list_fabric_links`.
        fabric_selective_loss_rate: Like `selective_loss_rate`, for these links.
        fabric_jitter_ps: Like `link_jitter_ps`, for these links.
        unused_spine_masks: For each rack, the spines that its routes avoid.
        is_rack_cut_off: Whether all uplinks of the node's rack are down.
        daemon_delay_ps: Time that a message waits for a busy dockerd.
        partition_side: Nodes with different values cannot reach each other.
        drop_rules: The traffic that firewalls, VPN outages and defects drop at the moment.
        queue_delay_ps: Time that a message waits behind data, by transmitter group.
        queue_drop_rate: Fraction of messages that find the queue full, by transmitter group.
        longest_delay_ps: An upper limit of the one-way delay on an idle, healthy network.
        has_extra_delay: Whether any message is slower than on an idle network.
        is_lossless: Whether no message is lost at random.
        is_ideal: Whether all links are up and there is no extra delay, loss, partition or
            drop rule for control messages.
    """

    def __init__(self, model: Model) -> None:
        nodes = list(model.nodes.values())
        fabric = model.fabric
        count = len(model.nodes)
        self.names = list(model.nodes)
        self.index = {node.name: node.index for node in nodes}
        self.powered, self.joined, self.live = np.ones((3, count), np.bool_)
        self.daemon_states = [DaemonState.READY] * count
        self.frozen, self.paused = np.zeros((2, count), np.bool_)
        self._live_list = [True] * count  # Faster than the array for single lookups.
        self.rejoin_errors: dict[int, str] = {}
        self.tx_up, self.rx_up = np.ones((2, count), np.bool_)
        self.loss_rate = np.zeros((2, count))
        self.link_delay_ps = np.zeros((2, count), np.int64)
        self.selective_loss_rate = np.zeros((LossClass.COUNT, 2, count))
        self.link_jitter_ps = np.zeros((2, count), np.int64)
        self.rate_limit_bps = np.zeros((2, count), np.int64)
        self.rate_limit_end_ps = np.full((2, count), NEVER_PS)
        shape = 2, len(list_fabric_links(model.scenario))
        self.fabric_loss_rate = np.zeros(shape)
        self.fabric_delay_ps = np.zeros(shape, np.int64)
        self.fabric_selective_loss_rate = np.zeros((LossClass.COUNT, *shape))
        self.fabric_jitter_ps = np.zeros(shape, np.int64)
        self.unused_spine_masks = np.zeros(len(nodes_by_rack(model)) or 1, np.int64)
        self.is_rack_cut_off = np.zeros(count, np.bool_)
        self.daemon_delay_ps = np.zeros(count, np.int64)
        self.partition_side = np.zeros(count, np.int64)
        self.drop_rules = list(list_permanent_drop_rules(model))
        self._drop_rule_masks = np.zeros((2, count), np.int64)
        self.transmitters = ParallelLinkGroups(model)
        self.queue_delay_ps = np.zeros(len(self.transmitters.resources), np.int64)
        self.queue_drop_rate = np.zeros(len(self.transmitters.resources))
        self.base_delay_ps = fabric.latency + HOST_STACK_DELAY_PS
        wan_jitter_ps = fabric.wan.jitter if fabric.wan else 0
        self.fabric = FabricState.one(
            switch_up=True,
            base_delay_ps=self.base_delay_ps,
            cross_rack_delay_ps=2 * fabric.latency,
            spine_count=len(list_spines(model.scenario)),
            has_jitter=wan_jitter_ps > 0,
            wan_jitter_ps=wan_jitter_ps,
        )
        node_sites = [model.switch.site_of(node) for node in nodes]
        sites = dict.fromkeys(node_sites)
        wan_delay_ps = [
            [
                0
                if fabric.wan is None or a == b
                else fabric.latency + fabric.wan.get_one_way_latency_ps(a, b)
                for b in sites
            ]
            for a in sites
        ]
        farthest_site_ps = max(map(max, wan_delay_ps)) + wan_jitter_ps
        self.longest_delay_ps = self.base_delay_ps + 2 * fabric.latency + farthest_site_ps
        self.arrays = UnderlayArrays(
            self.fabric,
            self.powered,
            self.live,
            self.frozen,
            self.tx_up,
            self.rx_up,
            self.partition_side,
            assign_ids_to_names([model.switch.rack_of(node) for node in nodes]),
            assign_ids_to_names(node_sites),
            np.array(wan_delay_ps, np.int64),
            self.link_delay_ps,
            self.daemon_delay_ps,
            self.loss_rate,
            np.array(self.transmitters.layers),
            self.queue_delay_ps,
            self.queue_drop_rate,
            self._drop_rule_masks,
            self.fabric_loss_rate,
            self.fabric_delay_ps,
            self.unused_spine_masks,
            self.selective_loss_rate,
            self.fabric_selective_loss_rate,
            self.link_jitter_ps,
            self.fabric_jitter_ps,
        )
        self._is_congested, self.has_extra_delay = False, False
        self.is_lossless, self.is_ideal = True, True
        if self.drop_rules:
            self.set_drop_rules(self.drop_rules)

    def set_drop_rules(self, rules: list[DropRule]) -> None:
        """Replace the rules that drop traffic between nodes, as a firewall or a VPN outage does.

        Call `SwarmCluster.on_topology_change` afterward.
        """
        self.drop_rules = rules
        self._drop_rule_masks[:] = encode_drop_rules_as_node_masks(self.drop_rules, len(self.names))
        self.recompute_delay_and_loss_flags()

    def set_node_state(self, node: int, **states: bool) -> None:
        """Set any of `powered`, `joined`, `frozen` and `paused` for a node."""
        for name, state in states.items():
            getattr(self, name)[node] = state
        is_stalled = self.frozen[node] or self.paused[node]
        self.live[node] = self._live_list[node] = bool(
            self.is_daemon_up(node) and self.joined[node] and not is_stalled
        )

    def shorten_delays_for_ending_rate_limits(self, delay_ps: Int64Array, now_ps: int) -> None:
        """Shorten the queueing delays of links whose bandwidth limit ends before the queue drains.

        `delay_ps` has the delay of each group of links at its limited rate, and is changed in
        place. Whatever is still queued when the limit ends leaves at the full rate.
        """
        for group in self.rate_limit_bps.ravel().nonzero()[0].tolist():
            late_ps = now_ps + int(delay_ps[group]) - int(self.rate_limit_end_ps.flat[group])
            slowdown = self.rate_limit_bps.flat[group] / self.transmitters.rates_bps[group]
            delay_ps[group] -= round(max(0, late_ps) * max(0, 1 - slowdown))

    def set_congestion(self, queue_delay_ps: Int64Array, queue_drop_rate: Float64Array) -> bool:
        """Set the queueing delay and the drop rate of every NIC and switch port.

        Returns True if the network is congested now and was not before.
        """
        was_congested = self._is_congested
        self.queue_delay_ps[:], self.queue_drop_rate[:] = queue_delay_ps, queue_drop_rate
        self._is_congested = bool(
            np.count_nonzero(queue_delay_ps) or np.count_nonzero(queue_drop_rate)
        )
        self.recompute_delay_and_loss_flags()
        return self._is_congested and not was_congested

    def partition(self, groups: Iterable[Iterable[int]]) -> None:
        """Isolate groups of nodes from each other. Unlisted nodes form one more group."""
        self.partition_side[:] = 0
        for side, members in enumerate(groups, 1):
            self.partition_side[list(members)] = side
        self.recompute_delay_and_loss_flags()

    def recompute_delay_and_loss_flags(self) -> None:
        """Recompute `has_extra_delay`, `is_lossless` and `is_ideal` after a link has changed."""
        self.has_extra_delay = self._is_congested or bool(
            np.count_nonzero(self.link_delay_ps)
            or np.count_nonzero(self.link_jitter_ps)
            or np.count_nonzero(self.daemon_delay_ps)
            or self.fabric.has_faulty_links
        )
        self.is_lossless = not (
            np.count_nonzero(self.loss_rate)
            or self.fabric.has_selective_loss
            or self.fabric.has_faulty_links
            or (self._is_congested and np.count_nonzero(self.queue_drop_rate))
        )
        self.is_ideal = self.is_lossless and not self.has_extra_delay and self._is_fully_connected()

    def recompute_fault_flags(self) -> None:
        """Note whether any link has jitter or selective loss, after a fault has changed that."""
        self.fabric.has_selective_loss = bool(self.selective_loss_rate.any())
        has_faults = self.link_jitter_ps.any() or self.fabric_jitter_ps.any()
        self.fabric.has_jitter = bool(has_faults or self.fabric.wan_jitter_ps)

    def _is_fully_connected(self) -> bool:
        """Return whether no dead link, partition or firewall rule stops control messages."""
        if not (self.fabric.switch_up and self.tx_up.all() and self.rx_up.all()):
            return False
        if (self.partition_side != self.partition_side[0]).any():
            return False
        return not any(rule.traffic & TrafficKind.CONTROL_PLANE for rule in self.drop_rules)

    def is_daemon_active_in_swarm(self, node: int) -> bool:
        """Return whether a node's dockerd is running and taking part in the swarm."""
        return self._live_list[node]

    def is_daemon_up(self, node: int) -> bool:
        """Return whether a node runs dockerd, even if it hangs or is outside the swarm."""
        return self.daemon_states[node].is_running

    def has_carrier(self, node: int) -> bool:
        """Return whether a node's NIC has a link in at least one direction."""
        return bool(self.fabric.switch_up and (self.tx_up[node] or self.rx_up[node]))

    def has_bidirectional_link(self, node: int) -> bool:
        """Return whether a node's link to the switch works in both directions."""
        return bool(self.fabric.switch_up and self.tx_up[node] and self.rx_up[node])

    def can_deliver(self, src: int, dst: int, traffic: int = TrafficKind.CONTROL) -> bool:
        """Return whether packets get from node `src` to node `dst`, ignoring random loss.

        `traffic` is the packets' `TrafficKind`, because a firewall may drop only some kinds.
        """
        masks = self._drop_rule_masks
        if self.drop_rules and src != dst and masks[0, src] & masks[1, dst] & traffic:
            return False
        if self.is_ideal and self._live_list[src] and self._live_list[dst]:
            return True
        if not self.is_lossless:
            loss_class = LOSS_CLASS_BY_TRAFFIC_KIND.get(traffic, LossClass.OTHER)
            if reachability.loses_all_packets(self.arrays, src, dst, loss_class):
                return False
        return bool(reachability.can_deliver(self.arrays, src, dst))

    def can_connect(self, src: int, dst: int, traffic: int = TrafficKind.CONTROL) -> bool:
        """Return whether the Docker daemons of two nodes can exchange packets in both directions.

        `traffic` is `TrafficKind.CONTROL` or `TrafficKind.GOSSIP`. A firewall may drop only one.
        """
        is_live = self._live_list[src] and self._live_list[dst]
        if self.is_ideal or not is_live:
            return is_live
        return self.can_deliver(src, dst, traffic) and self.can_deliver(dst, src, traffic)

    def get_loss_rate(
        self, src: int, dst: int, port: int = 0, traffic: int = TrafficKind.CONTROL
    ) -> float:
        """Return the probability that a packet between two nodes is lost. `port` selects a path."""
        if self.is_lossless:
            return 0.0
        loss_class = LOSS_CLASS_BY_TRAFFIC_KIND.get(traffic, LossClass.OTHER)
        passing = reachability.get_delivery_probability(self.arrays, src, dst, port, loss_class)
        return 1 - float(passing)

    def get_delay_ps(self, src: int, dst: int) -> int:
        """Return the total one-way delay between two nodes, which is at least 1 ps."""
        return int(reachability.get_one_way_delay_ps(self.arrays, src, dst))

    def draw_jitter_ps(self, src: int, dst: int, key: int, count: int) -> int:
        """Return a packet's deviation from `get_delay_ps`, for draw `count` of the stream `key`."""
        return int(reachability.draw_jitter_ps(self.arrays, src, dst, key, count))

    def find_reachable_nodes(self, origin: int | None, traffic: int = TrafficKind.CONTROL) -> Bools:
        """Return a boolean mask of the live nodes that can exchange packets with node `origin`.

        `traffic` is the packets' `TrafficKind`. If `origin` is None, the mask has all live nodes.
        """
        if origin is None:
            return self.live.copy()
        same_side = self.partition_side == self.partition_side[origin]
        reachable: Bools = self.live & self.tx_up & self.rx_up & same_side
        if self.drop_rules:
            sends, receives = self._drop_rule_masks
            reachable &= (sends[origin] & receives | sends & receives[origin]) & traffic == 0
        if not self.has_bidirectional_link(origin):
            reachable[:] = False
        reachable[origin] = self.live[origin]
        return reachable
