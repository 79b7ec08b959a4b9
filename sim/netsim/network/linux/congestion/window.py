"""The congestion control state of one direction of a TCP connection.

Windows and thresholds count packets of the path's MSS, like `snd_cwnd` and `snd_ssthresh`.
"""

from __future__ import annotations

from netsim.core.jit.records import LinkedQueueHeadAndTail as LinkedQueueHeadAndTail
from netsim.core.jit.records import Row


class CubicState(Row, line=False):
    """The state of CUBIC (struct bictcp in net/ipv4/tcp_cubic.c)."""

    cwnd_before_last_loss: int  # The window before the last loss, or 0 if unknown.
    cwnd_at_last_update: int  # The window when the slope was last updated.
    last_update_jiffy: int  # The jiffy of that update.
    growth_epoch_start_ps: int  # When growth after the last loss began, or -NEVER_PS.
    time_to_plateau: int  # K: the time until the window is back at its origin, in 1/1024 s.
    plateau_cwnd: int  # The plateau of the cubic function.
    # Packets acknowledged toward the next increment of `reno_cwnd`.
    acks_toward_reno_cwnd_increment: int
    reno_cwnd: int  # The window that Reno would have.
    acks_per_cwnd_increment: int  # The packets to acknowledge for the window to grow by one.
    min_rtt_ps: int  # 0 if there is no sample.
    hystart_round_start_ps: int  # HyStart: when the current round began.
    hystart_last_ack_ps: int  # HyStart: the last ACK of the round's ACK train.
    round_min_rtt_ps: int  # HyStart: the lowest RTT of the round.
    round_rtt_sample_count: int  # HyStart: the number of RTT samples in the round.


class RateSample(Row, line=False):
    """A delivery rate that BBR measured, and the number of the round trip that measured it."""

    delivery_rate: int
    round_trip_number: int


class BbrState(Row, line=False):
    """The state of BBR (struct bbr in net/ipv4/tcp_bbr.c)."""

    delivered_packets: int  # The total number of packets delivered.
    last_delivery_at_ps: int  # When the last of them was delivered.
    last_acked_skb_sent_ps: int  # When the most recently acknowledged skb was sent.
    #: Samples are application-limited up to this `delivered_packets`. 0: none are.
    app_limited_until_packet: int
    pacing_rate: int
    round_trip_count: int
    next_round_start_packet: int  # The value of `delivered_packets` at which the next round starts.
    is_round_start: int  # 1 if the current ACK starts a round.
    max_rate_sample: RateSample  # The three slots of the maximum filter over ten rounds.
    second_max_rate_sample: RateSample
    third_max_rate_sample: RateSample
    ack_epoch_start_ps: int  # The start of the current ACK aggregation measurement.
    ack_epoch_packet_count: int  # Packets acknowledged since then.
    #: The most packets acknowledged in excess of the rate, in this period.
    max_excess_acked_packets: int
    previous_max_excess_acked_packets: int  # The same for the previous period of five rounds.
    ack_aggregation_window_round_count: int  # The rounds in the current period.
    mode: int  # One of the MODE_* constants in `bbr`.
    min_rtt_ps: int  # The lowest RTT of the last ten seconds, or NEVER_PS.
    min_rtt_measured_at_ps: int  # When it was measured.
    probe_rtt_end_ps: int  # NEVER_PS if it is not known yet.
    is_probe_rtt_round_done: int
    gain_cycle_phase: int  # The phase within PROBE_BW.
    gain_phase_start_ps: int
    startup_baseline_rate: int  # The rate that must grow by 25% for STARTUP to continue.
    rounds_without_rate_growth: int  # The rounds in which it did not.
    is_pipe_full: int
    cwnd_to_restore: int  # The window to restore after recovery or PROBE_RTT.
    is_in_packet_conservation_phase: int
    is_idle_restart: int
    random_draw_count: int  # The number of random numbers drawn.


class RttVariation(Row, line=False):
    """How much the RTT varies. As in Linux, each value is four times a mean deviation."""

    mdev_ps: int  # The moving average.
    mdev_max_ps: int  # Its maximum in this round trip.
    rttvar_ps: int  # The smoothed maximum, which is added to the timeout. 0: its minimum.
    round_end_ps: int  # The round trip ends with the ACK of a packet sent after this time.


class CongestionState(Row):
    """The congestion window of a sender, with its RTT estimate and recovery state."""

    algorithm: int  # One of the ALGORITHM_* constants.
    cwnd: int
    ssthresh: int
    recovery_point_ps: int  # Losses of skbs sent up to this time belong to the current recovery.
    loss_recovery_state: int  # One of the CA_STATE_* constants.
    is_cwnd_limited: int  # Whether the window has limited the sender in this round trip.
    max_in_flight: int  # The most packets in flight in this round trip.
    usage_until_ps: int  # That round trip ends with the ACK of the packet sent at this time.
    srtt_ps: int  # The smoothed RTT, or 0 if unknown.
    last_sent_ps: int  # When the last skb was sent.
    newest_acked_sent_ps: int  # When the newest acknowledged skb was sent.
    next_send_ps: int  # With pacing, the earliest time for the next skb.
    min_rtt_ps: int  # 0 if there is no sample.
    variation: RttVariation
    cubic: CubicState  # A short message reads no further than its `growth_epoch_start_ps`.
    #: Packets acknowledged toward the next increment (snd_cwnd_cnt).
    acks_toward_cwnd_increment: int
    unrecovered_lost_packet_count: int  # Unrepaired lost packets of the current recovery.
    lost_packets_for_next_recovery: int  # Lost packets that were sent after the recovery began.
    # Proportional rate reduction: the window before the recovery, and the packets since.
    prior_cwnd: int
    prr_delivered: int
    prr_sent: int
    recovery_cwnd: int
    random_key: int  # The key for this connection's random numbers.
    # The delivery snapshot of the skb being acknowledged, or NO_RATE_SAMPLE.
    delivered_packets_at_skb_send: int
    last_delivery_before_skb_sent_ps: int  # `bbr.last_delivery_at_ps` when that skb was sent.
    rate_sample_send_start_ps: int  # `bbr.last_acked_skb_sent_ps` when that skb was sent.
    in_flight_delivery_snapshots: LinkedQueueHeadAndTail  # The snapshots of the skbs in flight.
    bbr: BbrState


#: The algorithms, in the order of the scenario schema's `TCP_CONGESTION_ALGORITHMS`.
ALGORITHM_CUBIC, ALGORITHM_RENO, ALGORITHM_BBR = range(3)
#: The congestion states TCP_CA_Open, TCP_CA_Recovery and TCP_CA_Loss.
CA_STATE_OPEN, CA_STATE_RECOVERY, CA_STATE_LOSS = range(3)

#: A threshold that no window reaches (TCP_INFINITE_SSTHRESH in include/net/tcp.h).
INFINITE_SSTHRESH = 0x7FFFFFFF
