"""Tests constant-rate packet streams against arithmetic."""

from __future__ import annotations

import pytest

from benchmarks.star_benchmark import StarBenchmark

TRANSMIT_PS = (1448 + 42) * 8 * 100  # One packet with headers at 10 Gbit/s.


@pytest.mark.parametrize("gap_ps", [11_584_000, 1_100_000, 700_000])
def test_nic_serializes_packets_and_switch_port_does_not_queue(gap_ps: int) -> None:
    """Above the line rate, each packet waits longer at the NIC than the previous one."""
    result = StarBenchmark(5, 400_000, gap_ps=gap_ps).run()
    packets_per_stream = -(-400_000_000 // gap_ps)
    assert result.sent == result.arrived == 5 * packets_per_stream
    assert result.hops == 2 * result.sent
    for resource in result.resources.values():
        if resource.kind == "nic_tx":
            assert (
                resource.wait_sum_ps
                == max(0, TRANSMIT_PS - gap_ps) * packets_per_stream * (packets_per_stream - 1) // 2
            )
            assert resource.busy_ps == pytest.approx(
                min(packets_per_stream * TRANSMIT_PS, 400_000_000), abs=TRANSMIT_PS
            )
        elif resource.kind == "switch":
            assert resource.wait_sum_ps == 0
