"""Tests that requests are counted in the time slice in which they started."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.tables.request_stats import RequestAggregator, build_request_rows


def test_request_starting_outside_measured_period_is_not_counted() -> None:
    """Such a request must not be written past its workload's counters into the next workload's."""
    aggregator = RequestAggregator(["a", "b"], PS_PER_S // 2)
    aggregator.add(
        build_request_rows(
            0, range(4), [-1, PS_PER_S // 4, PS_PER_S // 2, PS_PER_S // 2 + 1], -1, -1
        )
    )
    assert aggregator.outcomes[0].sum() == 1
    assert not aggregator.outcomes[1].any()
    assert aggregator.outage[0, :, 0].sum() == 1
    assert not aggregator.outage[1].any()
