"""One attempt of a request: whom it concerns, and what its numbers are drawn from."""

import numpy as np

from netsim.core.jit.records import clear_row, float64_view_at
from netsim.simulation.dataplane.handlers.primitives import clear_parts, new_row
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.random_streams import LONGEST_PS, Kind, sample, uniform
from netsim.simulation.dataplane.tables import DATAGRAM, NEVER, REQUEST


def chance(run, key, purpose, index=0):
    """A number between 0 and 1 that belongs to whom the key names, for this purpose."""
    return uniform(fold(key ^ run.chance ^ purpose, Tag.DRAW, index), 0)


def draw(run, kind, where, key, purpose, index=0):
    """A duration (ps) in the same way; ``where`` mean, cv, low and high stand among the floats."""
    floats = float64_view_at(run.floats)
    if kind == Kind.CONSTANT:
        return int(floats[where])
    stream = fold(key ^ run.chance ^ purpose, Tag.DRAW, index)
    value = sample(
        kind, floats[where], floats[where + 1], floats[where + 2], floats[where + 3], stream, 0
    )
    return NEVER if value > LONGEST_PS else max(0, int(np.rint(value)))


def new_attempt(run, request_id, client_id, key):
    attempt_id = new_row(run, run.attempts)
    attempt = run.attempts[attempt_id]
    clear_row(attempt)
    clear_parts(run.attempt_parts[attempt_id])
    attempt.request = request_id
    attempt.key = key
    attempt.accounted = run.now
    attempt.slot = -1
    attempt.connection = -1
    attempt.worker = -1
    attempt.left_slot = -1
    attempt.client = client_id
    attempt.refs = 1  # its client waits
    if request_id >= 0:
        attempt.route = run.requests[request_id].route
        attempt.depth = run.requests[request_id].depth
    return attempt_id


def client_of(run, attempt_id):
    return run.clients[run.attempts[attempt_id].client]


def thread_of(run, attempt_id):
    """The thread that sends and reads for an attempt: that of the worker that calls, since it does nothing else meanwhile, or that
    of the place for the connection; -1 for the outside."""
    caller = caller_of(run, attempt_id)
    return run.slots[run.attempts[attempt_id].slot].thread if caller < 0 else caller


def caller_of(run, attempt_id):
    """The thread of the worker that makes a call and waits for it; -1: nobody does, or it makes several at once."""
    attempt = run.attempts[attempt_id]
    if attempt.kind != REQUEST or attempt.over:  # its request's row may be another's
        return -1
    request = run.requests[attempt.request]
    if request.parent < 0 or run.clients[request.client].parallel:
        return -1
    worker_id = run.attempts[request.parent].worker
    return -1 if worker_id < 0 else run.workers[worker_id].thread


def server_of(run, attempt_id):
    attempt = run.attempts[attempt_id]
    if attempt.kind == DATAGRAM:
        return run.ways[attempt.ways].server
    return run.connections[attempt.connection].server


def server_ended(run, attempt_id):
    """The process that served the attempt has ended."""
    attempt = run.attempts[attempt_id]
    life = run.servers[server_of(run, attempt_id)].life
    if attempt.kind == DATAGRAM:
        return attempt.held != life + 1
    return run.connections[attempt.connection].life != life


def alive(run, attempt_id):
    """The attempt's connection is not closed."""
    return run.connections[run.attempts[attempt_id].connection].closed == 0
