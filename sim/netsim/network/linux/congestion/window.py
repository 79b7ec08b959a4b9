"""The state of one direction of a connection.

Windows and thresholds count packets (segments of the path's MSS), as ``snd_cwnd`` and ``snd_ssthresh`` in Linux do; times are
picoseconds of the scenario's clock.
"""

from __future__ import annotations

from netsim.core.jit.records import QueueEnds as QueueEnds
from netsim.core.jit.records import Row, make_root_accessor


class Cubic(Row, line=False):
    """What CUBIC remembers (net/ipv4/tcp_cubic.c)."""

    most: int  # window before the last loss (last_max_cwnd); 0: not known
    last: int  # window and jiffy when the slope was looked at last
    jiffy: int
    epoch: int  # when growth after the last loss began; -NEVER: it has not
    k: int  # until the cubic function is back at its origin, 1/1024 s
    origin: int  # packets
    acked: int  # packets acknowledged, and the window that Reno would have for them
    reno: int
    slope: int  # packets to be acknowledged for one more of the window
    least: int  # smallest round trip seen (delay_min); 0: none
    round: int  # HyStart: when the present round began, its last acknowledgement, least round trip and their number
    train: int
    round_rtt: int
    samples: int


class Best(Row, line=False):
    """A rate of delivery, and the round that it comes from."""

    rate: int
    round: int


class Bbr(Row, line=False):
    """What BBR remembers (net/ipv4/tcp_bbr.c)."""

    delivered: int  # packets, and when the last ones were
    delivered_at: int
    first: int  # when the unit was sent that was acknowledged last
    limited: int  # what is sent before so many are delivered says nothing of the path, since there was nothing to send; 0: no
    rate: int  # of pacing
    rounds: int
    next_round: int  # packets delivered at which a round is over
    round_starts: int  # whether the present acknowledgement begins one
    best: Best  # of ten rounds
    second: Best
    third: Best
    epoch: int  # lumps: since when, and packets acknowledged since
    epoch_acked: int
    extra: int  # the most beyond the rate in this half and the last one of ten rounds, and rounds in this half
    extra_before: int
    extra_rounds: int
    mode: int
    least: int  # the smallest round trip of the last ten seconds (ps; NEVER: none), and when it was seen
    least_at: int
    done_at: int  # PROBE_RTT ends then; NEVER: not known
    done_round: int  # whether a round has passed in it
    phase: int  # of PROBE_BW, and since when
    phase_at: int
    full_bw: int  # the rate that has to be surpassed for the pipe not to be full, rounds in which it was not, and whether it is
    full_rounds: int
    full: int
    prior: int  # the window to come back to after recovery or PROBE_RTT
    keep: int  # packet conservation
    restart: int  # sending began anew after a rest
    draws: int


class Window(Row):
    """How many packets may be on their way."""

    control: int  # which one: its place in dispatch.MODULES
    packets: int
    threshold: int  # packets: slow start ends here
    count: int  # packets acknowledged towards the next one of the window (snd_cwnd_cnt)
    cut: int  # the last unit sent before the window was cut: losses up to there belong to the same event
    recovery: int  # OPEN, RECOVERY or LOSS
    repairs: int  # packets of this event that are lost and not yet acknowledged, and of what was sent after it began
    repairs_next: int
    full_at: int  # when the window last held the sender back
    srtt: int  # smoothed round trip; 0: not known
    stamp: int  # when the last unit was sent
    newest: int  # when the newest unit that has been acknowledged was sent
    least: int  # the smallest round trip seen; 0: none
    chance: int  # what draws are made from
    ready: int  # pacing: the next unit is sent no earlier
    prior: (
        int  # of the unit that is being acknowledged, what was kept when it was sent; -1: nothing
    )
    prior_at: int
    prior_first: int
    kept: QueueEnds  # of units on their way what was kept
    cubic: Cubic
    bbr: Bbr


window_at = make_root_accessor(Window)

OPEN, RECOVERY, LOSS = range(3)

NEVER = 1 << 62
#: A threshold that no window reaches (TCP_INFINITE_SSTHRESH in include/net/tcp.h).
INFINITE = 0x7FFFFFFF
