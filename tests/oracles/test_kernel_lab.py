"""Throughput and latency, compared with recordings of Linux 7.3 (`validation.kernel_lab`)."""

from __future__ import annotations

import pytest

import netsim
from tests.known_misses import known_miss
from validation.kernel_lab.recordings import Row, predict, read_rows

#: The figures outside their tolerance, which validation/kernel_lab lists.
MISSES = {
    "loss-100kB-10ms-0.1pct x.mean",
    "beside-2-bulk-host-60Mbit x.p50",
    "accept-overload x.mean",
    "share-10ms-40ms x.goodput_bps",
    "incast-8x32kB-buffer-64kB x.mean",
    "incast-16x16kB-buffer-64kB x.mean",
    "incast-32x16kB-buffer-64kB x.mean",
    "path-silent-vxlan x.mean",
    "udp-slow-reader-200B x.p50",
}
#: One case for each mechanism runs for every change.
QUICK_CASES = (
    "accept-idle-server-40ms",
    "beside-bulk",
    "bytes",
    "idle-pool",
    "idle-upload",
    "loss-responses",
    "outside",
    "streams-16",
    "udp-above-nic",
)
ROWS = [
    pytest.param(
        row,
        id=f"{row.case}-{row.metric}",
        marks=() if row.case.startswith(QUICK_CASES) else pytest.mark.full,
    )
    for row in read_rows("development") + read_rows("held-out") + read_rows("fabric")
]


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS)
def test_prediction_agrees_with_linux(row: Row) -> None:
    value = predict(row)
    if row.case == "bytes-pool-40kB":
        reason = "the lab's receiver has no GRO, and sends more than one ACK for each skb"
        with known_miss(reason, error=value / row.measured - 1, at_most=0.52):
            assert row.agrees_with(value)
    assert 0.5 < value / row.measured < 2
    assert row.agrees_with(value) or f"{row.case} {row.metric}" in MISSES


def test_old_bbr_connection_is_paced_as_on_linux() -> None:
    """The lab's cases start cold. Its connection has settled, so a steady start must agree too."""
    (row,) = (each for each in read_rows("development") if each.case == "idle-bbr-200kB-20ms")
    scenario = netsim.load(row.path).model_copy(update={"start": "steady"})

    latency_s = netsim.run(scenario, effort="verdict").workload_metrics["x"].latency_s

    assert latency_s["p50"].value == pytest.approx(row.measured, rel=0.05)
