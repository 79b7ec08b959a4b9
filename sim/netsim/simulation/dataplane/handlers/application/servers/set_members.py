"""Holds the messages that cannot be answered because members of a replica set are missing.

A request waits at its member for the primary or for confirmations, and any message waits at a proxy
for the member to which its connection is tied. They occupy no worker. All are in
`run.held_attempts`, and are examined again whenever a set or the network changes.
"""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_sending_client,
    has_server_exited,
    release_attempt,
    retain_attempt,
)
from netsim.simulation.dataplane.handlers.application.connections import MessageKind
from netsim.simulation.dataplane.handlers.application.servers import tcp_proxy
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority
from netsim.simulation.dataplane.tables import EMPTY_ROUTE, AttemptKind, RunState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import AttemptId, Ps


@event(unit="replica_sets")
def admit_message(run: RunState, attempt_id: AttemptId) -> None:
    """Pass on a request or a ping that has reached a task, or else hold or reject it."""
    attempt = run.attempts[attempt_id]
    conn = run.connections[attempt.connection_id]
    is_ping = attempt.kind == AttemptKind.PING
    manager_id = get_sending_client(run, attempt_id).connection_manager_id
    is_for_kernel = is_ping and run.connection_managers[manager_id].is_tcp_keepalive != 0
    if not is_for_kernel and tcp_proxy.is_tied_to_silent_member(run, attempt.connection_id):
        if attempt.failure_reason != Reason.TIED_TO_LOST_MEMBER:
            tcp_proxy.start_server_timeout(run, attempt_id)
        attempt.failure_reason = Reason.TIED_TO_LOST_MEMBER
        hold(run, attempt_id)
        return
    if is_ping:
        primitives.push_operation(run, Event.handle_arrived_ping(attempt_id, MessageKind.PING))
        return
    members = get_sending_client(run, attempt_id).members
    available = run.servers[conn.server_id].max_confirmations
    if available < members.confirmations and attempt.url_route_index != EMPTY_ROUTE:
        attempt.failure_reason = Reason.UNCONFIRMED if available else Reason.NO_PRIMARY
        if not members.fails_while_unavailable:
            hold(run, attempt_id)
            return
        attempt.url_route_index = EMPTY_ROUTE
        attempt.downstream_calls_outcome = RequestOutcome.SERVER_ERROR
    primitives.push_operation(run, Event.receive_request(attempt_id))


def is_awaited(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether both ends of a held message are still there."""
    attempt = run.attempts[attempt_id]
    if attempt.is_finished and attempt.kind != AttemptKind.PING:
        return False
    is_closed = run.connections[attempt.connection_id].is_closed != 0
    return not (is_closed or has_server_exited(run, attempt_id))


def take_oldest(run: RunState) -> AttemptId:
    """Remove the oldest held message. The caller must release its attempt."""
    attempt_id, _, _ = primitives.pop_linked_queue_front(run, run.held_attempts)
    run.held_attempt_count -= 1
    return AttemptId(attempt_id)


def hold(run: RunState, attempt_id: AttemptId) -> None:
    """Keep a message for later, and forget the oldest ones if their clients have left."""
    retain_attempt(run, attempt_id)
    while run.held_attempt_count:
        if is_awaited(run, run.queue_entries[run.held_attempts.head].first):
            break
        release_attempt(run, take_oldest(run))
    if not run.held_attempt_count:
        run.held_attempts.head = NULL_ROW_INDEX
    primitives.append_queue_entry(run, run.held_attempts, attempt_id)
    run.held_attempt_count += 1


@entry_point
def schedule_recheck(run: RunState, count: int) -> None:
    """Have the oldest `count` held messages examined again, one in each picosecond."""
    if count:
        phase = SimultaneousEventPriority.CONTROL
        primitives.schedule_after(run, Ps(1), phase, count, Event.recheck_held_message(count))


@event(unit="replica_sets")
def recheck_held_message(run: RunState, count: int) -> None:
    """Examine the oldest held message again, and then the `count` - 1 next ones."""
    if not run.held_attempt_count:
        return
    attempt_id = take_oldest(run)
    if is_awaited(run, attempt_id):
        primitives.push_operation(run, Event.admit_message(attempt_id))
    release_attempt(run, attempt_id)
    schedule_recheck(run, count - 1)
