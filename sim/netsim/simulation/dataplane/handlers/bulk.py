"""Flows of bulk transfers: their start, their end, and the thread that reads them."""

from netsim.core.jit.compiled import entry_point
from netsim.results.records.latency_components import COMPONENT_COUNT, LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers.attempt import alive, server_of, thread_of
from netsim.simulation.dataplane.handlers.connection_pool import (
    give_up_slot,
    new_slot,
    spare_thread,
)
from netsim.simulation.dataplane.handlers.cpu import start_work
from netsim.simulation.dataplane.handlers.latency_breakdown import take
from netsim.simulation.dataplane.handlers.messages import begin_transfer, reaches_peer
from netsim.simulation.dataplane.handlers.opcodes import Carried, Content, Op
from netsim.simulation.dataplane.handlers.requests import only_attempt, source, write_down
from netsim.simulation.dataplane.handlers.skb import free_skb
from netsim.simulation.dataplane.handlers.tcp_send import (
    accepts,
    data_read,
    end_cost,
    pieces_of,
    ways_of,
)
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import READ_BITS


@entry_point
def queue_flow(run, workload_id, flow, when):
    """A flow starts then."""
    key = fold(run.workloads[workload_id].key, Tag.FLOW, flow)
    rows.at(run, when, Phase.ARRIVAL, key, Op.FLOW, workload_id, flow)


def begin_flow(run, workload_id, flow):
    """A flow starts. Its request, -1 if its source is gone."""
    workload = run.workloads[workload_id]
    client_id = source(run, workload, flow)
    if client_id < 0:
        return -1
    key = fold(workload.key, Tag.FLOW, flow)
    attempt_id = only_attempt(run, client_id, key, workload_id, flow, workload_id + 1)
    attempt = run.attempts[attempt_id]
    attempt.bytes = workload.bulk // workload.flows + (flow < workload.bulk % workload.flows)
    rows.push(run, Op.WITH_SLOT, attempt_id, new_slot(run, client_id, flow + 1))
    return attempt.request


def is_flow(run, attempt_id):
    """Whether an attempt is a bulk flow."""
    return run.attempts[attempt_id].kind > 0


def send_flow(run, attempt_id):
    """The connection is open: a thread of the receiver accepts it and reads."""
    if not alive(run, attempt_id):
        return
    attempt = run.attempts[attempt_id]
    conn, server_id = run.connections[attempt.connection], server_of(run, attempt_id)
    transfer_id = begin_transfer(run, attempt_id, 0, attempt.bytes, Tag.REQUEST, Content.BULK)
    transfer = run.transfers[transfer_id]
    transfer.thread = thread_of(run, attempt_id)
    if transfer.thread >= 0:
        transfer.write = run.workloads[attempt.kind - 1].write
    if server_id >= 0:
        accepts(run, conn)
        transfer.reader = spare_thread(run, server_id)


def is_flow_skb(run, skb_id):
    """Whether an skb carries bytes of a bulk flow."""
    skb = run.skbs[skb_id]
    return skb.kind == Carried.DATA and run.transfers[skb.owner].kind == Content.BULK


def flow_arrived(run, skb_id):
    """An skb of a flow is at its receiver's node."""
    skb = run.skbs[skb_id]
    transfer_id, size, code, sent = skb.owner, skb.size, skb.code, skb.sent
    if reaches_peer(run, transfer_id, size, code, sent):
        transfer = run.transfers[transfer_id]
        attempt = run.attempts[transfer.attempt]
        if rows.measuring(run):
            run.workloads[attempt.kind - 1].goodput += size
        if transfer.arrived >= transfer.size and not attempt.over:
            # The last one to be read: its way is the flow's.
            rows.copy_numbers(
                run.request_parts[attempt.request], run.skb_parts[skb_id], COMPONENT_COUNT
            )
        if transfer.reader < 0:
            was_read(run, transfer_id, size, code, sent)
        else:
            rows.append(run, transfer.unread, size + (skb.skbs << READ_BITS), code, sent)
            if transfer.unread.head == transfer.unread.tail:
                read_next(run, transfer_id, False)
    free_skb(run, skb_id)


def read_next(run, transfer_id, awake):
    """One thread reads one unit after the other; the one being read stands first. Of pieces, a thread that is ``awake``
    reads the next one within the same system call, and of a unit that came in several skbs, one that slept is woken for each."""
    transfer = run.transfers[transfer_id]
    waits = run.queued[transfer.unread.head].first
    size, skbs = waits & ((1 << READ_BITS) - 1), waits >> READ_BITS
    route = run.routes[ways_of(run, transfer.connection).request]
    goes_on = awake and pieces_of(run, transfer_id) > 0
    cost = end_cost(run, route, route.first_recv, route.recvs, size, goes_on)
    if skbs > 1 and not awake:
        for stage_id in range(route.first_recv, route.first_recv + route.recvs):
            cost += (skbs - 1) * run.stages[stage_id].fixed
    start_work(run, transfer.reader, cost, Op.DID_READ_SKB, transfer_id)


def skb_read(run, transfer_id):
    """The reading thread is done with the first skb."""
    unread = run.transfers[transfer_id].unread
    entry = rows.pop_front(run, unread)
    was_read(run, transfer_id, entry.first & ((1 << READ_BITS) - 1), entry.second, entry.third)
    if unread.head >= 0:
        read_next(run, transfer_id, True)


def was_read(run, transfer_id, size, code, sent):
    if data_read(run, transfer_id, size, code, sent):
        attempt_id = run.transfers[transfer_id].attempt
        attempt = run.attempts[attempt_id]
        if not attempt.over:
            take(
                run,
                attempt_id,
                run.request_parts[attempt.request],
                LatencyComponent.QUEUE_TCP_WINDOW,
            )
            end_flow(run, attempt_id, RequestOutcome.COMPLETED)


def end_flow(run, attempt_id, fate):
    """A flow is over: its row for the statistics, and its connection closes."""
    attempt = run.attempts[attempt_id]
    if attempt.over:
        return
    attempt.over = 1
    request_id, workload = attempt.request, run.workloads[attempt.kind - 1]
    if fate == RequestOutcome.COMPLETED and rows.measuring(run):
        workload.completed += 1
    if run.requests[request_id].counted:
        rows.copy_numbers(
            run.request_parts[request_id], run.attempt_parts[attempt_id], COMPONENT_COUNT
        )
        write_down(run, request_id, fate, attempt.kind - 1, attempt.bytes)
    rows.free_row(run, run.requests, request_id)
    if attempt.slot >= 0:
        give_up_slot(run, attempt)
    rows.release_attempt(run, attempt_id)
