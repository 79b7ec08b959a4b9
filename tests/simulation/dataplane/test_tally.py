"""Requests are counted in the slice of time in which they began."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.request_stats import RequestAggregator, build_request_rows


def test_what_begins_outside_of_the_measured_time_is_counted_nowhere() -> None:
    """A transfer that was to begin at 0.8 s of 0.5 s was written behind the counts, into other memory."""
    tally = RequestAggregator(["a", "b"], PS_PER_S // 2)
    tally.add(
        build_request_rows(
            0, range(4), [-1, PS_PER_S // 4, PS_PER_S // 2, PS_PER_S // 2 + 1], -1, -1
        )
    )
    assert tally.outcomes[0].sum() == 1
    assert not tally.outcomes[1].any()
    assert tally.outage[0].sum() == 1
    assert not tally.outage[1].any()
