"""Reproducible random numbers, durations and sizes."""

import math

import numpy as np

from netsim.core.jit.records import float64_view_at
from netsim.core.units import MAX_SIZE_BYTES
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key, hash_name
from netsim.simulation.dataplane.randomness.random_streams import (
    MAX_DRAWN_DURATION_PS,
    DistributionKind,
    sample_distribution,
    sample_normal,
    uniform,
)
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.ids import Ps

LENGTH_RANDOM_KEY = hash_name("length")
#: Where the knots of a stored distribution start. Their number comes before them.
FIRST_KNOT = 6


def draw_uniform(run: RunState, key: int, purpose_key: int, index: int = 0) -> float:
    """Draw a reproducible random number between 0 and 1.

    `key` identifies the simulated object, such as a request, and `purpose_key` says what the number
    is for. `index` distinguishes repeated draws. Within a run, the same arguments always give the
    same number.
    """
    return uniform(derive_key(key ^ run.random_key ^ purpose_key, RandomKeyPurpose.DRAW, index), 0)


def draw_duration_ps(
    run: RunState, distribution: int, key: int, purpose_key: int, index: int = 0
) -> Ps:
    """Draw a reproducible random duration.

    `distribution` is the result of `TableRows.add_distribution`. `key` identifies the simulated
    object, `purpose_key` says what the duration is for, and `index` distinguishes repeated draws.
    """
    floats = float64_view_at(run.float_parameters_array_address + 8 * distribution)
    kind = int(floats[0])
    if kind == DistributionKind.CONSTANT:
        return Ps(floats[1])
    stream = derive_key(key ^ run.random_key ^ purpose_key, RandomKeyPurpose.DRAW, index)
    if kind == DistributionKind.PERCENTILES:
        value = interpolate_knots(run, distribution, sample_normal(stream, 0))
    else:
        value = sample_distribution(kind, floats[1], floats[2], floats[3], floats[4], stream, 0)
    return NEVER if value > MAX_DRAWN_DURATION_PS else max(Ps(0), Ps(np.rint(value)))


def draw_size_bytes(run: RunState, distribution: int, key: int, purpose_key: int) -> int:
    """Draw a reproducible random size. See `draw_duration_ps` for the arguments."""
    return min(draw_duration_ps(run, distribution, key, purpose_key), MAX_SIZE_BYTES)


def interpolate_knots(run: RunState, distribution: int, score: float) -> float:
    """Return the value of an empirical distribution at a normal score; see `Distribution.knots`."""
    floats = float64_view_at(run.float_parameters_array_address + 8 * distribution)
    at = FIRST_KNOT
    last = FIRST_KNOT + 2 * (int(floats[FIRST_KNOT - 1]) - 2)
    while at < last and score > floats[at + 2]:
        at += 2
    part = min(max((score - floats[at]) / (floats[at + 2] - floats[at]), 0.0), 1.0)
    return math.exp(floats[at + 1] + part * (floats[at + 3] - floats[at + 1]))


def draw_residual_duration_ps(run: RunState, distribution: int, key: int, purpose_key: int) -> Ps:
    """Draw what is left of a duration that is in progress at a random instant.

    This is the equilibrium residual life (Cox, Renewal Theory, 1962): a uniform fraction of a
    duration whose probability is weighted by its length. See `draw_duration_ps` for the arguments.
    """
    floats = float64_view_at(run.float_parameters_array_address + 8 * distribution)
    kind = int(floats[0])
    cv = floats[2]
    low = floats[3]
    high = floats[4]
    if kind == DistributionKind.EXPONENTIAL:  # It has no memory.
        return draw_duration_ps(run, distribution, key, purpose_key)
    length = float(draw_duration_ps(run, distribution, key, purpose_key ^ LENGTH_RANDOM_KEY))
    if kind == DistributionKind.LOGNORMAL:
        length *= 1 + cv * cv
    elif kind == DistributionKind.UNIFORM:
        length = math.sqrt(low * low + (length - low) * (high + low))
    elif kind == DistributionKind.PERCENTILES:  # Rejection sampling gives the weights.
        longest = interpolate_knots(run, distribution, math.inf)
        index = 1
        while longest * draw_uniform(run, key, purpose_key, index) > length:
            length = float(
                draw_duration_ps(run, distribution, key, purpose_key ^ LENGTH_RANDOM_KEY, index)
            )
            index += 1
    value = length * draw_uniform(run, key, purpose_key)
    return NEVER if value > MAX_DRAWN_DURATION_PS else Ps(value)
