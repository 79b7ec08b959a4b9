"""SwarmKit's dispatcher and its sessions with the agents: registration, heartbeats and backoff.

An agent has one connection to a manager, which forwards its calls to the leader.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass, field
from functools import partial
from typing import Protocol

import simpy

from netsim.simulation.controlplane.managers.raft import RaftGroup
from netsim.simulation.controlplane.managers.remotes import Remotes
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.network.transport import (
    Connection,
    Delivery,
    request_along,
    respond_along,
)
from netsim.simulation.controlplane.shared.context import SwarmComponent, SwarmContext
from netsim.simulation.environment import SimpyProcessGenerator


@dataclass(eq=False, slots=True)
class AgentSession:
    """The connection between one node's agent and the dispatcher.

    Attributes:
        node: The index of the agent's node.
        connection: The connection to the manager that the agent uses or tries, if any.
        is_registered: Whether the agent has a session on that connection.
        is_from_join: Whether it is still the connection over which the node joined the swarm.
        remotes: The agent's weights of the managers.
        reconnect_backoff_ps: The upper limit of the random wait before the next connection attempt.
        heartbeat_deadline_ps: When the node is marked Down unless a heartbeat arrives.
        connection_generation: Incremented to make the processes of an earlier connection exit.
        is_heartbeat_deadline_watched: Whether a process is waiting for the deadline.
        registration_times_ps: The recent registrations, for rate limiting.
        reports: The status that the agent has yet to send, by task ID.
        is_reporting: Whether a process is sending them.
    """

    node: int
    connection: Connection | None = None
    is_registered: bool = True
    is_from_join: bool = True
    remotes: Remotes = field(default_factory=Remotes)
    reconnect_backoff_ps: int = 0
    heartbeat_deadline_ps: int = 0
    connection_generation: int = 0
    is_heartbeat_deadline_watched: bool = False
    registration_times_ps: list[int] = field(default_factory=list)
    reports: dict[int, Delivery] = field(default_factory=dict)
    is_reporting: bool = False

    @property
    def manager(self) -> int | None:
        """The manager that relays the session to the leader, or None without a connection."""
        return None if self.connection is None else self.connection.server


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

    def is_connected(self, node: int) -> bool:
        """Return whether a node can exchange messages with the leader."""

    def send_to_agent(self, node: int, deliver: Delivery) -> None:
        """Send a message from the leader to a node's agent. It is lost with the session."""

    def send_report(self, node: int, task_id: int, deliver: Delivery) -> None:
        """Send a task's status to the leader. It replaces an earlier one that has not left yet."""

    def add_to_batch(self, apply: Delivery, tasks: Iterable[StoredTask]) -> None:
        """Store a task's or a node's new status, which `tasks` wait for, and then call `apply`."""


class NoAgents:
    """The part of a `SessionTracker` that hosts outside a swarm do not use: they run no tasks."""

    def send_to_agent(self, node: int, deliver: Delivery) -> None:
        """Do nothing."""

    def send_report(self, node: int, task_id: int, deliver: Delivery) -> None:
        """Do nothing."""

    def add_to_batch(self, apply: Delivery, tasks: Iterable[StoredTask]) -> None:
        """Do nothing."""


class Dispatcher(SwarmComponent):
    """Models SwarmKit's dispatcher, which keeps a heartbeat session with each node's agent.

    The dispatcher runs on the Raft leader, and other managers forward sessions to it.
    `on_node_down` is called when a node's heartbeats have been missing for too long,
    `on_node_ready` when a node has registered, and `on_session_start` when its agent knows that.

    A run starts before the swarm's first election. The workers have therefore joined through the
    leader, and still use that connection.
    """

    def __init__(
        self,
        context: SwarmContext,
        raft: RaftGroup,
        on_node_down: Callable[[int], None],
        on_node_ready: Callable[[int], None],
        on_session_start: Callable[[int], None],
    ) -> None:
        super().__init__(context)
        self.raft = raft
        self.transport = context.transport
        self._on_node_down = on_node_down
        self._on_node_ready = on_node_ready
        self._on_session_start = on_session_start
        self.period_ps = self.scenario.swarm.dispatcher_heartbeat
        self.sessions = [AgentSession(node) for node in range(len(self.underlay.names))]
        self._batch: list[tuple[Delivery, Iterable[StoredTask]]] = []
        self._is_batching = False
        leader = self._leader = raft.leader
        raft.on_leader_change.append(self._on_leader_change)
        for session, name in zip(self.sessions, self.underlay.names, strict=True):
            manager = session.node if session.node in raft.peers or leader is None else leader
            session.connection = Connection(self.transport, session.node, manager)
            first_ps = round(self.rng.uniform(name, "heartbeat phase", 0, self.period_ps))
            # The grace period began with the previous heartbeat, one period before the first.
            grace_ps = (self.constants.grace_multiplier - 1) * self.period_ps
            self._set_heartbeat_deadline(session, first_ps + grace_ps)
            self.env.process(self._send_heartbeats(session, 0, max(1, first_ps)))

    def on_daemon_start(self, node: int) -> None:
        """Start looking for a manager on behalf of a node whose dockerd has started."""
        session = self.sessions[node]
        self._close(session)
        session.remotes = Remotes()
        self._reconnect(session, backoff_ps=0)

    def on_daemon_stop(self, node: int) -> None:
        """End a node's session. The dispatcher notices only when the heartbeats are missing."""
        session = self.sessions[node]
        self._close(session)
        session.reports.clear()
        session.connection_generation += 1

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
        if not session.is_registered or self.store.nodes[node].state != "ready":
            self._reconnect(session, self.constants.session_backoff_initial_ps)
        else:
            session.connection_generation += 1
            self._start_session(session, 1)

    def is_connected(self, node: int) -> bool:
        """Return whether a node's agent has a session, and a path to the leader.

        The dispatcher forgets the session of a node that it marks Down, until that registers again.
        """
        session = self.sessions[node]
        route = self._find_route(session)
        if not session.is_registered or not route or not self._is_known_at(route, session):
            return False
        return all(self.underlay.can_connect(each.client, each.server) for each in route)

    def send_to_agent(self, node: int, deliver: Delivery) -> None:
        """Send a message from the leader to a node's agent. It is lost with the session."""
        session = self.sessions[node]
        route = self._find_route(session)
        if session.is_registered and route and self._is_known_at(route, session):
            respond_along(route, partial(self._receive, session, route[0], deliver))

    def _receive(self, session: AgentSession, connection: Connection, deliver: Delivery) -> None:
        if session.connection is connection:
            deliver()

    def send_report(self, node: int, task_id: int, deliver: Delivery) -> None:
        """Send a task's status to the leader. It replaces an earlier one that has not left yet.

        An agent sends one report at a time, and keeps them while it has no session
        (agent/reporter.go). They are lost with its dockerd.
        """
        session = self.sessions[node]
        if session.is_registered or self.underlay.is_daemon_up(node):
            session.reports[task_id] = deliver
            self._start_reporting(session)

    def add_to_batch(self, apply: Delivery, tasks: Iterable[StoredTask]) -> None:
        """Store a task's or a node's new status, which `tasks` wait for, and then call `apply`."""
        self._batch.append((apply, tasks))
        if not self._is_batching:
            self._is_batching = True
            self.env.process(self._write_batches())

    def _write_batches(self) -> SimpyProcessGenerator:
        """Write the collected changes at the next tick of a timer, which restarts after a write."""
        wait_ps = round(self.rng.uniform("dispatcher", "batch", 0, self.constants.status_batch_ps))
        while self._batch:
            yield self.env.timeout_ps(max(1, wait_ps))
            batch, self._batch = self._batch, []
            for apply, tasks in batch:
                write = self.raft.submit("dispatcher", tasks)
                write.then(apply)
            yield write.done
            wait_ps = self.constants.status_batch_ps
        self._is_batching = False

    def _find_route(self, session: AgentSession) -> list[Connection]:
        """Return the connections to the leader that an agent's manager knows, if it knows one."""
        connection = session.connection
        leader = None if connection is None else self.raft.get_known_leader(connection.server)
        if connection is None or leader is None:
            return []
        if leader == connection.server:
            return [connection]
        return [connection, self.raft.transport.get_connection(connection.server, leader)]

    def _is_known_at(self, route: list[Connection], session: AgentSession) -> bool:
        """Return whether the end of a route is the leader, and that has not given a node up."""
        return (
            route[-1].server == self.raft.leader
            and self.store.nodes[session.node].state != "down"
            and self.env.now_ps <= session.heartbeat_deadline_ps
        )

    def _call(
        self, session: AgentSession, handle: Callable[[], int]
    ) -> Generator[simpy.Event, object, int | None]:
        """Call the dispatcher. Return the result of `handle`, or None if the call has failed."""
        route = self._find_route(session)
        if not route:
            return None

        def serve() -> int | None:
            return handle() if self._is_known_at(route, session) else None

        return (yield from self.transport.call(route, serve, self.constants.rpc_timeout_ps))

    def _choose_manager(self, session: AgentSession) -> int:
        """Return the manager that an agent connects to next. A manager node chooses itself."""
        if session.node in self.raft.peers:
            return session.node
        fraction = self.rng.uniform(self.underlay.names[session.node], "manager")
        return session.remotes.select(self.raft.peers, fraction)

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

    def _start_session(self, session: AgentSession, first_heartbeat_ps: int) -> None:
        epoch = session.connection_generation
        self.env.process(self._send_heartbeats(session, epoch, first_heartbeat_ps))
        session.is_reporting = False
        self._start_reporting(session)

    def _send_heartbeats(
        self, session: AgentSession, epoch: int, wait_ps: int | None
    ) -> SimpyProcessGenerator:
        """Send an agent's periodic heartbeats, starting after `wait_ps`. Reconnect if one fails."""
        renew = partial(self._renew_heartbeat_deadline, session)
        while wait_ps is not None:
            yield self.env.timeout_ps(wait_ps)
            if not self._is_session_current(session, epoch):
                return
            wait_ps = yield from self._call(session, renew)
        if self._is_session_current(session, epoch):
            self._reconnect(session, self.constants.session_backoff_initial_ps)

    def _start_reporting(self, session: AgentSession) -> None:
        if session.reports and session.is_registered and not session.is_reporting:
            session.is_reporting = True
            self.env.process(self._send_reports(session, session.connection_generation))

    def _send_reports(self, session: AgentSession, epoch: int) -> SimpyProcessGenerator:
        """Send an agent's reports, oldest first. One that fails is repeated until it succeeds."""
        while session.reports and self._is_session_current(session, epoch):
            task_id, deliver = next(iter(session.reports.items()))
            handle = partial(self._handle_report, session, task_id, deliver)
            if not (yield from self._call(session, handle)):
                yield self.env.timeout_ps(self.constants.redial_ps)
        if session.connection_generation == epoch:
            session.is_reporting = False

    def _handle_report(self, session: AgentSession, task_id: int, deliver: Delivery) -> bool:
        if session.reports.get(task_id) is deliver:
            del session.reports[task_id]
        deliver()
        return True

    def _renew_heartbeat_deadline(self, session: AgentSession) -> int:
        """Postpone the time at which a node is marked Down, because it has just been heard from.

        Returns the time until the node's next heartbeat is due (ps).
        """
        period_ps = self._draw_heartbeat_period_ps(session.node)
        self._set_heartbeat_deadline(session, self.constants.grace_multiplier * period_ps)
        return period_ps

    def _close(self, session: AgentSession) -> None:
        """Close an agent's connection, and lower the weight of its manager.

        The address through which a node joined has no weight any more, because the dispatcher's
        list has replaced it with an entry that also has the manager's ID (ObserveIfExists).
        """
        if session.connection is not None:
            session.connection.close()
            if not session.is_from_join:
                session.remotes.on_session_closed(session.connection.server)
        session.connection = None
        session.is_registered = session.is_from_join = False

    def _reconnect(self, session: AgentSession, backoff_ps: int) -> None:
        self._close(session)
        session.reconnect_backoff_ps = backoff_ps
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
            session.connection = Connection(self.transport, node, self._choose_manager(session))
            period_ps = yield from self._register(session, session.connection)
            if not self._is_session_current(session, epoch):
                return
            if period_ps is None:
                self._close(session)
                continue
            session.is_registered = True
            session.reconnect_backoff_ps = 0
            session.remotes.on_registered()
            self._on_session_start(node)
            self._start_session(session, period_ps)
            return

    def _register(
        self, session: AgentSession, connection: Connection
    ) -> Generator[simpy.Event, object, int | None]:
        """Connect, shake hands for TLS and register, all within 5 s (agent/session.go, start).

        Returns the heartbeat period, or None if the attempt has failed.
        """
        deadline_ps = self.env.now_ps + self.constants.rpc_timeout_ps
        if not (yield from connection.connect(self.constants.rpc_timeout_ps)):
            return None
        left_ps = deadline_ps - self.env.now_ps
        if not (yield from self.transport.call([connection], lambda: True, left_ps)):
            return None
        route = self._find_route(session)
        if not route or route[0] is not connection:
            return None  # "The swarm does not have a leader".
        answered = self.env.event()
        answer = partial(self._answer_registration, route, answered)
        request_along(route, partial(self._handle_registration, session, route[-1].server, answer))
        yield answered | self.env.timeout_ps(max(0, deadline_ps - self.env.now_ps))
        return answered.value if answered.triggered else None

    def _answer_registration(
        self, route: list[Connection], answered: simpy.Event, period_ps: int | None
    ) -> None:
        respond_along(route, partial(answered.succeed, period_ps))

    def _handle_registration(
        self, session: AgentSession, server: int, answer: Callable[[int | None], None]
    ) -> None:
        """Mark a node Ready. That holds even if the write takes longer than the agent waits."""
        if server != self.raft.leader or self._is_registration_rate_limited(session):
            answer(None)
            return

        def accept() -> None:
            session.registration_times_ps.append(self.env.now_ps)
            answer(self._renew_heartbeat_deadline(session))
            self._on_node_ready(session.node)

        self.raft.charge("register")
        self.raft.submit("dispatcher").then(accept)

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
        if self.raft.leader is not None:  # The next leader sets new deadlines for all nodes.
            tasks = self.store.nodes[session.node].tasks
            self.add_to_batch(partial(self._mark_down_if_overdue, session), tasks)

    def _mark_down_if_overdue(self, session: AgentSession) -> None:
        if not session.is_heartbeat_deadline_watched:
            self._on_node_down(session.node)

    def _on_leader_change(self, leader: int | None) -> None:
        """Make all agents reconnect after the Raft leader has changed or been lost.

        A new leader also marks the Ready nodes Unknown, and gives all nodes twice the usual time to
        send a heartbeat.
        """
        if leader == self._leader:
            return
        self._leader = leader
        if leader is not None:
            self.raft.submit("dispatcher")
        for session, node in zip(self.sessions, self.store.nodes, strict=True):
            if leader is not None:
                period_ps = self._draw_heartbeat_period_ps(session.node)
                self._set_heartbeat_deadline(
                    session, self.constants.grace_multiplier_unknown * period_ps
                )
                if node.state == "ready":
                    node.state = "unknown"
            is_live = self.underlay.is_daemon_active_in_swarm(session.node)
            if session.connection is not None and is_live:
                self._reconnect(session, self.constants.session_backoff_initial_ps)
