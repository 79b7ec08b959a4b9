# mypy: disable-error-code="no-any-return"
"""Chance that belongs to names: counter-based streams.

The value of a draw depends on (seed, replication, entity name, purpose, draw index) and on nothing
else, so that adding a container changes nobody else's draws. The mixing function is SplitMix64's
finaliser (Steele, Lea, Flood, OOPSLA 2014) applied twice to key + index * odd constant.
Logarithm and exponential are taken in one compiled function, so that every machinery gets the same bits.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Callable
from enum import IntEnum
from typing import TYPE_CHECKING

import numpy as np

from netsim.core.jit.compiled import entry_point, wraps_at_64_bits
from netsim.core.jit.splitmix import mix64

if TYPE_CHECKING:
    from netsim.scenario.schema.load import ArrivalRate

#: Uniform draws are odd halves of so many steps; shares and losses are told in whole ones.
DRAW_STEPS = 1 << 52
DRAW_STEP = 1.0 / DRAW_STEPS
LONGEST_PS = 100 * 86_400 * 10**12  # a draw beyond 100 days never happens


class Kind(IntEnum):
    """Distributions that a scenario can name."""

    CONSTANT = 0
    EXPONENTIAL = 1
    LOGNORMAL = 2
    UNIFORM = 3


def stream_key(seed: int, replication: int, name: str, purpose: str) -> int:
    """The 64-bit key of one stream."""
    text = f"{seed}\x1f{replication}\x1f{name}\x1f{purpose}".encode()
    return int.from_bytes(hashlib.blake2b(text, digest_size=8).digest(), "little")


@wraps_at_64_bits
def _uniform(key: int, index: int) -> float:
    begin = np.uint64(key)
    z = mix64(
        mix64(begin + (np.uint64(index) + np.uint64(1)) * np.uint64(0x9E3779B97F4A7C15)) ^ begin
    )
    return (np.float64(z >> np.uint64(12)) + 0.5) * DRAW_STEP


#: A number strictly between 0 and 1 (52 bits), by a stream's key and an index.
uniform: Callable[[int, int], float] = entry_point(_uniform)


@entry_point
@wraps_at_64_bits
def sample(
    kind: int, mean: float, cv: float, low: float, high: float, key: int, index: int
) -> float:
    """A number of a distribution of this `Kind`."""
    if kind == Kind.CONSTANT:
        return mean
    u = uniform(key, 2 * index)
    if kind == Kind.EXPONENTIAL:
        return -mean * math.log(u)
    if kind == Kind.UNIFORM:
        return low + (high - low) * u
    v = uniform(key, 2 * index + 1)
    sigma2 = math.log1p(cv * cv)
    normal = math.sqrt(-2.0 * math.log(u)) * math.cos(2.0 * math.pi * v)
    return mean * math.exp(math.sqrt(sigma2) * normal - 0.5 * sigma2)


GAPS = {"poisson": Kind.EXPONENTIAL, "constant": Kind.CONSTANT, "lognormal": Kind.LOGNORMAL}


def gaps(
    arrivals: ArrivalRate, seed: int, replication: int, workload: str
) -> Callable[[int], float]:
    """The gaps of a workload's arrivals, of mean one, from the stream of its name."""
    key, kind = stream_key(seed, replication, workload, "arrivals"), GAPS[arrivals.kind]
    return lambda index: sample(int(kind), 1.0, arrivals.cv, 0.0, 0.0, key, index)
