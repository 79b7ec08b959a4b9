"""SwarmKit's dispatcher and its sessions with the agents: registration, heartbeats and backoff."""

from __future__ import annotations

from collections.abc import Callable, Generator
from dataclasses import dataclass, field
from typing import Protocol

import simpy

from netsim.core.time_units import NEVER_PS
from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator

#: The weight of a manager, which one failed session takes away (SwarmKit remotes/remotes.go).
MANAGER_WEIGHT = 10
#: Added to each weight, so that the choice is even once all managers have failed (same source).
MANAGER_SELECTION_BIAS = 0.001


@dataclass(eq=False, slots=True)
class AgentSession:
    """The connection between one node's agent and the dispatcher.

    Attributes:
        node: The index of the agent's node.
        manager: The manager that relays the session to the leader; None without a session.
        reconnect_backoff_ps: The upper limit of the random wait before the next connection attempt.
        heartbeat_deadline_ps: When the node is marked Down unless a heartbeat arrives.
        connection_generation: Incremented to make the processes of an earlier connection exit.
        is_heartbeat_deadline_watched: Whether a process is waiting for the deadline.
        registration_times_ps: The recent registrations, for rate limiting.
        failed_managers: The managers with which a session has failed since the last registration.
        blocked_until_ps: Until when TCP retransmits earlier data, and sends no heartbeat.
    """

    node: int
    manager: int | None = None
    reconnect_backoff_ps: int = 0
    heartbeat_deadline_ps: int = 0
    connection_generation: int = 0
    is_heartbeat_deadline_watched: bool = False
    registration_times_ps: list[int] = field(default_factory=list)
    failed_managers: set[int] = field(default_factory=set)
    blocked_until_ps: int = -NEVER_PS


class SessionTracker(Protocol):
    """The interface of a component that tracks which nodes are alive through heartbeats.

    `Dispatcher` implements it for swarm mode, and `KvDiscovery` for an external key-value store.
    """

    def on_daemon_start(self, node: int) -> None:
        """Register a node whose dockerd has started."""

    def on_daemon_stop(self, node: int) -> None:
        """Stop the heartbeats of a node whose dockerd has exited."""

    def on_daemon_resume(self, node: int) -> None:
        """Resume the heartbeats of a node that was frozen."""

    def get_path_to_leader(self, node: int) -> tuple[int, ...]:
        """Return the nodes that a message passes from `node` to the Raft leader, including both.

        The result is empty if the node has no session or there is no leader.
        """

    def is_connected(self, node: int) -> bool:
        """Return whether a node can exchange messages with the leader."""


class Dispatcher(SwarmComponent):
    """Models SwarmKit's dispatcher, which keeps a heartbeat session with each node's agent.

    The dispatcher runs on the Raft leader, and other managers forward sessions to it.
    `on_node_down` is called when a node's heartbeats have been missing for too long, and
    `on_node_ready` when a node has registered.
    """

    def __init__(
        self,
        context: SwarmContext,
        raft: RaftGroup,
        on_node_down: Callable[[int], None],
        on_node_ready: Callable[[int], None],
    ) -> None:
        super().__init__(context)
        self.raft = raft
        self._on_node_down = on_node_down
        self._on_node_ready = on_node_ready
        self.period_ps = self.scenario.swarm.dispatcher_heartbeat
        self.sessions = [AgentSession(node) for node in range(len(self.underlay.names))]
        self._leader = raft.leader_with_quorum
        raft.on_leader_change.append(self._on_leader_change)
        for session, name in zip(self.sessions, self.underlay.names, strict=True):
            session.manager = self._choose_manager(session)
            first_ps = round(self.rng.uniform(name, "heartbeat phase", 0, self.period_ps))
            # The grace period began with the previous heartbeat, one period before the first.
            grace_ps = (self.constants.grace_multiplier - 1) * self.period_ps
            self._set_heartbeat_deadline(session, first_ps + grace_ps)
            self.env.process(self._send_heartbeats(session, max(1, first_ps)))

    def on_daemon_start(self, node: int) -> None:
        """Start looking for a manager on behalf of a node whose dockerd has started."""
        self._reconnect(self.sessions[node], backoff_ps=0)

    def on_daemon_stop(self, node: int) -> None:
        """End a node's session. The dispatcher notices only when the heartbeats are missing."""
        self.sessions[node].manager = None
        self.sessions[node].connection_generation += 1

    def on_daemon_resume(self, node: int) -> None:
        """Resume the heartbeats of a node whose virtual machine was frozen and now runs again.

        The node reconnects if it has lost its session in the meantime. If the node is the Raft
        leader, it first marks Down every node whose heartbeat deadline has passed, which can
        include itself.
        """
        session = self.sessions[node]
        if self.raft.leader == node:
            for other in self.sessions:
                if other.heartbeat_deadline_ps <= self.env.now_ps:
                    self._on_node_down(other.node)
        if session.manager is None or self.store.nodes[node].state != "ready":
            self._reconnect(session, self.constants.session_backoff_initial_ps)
        else:
            session.connection_generation += 1
            self.env.process(self._send_heartbeats(session, 1))

    def get_path_to_leader(self, node: int) -> tuple[int, ...]:
        """Return the route of an agent's messages: its node, its manager and the Raft leader.

        The result is empty if the agent has no session or there is no leader.
        """
        manager = self.sessions[node].manager
        leader = self.raft.leader
        return () if manager is None or leader is None else (node, manager, leader)

    def is_connected(self, node: int) -> bool:
        """Return whether assignments reach a node's agent and its reports reach the leader.

        The dispatcher forgets the session of a node that it marks Down, until that registers again.
        """
        return self.store.nodes[node].state != "down" and self._can_reach_leader(node)

    def _can_reach_leader(self, node: int) -> bool:
        manager = self.sessions[node].manager
        leader = self.raft.leader
        return (
            manager is not None
            and leader is not None
            and self.raft.get_known_leader(manager) == leader
            and self.underlay.can_connect(node, manager)
            and self.underlay.can_connect(manager, leader)
        )

    def _choose_manager(self, session: AgentSession) -> int:
        """Return the node index of the manager that an agent connects to next.

        A manager node chooses itself. A worker chooses at random, among the managers that have not
        failed it since it last registered, or else among all (SwarmKit remotes/remotes.go).
        """
        if session.node in self.raft.peers:
            return session.node
        managers = list(self.raft.peers)
        weights = [
            MANAGER_SELECTION_BIAS + MANAGER_WEIGHT * (each not in session.failed_managers)
            for each in managers
        ]
        draw = self.rng.uniform(self.underlay.names[session.node], "manager", 0, sum(weights))
        for manager, weight in zip(managers, weights, strict=True):
            draw -= weight
            if draw <= 0:
                return manager
        return managers[-1]

    def _draw_heartbeat_period_ps(self, node: int) -> int:
        jitter_ps = self.constants.heartbeat_epsilon_ps
        low_ps = self.period_ps - jitter_ps
        high_ps = self.period_ps + jitter_ps
        return max(
            1, round(self.rng.uniform(self.underlay.names[node], "heartbeat", low_ps, high_ps))
        )

    def _is_session_current(self, session: AgentSession, epoch: int) -> bool:
        """Return whether an agent's node is live and still uses the same connection.

        `epoch` is the session's `connection_generation` at the time when the caller started.
        """
        return session.connection_generation == epoch and self.underlay.is_daemon_active_in_swarm(
            session.node
        )

    def _send_heartbeats(self, session: AgentSession, wait_ps: int) -> SimpyProcessGenerator:
        """Send an agent's periodic heartbeats, starting after `wait_ps`. Reconnect if one fails."""
        epoch = session.connection_generation
        unreachable_since_ps = None
        while True:
            yield self.env.timeout_ps(wait_ps)
            if not self._is_session_current(session, epoch):
                return
            if self.is_connected(session.node):
                unreachable_since_ps = None
                period_ps = yield from self._send_heartbeat(session)
                if not self._is_session_current(session, epoch):
                    return
                if period_ps is None:
                    break
                wait_ps = period_ps
            elif self._can_reach_leader(session.node):
                break  # The dispatcher replies that the node is not registered.
            elif unreachable_since_ps is None:
                # TCP keeps retransmitting, so the heartbeat survives a short outage.
                unreachable_since_ps = self.env.now_ps
                wait_ps = self.constants.redial_ps
            elif self.env.now_ps - unreachable_since_ps >= self.constants.rpc_timeout_ps:
                break
        self._reconnect(session, session.reconnect_backoff_ps)

    def _send_heartbeat(self, session: AgentSession) -> Generator[simpy.Event, object, int | None]:
        """Send one heartbeat from an agent to the dispatcher, and wait for the response.

        Returns the time until the next heartbeat is due (ps), or None if this one failed.
        """
        if self.underlay.is_ideal:
            return self._renew_heartbeat_deadline(session)
        path = self.get_path_to_leader(session.node)
        timeout_ps = self.constants.rpc_timeout_ps
        request_ps = self.context.tcp.draw_congestion_and_loss_delay_ps("beat", *path)
        request_ps += max(0, session.blocked_until_ps - self.env.now_ps)
        if request_ps:
            yield self.env.timeout_ps(min(request_ps, timeout_ps))
            if request_ps > timeout_ps or not self.is_connected(session.node):
                return None
        period_ps = self._renew_heartbeat_deadline(session)
        response_ps = self.context.tcp.draw_congestion_and_loss_delay_ps("beat", *reversed(path))
        if response_ps:
            yield self.env.timeout_ps(min(response_ps, timeout_ps - request_ps + 1))
        # gRPC ends each call with the reply to a ping (bdp_estimator.go in grpc-go).
        blocked_ps = self.context.tcp.draw_unacknowledged_ps("ping", path[0], path[1])
        session.blocked_until_ps = self.env.now_ps + blocked_ps
        return None if request_ps + response_ps > timeout_ps else period_ps

    def _renew_heartbeat_deadline(self, session: AgentSession) -> int:
        """Postpone the time at which a node is marked Down, because it has just been heard from.

        Returns the time until the node's next heartbeat is due (ps).
        """
        period_ps = self._draw_heartbeat_period_ps(session.node)
        self._set_heartbeat_deadline(session, self.constants.grace_multiplier * period_ps)
        return period_ps

    def _reconnect(self, session: AgentSession, backoff_ps: int) -> None:
        if session.manager is not None:
            session.failed_managers.add(session.manager)
        session.manager, session.reconnect_backoff_ps = None, backoff_ps
        session.blocked_until_ps = -NEVER_PS
        session.connection_generation += 1
        self.env.process(
            self._establish_session_with_backoff(session, session.connection_generation)
        )

    def _establish_session_with_backoff(
        self, session: AgentSession, epoch: int
    ) -> SimpyProcessGenerator:
        """Connect an agent to a manager, retrying with exponential backoff until it succeeds.

        The attempts stop if the session's `connection_generation` no longer equals `epoch`.
        """
        node = session.node
        constants = self.constants
        while self._is_session_current(session, epoch):
            pause_ps = self.rng.uniform(
                self.underlay.names[node], "backoff", 0, session.reconnect_backoff_ps
            )
            yield self.env.timeout_ps(max(1, round(pause_ps)))
            session.reconnect_backoff_ps = min(
                constants.session_backoff_initial_ps + 2 * session.reconnect_backoff_ps,
                constants.session_backoff_max_ps,
            )
            if not self._is_session_current(session, epoch):
                return
            manager = session.manager = self._choose_manager(session)
            # SYNs go out at 0, 1 and 3 s, and the attempt times out after 5 s.
            deadline_ps = self.env.now_ps + constants.rpc_timeout_ps
            retry_ps = constants.redial_ps
            while not self._can_reach_leader(node) and self.env.now_ps < deadline_ps:
                is_leaderless = self.raft.get_known_leader(manager) is None
                if is_leaderless and self.underlay.can_connect(node, manager):
                    break  # The manager replies at once: "The swarm does not have a leader".
                if self.underlay.can_deliver(node, manager) and not self.underlay.is_daemon_up(
                    manager
                ):
                    break  # Its kernel refuses the connection.
                yield self.env.timeout_ps(min(retry_ps, deadline_ps - self.env.now_ps))
                retry_ps *= 2
                if session.connection_generation != epoch:
                    return
                if self.env.now_ps == deadline_ps:
                    session.manager = None
            # TLS and registration take two more round trips.
            handshake_ps = self.context.tcp.draw_connect_ps("syn", node, manager) + sum(
                self.context.tcp.draw_round_trip_ps("handshake", node, manager) for _ in range(2)
            )
            is_too_slow = handshake_ps > deadline_ps - self.env.now_ps
            if is_too_slow and self._can_reach_leader(node):
                yield self.env.timeout_ps(max(1, deadline_ps - self.env.now_ps))
                if session.connection_generation != epoch:
                    return
            if (
                is_too_slow
                or not self._can_reach_leader(node)
                or self._is_registration_rate_limited(session)
            ):
                session.failed_managers.add(manager)
                session.manager = None
                continue
            session.failed_managers.clear()
            yield self.env.timeout_ps(handshake_ps)
            self.raft.charge("register")
            yield from self.raft.commit()
            if session.connection_generation != epoch or not self._can_reach_leader(node):
                session.manager = None
                continue
            session.reconnect_backoff_ps = 0
            session.registration_times_ps.append(self.env.now_ps)
            period_ps = self._renew_heartbeat_deadline(session)
            self._on_node_ready(node)
            self.env.process(self._send_heartbeats(session, period_ps))
            return

    def _is_registration_rate_limited(self, session: AgentSession) -> bool:
        """Return whether an agent is rejected because it has registered too often recently."""
        since_ps = self.env.now_ps - self.constants.registration_window_ps
        session.registration_times_ps = [t for t in session.registration_times_ps if t > since_ps]
        return len(session.registration_times_ps) >= self.constants.registrations_per_window

    def _set_heartbeat_deadline(self, session: AgentSession, grace_ps: int) -> None:
        session.heartbeat_deadline_ps = self.env.now_ps + grace_ps
        if not session.is_heartbeat_deadline_watched:
            session.is_heartbeat_deadline_watched = True
            self.env.process(self._watch_heartbeat_deadline(session))

    def _watch_heartbeat_deadline(self, session: AgentSession) -> SimpyProcessGenerator:
        while self.env.now_ps < session.heartbeat_deadline_ps:
            yield self.env.timeout_ps(session.heartbeat_deadline_ps - self.env.now_ps)
        session.is_heartbeat_deadline_watched = False
        if self.raft.leader is None:
            return  # The next leader sets new deadlines for all nodes.
        batch_ps = self.rng.uniform("dispatcher", "batch", 0, self.constants.status_batch_ps)
        yield self.env.timeout_ps(max(1, round(batch_ps)))
        yield from self.raft.commit()
        if (
            self.env.now_ps >= session.heartbeat_deadline_ps
            and not session.is_heartbeat_deadline_watched
        ):
            self._on_node_down(session.node)

    def _on_leader_change(self, leader: int | None) -> None:
        """Make all agents reconnect after the Raft leader has changed or been lost.

        A new leader also marks the Ready nodes Unknown, and gives all nodes twice the usual time to
        send a heartbeat.
        """
        if leader == self._leader:
            return
        self._leader = leader
        for session, node in zip(self.sessions, self.store.nodes, strict=True):
            if leader is not None:
                period_ps = self._draw_heartbeat_period_ps(session.node)
                self._set_heartbeat_deadline(
                    session, self.constants.grace_multiplier_unknown * period_ps
                )
                if node.state == "ready":
                    node.state = "unknown"
            if session.manager is not None and self.underlay.is_daemon_active_in_swarm(
                session.node
            ):
                self._reconnect(session, self.constants.session_backoff_initial_ps)
