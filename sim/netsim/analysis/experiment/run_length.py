"""Chooses how long an experiment is simulated, from the scenario's own time scales."""

from __future__ import annotations

from netsim.scenario.call_graph import list_route_handlers
from netsim.scenario.schema.root import Scenario

#: About 99% of exponential durations end within this many standard deviations above the mean.
TAIL_STANDARD_DEVIATIONS = 3.6


def estimate_settling_ps(scenario: Scenario) -> int:
    """Return the time that an empty system needs to fill with its usual requests and jobs.

    This is the time within which nearly all requests of the slowest route or consumer finish if
    they do not queue, as in an M/G/infinity system.
    """
    handlers = (each for spec in scenario.endpoints.values() for each in list_route_handlers(spec))
    times_ps = (
        sum(
            max(time.high, time.mean * (1 + TAIL_STANDARD_DEVIATIONS * time.cv))
            for time in (handler.cpu, handler.io_wait)
        )
        for handler in handlers
    )
    return round(max(times_ps, default=0))
