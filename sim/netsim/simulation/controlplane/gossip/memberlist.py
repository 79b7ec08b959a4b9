# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""The memberlist state of all nodes, and the compiled step that advances it."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache
from typing import Any

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.core.time_units import NEVER_PS
from netsim.network.model.gossip_load import push_pull_interval_ps
from netsim.network.model.swarm_constants import SwarmConstants
from netsim.network.traffic import TrafficKind
from netsim.simulation.controlplane.gossip import broadcasts, probes, push_pull, suspicion, views
from netsim.simulation.controlplane.gossip.draws import (
    draw_datagram_delivery_success,
    draw_one_way_delay_ps,
)
from netsim.simulation.controlplane.gossip.push_pull import dial_peer
from netsim.simulation.controlplane.gossip.suspicion import mark_alive, refute_own_failure
from netsim.simulation.controlplane.gossip.ticks import GossipTimerSchedule
from netsim.simulation.controlplane.gossip.views import (
    CHANGE_BECAME_ALIVE,
    CHANGE_BECAME_DEAD,
    MEMBER_ALIVE,
    MEMBER_DEAD,
    NO_NODE,
    PICK_FROM_GOSSIP_TARGETS,
    UNKNOWN_INCARNATION,
)
from netsim.simulation.controlplane.network.reachability import Bools
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext

#: Result flags of `run_memberlist_step`. With the first, the step has done nothing.
STEP_NEEDS_LARGER_ARRAYS, STEP_HAS_STATE_CHANGES, STEP_HAS_SYNC_REQUESTS = 1, 2, 4
#: The packets that one probe causes: a ping and an ack.
PACKETS_PER_PROBE = 2


@entry_point
def count_member_belief_rows_needed(state):
    """Return how many rows the `state.beliefs` array may need after the next step.

    A row holds every node's view of one member that was ever suspected, left or restarted. The
    count assumes that every unanswered probe fails and that one more member needs a row.
    """
    count = state.queues.counters.message_count + 1
    for node in range(len(state.nodes)):
        count += int(state.nodes[node].probe.target != NO_NODE)
    return count


def gossip_to_peers(state, node, now_ps):
    """Send a node's queued membership messages to a few random members (state.go, gossip)."""
    config = state.config
    links = state.links
    rng = state.queues.rng
    for index in range(
        views.pick_random_members(
            state, rng, node, PICK_FROM_GOSSIP_TARGETS, config.gossip_nodes, now_ps
        )
    ):
        peer = state.randomly_picked_members[index]
        delay_ps = (
            draw_one_way_delay_ps(links, rng, node, peer)
            if draw_datagram_delivery_success(links, rng, node, peer)
            else NEVER_PS
        )
        suspicion.send_packet(state, node, peer, config.datagram_bytes, delay_ps, now_ps)


def deliver_delayed_messages(state, now_ps):
    """Deliver the in-flight membership messages that arrive by `now_ps` at running nodes."""
    for index in range(state.queues.counters.delayed_message_count):
        sent = state.queues.delayed_messages[index]
        if sent.arrival_ps <= now_ps and state.links.live[sent.receiver]:
            suspicion.handle_member_state_message(
                state,
                sent.receiver,
                sent.message_index,
                sent.state,
                sent.version,
                sent.accuser,
                now_ps,
            )
    broadcasts.remove_arrived_messages(state.queues, now_ps)


@entry_point
def run_memberlist_step(state, due_nodes, now_ps):
    """Advance memberlist by one time step, and return a combination of the `STEP_*` flags.

    `due_nodes` are the nodes whose gossip timer fires in this step.
    """
    queues = state.queues
    nodes = state.nodes
    live = state.links.live
    max_packets = len(due_nodes) * (state.config.gossip_nodes + PACKETS_PER_PROBE)
    if not broadcasts.has_room_for_messages(
        queues, count_member_belief_rows_needed(state), max_packets
    ):
        return STEP_NEEDS_LARGER_ARRAYS
    deliver_delayed_messages(state, now_ps)
    for index in range(len(due_nodes)):
        if live[due_nodes[index]] and queues.queue_length[due_nodes[index]] > 0:
            gossip_to_peers(state, due_nodes[index], now_ps)
    # A probe's result just misses the gossip tick at which it ends, because both timers started
    # together. The next probe carries the result instead.
    for node in range(len(nodes)):
        if live[node] and nodes[node].probe.target != NO_NODE:
            probes.continue_probe(state, node, now_ps)
    for index in range(len(due_nodes)):
        if live[due_nodes[index]]:
            probe = nodes[due_nodes[index]].probe
            if probe.next_start_ps <= now_ps and probe.target == NO_NODE:
                probes.start_probe(state, due_nodes[index], now_ps)
            push_pull.start_due_push_pull_syncs(state, due_nodes[index], now_ps)
    return run_due_timers(state, now_ps)


def run_due_timers(state, now_ps):
    """Handle the expired suspicion timeouts and the due TCP state exchanges of all nodes.

    Returns a combination of `STEP_*` bit flags, which tell the caller whether a node was declared
    dead or alive and whether a bulk sync was requested.
    """
    flags = 0
    for node in range(len(state.nodes)):
        local = state.nodes[node]
        if local.next_suspicion_expiry_ps <= now_ps and state.links.live[node]:
            suspicion.expire_suspicions(state, node, now_ps)
        if local.reconnect.next_stage_at_ps <= now_ps:
            push_pull.run_next_push_pull_stage(state, node, local.reconnect, True, now_ps)  # noqa: FBT003
            flags |= STEP_HAS_SYNC_REQUESTS if local.bulk_sync_peer != NO_NODE else 0
        if local.push_pull.next_stage_at_ps <= now_ps:
            push_pull.run_next_push_pull_stage(state, node, local.push_pull, False, now_ps)  # noqa: FBT003
    for slot in range(state.queues.counters.message_count):
        flags |= STEP_HAS_STATE_CHANGES if state.has_unprocessed_belief_changes[slot] else 0
    return flags


@entry_point
def is_quiescent(state):
    """Return whether no gossip is pending and every live node knows which nodes are alive."""
    for node in range(len(state.nodes)):
        local = state.nodes[node]
        if (
            (state.links.live[node] and state.queues.queue_length[node] > 0)
            or push_pull.is_push_pull_in_progress(state, node, local.reconnect)
            or push_pull.is_push_pull_in_progress(state, node, local.push_pull)
        ):
            return False
    return state.queues.counters.delayed_message_count == 0 and views.has_consistent_membership(
        state, state.links.live
    )


@cache
def _build_config(
    constants: SwarmConstants, count: int
) -> tuple[views.MemberlistConfig, Int64Array, Int64Array, Int64Array]:
    """Return memberlist's constants and its lookup tables for a cluster of `count` nodes.

    Three tables follow the constants, each indexed by cluster size. The first holds how many times
    a message is transmitted. The second holds how many confirmations reduce a suspicion timeout to
    its minimum. The third holds that timeout (ps) for each number of confirmations.
    """
    fields = views.MemberlistConfig.FIELDS
    # The list is cleaned at the end of a round of probes, on average half a round later.
    retention_ps = constants.gossip_to_dead_ps + count * constants.probe_interval_ps // 2
    config = views.MemberlistConfig.one(
        **{name: getattr(constants, name) for name in fields if hasattr(constants, name)},
        scaled_push_pull_interval_ps=push_pull_interval_ps(constants.push_pull_interval_ps, count),
        dead_retention_ps=retention_ps,
        probe_round_length=probes.find_prime_at_least(count),
    )
    multiplier = constants.retransmit_multiplier
    limits = [broadcasts.compute_retransmit_limit(multiplier, size) for size in range(count + 1)]
    return config, np.array(limits), *suspicion.build_suspicion_timeout_tables(constants, count)


class Memberlist(SwarmComponent):
    """Simulates memberlist, the gossip protocol with which nodes detect each other's failure.

    This class holds the protocol state of all nodes, and `MembershipLoop` advances it.

    Attributes:
        state: The input of the compiled functions. It is replaced whenever its arrays grow.
        nodes: The `MemberlistNodeState` record of each node.
    """

    def __init__(self, context: SwarmContext, sent_bits: Float64Array) -> None:
        super().__init__(context)
        constants = self.constants
        count = len(self.underlay.names)
        self.ticks = GossipTimerSchedule(
            self.env, self.rng.create_generator("ticks"), count, constants
        )
        config, retransmit_limit_by_cluster_size, max_confirmations_by_cluster_size, timeouts_ps = (
            _build_config(constants, count)
        )
        queues = broadcasts.create_broadcast_queues(
            self.rng.derive_stream_key("memberlist", "packets"),
            sent_bits,
            int(retransmit_limit_by_cluster_size[-1]),
            constants.member_packet_bytes,
            constants.member_message_bytes,
        )
        queues.counters.message_count = 1  # Slot 0 stands for all untracked members.
        self.nodes = self._create_nodes(count, config.scaled_push_pull_interval_ps)
        self._draw_probe_rounds(config.probe_round_length)
        self.state = views.MemberlistState(
            config=config,
            links=self.underlay.arrays,
            queues=queues,
            nodes=self.nodes,
            belief_row_by_member=np.zeros(count, np.int64),
            member_by_belief_row=np.zeros(count + 1, np.int64),
            beliefs=views.MemberBelief.array(1, count),
            has_unprocessed_belief_changes=np.zeros(count + 1, np.bool_),
            randomly_picked_members=np.zeros(
                max(constants.gossip_nodes, constants.indirect_checks), np.int64
            ),
            retransmit_limit_by_cluster_size=retransmit_limit_by_cluster_size,
            max_confirmations_by_cluster_size=max_confirmations_by_cluster_size,
            suspicion_timeouts_ps=timeouts_ps,
        )

    def _create_nodes(self, count: int, push_pull_ps: int) -> Any:
        """Create each node's memberlist state, with random start times for its periodic timers.

        Returns an array of `count` `MemberlistNodeState` records. `push_pull_ps` is the interval
        between a node's TCP exchanges of membership state.
        """
        now_ps = self.env.now_ps
        tick_ps = self.constants.gossip_interval_ps
        nodes = views.MemberlistNodeState.array(count)
        phases = self.rng.create_generator("memberlist").random((3, count))
        ticks = (phases[0] * (self.constants.probe_interval_ps // tick_ps)).astype(np.int64)
        first_tick_ps = now_ps - now_ps % tick_ps + self.ticks.node_steps * self.ticks.step_ps
        nodes["probe"]["next_start_ps"] = first_tick_ps + ticks * tick_ps
        nodes["reconnect"]["next_start_ps"] = (
            now_ps + phases[1] * self.constants.reconnect_interval_ps
        )
        nodes["push_pull"]["next_start_ps"] = now_ps + phases[2] * push_pull_ps
        nodes["cluster_size"] = count
        nodes["next_suspicion_expiry_ps"] = nodes["reconnect"]["next_stage_at_ps"] = nodes[
            "push_pull"
        ]["next_stage_at_ps"] = NEVER_PS
        nodes["bulk_sync_peer"] = nodes["probe"]["target"] = NO_NODE
        return nodes

    def _draw_probe_rounds(self, length: int) -> None:
        """Put each node at a random point of a round, so that its next probes can repeat one."""
        rng = self.rng.create_generator("probe rounds")
        probe = self.nodes["probe"]
        probe["probe_order_offset"] = rng.integers(length, size=len(probe))
        probe["probe_order_stride"] = rng.integers(1, length, size=len(probe))
        probe["members_left_in_probe_round"] = rng.integers(length, size=len(probe))

    def get_beliefs_about_members(self, members: int | Int64Array) -> Any:
        """Return how every node views the given cluster member: alive, suspect or dead.

        The result is an array of `MemberBelief` records, indexed by the observing node. If
        `members` is an array, the result has one such row for each member.
        """
        return self.state.beliefs[self.state.belief_row_by_member[members]]

    def find_nodes_considering_dead(self, members: Int64Array) -> Bools:
        """Return a mask of the nodes that consider all the given members dead."""
        observers: Bools = (
            self.state.beliefs["state"][self.state.belief_row_by_member[members]] == MEMBER_DEAD
        ).all(axis=0)
        return observers

    def has_consistent_membership(self, nodes: Bools) -> bool:
        """Return whether the given nodes consider each other alive and all others dead."""
        return bool(views.has_consistent_membership(self.state, nodes))

    def is_quiescent(self) -> bool:
        """Return whether no gossip is pending and all live nodes know who is alive."""
        return bool(is_quiescent(self.state))

    def fast_forward_timers(self, elapsed_ps: int) -> None:
        """Advance timers and health scores over an idle period whose probes were not simulated."""
        nodes = self.nodes
        config = self.state.config
        nodes["local_health_score"] -= np.minimum(
            nodes["local_health_score"], elapsed_ps // config.probe_interval_ps
        )
        nodes["probe"]["target"] = NO_NODE
        for timer, interval_ps in (
            ("probe", config.probe_interval_ps),
            ("reconnect", config.reconnect_interval_ps),
            ("push_pull", config.scaled_push_pull_interval_ps),
        ):
            due_ps = nodes[timer]["next_start_ps"]
            due_ps -= np.minimum(0, (due_ps - self.env.now_ps) // interval_ps) * interval_ps

    def drop_messages_and_connections(self) -> None:
        """Discard all nodes' queued gossip messages and pending state exchange connections."""
        self._clear_queues(slice(None))
        self.nodes["reconnect"]["next_stage_at_ps"] = self.nodes["push_pull"][
            "next_stage_at_ps"
        ] = NEVER_PS

    def on_daemon_start(self, node: int) -> None:
        """Reset the memberlist state of a node whose dockerd has restarted.

        The node gets its list of members from a peer. It also raises its incarnation number, so
        that its own announcements override older reports of its death.
        """
        slot = self.allocate_belief_row_for_member(node)
        local = self.nodes[node]
        self.state.beliefs["state"][:, node] = MEMBER_ALIVE
        self.state.beliefs["incarnation"][slot, node] += 1
        local.cluster_size = len(self.nodes)
        local.listed_dead_count = 0
        self._copy_list_from_peer(node)
        self._clear_queues(node)
        local.local_health_score = 0
        local.is_leaving = local.is_isolated = 0
        local.probe.target = NO_NODE
        local.reconnect.next_start_ps = self.env.now_ps
        local.reconnect.next_stage_at_ps = NEVER_PS

    def _copy_list_from_peer(self, node: int) -> None:
        """Tell a new dockerd of the members that a peer has. It never hears of the dead ones."""
        state = self.state
        is_reachable = self.underlay.find_reachable_nodes(node, TrafficKind.GOSSIP)
        is_reachable[node] = False
        peer = int(is_reachable.argmax())
        slots = np.arange(1, state.queues.counters.message_count)
        slots = slots[state.member_by_belief_row[slots] != node]
        incarnations = state.beliefs["incarnation"]
        if not is_reachable[peer]:
            incarnations[slots, node] = UNKNOWN_INCARNATION
            return
        is_dead = state.beliefs["state"][slots, peer] == MEMBER_DEAD
        incarnations[slots, node] = incarnations[slots, peer]
        incarnations[slots[is_dead], node] = UNKNOWN_INCARNATION
        members = state.member_by_belief_row[slots[is_dead]]
        for member in members[~is_reachable[members]].tolist():
            suspicion.mark_dead(state, node, member, UNKNOWN_INCARNATION, self.env.now_ps)

    def isolate(self, node: int) -> None:
        """Keep a restarted node that had left out of the cluster until `readmit`."""
        local = self.nodes[node]
        local.is_leaving = local.is_isolated = 1

    def readmit(self, node: int, peers: Int64Array) -> None:
        """Make an isolated node a live member for the given peers, without any bulk sync."""
        local = self.nodes[node]
        local.is_leaving = local.is_isolated = 0
        incarnations = self.get_beliefs_about_members(node)["incarnation"]
        incarnations[node] = incarnations.max() + 1
        for peer in peers.tolist():
            mark_alive(self.state, peer, node, int(incarnations[node]))
        reconnects = self.nodes["reconnect"]
        reconnects["next_stage_at_ps"][reconnects["peer"] == node] = NEVER_PS

    def on_daemon_resume(self, node: int) -> None:
        """Let a node that was frozen receive the packets that its hypervisor has queued.

        It refutes the gossip about its death before it answers its peers' attempts to reconnect.
        They therefore relearn its networks at once, unlike after a partition (see `attachments`).
        """
        slot = self.allocate_belief_row_for_member(node)
        now_ps = self.env.now_ps
        beliefs = self.state.beliefs[slot]
        senders = self.underlay.find_reachable_nodes(node, TrafficKind.GOSSIP)
        for peer in np.flatnonzero(senders & (beliefs["state"] == MEMBER_DEAD)).tolist():
            refute_own_failure(self.state, node, int(beliefs["incarnation"][peer]))
            dial_peer(self.nodes[peer].reconnect, node, now_ps, now_ps)

    def leave_cluster(self, node: int) -> int:
        """Make a node leave the gossip cluster gracefully, and return how long that takes (ps).

        Receivers declare the node dead without a suspicion period (memberlist.go, Leave).
        """
        slot = self.allocate_belief_row_for_member(node)
        local = self.nodes[node]
        local.is_leaving, self.state.beliefs["state"][slot, node] = 1, MEMBER_DEAD
        transmits = int(self.state.retransmit_limit_by_cluster_size[local.cluster_size])
        broadcasts.set_transmits_left(self.state.queues, node, slot, transmits)
        ticks = -(-transmits // self.constants.gossip_nodes)
        return min(self.constants.leave_timeout_ps, ticks * self.constants.gossip_interval_ps)

    def allocate_belief_row_for_member(self, member: int) -> int:
        """Allocate storage for each node's belief about a member, and return its array index."""
        self._grow_arrays(0)
        return int(views.allocate_belief_row_for_member(self.state, member))

    def run_step(self, due_nodes: Int64Array) -> int:
        """Advance memberlist by one time step, in which the nodes in `due_nodes` gossip.

        Returns a combination of `STEP_*` bit flags, which tell the caller whether to call
        `pop_member_liveness_changes` and `pop_bulk_sync_requests`.
        """
        while (
            flags := run_memberlist_step(self.state, due_nodes, self.env.now_ps)
        ) == STEP_NEEDS_LARGER_ARRAYS:
            self._grow_arrays(len(due_nodes))
        return int(flags)

    def pop_member_liveness_changes(self) -> Iterator[tuple[int, Int64Array, Int64Array]]:
        """Yield and clear the changes in which nodes are considered dead or alive.

        Each item holds a member, the nodes that have newly declared it dead, and the nodes that now
        consider it alive again.
        """
        state = self.state
        for slot in state.has_unprocessed_belief_changes.nonzero()[0].tolist():
            changes = state.beliefs["unprocessed_change_flags"][slot]
            dead = (changes & CHANGE_BECAME_DEAD).nonzero()[0]
            alive = (changes & CHANGE_BECAME_ALIVE).nonzero()[0]
            changes[:] = state.has_unprocessed_belief_changes[slot] = 0
            yield int(state.member_by_belief_row[slot]), dead, alive

    def pop_bulk_sync_requests(self) -> list[tuple[int, int]]:
        """Return and clear the pending requests for a NetworkDB bulk sync.

        Each request is a pair of a node and the peer to which it has just reconnected.
        """
        peers = self.nodes["bulk_sync_peer"]
        requests = [(node, int(peers[node])) for node in np.flatnonzero(peers != NO_NODE).tolist()]
        peers[:] = NO_NODE
        return requests

    def _grow_arrays(self, due_node_count: int) -> None:
        packet_count = due_node_count * (self.constants.gossip_nodes + PACKETS_PER_PROBE)
        queues = broadcasts.grow_broadcast_queues(
            self.state.queues, count_member_belief_rows_needed(self.state), packet_count
        )
        beliefs = broadcasts.pad_with_zeros(
            self.state.beliefs, queues.remaining_transmit_counts.shape[1]
        )
        self.state = self.state._replace(queues=queues, beliefs=beliefs)

    def _clear_queues(self, nodes: int | slice) -> None:
        queues = self.state.queues
        queues.remaining_transmit_counts[nodes] = queues.message_count_by_transmits_left[
            nodes
        ] = queues.queue_length[nodes] = 0
