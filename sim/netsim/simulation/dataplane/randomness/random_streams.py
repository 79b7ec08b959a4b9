# mypy: disable-error-code="no-any-return"
"""Counter-based random streams, which are identified by name.

A draw depends only on the seed, the replication, the entity's name, the purpose and the draw's
index, so adding a container changes no other entity's draws. The mixing function is the SplitMix64
finalizer (Steele, Lea and Flood, OOPSLA 2014), applied twice. All engines share the compiled
sampling function, so they get the same bits from `log` and `exp`.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Callable
from enum import IntEnum

import numpy as np

from netsim.core.jit.compiled import entry_point, wraps_at_64_bits
from netsim.core.jit.splitmix import mix64

#: The resolution of uniform draws. Probabilities in tables are integer multiples of its inverse.
PROBABILITY_FIXED_POINT_SCALE = 1 << 52
PROBABILITY_RESOLUTION = 1.0 / PROBABILITY_FIXED_POINT_SCALE
MAX_DRAWN_DURATION_PS = (
    100 * 86_400 * 10**12
)  # A drawn duration of more than 100 days is treated as never.


class DistributionKind(IntEnum):
    """The probability distributions that a scenario can use."""

    CONSTANT = 0
    EXPONENTIAL = 1
    LOGNORMAL = 2
    UNIFORM = 3
    PERCENTILES = 4


def make_random_stream_key(seed: int, replication: int, name: str, purpose: str) -> int:
    """Return the 64-bit key that selects an independent stream of random numbers.

    Args:
        seed: The random seed.
        replication: The index of the run.
        name: The object that draws the numbers, such as a workload.
        purpose: What the numbers are used for, such as "arrivals".
    """
    text = f"{seed}\x1f{replication}\x1f{name}\x1f{purpose}".encode()
    return int.from_bytes(hashlib.blake2b(text, digest_size=8).digest(), "little")


@wraps_at_64_bits
def _uniform(key: int, index: int) -> float:
    begin = np.uint64(key)
    z = mix64(
        mix64(begin + (np.uint64(index) + np.uint64(1)) * np.uint64(0x9E3779B97F4A7C15)) ^ begin
    )
    return (np.float64(z >> np.uint64(12)) + 0.5) * PROBABILITY_RESOLUTION


#: Returns draw `index` of the stream with this key: a 52-bit number strictly between 0 and 1.
uniform: Callable[[int, int], float] = entry_point(_uniform)


@entry_point
def sample_normal(key: int, index: int) -> float:
    """Return the standard normal value number `index` of a stream (Box-Muller)."""
    u = uniform(key, 2 * index)
    v = uniform(key, 2 * index + 1)
    return math.sqrt(-2.0 * math.log(u)) * math.cos(2.0 * math.pi * v)


@entry_point
@wraps_at_64_bits
def sample_distribution(
    kind: int, mean: float, cv: float, low: float, high: float, key: int, index: int
) -> float:
    """Return the reproducible random value number `index` of the sequence that `key` seeds.

    Args:
        kind: A `DistributionKind` other than `PERCENTILES`.
        mean: The mean. A uniform distribution ignores it.
        cv: The coefficient of variation of a lognormal distribution.
        low: The minimum of a uniform distribution.
        high: The maximum of a uniform distribution.
        key: The key of the stream.
        index: The position in the stream.
    """
    if kind == DistributionKind.CONSTANT:
        return mean
    u = uniform(key, 2 * index)
    if kind == DistributionKind.EXPONENTIAL:
        return -mean * math.log(u)
    if kind == DistributionKind.UNIFORM:
        return low + (high - low) * u
    sigma2 = math.log1p(cv * cv)
    return mean * math.exp(math.sqrt(sigma2) * sample_normal(key, index) - 0.5 * sigma2)


INTERARRIVAL_DISTRIBUTIONS = {
    "poisson": DistributionKind.EXPONENTIAL,
    "constant": DistributionKind.CONSTANT,
    "lognormal": DistributionKind.LOGNORMAL,
}
