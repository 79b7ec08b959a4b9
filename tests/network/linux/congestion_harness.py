"""A Python wrapper around the compiled congestion controls, for tests."""

from __future__ import annotations

from typing import Any

import numpy as np

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import make_root_struct_accessor
from netsim.network.linux.congestion import steps
from netsim.network.linux.congestion.window import CongestionState as Row
from netsim.scenario.schema.connection import TCP_CONGESTION_ALGORITHMS

congestion_state_at = make_root_struct_accessor(Row)

# Python can call compiled code only through entry points, so each step needs a wrapper.


@entry_point
def _init_connection(cells: Any, algorithm: int, packets: int) -> None:
    steps.init_congestion_state(congestion_state_at(cells), algorithm, packets, 0)


@entry_point
def _set_handshake_rtt(cells: Any, rtt_ps: int) -> None:
    steps.set_handshake_rtt(congestion_state_at(cells), rtt_ps)


@entry_point
def _on_send(cells: Any, now_ps: int) -> int:
    return steps.on_send(congestion_state_at(cells), now_ps, 0)


@entry_point
def _compute_tsq_limit_bytes(cells: Any, skb_bytes: int, mss: int, max_bytes: int) -> int:
    return steps.compute_tsq_limit_bytes(congestion_state_at(cells), skb_bytes, mss, max_bytes)


@entry_point
def _on_ack(
    cells: Any,
    now_ps: int,
    packets: int,
    in_flight: int,
    sent_ps: int,
    rtt_ps: int,
    is_retransmission: int,
) -> None:
    steps.on_ack(
        congestion_state_at(cells), now_ps, packets, in_flight, sent_ps, rtt_ps, is_retransmission
    )


@entry_point
def _on_loss(cells: Any, packets: int, in_flight: int, sent_ps: int) -> None:
    steps.on_loss(congestion_state_at(cells), packets, in_flight, sent_ps, 0)


@entry_point
def _compute_loss_probe_time(
    cells: Any,
    last_ack_ps: int,
    packets: int,
    last_probe_ps: int,
    margin_ps: int,
    delayed_ack_ps: int,
) -> int:
    return steps.compute_loss_probe_time(
        congestion_state_at(cells), last_ack_ps, packets, last_probe_ps, margin_ps, delayed_ack_ps
    )


@entry_point
def _on_loss_probe_ack(cells: Any, in_flight: int) -> None:
    steps.on_loss_probe_ack(congestion_state_at(cells), in_flight)


@entry_point
def _on_timeout(cells: Any) -> None:
    steps.on_timeout(congestion_state_at(cells))


@entry_point
def _on_idle_restart(cells: Any, now_ps: int, idle_ps: int, rto_ps: int, initial_cwnd: int) -> None:
    steps.on_idle_restart(congestion_state_at(cells), now_ps, idle_ps, rto_ps, initial_cwnd)


class CongestionHarness:
    """The congestion state of one TCP sender, which a test drives one event at a time.

    The methods call the functions of the same name in `netsim.network.linux.congestion.steps`.
    The harness takes no delivery rate samples, so it cannot drive BBR beyond the handshake.

    Attributes:
        state: The sender's `CongestionState` row.
    """

    def __init__(self, algorithm: str, initial_cwnd: int) -> None:
        self._cells = np.zeros(Row.WIDTH, np.int64)
        self.state: Any = congestion_state_at(self._cells)
        _init_connection(self._cells, TCP_CONGESTION_ALGORITHMS.index(algorithm), initial_cwnd)

    @property
    def cwnd(self) -> int:
        """The congestion window in packets."""
        return int(self.state.cwnd)

    def compute_tsq_limit_bytes(self, skb_bytes: int, mss: int, max_bytes: int) -> int:
        """Return the TCP small queues limit; `max_bytes` is tcp_limit_output_bytes."""
        return int(_compute_tsq_limit_bytes(self._cells, skb_bytes, mss, max_bytes))

    def set_handshake_rtt(self, rtt_ps: int) -> None:
        """Record the first RTT sample."""
        _set_handshake_rtt(self._cells, rtt_ps)

    def mark_cwnd_limited(self) -> None:
        """Record that the congestion window is blocking the sender."""
        self.state.is_cwnd_limited = 1

    def on_send(self, now_ps: int) -> int:
        """Send an skb and return the unique send time that identifies it."""
        return int(_on_send(self._cells, now_ps))

    def on_ack(
        self,
        now_ps: int,
        packets: int,
        in_flight: int,
        sent_ps: int,
        rtt_ps: int,
        *,
        is_retransmission: bool = False,
    ) -> None:
        """Acknowledge packets sent at `sent_ps`; `in_flight` is the count before the ACK."""
        _on_ack(self._cells, now_ps, packets, in_flight, sent_ps, rtt_ps, is_retransmission)

    def on_loss(self, packets: int, in_flight: int, sent_ps: int) -> None:
        """Report the loss of packets sent at `sent_ps`; `in_flight` excludes them."""
        _on_loss(self._cells, packets, in_flight, sent_ps)

    def compute_loss_probe_time(
        self,
        last_ack_ps: int,
        packets: int,
        last_probe_ps: int,
        margin_ps: int,
        delayed_ack_ps: int,
    ) -> int:
        """Return the time of the next tail loss probe in ps, or NEVER_PS if there is none."""
        return int(
            _compute_loss_probe_time(
                self._cells, last_ack_ps, packets, last_probe_ps, margin_ps, delayed_ack_ps
            )
        )

    def on_loss_probe_ack(self, in_flight: int) -> None:
        """Acknowledge a tail loss probe that repaired the only loss."""
        _on_loss_probe_ack(self._cells, in_flight)

    def on_timeout(self) -> None:
        """Fire the retransmission timer."""
        _on_timeout(self._cells)

    def on_idle_restart(self, now_ps: int, idle_ps: int, rto_ps: int, initial_cwnd: int) -> None:
        """Resume sending after an idle period."""
        _on_idle_restart(self._cells, now_ps, idle_ps, rto_ps, initial_cwnd)
