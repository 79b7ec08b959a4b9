"""The events of clients that manage long-lived connections.

`subchannels` keeps a channel connected, and `streams` sends its requests. `connection_checks` has
the keepalive probes and age limits, which pools use too. This code is compiled only for scenarios
that need it; see `lazy_units`.
"""

from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import get_connection_manager
from netsim.simulation.dataplane.handlers.application.clients import (
    connection_checks,
    streams,
    subchannels,
    timeout_queue,
)
from netsim.simulation.dataplane.handlers.engine.primitives import push_operation
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.tables import RunState, has_exited
from netsim.simulation.dataplane.tables.ids import AttemptId, ClientId, Ps


@event(unit="channels")
def intercept_request(run: RunState, attempt_id: AttemptId) -> bool:
    """Queue a request on its channel, or check the connection that its pool has chosen.

    Return True if the request has been queued or has failed, so that the caller must not send it.
    """
    manager = get_connection_manager(run, run.attempts[attempt_id].client_id)
    if manager.is_channel:
        streams.enqueue_request(run, manager, attempt_id)
        return True
    return not connection_checks.check_pooled_connection(run, attempt_id)


@event(unit="channels")
def refresh_channel_addresses(run: RunState, client_id: ClientId) -> None:
    """Run a channel's scheduled DNS lookup."""
    channel = get_connection_manager(run, client_id)
    channel.is_dns_lookup_scheduled = 0
    if not has_exited(run.clients[client_id].process_epoch):
        subchannels.run_channel_dns_lookup(run, channel)
    streams.send_next_queued_request(run, channel)


@event(unit="channels")
def serve_channel_queue(run: RunState, client_id: ClientId) -> None:
    """Send or fail the first request that waits for a channel, if that is possible now."""
    streams.send_next_queued_request(run, get_connection_manager(run, client_id))


@event(unit="channels")
def fail_stream(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Fail one request on a broken connection, and arrange for the next to fail."""
    streams.fail_next_stream(run, run.connections[run.attempts[attempt_id].connection_id], outcome)
    push_operation(run, Event.handle_attempt_end(attempt_id, outcome))


@event(unit="channels")
def handle_connection_opened(run: RunState, attempt_id: AttemptId) -> None:
    """Start the timers that run from the end of the TCP handshake."""
    connection_checks.start_connection_timers(run, run.attempts[attempt_id].connection_id)
    timeout_queue.restart_suspended_timeout(run, attempt_id)


@event(unit="channels")
def connect_subchannel(run: RunState, attempt_id: AttemptId, is_first: int) -> None:
    """Start to open a subchannel's first connection, or a replacement."""
    subchannels.start_connect(run, attempt_id, is_first)
    schedule_queue_service(run, attempt_id)


@event(unit="channels")
def finish_subchannel_connect(run: RunState, attempt_id: AttemptId) -> None:
    """Put a subchannel's new connection to use."""
    subchannels.handle_connect_success(run, attempt_id)
    schedule_queue_service(run, attempt_id)


@event(unit="channels")
def fail_subchannel_connect(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Handle a subchannel's failure to connect."""
    subchannels.handle_connect_failure(run, attempt_id, outcome)
    schedule_queue_service(run, attempt_id)


def schedule_queue_service(run: RunState, attempt_id: AttemptId) -> None:
    """Let the waiting requests react to the progress of an attempt to connect."""
    channel = get_connection_manager(run, run.attempts[attempt_id].client_id)
    subchannels.schedule_channel_event(
        run, channel, Ps(0), Event.serve_channel_queue(channel.client_id)
    )


@event(unit="channels")
def handle_ping_timeout(run: RunState, attempt_id: AttemptId) -> None:
    """Fail a connection if its keepalive probe has not been answered."""
    if not run.attempts[attempt_id].is_ping_answered:
        streams.fail_connection(run, run.attempts[attempt_id].connection_id, RequestOutcome.TIMEOUT)
