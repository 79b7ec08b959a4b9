"""Streams of datagrams against arithmetic."""

from __future__ import annotations

import pytest

from netsim.testing.star_benchmark import StarBenchmark

SERVICE_PS = (1448 + 42) * 8 * 100  # at 10 Gbit/s


@pytest.mark.parametrize("gap_ps", [11_584_000, 1_100_000, 700_000])
def test_a_card_serves_its_packets_one_by_one(gap_ps: int) -> None:
    """Faster ones than it can send wait a little longer each, and the port behind the card has nothing to wait for."""
    found = StarBenchmark(5, 400_000, gap_ps=gap_ps).run()
    each = -(-400_000_000 // gap_ps)
    assert found.sent == found.arrived == 5 * each
    assert found.hops == 2 * found.sent
    for station in found.resources.values():
        if station.kind == "nic_tx":
            assert station.wait_sum_ps == max(0, SERVICE_PS - gap_ps) * each * (each - 1) // 2
            assert station.busy_ps == pytest.approx(
                min(each * SERVICE_PS, 400_000_000), abs=SERVICE_PS
            )
        elif station.kind == "switch":
            assert station.wait_sum_ps == 0
