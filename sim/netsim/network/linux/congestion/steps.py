"""The rules that all congestion controls share: window growth, loss recovery and timeouts.

`flow` is the state of one direction of a connection. An skb is identified by its send time, which
is made unique. If only its last packets are lost, they get that time plus one picosecond: the ACK
of the earlier packets then says nothing about them, but the ACK of any later skb does.
"""

from __future__ import annotations

from netsim.network.linux.congestion import bbr, dispatch
from netsim.network.linux.congestion.bbr_model import (
    LARGEST,
    NO_SAMPLE,
    RATE_SHIFT,
    TICK_NS,
    pack_delivery_snapshot,
    units,
)
from netsim.network.linux.congestion.dispatch import BBR
from netsim.network.linux.congestion.window import INFINITE, LOSS, NEVER, OPEN, RECOVERY

#: An skb holds the data of about this much time (sk_pacing_shift, tcp_tso_autosize).
TICK_PS = 10**12 // 1024
#: The packets in an skb of 64 KiB with short segments (1,348 B in an overlay with an MTU of 1400).
MAX_PACKETS = 48
#: A window is sent in at most this many skbs.
MAX_UNITS = 64


def begin(flow, control, packets, chance):
    """Initialize the state of a new connection.

    Args:
        flow: The state to initialize.
        algorithm: The number of the congestion control algorithm in `dispatch`.
        packets: The initial window.
        random_key: The key for the connection's random numbers.
    """
    flow.control = control
    flow.packets = packets
    flow.threshold = INFINITE
    flow.count = 0
    flow.cut = -NEVER
    flow.full_at = -NEVER
    flow.srtt = 0
    flow.stamp = -NEVER
    flow.newest = -NEVER
    flow.least = 0
    flow.chance = chance
    flow.ready = -NEVER
    flow.prior = NO_SAMPLE
    flow.kept.head = -1
    flow.recovery = OPEN
    flow.repairs = 0
    flow.repairs_next = 0
    dispatch.start(flow)


def measured(flow, rtt):
    """Record the first RTT sample, which comes from the handshake."""
    flow.srtt = max(rtt, 1)
    flow.least = max(rtt, 1)


def unit(flow):
    """Return the packets per skb: about 1 ms of data, more on short paths (tcp_tso_autosize)."""
    if flow.srtt == 0:
        return LARGEST
    packets = units(flow) if flow.control == BBR else paced(flow)
    packets += LARGEST >> min((flow.least // 1_000_000) >> 9, 60)
    return min(max(packets, 2, flow.packets // MAX_UNITS), MAX_PACKETS)


def paced(flow):
    """Return the packets sent in 1 ms at the pacing rate (tcp_update_pacing_rate)."""
    if flow.control == BBR:
        return flow.bbr.rate * TICK_NS >> RATE_SHIFT
    ratio = 200 if flow.packets < flow.threshold // 2 else 120
    return flow.packets * ratio * TICK_PS // (100 * max(flow.srtt, 1))


def queue_limit(flow, size, mss, most):
    """Return the bytes that TCP small queues allow a flow to have in its host's queues.

    The limit is 1 ms at the pacing rate, but at least two skbs (tcp_small_queue_check in
    net/ipv4/tcp_output.c). Unless the flow is paced by BBR, it is at most `max_bytes`.
    """
    limit = max(2 * size, paced(flow) * mss)
    return limit if flow.control == BBR else min(limit, most)


def sent(flow, now, alone):
    """Record that an skb is sent, and return its unique send time.

    If `needs_rate_samples` is true, the caller must store the three `prior_*` fields with the skb
    and restore them when it is acknowledged. `is_only_skb` says that nothing else is in flight.
    """
    flow.stamp = max(now, flow.stamp + 2)
    if flow.control == BBR:
        if alone:
            flow.bbr.first = flow.stamp
            flow.bbr.delivered_at = flow.stamp
        flow.prior = pack_delivery_snapshot(flow)
        flow.prior_at = flow.bbr.delivered_at
        flow.prior_first = flow.bbr.first
    return flow.stamp


def keeps(flow):
    """Return whether the algorithm needs a delivery snapshot for each skb in flight."""
    return flow.control == BBR


def pace(flow, now, packets):
    """Delay the next skb according to the pacing rate and the size of this one."""
    if flow.control == BBR and flow.bbr.rate > 0:
        gap = (packets << RATE_SHIFT) * 1000 // flow.bbr.rate
        flow.ready = max(flow.ready, now) + gap


def idle(flow, flying):
    """Record that the application has no data to send (tcp_rate_check_app_limited)."""
    if flow.control == BBR and flying < flow.packets:
        flow.bbr.limited = max(flow.bbr.delivered + flying, 1)


def acked(flow, now, packets, flying, sent, rtt, again):
    """Process an ACK.

    Args:
        flow: The congestion state.
        now_ps: The current time.
        packets: The number of packets acknowledged.
        in_flight: The packets in flight before this ACK.
        sent_ps: When the acknowledged packets were sent.
        rtt_ps: The RTT sample, or -1 if the ACK gives none.
        was_lost: Nonzero if the packets were retransmissions.
    """
    flow.newest = max(flow.newest, sent)
    if rtt >= 0:
        srtt = flow.srtt
        flow.srtt = max(srtt + ((rtt - srtt) >> 3), 1) if srtt > 0 else max(rtt, 1)
        if flow.least == 0 or rtt < flow.least:
            flow.least = max(rtt, 1)
        dispatch.sampled(flow, now, sent, rtt)
    if flow.recovery != OPEN:
        repaired(flow, packets if again else 0, flying - packets)
    if flow.control == BBR:
        bbr.acked(flow, now, packets, flying, sent, rtt)
        return
    if flow.recovery == RECOVERY or sent <= flow.cut:
        return
    # Only a window that was fully used grows (tcp_is_cwnd_limited in include/net/tcp.h).
    slow_start = flow.packets < flow.threshold
    if 2 * flying > flow.packets if slow_start else flow.full_at >= sent:
        dispatch.acked(flow, now, packets)


def repaired(flow, packets, flying):
    """Count acknowledged retransmissions, and end the recovery when all are done.

    Losses among the packets that were sent during a recovery start the next one
    (tcp_fastretrans_alert, when the cumulative ACK reaches high_seq).
    """
    old = min(packets, flow.repairs)
    flow.repairs -= old
    flow.repairs_next -= min(packets - old, flow.repairs_next)
    if flow.repairs == 0 and flow.newest > flow.cut:
        flow.recovery = OPEN
        if flow.control == BBR:
            bbr.recovered(flow)
        if flow.repairs_next > 0:
            flow.repairs = flow.repairs_next
            flow.repairs_next = 0
            recover(flow, flying)


def lost(flow, packets, flying, sent, again):
    """Record lost packets and start a recovery if needed. `was_lost` marks a repeated loss."""
    if flow.control == BBR:
        bbr.lost(flow, packets)
    if not again:
        if flow.recovery != OPEN and sent > flow.cut:
            flow.repairs_next += packets
        else:
            flow.repairs += packets
    if flow.recovery != OPEN:
        return
    if sent > flow.cut or flow.control == BBR:
        recover(flow, flying)
    else:
        # The ACK that ended a recovery revealed one more loss that belongs to it.
        flow.recovery = RECOVERY


def recover(flow, flying):
    """Start a recovery, reducing the window once for everything in flight."""
    flow.cut = flow.stamp + 1
    if flow.control == BBR:
        bbr.recover(flow, flying)
    else:
        cut(flow)
        flow.packets = flow.threshold
    flow.recovery = RECOVERY


def cut(flow):
    """Lower the slow start threshold after a loss."""
    flow.threshold = dispatch.lost(flow)
    flow.count = 0


def probe_due(flow, heard, packets, probed, least, alone):
    """Return when to send a tail loss probe (RFC 8985, 7.2; tcp_schedule_loss_probe).

    Args:
        flow: The congestion state.
        last_ack_ps: When the last ACK arrived.
        packets: The packets in flight.
        last_probe_ps: When the last probe was sent.
        margin_ps: The time added to two RTTs.
        delayed_ack_ps: The margin for a single packet in flight, whose ACK can be delayed.

    Returns:
        The time, or `NEVER` during recovery and while the last probe is unanswered.
    """
    if flow.recovery != OPEN or probed > flow.newest or flow.srtt == 0:
        return NEVER
    return max(flow.stamp, heard) + 2 * flow.srtt + (least if packets > 1 else alone)


def probe_told(flow, flying):
    """Reduce the window after a probe has repaired the only loss (tcp_process_tlp_ack)."""
    if flow.recovery == OPEN:
        recover(flow, flying)


def timed_out(flow):
    """Restart slow start from one packet after a retransmission timeout (tcp_enter_loss)."""
    if flow.control == BBR:
        bbr.timed_out(flow)
    elif flow.recovery == OPEN:
        cut(flow)
    flow.packets = 1
    flow.count = 0
    flow.cut = flow.stamp + 1
    flow.recovery = LOSS
    flow.repairs += flow.repairs_next
    flow.repairs_next = 0
    dispatch.timed_out(flow)


def rested(flow, now, idle, rto, initial):
    """Restart after an idle period, halving the window for each RTO (tcp_cwnd_restart)."""
    if flow.recovery != OPEN:
        flow.recovery = OPEN
        flow.repairs = 0
        flow.repairs_next = 0
        if flow.control == BBR:
            bbr.recovered(flow)
    if flow.control == BBR:
        bbr.rested(flow, now)
        return
    dispatch.rested(flow, now)
    window = flow.packets
    if idle > rto:
        flow.threshold = max(flow.threshold, window // 2 + window // 4)
        while idle > rto and window > initial:
            window //= 2
            idle -= rto
        flow.packets = max(window, initial)
