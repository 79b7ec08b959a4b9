"""What a transfer has lost, and its timer: losses are found as Linux finds them with SACK (RACK, RFC 8985), by the acknowledgement
of something that was sent later, a tail loss probe if nothing was, or by the retransmission timer."""

from netsim.network.linux.congestion import steps
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.conntrack.steps import use_connection
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.primitives import append, at, pop_front, push
from netsim.simulation.dataplane.handlers.tcp_send import (
    grow,
    mss_of,
    pump,
    rto,
    send_skb,
    window_of,
)
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import NEVER

#: An skb that is lost more often is counted anew, under another number.
MAX_LOSSES = 62


def acked(run, transfer_id, size, sent, rtt, again):
    """An acknowledgement is there; ``rtt``: -1 if it says nothing of the round trip."""
    grow(run, transfer_id, size, sent, rtt, again)
    transfer, window = run.transfers[transfer_id], window_of(run, transfer_id)
    transfer.in_flight -= size
    transfer.heard = run.now
    transfer.backoff = 0
    while transfer.unknown.head >= 0:
        if run.queued[transfer.unknown.head].third > window.newest_acked_sent_ps:
            break
        notice_loss(run, transfer_id)
    pump(run, transfer_id, False)
    if transfer.unknown.head >= 0 and not run.connections[transfer.connection].closed:
        arm(run, transfer_id)


def notice_loss(run, transfer_id):
    """The sender knows of its first loss: that is on its way no more."""
    transfer, mss = run.transfers[transfer_id], mss_of(run, transfer_id)
    entry = pop_front(run, transfer.unknown)
    size, code, sent = entry.first, entry.second, entry.third
    transfer.in_flight -= size
    left = -(-transfer.in_flight // mss)
    steps.on_loss(window_of(run, transfer_id), -(-size // mss), left, sent, code & 63 > 1)
    append(run, transfer.lost, size, code)


def ack_lost(run, transfer_id, size, code, sent):
    """An acknowledgement was dropped: the next one makes it good, one round trip later."""
    transfer = run.transfers[transfer_id]
    when = run.now + run.connections[transfer.connection].srtt
    key = fold(transfer.key, Tag.LATE_ACK, code >> 6)
    at(run, when, Phase.TIMEOUT, key, Op.ACKED, transfer_id, 2 * size + (code & 63 > 0), sent)


def data_lost(run, transfer_id, size, code, sent):
    """An skb was dropped. Where TCP gives up, its packets were too large, or nobody knows why."""
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection]
    if conn.closed:
        return
    if transfer.backoff >= run.retries2:
        push(
            run,
            Op.END,
            transfer.attempt,
            RequestOutcome.MTU if conn.too_large else RequestOutcome.TIMEOUT,
        )
        return
    if code & 63 == MAX_LOSSES:
        transfer.count += 1
        code = transfer.count * 64
    append(run, transfer.unknown, size, code + 1, sent)
    transfer.holes += size
    arm(run, transfer_id)


def thinned(run, skb_id, packets, last):
    """An skb has lost so many packets, its ``last`` ones or any: an skb of their own from here on."""
    skb = run.skbs[skb_id]
    transfer_id, size = skb.owner, packets * run.routes[skb.route].mss
    transfer = run.transfers[transfer_id]
    transfer.count += 1
    data_lost(run, transfer_id, size, transfer.count * 64 + (skb.code & 63), skb.sent + last)


def due(run, transfer_id):
    """When the retransmission timer fires: some time after the first loss that the sender does not know of was sent, or after
    a probe."""
    transfer = run.transfers[transfer_id]
    entry = run.queued[transfer.unknown.head]
    return max(entry.third, transfer.probed) + rto(
        run, window_of(run, transfer_id).srtt_ps, transfer.backoff
    )


def probe_due(run, transfer_id):
    """When a tail loss probe is sent; NEVER: none."""
    transfer = run.transfers[transfer_id]
    window, packets = (
        window_of(run, transfer_id),
        -(-transfer.in_flight // mss_of(run, transfer_id)),
    )
    return steps.compute_loss_probe_time(
        window, transfer.heard, packets, transfer.probed, run.tlp_min, run.rto_min
    )


def arm(run, transfer_id):
    """See that the timer fires no later than the probe or the retransmission is due."""
    transfer = run.transfers[transfer_id]
    when = max(run.now + 1, min(due(run, transfer_id), probe_due(run, transfer_id)))
    if when >= transfer.armed:
        return
    transfer.armed = when
    transfer.timers += 1
    key = fold(transfer.key, Tag.RETRY, transfer.timers)
    at(run, when, Phase.TIMEOUT, key, Op.RTO, transfer_id, transfer.timers)


def probe(run, transfer_id):
    """One packet of what was lost first is sent again, whatever the window: its acknowledgement tells of all that was lost
    before it."""
    transfer = run.transfers[transfer_id]
    entry = run.queued[transfer.unknown.head]
    packet = min(entry.first, mss_of(run, transfer_id))
    if packet < entry.first:
        entry.first -= packet
    else:
        pop_front(run, transfer.unknown)
    transfer.count += 1
    transfer.holes -= packet
    send_skb(run, transfer_id, packet, transfer.count, 0)
    transfer.probed = window_of(run, transfer_id).last_sent_ps
    if transfer.unknown.head >= 0:
        arm(run, transfer_id)


def unknown_by_now(run, transfer_id):
    """What is sent again meets the balancer's tables once more. If its back end was removed meanwhile, the entry goes and the client
    hears RST a round trip later (expire_nodest_conn)."""
    transfer = run.transfers[transfer_id]
    conn = run.connections[transfer.connection]
    if conn.flow < 0 or use_connection(tables_at(run.flow_table), conn.flow, run.now):
        return False
    key = fold(transfer.key, Tag.RESET, transfer.timers)
    at(
        run,
        run.now + max(1, conn.srtt),
        Phase.TIMEOUT,
        key,
        Op.END,
        transfer.attempt,
        RequestOutcome.RESET,
    )
    return True


def timer(run, transfer_id, number):
    """The timer of this number: a probe, or all that was lost is known, and sent again from a window of one packet."""
    transfer = run.transfers[transfer_id]
    if number != transfer.timers:
        return
    transfer.armed = NEVER
    if run.connections[transfer.connection].closed or transfer.unknown.head < 0:
        return
    when = probe_due(run, transfer_id)
    if min(due(run, transfer_id), when) > run.now:
        arm(run, transfer_id)
        return
    if when < NEVER:
        probe(run, transfer_id)
        return
    transfer.backoff += 1
    if not transfer.back and unknown_by_now(run, transfer_id):
        return
    steps.on_timeout(window_of(run, transfer_id))
    while transfer.unknown.head >= 0:
        notice_loss(run, transfer_id)
    pump(run, transfer_id, False)
