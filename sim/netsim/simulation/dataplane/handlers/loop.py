"""The event loop: events in their order, and what follows from each at the same time."""

from __future__ import annotations

from typing import Any

from netsim.core.jit.compiled import call_at, entry_point
from netsim.network.linux.conntrack.layout import ACCEPTED, NO_DESTINATION, tables_at
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.events.queue import first, take, tune
from netsim.simulation.dataplane.handlers import messages, requests, server
from netsim.simulation.dataplane.handlers.arrivals import arrival, count
from netsim.simulation.dataplane.handlers.attempt import alive, client_of
from netsim.simulation.dataplane.handlers.bulk import is_flow, is_flow_skb
from netsim.simulation.dataplane.handlers.connect import address, with_slot
from netsim.simulation.dataplane.handlers.connection_pool import release_slot
from netsim.simulation.dataplane.handlers.cpu import back, core_end
from netsim.simulation.dataplane.handlers.dns import engine_answered, engine_asked
from netsim.simulation.dataplane.handlers.latency_breakdown import fill, worked
from netsim.simulation.dataplane.handlers.nic_rx import receive
from netsim.simulation.dataplane.handlers.nic_tx import link
from netsim.simulation.dataplane.handlers.opcodes import Carried, Content, Op, Serving, Status
from netsim.simulation.dataplane.handlers.primitives import (
    find_slice,
    free_row,
    push,
    push_held,
    release,
)
from netsim.simulation.dataplane.handlers.skb import datagram, next_visit, spend, untold
from netsim.simulation.dataplane.handlers.tcp_handshake import (
    NO_WAYS,
    balance_syn,
    hindered,
    launch,
    syn,
)
from netsim.simulation.dataplane.handlers.tcp_loss import acked, thinned, timer
from netsim.simulation.dataplane.handlers.tcp_send import paid, pump, start_transfer
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.tables import NEVER

GONE_PS = 10**12


def at_link(run, skb_id, visit_id):
    """What happens most, apart from the rest: a function's way in grows with all that it may do. (Inside the loop itself it is no
    faster, and LLVM takes five times as long.)"""
    if run.troubles:
        goes_on = call_at(run.trouble_code, run, skb_id, visit_id, 0) != 0
    else:
        goes_on = link(run, skb_id, visit_id, 0)
        if run.gone > 0:
            thinned(run, skb_id, run.gone, 1)
            run.gone = 0
    if not goes_on:
        messages.skb_dropped(run, skb_id)


def at_station(run, op, a, b):
    """The same at rings and cores. False: ways have to be made, then the same again."""
    if op == Op.SOFTIRQ:
        return softirq_visit(run, a, b)
    if op == Op.DATAGRAM:
        datagram(run, a, b)
    else:
        core_end(run, a, b)
    return True


def do(run, op, a, b, c):
    """One operation that is not at a station. False: ways have to be made, then the same again."""
    if op == Op.ARRIVED:
        spend(run, a, LatencyComponent.WIRE, run.skbs[a].last_in)
        if is_flow_skb(run, a):
            call_at(run.bulk_code, run, op, a, b)
        else:
            messages.skb_arrived(run, a)
    elif op == Op.START_TRANSFER:
        start_transfer(run, a)
    elif op == Op.ATTEMPT:
        requests.next_attempt(run, a)
    elif op == Op.WITH_SLOT:
        return with_slot(run, a, b)
    elif op == Op.SEND:
        if is_flow(run, a):
            call_at(run.bulk_code, run, op, a, b)
        else:
            messages.send_request(run, a)
    elif op == Op.SERVE:
        server.acquire_worker(run, a, Op.START_SERVICE)
    elif op == Op.START_SERVICE:
        server.service_starts(run, a, b)
    elif op == Op.DID_WORK:
        worked(run, a)
        server.waits(run, a)
    elif op == Op.WAITED:
        server.waited_for(run, a)
    elif op == Op.NEXT_CALLS:
        server.next_calls(run, a)
    elif op == Op.CALL:
        requests.new_call(run, a, server.work_of(run, a).first_call + b, b, c, waited_for=True)
    elif op == Op.BACK:
        if run.attempts[a].worker < 0:
            server.acquire_worker(run, a, Op.ANSWER)
        else:
            server.answer(run, a)
    elif op == Op.ANSWER:
        server.waited_in_line(run, a)
        server.answer(run, a)
    elif op == Op.DID_WRITE:
        worked(run, a)
        run.connections[run.attempts[a].connection].stage = Serving.WRITTEN
        messages.begin_transfer(run, a, 1, b, Tag.ANSWER, Content.ANSWER)
        messages.worker_done(run, a)
    elif op == Op.RELEASE_WORKER:
        server.release_worker(run, a, b)
    elif op == Op.DID_READ:
        worked(run, a)
        if alive(run, a):
            requests.end(run, a, run.attempts[a].outcome, 1)
    elif op == Op.DID_SEND:
        worked(run, a)
        if alive(run, a):
            size = client_of(run, a).request
            messages.begin_transfer(run, a, 0, size, Tag.REQUEST, Content.REQUEST)
    elif op == Op.END:
        if is_flow(run, a):
            call_at(run.bulk_code, run, op, a, b)
        else:
            requests.end(run, a, b, c)
    elif op == Op.RELEASE_SLOT:
        release_slot(run, a, b, c)
    elif op == Op.OWNER_ENDED:
        requests.owner_ended(run, a, b)
    elif op == Op.ARRIVAL:
        arrival(run, a, b)
    elif op == Op.TIMEOUT:
        timed_out(run, a, b, c)
    else:
        return rare(run, op, a, b, c)
    return True


def rare(run, op, a, b, c):
    """What happens seldom: handshakes, losses, retries."""
    if op == Op.SYN:
        return syn(run, a, b)
    if op == Op.DID_SYN:
        launch(run, a, b, c)
    elif op == Op.DID_ASK_NAME:
        engine_asked(run, a)
    elif op == Op.DID_ANSWER_NAME:
        engine_answered(run, a, b)
    elif op == Op.ADDRESS:
        return address(run, a)
    elif op == Op.SYN_RETRY:
        if alive(run, a):
            fill(run, a, LatencyComponent.SYN_RETRY)
            run.attempts[a].sent = run.now
            push(run, Op.SYN, a, b)
    elif op == Op.DID_HELLO:
        if b >= 0:
            worked(run, a)
        if b < 0 or alive(run, a):
            messages.begin_transfer(run, a, 0, run.tls_hello_bytes, Tag.HELLO, Content.HELLO)
    elif op == Op.DID_SERVER_TLS:
        worked(run, a)
        free_row(run, run.threads, b)
        messages.begin_transfer(
            run, a, 1, run.tls_answer_bytes, Tag.HELLO_ANSWER, Content.HELLO_ANSWER
        )
    elif op == Op.DID_CLIENT_TLS:
        worked(run, a)
        if alive(run, a):
            push(run, Op.SEND, a)
    elif op == Op.RTO:
        timer(run, a, b)
    elif op == Op.PACE:
        run.transfers[a].waits = 0
        pump(run, a, False)
    elif op == Op.ACKED:
        acked(run, a, b // 2, c, -1, b % 2)
    elif op == Op.RETRY:
        requests.in_vain(run, a)
        request = run.requests[a]
        life = run.clients[request.client].life
        if life & 1 or life != request.life:
            requests.finished(run, a, RequestOutcome.RESET)
        else:
            requests.next_attempt(run, a)
    elif op == Op.DID_PAY:
        if paid(run, a, b):
            messages.release_writer(run, a)
    elif op == Op.DID_READ_SKB:
        call_at(run.bulk_code, run, op, a, b)
    elif op == Op.FLOW:
        request_id = call_at(run.bulk_code, run, op, a, b)
        if request_id >= 0:
            count(run, request_id)
            run.open_requests -= run.requests[
                request_id
            ].counted  # nobody waits for it at the end of a run
    elif op == Op.ABORT:
        if not run.transfers[a].sending:
            messages.release_writer(run, a)
    elif op == Op.LOST:
        untold(run, a)
        messages.skb_dropped(run, a)
    elif op in (Op.DID_COMPUTE, Op.DID_DAEMON_WORK):
        free_row(run, run.threads, a)
    elif op == Op.REFUSED:
        requests.end(run, a, b)
    elif op in (Op.SENDMSG, Op.DID_SENDMSG):
        return call_at(run.datagram_code, run, op, a, b) != 0
    elif op == Op.ENQUEUE:
        back(run, a, b)
    elif op == Op.USER_ASK:
        workload = run.workloads[a]
        client_id = requests.source(run, workload, b)
        if client_id < 0:
            requests.think(run, a, b, c + 1, GONE_PS)
        else:
            key = fold(fold(workload.key, Tag.USER, b), Tag.ARRIVAL, c)
            count(run, requests.new_request(run, client_id, key, a, c, b))
    return True


def timed_out(run, fifo_id, due, key):
    """The event of a row of time-outs: its first one, if that was not given up meanwhile."""
    fifo = run.fifos[fifo_id]
    if due != fifo.time or key != fifo.key:
        return
    attempt_id = fifo.first
    fifo.time = NEVER
    if (
        attempt_id >= 0
        and run.attempts[attempt_id].due == due
        and run.attempts[attempt_id].due_key == key
    ):
        give_up(run, attempt_id)
    requests.look_at(run, fifo_id)


def give_up(run, attempt_id):
    """The client's time is over."""
    attempt = run.attempts[attempt_id]
    fate = RequestOutcome.TIMEOUT
    if attempt.slot >= 0:
        conn_id = run.slots[attempt.slot].connection
        if conn_id >= 0:
            conn = run.connections[conn_id]
            if conn.server < 0:
                fate = hindered(conn)
            if fate == RequestOutcome.TIMEOUT and conn.too_large:
                fate = RequestOutcome.MTU
    requests.end(run, attempt_id, fate)


def softirq_visit(run, skb_id, visit_id):
    """An skb comes to a node's receive work, where a balancer may choose for it. False: ways have to be made, then again."""
    skb, visit, met = run.skbs[skb_id], run.visit_rows[visit_id], ACCEPTED
    if run.nodes[visit.where].down:
        untold(run, skb_id)
        messages.skb_dropped(run, skb_id)
        return True
    if visit.chooses and skb.kind in (Carried.SYN, Carried.UDP):
        is_syn = skb.kind == Carried.SYN
        met = (
            balance_syn(run, skb)
            if is_syn
            else call_at(run.datagram_code, run, Op.SOFTIRQ, skb_id, 0)
        )
        if met == NO_WAYS:
            return False
        visit = next_visit(run, skb)
    run.visits += 1
    if met < 0 or not receive(run, skb_id, visit):
        messages.skb_dropped(run, skb_id, met == NO_DESTINATION)
    return True


@entry_point
def advance(run, until, room, max_events, max_ended):
    """Run events before ``until``, at most ``max_events``. Returns Status.DONE (with what is left of ``max_events`` unused), Status.GROW
    when less than ``room`` rows are left somewhere, Status.FULL when ended requests have to be counted, or Status.NEED_WAYS."""
    run.until = until
    sure = 0  # events that find room whatever they do
    while True:
        if run.stack_depth > 0:
            run.stack_depth -= 1
            top = run.stack[run.stack_depth]
            op, a, b, c = top.operation, top.a, top.b, top.c
        else:
            event_id = first(run)
            if event_id < 0 or run.events[event_id].time >= until:
                run.now = max(run.now, until)
                return Status.DONE
            if max_events == 0:
                return Status.PAUSE
            if sure == 0:
                sure = min_left(run) // room
                if sure <= 0:
                    return Status.GROW
                sure = min(sure, (max_ended - run.ended_count) // room)
                if sure == 0:
                    return Status.FULL
                run.until_tuning -= sure
                if run.until_tuning <= 0:
                    tune(run)
                    continue
            if run.now >= run.looked_until:
                call_at(run.lookahead_code, run, 0, 0, 0)
            max_events -= 1
            sure -= 1
            event = take(run, event_id)
            run.now = event.time
            if run.now >= run.slice_to:
                find_slice(run)
            op, a, b, c = event.operation, event.a, event.b, event.c
        if op == Op.LINK:
            at_link(run, a, b)
        elif op <= Op.CORE_END:
            if not at_station(run, op, a, b):
                push_held(run, op, a, b, c)
                return Status.NEED_WAYS
        elif do(run, op, a, b, c):
            release(run, op, a)
        else:
            push_held(run, op, a, b, c)
            return Status.NEED_WAYS


def events_left(run: Any) -> Any:
    """The free rows of events, less one for each thread where limits of processor time may hold all that wait back at once."""
    held_back = run.threads.rows - run.threads.left if run.quotas.rows > 0 else 0
    return run.events.left - held_back


def min_left(run: Any) -> Any:
    """The fewest free rows of any table."""
    packets = min(run.skbs.left, run.queued.left, events_left(run), run.transfers.left)
    asked = min(run.attempts.left, run.requests.left, run.connections.left, run.slots.left)
    return min(
        packets, asked, run.threads.left, run.workers.left, tables_at(run.flow_table).free_count
    )


def no_room(run, room, max_ended):
    """Whether Python has to make room before more is begun or ended (`netsim.simulation.dataplane.memory.Memory.repeat`)."""
    return min_left(run) < room or run.ended_count + room > max_ended
