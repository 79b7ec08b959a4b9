"""The variance term of the retransmission timeout, against RFC 6298 and tcp_rtt_estimator."""

import pytest

from tests.network.linux.congestion_harness import CongestionHarness

MS = 10**9


def list_variations_ms(*samples_ms: int) -> list[float]:
    """Return the variance term after each sample, starting from an RTT of 100 ms without any."""
    sender = CongestionHarness("reno", 10)
    sender.set_handshake_rtt(100 * MS)
    variations_ms = []
    for number, sample_ms in enumerate(samples_ms):
        sent_ps = sender.on_send(number * 5000 * MS)
        sender.on_ack(sent_ps + sample_ms * MS, 1, 1, sent_ps, sample_ms * MS)
        variations_ms.append(sender.state.variation.rttvar_ps / MS)
    return variations_ms


def test_small_deviations_stay_below_the_minimum() -> None:
    assert list_variations_ms(100, 140, 60, 140) == [0] * 4


def test_one_late_ack_adds_its_whole_error_and_that_decays_slowly() -> None:
    """Four times a quarter of the error is 800 ms. The next error is -100 ms, so mdev is 700 ms."""
    variations_ms = list_variations_ms(900, *[100] * 40)
    assert variations_ms[:2] == pytest.approx([800, 800 - (800 - 700) / 4])
    assert variations_ms == sorted(variations_ms, reverse=True)
    assert variations_ms[-1] == 0
