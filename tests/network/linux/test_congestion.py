"""Congestion control steps, compared with the kernel's arithmetic and RFC 9438."""

from __future__ import annotations

import math

import pytest

from netsim.network.linux.congestion import window
from netsim.network.linux.congestion.window import INFINITE_SSTHRESH
from netsim.scenario.schema.connection import TCP_CONGESTION_ALGORITHMS
from tests.network.linux.congestion_harness import CongestionHarness

MILLISECOND_PS = 10**9
SECOND_PS = 10**12


def test_scenario_schema_lists_exactly_the_implemented_algorithms() -> None:
    numbers = {name: value for name, value in vars(window).items() if name.startswith("ALGORITHM_")}
    assert numbers == {
        f"ALGORITHM_{name.upper()}": number for number, name in enumerate(TCP_CONGESTION_ALGORITHMS)
    }


def run_round_trips(
    sender: CongestionHarness, count: int, rtt_ps: int, start_ps: int = 0, packets_per_ack: int = 1
) -> list[int]:
    """Send a full window in each of `count` round trips and return cwnd after each of them."""
    cwnds = []
    now_ps = start_ps
    for _ in range(count):
        cwnd = sender.cwnd
        skbs = [
            (sender.on_send(now_ps), min(packets_per_ack, cwnd - first))
            for first in range(0, cwnd, packets_per_ack)
        ]
        sender.mark_cwnd_limited()
        now_ps += rtt_ps
        for sent_ps, packets in skbs:
            sender.on_ack(now_ps, packets, cwnd, sent_ps, now_ps - sent_ps)
        cwnds.append(sender.cwnd)
    return cwnds


def make_sender_after_loss(algorithm: str, cwnd: int, rtt_ps: int) -> CongestionHarness:
    """Return a sender that has just recovered from one loss at the given window."""
    sender = CongestionHarness(algorithm, cwnd)
    # The window is unused, so this ACK only provides an RTT sample.
    sender.on_ack(rtt_ps, 1, 0, sender.on_send(0), rtt_ps)
    lose_and_retransmit(sender, rtt_ps, rtt_ps)
    return sender


def lose_and_retransmit(sender: CongestionHarness, now_ps: int, rtt_ps: int) -> None:
    """Lose one packet and acknowledge its retransmission one round trip later."""
    sender.on_loss(1, sender.cwnd - 1, sender.on_send(now_ps))
    sender.on_ack(
        now_ps + rtt_ps, 1, sender.cwnd, sender.on_send(now_ps), rtt_ps, is_retransmission=True
    )


def test_reno_doubles_in_slow_start_halves_on_loss_then_adds_one_per_rtt() -> None:
    sender = CongestionHarness("reno", 10)
    assert run_round_trips(sender, 4, 20 * MILLISECOND_PS) == [20, 40, 80, 160]
    lose_and_retransmit(sender, SECOND_PS, 20 * MILLISECOND_PS)
    assert sender.cwnd == 80 == sender.state.ssthresh
    assert run_round_trips(sender, 5, 20 * MILLISECOND_PS, 2 * SECOND_PS) == [81, 82, 83, 84, 85]


def test_window_is_reduced_once_per_window_of_data() -> None:
    sender = CongestionHarness("reno", 100)
    first = sender.on_send(0)
    second = sender.on_send(0)
    sender.on_loss(1, 99, first)
    sender.on_loss(1, 98, second)
    assert sender.cwnd == 50
    new = sender.on_send(MILLISECOND_PS)
    retransmission = sender.on_send(MILLISECOND_PS)
    sender.on_loss(1, 49, new)  # The next reduction waits for the first two retransmissions.
    sender.on_ack(2 * MILLISECOND_PS, 1, 50, retransmission, MILLISECOND_PS, is_retransmission=True)
    assert sender.cwnd == 50
    sender.on_ack(
        2 * MILLISECOND_PS,
        1,
        49,
        sender.on_send(MILLISECOND_PS),
        MILLISECOND_PS,
        is_retransmission=True,
    )
    assert sender.cwnd == 25


def test_unused_window_does_not_grow() -> None:
    for algorithm in ("cubic", "reno"):
        sender = CongestionHarness(algorithm, 10)
        sender.on_ack(MILLISECOND_PS, 1, 4, sender.on_send(0), MILLISECOND_PS)
        assert sender.cwnd == 10  # Slow start, but less than half of cwnd was in flight.
        sender.on_loss(1, 9, sender.on_send(MILLISECOND_PS))
        reduced_cwnd = sender.cwnd
        for k in range(100):
            sender.on_ack(
                (k + 3) * MILLISECOND_PS,
                1,
                2,
                sender.on_send((k + 2) * MILLISECOND_PS),
                MILLISECOND_PS,
            )
        assert sender.cwnd == reduced_cwnd


def test_timeout_restarts_slow_start_from_one_packet() -> None:
    for algorithm in ("cubic", "reno"):
        sender = CongestionHarness(algorithm, 100)
        sender.on_send(0)
        sender.on_timeout()
        assert sender.cwnd == 1
        assert sender.state.ssthresh == (70 if algorithm == "cubic" else 50)


@pytest.mark.parametrize(
    ("idle_s", "expected_cwnd"), [(0.2, 64), (0.3, 32), (0.6, 16), (0.95, 10), (9.0, 10)]
)
def test_idle_period_halves_window_once_per_rto(idle_s: float, expected_cwnd: int) -> None:
    """Check tcp_cwnd_restart with an RTO of 220 ms."""
    sender = CongestionHarness("cubic", 64)
    sender.on_send(0)
    sender.on_idle_restart(
        round(idle_s * SECOND_PS), round(idle_s * SECOND_PS), 220 * MILLISECOND_PS, 10
    )
    assert sender.cwnd == expected_cwnd


@pytest.mark.sample(every=3)
@pytest.mark.parametrize("packets", [100, 1000, 20_000])
def test_cubic_window_follows_rfc_9438_curve(packets: int) -> None:
    """Check W(t) = C (t - K)^3 + W_max, where K = cbrt(W_max (1 - beta) / C) (RFC 9438, 4.2).

    The RTT is long enough that the Reno-friendly region does not apply.
    """
    rtt_ps = 200 * MILLISECOND_PS
    sender = make_sender_after_loss("cubic", packets, rtt_ps)
    reduced_cwnd = sender.cwnd
    assert reduced_cwnd == packets * 717 // 1024
    k = math.cbrt((packets - reduced_cwnd) / 0.4)
    cwnds = run_round_trips(
        sender, round(1.6 * k / 0.2), rtt_ps, 2 * rtt_ps, max(1, packets // 500)
    )
    for i, cwnd in enumerate(cwnds):
        t = 0.2 * (i + 1)
        # The kernel aims one RTT ahead and rounds the number of ACKs per increment down.
        low, high = (0.4 * (t + shift - k) ** 3 + packets for shift in (-0.3, 0.3))
        assert low * 0.99 - 1 <= cwnd <= high * 1.02 + 2, (i, cwnd, low, high)


@pytest.mark.slow
def test_cubic_is_not_slower_than_reno_over_short_paths() -> None:
    """At short RTTs, CUBIC grows like AIMD(0.53, 0.7), which matches Reno (RFC 9438, 4.3)."""
    sender = make_sender_after_loss("cubic", 100, MILLISECOND_PS)
    cwnds = run_round_trips(sender, 400, MILLISECOND_PS, 2 * MILLISECOND_PS)
    per_round = (cwnds[-1] - cwnds[0]) / (len(cwnds) - 1)
    assert per_round == pytest.approx(3 * (1 - 0.7) / (1 + 0.7), rel=0.12)


def test_cubic_fast_convergence_lowers_target_after_loss_below_last_peak() -> None:
    """The new target is (1 + beta) / 2 times the window at the loss (RFC 9438, 4.7)."""
    sender = make_sender_after_loss("cubic", 1000, 100 * MILLISECOND_PS)
    lose_and_retransmit(sender, SECOND_PS, 100 * MILLISECOND_PS)
    assert sender.cwnd == 1000 * 717 // 1024 * 717 // 1024
    assert sender.state.cubic.cwnd_before_last_loss == 700 * (1024 + 717) // 2048


def test_hystart_leaves_slow_start_when_the_round_trip_grows() -> None:
    """Nine samples of a round must exceed the minimum RTT by an eighth, clamped to 4 to 16 ms."""
    for extra_ms, should_exit in ((15, False), (17, True)):
        sender = CongestionHarness("cubic", 40)
        now_ps = 0
        base_rtt_ps = 200 * MILLISECOND_PS
        for rtt_ps in (base_rtt_ps, base_rtt_ps + extra_ms * MILLISECOND_PS):
            sent = [sender.on_send(now_ps + k * 3 * MILLISECOND_PS) for k in range(12)]
            for sent_ps in sent:
                sender.on_ack(sent_ps + rtt_ps, 1, sender.cwnd, sent_ps, rtt_ps)
            now_ps = sent[-1] + rtt_ps + MILLISECOND_PS
        assert (sender.state.ssthresh < INFINITE_SSTHRESH) == should_exit
        assert sender.state.cwnd > 40


def test_hystart_leaves_slow_start_when_ack_train_lasts_half_an_rtt() -> None:
    sender = CongestionHarness("cubic", 400)
    sent = [sender.on_send(0) for _ in range(200)]
    exit_after_ps = None
    for k, sent_ps in enumerate(sent):
        now_ps = 40 * MILLISECOND_PS + k * MILLISECOND_PS // 4
        sender.on_ack(now_ps, 1, sender.cwnd, sent_ps, 40 * MILLISECOND_PS)
        if exit_after_ps is None and sender.state.ssthresh < INFINITE_SSTHRESH:
            exit_after_ps = now_ps - 40 * MILLISECOND_PS
    assert exit_after_ps is not None
    assert 20 * MILLISECOND_PS < exit_after_ps < 21 * MILLISECOND_PS


def test_hystart_sees_no_ack_train_when_one_ack_covers_the_window() -> None:
    """A round ends with the first ACK of data sent after its start (end_seq in hystart_update).

    On a short path, one ACK covers the whole window. No round has a second ACK, so HyStart never
    detects a train, however long the round takes.
    """
    sender = CongestionHarness("cubic", 20)
    now_ps, rtt_ps = 0, 30_000_000
    for _ in range(5):
        packets = sender.cwnd
        sent = sender.on_send(now_ps)
        now_ps = sent + rtt_ps
        sender.on_ack(now_ps, packets, packets, sent, rtt_ps)
        rtt_ps += 15_000_000
        assert sender.state.ssthresh == INFINITE_SSTHRESH
        assert sender.cwnd == 2 * packets


@pytest.mark.parametrize(("is_conserving", "cwnd"), [(0, 4), (1, 2)])
def test_bbr_falls_below_four_packets_only_in_packet_conservation(
    is_conserving: int, cwnd: int
) -> None:
    sender = CongestionHarness("bbr", 5)
    sent_ps = sender.on_send(0)
    sender.on_loss(1, 4, sent_ps)
    sender.state.bbr.is_in_packet_conservation_phase = is_conserving

    sender.on_loss(3, 1, sent_ps)

    assert sender.cwnd == cwnd
