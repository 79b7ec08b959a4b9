"""Draws the same gaps between requests as the data plane, for tests that predict arrivals."""

from __future__ import annotations

from collections.abc import Callable

from netsim.scenario.schema.load import ArrivalRate
from netsim.simulation.dataplane.randomness.random_streams import (
    INTERARRIVAL_DISTRIBUTIONS,
    make_random_stream_key,
    sample_distribution,
)


def make_interarrival_sampler(
    arrivals: ArrivalRate, seed: int, replication: int, workload: str
) -> Callable[[int], float]:
    """Return a function that takes a request's index and returns the gap before that request.

    Gaps are normalized to a mean of 1, so the caller must scale them by the arrival rate.
    """
    key = make_random_stream_key(seed, replication, workload, "arrivals")
    kind = INTERARRIVAL_DISTRIBUTIONS[arrivals.kind]
    return lambda index: sample_distribution(int(kind), 1.0, arrivals.cv, 0.0, 0.0, key, index)
