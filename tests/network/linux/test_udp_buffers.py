"""The kernel's accounting of UDP receive buffer space."""

from __future__ import annotations

import pytest

from netsim.network.linux.udp import (
    can_receive_buffer_accept_datagram,
    compute_truesize_bytes,
    requires_whole_datagram_to_fit,
)

DEFAULT_BUFFER_BYTES = 212_992  # SK_RMEM_MAX in include/net/sock.h.


def count_datagrams_fitting_in_buffer(buffer_bytes: int, truesize: int, must_fit: int) -> int:
    """Return how many datagrams an empty receive buffer accepts if none is read."""
    accepted = 0
    while can_receive_buffer_accept_datagram(accepted * truesize, truesize, buffer_bytes, must_fit):
        accepted += 1
    return accepted


@pytest.mark.parametrize(
    ("size_bytes", "capacity"),
    [(300, 166), (500, 166), (600, 166), (700, 92), (1000, 92), (1472, 92)],
)
def test_default_buffer_capacity_matches_real_kernel(size_bytes: int, capacity: int) -> None:
    """Measured on Linux 6.18 by sending 1,000 datagrams over loopback before reading any."""
    truesize_bytes = compute_truesize_bytes(size_bytes, via_nic=False)
    assert (
        count_datagrams_fitting_in_buffer(
            DEFAULT_BUFFER_BYTES, truesize_bytes, requires_whole_datagram_to_fit(6.18)
        )
        == capacity
    )


def test_datagram_from_nic_is_charged_for_whole_receive_buffer() -> None:
    assert compute_truesize_bytes(1, via_nic=True) == 2304
    assert compute_truesize_bytes(1472, via_nic=True) == 2304
    assert compute_truesize_bytes(8000, via_nic=True) == 256 + 16384


@pytest.mark.parametrize("must_fit", [0, 1])
@pytest.mark.parametrize("buffer_bytes", [0, 700, 768, 5000])
def test_buffer_capacity_equals_datagrams_accepted_one_by_one(
    buffer_bytes: int, must_fit: int
) -> None:
    size_bytes = compute_truesize_bytes(1, via_nic=False)
    accepted = count_datagrams_fitting_in_buffer(buffer_bytes, size_bytes, must_fit)
    assert accepted == max(1, buffer_bytes // size_bytes + 1 - must_fit)
