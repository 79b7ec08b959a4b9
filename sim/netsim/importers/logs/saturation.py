"""Decides whether load tests have found the capacity of a system.

One level of load cannot show that. Users without think time are always waiting, and slow responses
can be those of an idle server. It takes a second level at which the system responds faster.

Saturation is concluded if more users get under 10% more throughput, or if more load makes responses
5x slower. The response times then come from the lightest level.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from netsim.importers.logs.columns import RequestColumns

#: Two levels differ by at least this factor in their users or in their rate.
MIN_LEVEL_RATIO = 1.5
#: Responses that are slower by this factor mean a utilization of 80% in an M/M/1 queue.
SATURATED_LATENCY_FACTOR = 5.0
#: More users that raise the rate by less than this factor only lengthen the queue.
MAX_SATURATED_RATE_GAIN = 1.1
#: A level that serves less than this fraction of the best rate is an outage, not a full queue.
MIN_SATURATED_RATE_FRACTION = 0.7
#: A test is split into this many windows, each with at least the second number of responses.
WINDOW_COUNT, MIN_WINDOW_RESPONSES = 12, 10


class LoadLevel(NamedTuple):
    """A test, or a part of one, with a steady load.

    Attributes:
        rps: The successful responses per second.
        latency_s: The mean and the percentiles of their response time.
        users: The number of users of a closed-loop test, or 0 if it is not known to be one.
    """

    rps: float
    latency_s: dict[str, float]
    users: int = 0

    @property
    def concurrency(self) -> float:
        """The mean number of requests in progress, by Little's law."""
        return self.rps * self.latency_s["mean"]


class Saturation(NamedTuple):
    """The rate that a system cannot exceed, and the level with the fastest responses."""

    capacity_rps: float
    lightest: LoadLevel


def find_saturation(levels: Sequence[LoadLevel]) -> Saturation | None:
    """Return the capacity if one level has more load than another, and mostly queues it."""
    levels = [each for each in levels if {"mean", "p50"} <= each.latency_s.keys() and each.rps]
    best_rps = max((each.rps for each in levels), default=0.0)
    heavy = [each for each in levels if each.rps >= MIN_SATURATED_RATE_FRACTION * best_rps]
    saturated = [each for each in heavy if any(_only_queues(light, each) for light in levels)]
    if not saturated:
        return None
    capacity_rps = float(np.median([each.rps for each in saturated]))
    if best_rps > MIN_LEVEL_RATIO * capacity_rps:
        return None
    return Saturation(capacity_rps, min(levels, key=lambda each: each.concurrency))


def _only_queues(light: LoadLevel, heavy: LoadLevel) -> bool:
    has_more_users = heavy.users >= MIN_LEVEL_RATIO * light.users > 0
    is_slower = heavy.concurrency > MAX_SATURATED_RATE_GAIN * light.concurrency
    if has_more_users and is_slower and heavy.rps < MAX_SATURATED_RATE_GAIN * light.rps:
        return True
    if not (has_more_users or heavy.rps >= MIN_LEVEL_RATIO * light.rps):
        return False
    # One statistic alone can jump with the mix of fast and slow routes.
    return all(
        heavy.latency_s[key] >= SATURATED_LATENCY_FACTOR * light.latency_s[key]
        for key in ("mean", "p50")
    )


def split_into_levels(requests: RequestColumns) -> list[LoadLevel]:
    """Return a level for each window of a test, by the time at which its responses arrived."""
    end_s = requests.arrival_s + requests.response_time_s
    is_usable = requests.is_served & ~np.isnan(end_s)
    end_s = end_s[is_usable]
    times_s = requests.response_time_s[is_usable]
    if len(end_s) < 2 * MIN_WINDOW_RESPONSES or not np.ptp(end_s):
        return []
    # The rate in a window is meaningful only if most requests fit into it.
    window_s = float(np.ceil(max(np.ptp(end_s) / WINDOW_COUNT, np.median(times_s))))
    windows = (end_s - end_s.min()) // window_s
    levels = []
    for window in range(int(windows.max())):  # The last one is incomplete.
        own_s = times_s[windows == window]
        if len(own_s) >= MIN_WINDOW_RESPONSES:
            latency_s = {"mean": float(own_s.mean()), "p50": float(np.median(own_s))}
            latency_s["p90"] = float(np.quantile(own_s, 0.9))
            levels.append(LoadLevel(len(own_s) / window_s, latency_s))
    return levels
