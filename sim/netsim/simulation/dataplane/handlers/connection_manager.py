"""Dispatches the events of clients that manage long-lived connections.

`subchannels` keeps a channel connected, and `streams` sends its requests. `connection_checks` has
the keepalive probes and age limits, which pools use too. This code is compiled only for scenarios
that need it; see `lazy_units`.
"""

from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import connection_checks, streams, subchannels
from netsim.simulation.dataplane.handlers.attempt import get_connection_manager
from netsim.simulation.dataplane.handlers.opcodes import FIRST_REQUEST_ATTEMPT_OPCODE, Opcode
from netsim.simulation.dataplane.handlers.primitives import push_operation
from netsim.simulation.dataplane.tables import AttemptKind, RunState, has_exited


def dispatch_operation(run: RunState, op: int, row_id: int, operand: int) -> int:
    """Call the handler for an event of a gRPC-style channel, a keepalive or a connection pool.

    `op` is the `Opcode`, whose definition explains `row_id` and `operand`. Return 1 if `op` is
    `SEND_OR_CONNECT_ON_POOL_SLOT` and the request has been queued or has failed, so that the caller
    must not send it. Otherwise return 0.
    """
    if op == Opcode.SEND_OR_CONNECT_ON_POOL_SLOT:
        manager = get_connection_manager(run, run.attempts[row_id].client_id)
        if manager.is_channel:
            streams.enqueue_request(run, manager, row_id)
            return 1
        return 0 if connection_checks.check_pooled_connection(run, row_id) else 1
    if op == Opcode.RESET_SHARED_CONNECTION:
        streams.fail_connection(run, row_id, RequestOutcome.RESET)
    elif op < FIRST_REQUEST_ATTEMPT_OPCODE:
        dispatch_channel_event(run, op, row_id)
    elif op >= Opcode.SEND_PING:
        dispatch_ping_step(run, op, row_id, operand)
    else:
        dispatch_attempt_step(run, op, row_id, operand)
    return 0


def dispatch_channel_event(run: RunState, op: int, client_id: int) -> None:
    """Run a gRPC-style channel's DNS lookup, send its queued requests or stop it.

    `op` is the `Opcode` that says which, and `client_id` is the client that owns the channel.
    """
    channel = get_connection_manager(run, client_id)
    if op == Opcode.STOP_CHANNEL:
        streams.stop_channel(run, channel)
        return
    if op == Opcode.CHANNEL_LOOKUP:
        channel.is_dns_lookup_scheduled = 0
        if not has_exited(run.clients[client_id].process_epoch):
            subchannels.run_channel_dns_lookup(run, channel)
    streams.send_next_queued_request(run, channel)


def dispatch_attempt_step(run: RunState, op: int, attempt_id: int, operand: int) -> None:
    """Call the handler for one step of a multiplexed request or of opening a managed connection.

    `op` is the step's `Opcode`, whose definition explains `operand`.
    """
    attempt = run.attempts[attempt_id]
    if op == Opcode.END_STREAM:
        streams.end_stream(run, attempt_id, has_response=operand != 0)
    elif op == Opcode.WRITE_STREAM:
        streams.write_request(run, attempt_id)
    elif op == Opcode.FAIL_STREAM:
        streams.fail_next_stream(run, run.connections[attempt.connection_id], operand)
        push_operation(run, Opcode.END_ATTEMPT, attempt_id, operand)
    elif op == Opcode.CONNECTION_OPENED:
        connection_checks.start_connection_timers(run, attempt.connection_id)
        connection_checks.restart_suspended_timeout(run, attempt_id)
    elif op == Opcode.CONNECTION_FAILED:
        if attempt.kind == AttemptKind.BULK:
            push_operation(run, Opcode.END_ATTEMPT, attempt_id, operand)
        else:
            streams.fail_connection(run, attempt.connection_id, operand)
    else:
        if op == Opcode.SEND_REQUEST:
            subchannels.handle_connect_success(run, attempt_id)
        elif op == Opcode.END_ATTEMPT:
            subchannels.handle_connect_failure(run, attempt_id, operand)
        else:
            subchannels.start_connect(run, attempt_id, is_first=op == Opcode.CONNECT_SUBCHANNEL)
        channel = get_connection_manager(run, attempt.client_id)
        subchannels.schedule_channel_event(
            run, channel, 0, Opcode.SERVE_CHANNEL_QUEUE, attempt.client_id
        )


def dispatch_ping_step(run: RunState, op: int, attempt_id: int, operand: int) -> None:
    """Send a keepalive probe, or handle its arrival or timeout, as the `Opcode` `op` says.

    For an arrival, `operand` is the `MessageKind`: the probe or its reply.
    """
    if op == Opcode.SEND_PING:
        connection_checks.send_ping(run, attempt_id)
    elif op == Opcode.WRITE_PING:
        connection_checks.transmit_ping_or_defer(run, attempt_id)
    elif op == Opcode.PING_ARRIVED:
        connection_checks.handle_arrived_ping(run, attempt_id, kind=operand)
    elif not run.attempts[attempt_id].is_ping_answered:
        streams.fail_connection(run, run.attempts[attempt_id].connection_id, RequestOutcome.TIMEOUT)
