"""What is asked: a request with all its attempts, time-outs and retries, and what follows from its end."""

import numpy as np

from netsim.core.jit.compiled import call_at, entry_point
from netsim.core.jit.records import clear_row, float64_view_at
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers.attempt import (
    caller_of,
    chance,
    client_of,
    draw,
    new_attempt,
    server_ended,
)
from netsim.simulation.dataplane.handlers.connection_pool import acquire, leave_slot
from netsim.simulation.dataplane.handlers.latency_breakdown import add_parts, take
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.keys import Phase, Tag, fold, name_key
from netsim.simulation.dataplane.request_stats import (
    E_BYTES,
    E_FATE,
    E_FINISH,
    E_SERIAL,
    E_START,
    E_TRIES,
    E_WL,
    W_ENDED,
)
from netsim.simulation.dataplane.tables import DNS_SHOWN, REQUEST

REFUSAL_PS = 50_000_000  # an idle node's answer that nobody is there: 50 us
BACKOFF = name_key("backoff")
THINK = name_key("think")


def source(run, workload, number):
    """The client by which a workload's request or user of this number comes; -1 if there is none, or its process does not run."""
    if workload.clients == 0:
        return -1
    client_id = run.lists[workload.sources + number % workload.clients]
    return -1 if run.clients[client_id].life & 1 else client_id


def request_row(run, client_id, key, workload_id, index, user=-1):
    """Request ``index`` of a workload or of one of its users; -1: of none."""
    request_id = rows.new_row(run, run.requests)
    rows.clear_parts(run.request_parts[request_id])
    request, client = run.requests[request_id], run.clients[client_id]
    clear_row(request)
    request.client = client_id
    request.key = key
    request.parent = -1
    request.workload = workload_id
    request.user = user
    request.index = index
    request.accounted = request.start = run.now
    request.life = client.life
    request.route = client.route
    if client.routes:
        request.route = call_at(run.choice_code, run, Op.ATTEMPT, client_id, key)
    return request_id


def new_request(run, client_id, key, workload_id, index, user=-1):
    """The same, whose first attempt is made next."""
    request_id = request_row(run, client_id, key, workload_id, index, user)
    rows.push(run, Op.ATTEMPT, request_id)
    return request_id


def new_call(run, attempt_id, client_id, number, copy, waited_for):
    """The request of one of the calls that a server makes for an attempt."""
    attempt = run.attempts[attempt_id]
    key = fold(attempt.key, Tag.CALL, number * 1024 + copy)
    request = run.requests[new_request(run, client_id, key, -1, 0)]
    request.call, request.copy, request.depth = number, copy, attempt.depth + 1
    if waited_for:
        request.parent = attempt_id
        attempt.refs += 1


def only_attempt(run, client_id, key, workload_id, index, kind):
    """A request that is never repeated, a bulk flow or a datagram: its attempt."""
    request_id = request_row(run, client_id, key, workload_id, index)
    run.requests[request_id].tries = 1
    attempt_id = new_attempt(run, request_id, client_id, key)
    run.attempts[attempt_id].kind = kind
    return attempt_id


def next_attempt(run, request_id):
    """A request is tried, for the first time or again."""
    request = run.requests[request_id]
    request.tries += 1
    client_id, client = request.client, run.clients[request.client]
    key = fold(request.key, Tag.ATTEMPT, request.tries)
    if client.dns == DNS_SHOWN:
        client_id = call_at(run.choice_code, run, Op.ADDRESS, request_id, 0)
    attempt_id = new_attempt(run, request_id, max(client_id, 0), key)
    if client.timeout >= 0:
        attempt = run.attempts[attempt_id]
        attempt.timed = 1
        attempt.due = run.now + client.timeout
        attempt.due_key = fold(key, Tag.TIMEOUT, 0)
        time_out_at(run, client.fifo, attempt_id)
    if client_id >= 0:
        acquire(run, client_id, attempt_id)
    else:  # nobody is in its list
        run.attempts[attempt_id].client = request.client
        refused(run, attempt_id, RequestOutcome.NO_BACKEND)


def refused(run, attempt_id, fate):
    """There can be no connection; a client that may ask again hears of it a little later."""
    attempt = run.attempts[attempt_id]
    if attempt.kind != REQUEST:
        rows.push(run, Op.END, attempt_id, fate)
        return
    key = fold(attempt.key, Tag.REFUSAL, 0)
    rows.at(run, run.now + REFUSAL_PS, Phase.TIMEOUT, key, Op.REFUSED, attempt_id, fate)


def time_out_at(run, fifo_id, attempt_id):
    """Append to the time-outs of this duration (sorted, for those of the same picosecond)."""
    fifo, attempt = run.fifos[fifo_id], run.attempts[attempt_id]
    due, key = attempt.due, attempt.due_key
    before, after = fifo.last, -1
    while before >= 0:
        other = run.attempts[before]
        if other.due < due or other.due_key <= key:
            break
        before, after = other.before, before
    attempt.before = before
    attempt.after = after
    if after >= 0:
        run.attempts[after].before = attempt_id
    else:
        fifo.last = attempt_id
    if before >= 0:
        run.attempts[before].after = attempt_id
        return
    fifo.first = attempt_id
    look_at(run, fifo_id)


def look_at(run, fifo_id):
    """See that an event comes no later than the first time-out."""
    fifo = run.fifos[fifo_id]
    attempt_id = fifo.first
    if attempt_id < 0:
        return
    due, key = run.attempts[attempt_id].due, run.attempts[attempt_id].due_key
    if due < fifo.time or (due == fifo.time and key < fifo.key):
        fifo.time = due
        fifo.key = key
        rows.at(run, due, Phase.TIMEOUT, key, Op.TIMEOUT, fifo_id, due, key)


def forget_time_out(run, fifo_id, attempt_id):
    fifo, attempt = run.fifos[fifo_id], run.attempts[attempt_id]
    before, after = attempt.before, attempt.after
    if before >= 0:
        run.attempts[before].after = after
    else:
        fifo.first = after
    if after >= 0:
        run.attempts[after].before = before
    else:
        fifo.last = before


def end(run, attempt_id, fate, answered=0):
    """The client stops waiting; ``answered``: since the whole answer is there, whatever it says."""
    attempt = run.attempts[attempt_id]
    if attempt.over:
        return
    if attempt.timed:
        attempt.timed = 0
        forget_time_out(run, client_of(run, attempt_id).fifo, attempt_id)
    caller = caller_of(run, attempt_id)
    if caller >= 0 and run.threads[caller].remaining > 0:  # it hears of it when it looks again
        attempt.ends = fate + 1
        return
    attempt.over = 1
    rows.push(run, Op.OWNER_ENDED, attempt_id, fate)
    if attempt.slot >= 0:
        leave_slot(run, attempt_id, answered)
    rows.release_attempt(run, attempt_id)


def in_vain(run, request_id):
    """What a request has spent since it was looked at last came to nothing: how long that was."""
    request = run.requests[request_id]
    spent = run.now - request.accounted
    run.request_parts[request_id][LatencyComponent.RETRY] += spent
    request.accounted = run.now
    return spent


def owner_ended(run, attempt_id, fate):
    """An attempt ended: the request with it, or one more attempt."""
    request_id = run.attempts[attempt_id].request
    request = run.requests[request_id]
    client = run.clients[request.client]
    retries = client.retries
    if client.manner:
        retries = call_at(run.choice_code, run, Op.OWNER_ENDED, attempt_id, fate)
    if fate == RequestOutcome.COMPLETED:
        add_parts(
            run,
            request,
            run.request_parts[request_id],
            run.attempt_parts[attempt_id],
            LatencyComponent.QUEUE_OTHER,
        )
        finished(run, request_id, fate)
        return
    spent = in_vain(run, request_id)
    if request.tries > retries:
        finished(run, request_id, fate)
        return
    wait = (
        client.backoff << min(request.tries - 1, 20)
        if client.backoff >= 0
        else -client.backoff - spent
    )
    jitter = float64_view_at(run.floats)[client.jitter]
    if jitter != 0.0 and wait:
        wait = int(np.rint(wait * (1 - jitter * chance(run, request.key, BACKOFF, request.tries))))
    rows.later(
        run, wait, Phase.TIMEOUT, fold(request.key, Tag.RETRY, request.tries), Op.RETRY, request_id
    )


def finished(run, request_id, fate):
    """A request ended with all its attempts: who called goes on, or a user thinks."""
    request = run.requests[request_id]
    if request.parent >= 0:
        call_ended(run, request_id, fate)
        rows.release_attempt(run, request.parent)
    elif request.workload >= 0:
        run.open_requests -= request.counted
        count_end(run, request_id, fate, request.workload)
        routes = run.workloads[request.workload].routes
        if routes >= 0:
            count_end(run, request_id, fate, routes + request.route)
        if request.user >= 0:
            think(run, request.workload, request.user, request.index + 1, 0)
    elif run.clients[request.client].queue:
        call_at(run.queue_code, run, Op.OWNER_ENDED, request_id, fate)
    rows.free_row(run, run.requests, request_id)


def count_end(run, request_id, fate, workload_id):
    """A request's end counts for its workload, or for a route of it."""
    workload = run.workloads[workload_id]
    if fate == RequestOutcome.COMPLETED and rows.measuring(run):
        workload.completed += 1
        workload.goodput += workload.response
    if run.requests[request_id].counted:
        write_down(run, request_id, fate, workload_id, workload.response)


def write_down(run, request_id, fate, workload_id, size):
    """A measured request ended: its row for the statistics; ``size``: bytes that it brings if it is completed."""
    request, ended = run.requests[request_id], run.ended[run.ended_count]
    run.ended_count += 1
    ended[E_WL] = workload_id
    ended[E_SERIAL] = request.serial
    ended[E_START] = request.start
    ended[E_FINISH] = run.now
    ended[E_FATE] = fate
    ended[E_TRIES] = request.tries
    ended[E_BYTES] = size if fate == RequestOutcome.COMPLETED else 0
    parts = run.request_parts[request_id]
    for part in range(COMPONENT_COUNT):
        ended[W_ENDED + part] = parts[part]


def call_ended(run, request_id, fate):
    """Who made a call goes on."""
    request = run.requests[request_id]
    attempt_id, attempt = request.parent, run.attempts[request.parent]
    if server_ended(run, attempt_id):
        return
    if fate != RequestOutcome.COMPLETED:
        attempt.served_outcome = fate
    client = run.clients[request.client]
    if client.parallel:
        attempt.calls_left -= 1
        if attempt.calls_left != 0:
            return
    take(run, attempt_id, run.request_parts[request_id], LatencyComponent.QUEUE_OTHER)
    if not client.parallel and fate != RequestOutcome.COMPLETED:
        rows.push(run, Op.BACK, attempt_id)
    elif not client.parallel and request.copy + 1 < client.count:
        rows.push(run, Op.CALL, attempt_id, request.call, request.copy + 1)
    else:
        rows.push(run, Op.NEXT_CALLS, attempt_id)


@entry_point
def think(run, workload_id, user, index, more):
    """A user of a closed workload thinks before request ``index``, and ``more`` ps."""
    workload = run.workloads[workload_id]
    key = fold(workload.key, Tag.USER, user)
    pause = draw(run, workload.think_kind, workload.think, key, THINK, index)
    when = max(run.now, workload.begin) + pause + more
    if when < workload.end:
        key = fold(key, Tag.ARRIVAL, index)
        rows.at(run, when, Phase.ARRIVAL, key, Op.USER_ASK, workload_id, user, index)
