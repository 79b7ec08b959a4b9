"""What every congestion control has in common: when windows grow, when they are cut, and which losses belong together.

``flow`` is one direction of a connection (`netsim.network.linux.congestion.window.Window`). A unit is known by the time at which
it was sent, which no two units of a direction share; its last packets, when they alone are lost, by a picosecond more: the
acknowledgement of those before them tells nothing of them, and that of any later unit does.
"""

from __future__ import annotations

from netsim.network.linux.congestion import bbr, dispatch
from netsim.network.linux.congestion.bbr_model import RATE_SHIFT, TICK_NS, units
from netsim.network.linux.congestion.dispatch import BBR
from netsim.network.linux.congestion.window import INFINITE, LOSS, NEVER, OPEN, RECOVERY

TICK_PS = (
    10**12 // 1024
)  # a unit holds about this long of sending (sk_pacing_shift, tcp_tso_autosize)
LARGEST = 45  # packets of a unit of 64 KiB
MAX_PACKETS = 48  # the same where segments are shorter: 1,348 B in an overlay over cards of 1400 B; bytes are bounded elsewhere
MAX_UNITS = 64  # of a window


def begin(flow, control, packets, chance):
    """A connection is new: its initial window; what its draws are made from."""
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
    flow.prior = -1
    flow.kept.head = -1
    flow.recovery = OPEN
    flow.repairs = 0
    flow.repairs_next = 0
    dispatch.start(flow)


def measured(flow, rtt):
    """The first round trip, that of the handshake."""
    flow.srtt = max(rtt, 1)
    flow.least = max(rtt, 1)


def unit(flow):
    """Packets of the units that a window is sent in: a millisecond of it, more over short paths (tcp_tso_autosize and
    tcp_update_pacing_rate), and few enough for a window that is sent at once."""
    if flow.srtt == 0:
        return LARGEST
    packets = units(flow) if flow.control == BBR else paced(flow)
    packets += LARGEST >> min((flow.least // 1_000_000) >> 9, 60)
    return min(max(packets, 2, flow.packets // MAX_UNITS), MAX_PACKETS)


def paced(flow):
    """Packets of a millisecond at the rate of pacing (tcp_update_pacing_rate in net/ipv4/tcp_input.c)."""
    if flow.control == BBR:
        return flow.bbr.rate * TICK_NS >> RATE_SHIFT
    ratio = 200 if flow.packets < flow.threshold // 2 else 120
    return flow.packets * ratio * TICK_PS // (100 * max(flow.srtt, 1))


def queue_limit(flow, size, mss, most):
    """Bytes that a flow may have in its own host's queues when it sends a unit of ``size`` more (tcp_small_queue_check in
    net/ipv4/tcp_output.c): a millisecond of pacing, two such units at the least, ``most`` at the most if nothing paces it."""
    limit = max(2 * size, paced(flow) * mss)
    return limit if flow.control == BBR else min(limit, most)


def sent(flow, now, alone):
    """A unit is sent now, ``alone`` if nothing else is on its way: what it is known by. What has to be kept of it, where
    `keeps` says so, stands in ``prior`` and the two fields after it."""
    flow.stamp = max(now, flow.stamp + 2)
    if flow.control == BBR:
        if alone:
            flow.bbr.first = flow.stamp
            flow.bbr.delivered_at = flow.stamp
        flow.prior = 2 * flow.bbr.delivered + (1 if flow.bbr.limited > 0 else 0)
        flow.prior_at = flow.bbr.delivered_at
        flow.prior_first = flow.bbr.first
    return flow.stamp


def keeps(flow):
    """Whether something has to be kept of each unit until it is acknowledged."""
    return flow.control == BBR


def pace(flow, now, packets):
    """A unit of so many packets leaves: the next one at the rate of pacing."""
    if flow.control == BBR and flow.bbr.rate > 0:
        gap = (packets << RATE_SHIFT) * 1000 // flow.bbr.rate
        flow.ready = max(flow.ready, now) + gap


def idle(flow, flying):
    """There is nothing to send, though the window has room (tcp_rate_check_app_limited)."""
    if flow.control == BBR and flying < flow.packets:
        flow.bbr.limited = max(flow.bbr.delivered + flying, 1)


def acked(flow, now, packets, flying, sent, rtt, again):
    """An acknowledgement of packets that were sent then, ``again`` if they had been lost before; ``flying``: packets on their
    way before it; ``rtt``: -1 if it says nothing of the round trip."""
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
    # Only a window that was used grows (tcp_is_cwnd_limited in include/net/tcp.h).
    slow_start = flow.packets < flow.threshold
    if 2 * flying > flow.packets if slow_start else flow.full_at >= sent:
        dispatch.acked(flow, now, packets)


def repaired(flow, packets, flying):
    """Lost packets have come after all. Recovery is over when all that was sent before it has; what was lost of the rest
    begins the next one (tcp_fastretrans_alert: the cumulative acknowledgement reaches high_seq)."""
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
    """Packets sent then are lost, as acknowledgements of newer data or the timer tell, ``again`` if not for the first time;
    ``flying`` are still on their way."""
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
    else:  # found by the very acknowledgement that ended the recovery to which it belongs: that goes on
        flow.recovery = RECOVERY


def recover(flow, flying):
    """The window is cut, once for all that was on its way."""
    flow.cut = flow.stamp + 1
    if flow.control == BBR:
        bbr.recover(flow, flying)
    else:
        cut(flow)
        flow.packets = flow.threshold
    flow.recovery = RECOVERY


def cut(flow):
    """The threshold after a loss."""
    flow.threshold = dispatch.lost(flow)
    flow.count = 0


def probe_due(flow, heard, packets, probed, least, alone):
    """When a tail loss probe is sent (RFC 8985, 7.2; tcp_schedule_loss_probe): two round trips after something was sent or heard
    last, and ``least`` more, or ``alone`` if one packet is on its way, whose acknowledgement may be delayed. If the retransmission
    timer is earlier, a probe goes out then. NEVER while losses are repaired, and before the last probe (sent at ``probed``) is
    answered: then it is the retransmission timer's turn."""
    if flow.recovery != OPEN or probed > flow.newest or flow.srtt == 0:
        return NEVER
    return max(flow.stamp, heard) + 2 * flow.srtt + (least if packets > 1 else alone)


def probe_told(flow, flying):
    """The acknowledgement of a probe that repaired the only loss: the window is cut all the same (tcp_process_tlp_ack)."""
    if flow.recovery == OPEN:
        recover(flow, flying)


def timed_out(flow):
    """The retransmission timer fired: slow start from one packet (tcp_enter_loss)."""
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
    """The sender begins to send after a rest: the window is halved for each time-out of it, down to the initial one
    (tcp_cwnd_restart in net/ipv4/tcp_output.c). Nothing is on its way, so all is acknowledged."""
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
