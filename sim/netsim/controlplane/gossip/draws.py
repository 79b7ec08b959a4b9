# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Random numbers in compiled loops: those that a generator of NumPy's gives next, which goes on behind them."""

from __future__ import annotations

import ctypes
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from netsim.runtime.compiled import call_at, entry, pointer

LONG, SHORT = 0, 1
SHORT_BITS = (1 << 32) - 1


class Luck(NamedTuple):
    """A generator's state, and where the functions are that take the next 64 and 32 bits from it."""

    state: npt.NDArray[np.int64]
    bits: npt.NDArray[np.int64]


def luck_of(generator: np.random.Generator) -> Luck:
    """The same numbers for compiled loops; the generator has to stay alive."""
    found = generator.bit_generator.ctypes
    bits = [ctypes.cast(way, ctypes.c_void_p).value for way in (found.next_uint64, found.next_uint32)]
    state = (ctypes.c_int64 * 1).from_address(found.state_address)
    return Luck(np.ctypeslib.as_array(state), np.array(bits, np.int64))


def random(luck):
    """A number from 0 to 1, as `np.random.Generator.random` gives it."""
    bits = np.uint64(call_at(luck.bits[LONG], pointer(luck.state), 0, 0, 0))
    return np.float64(bits >> np.uint64(11)) * 2.0**-53


def below(luck, end):
    """A whole number below ``end``, as `np.random.Generator.integers` gives it up to 2^31 (Lemire, ACM TOMACS 29, 2019)."""
    if end == 1:
        return 0
    found = (call_at(luck.bits[SHORT], pointer(luck.state), 0, 0, 0) & SHORT_BITS) * end
    if found & SHORT_BITS < end:
        least = (SHORT_BITS + 1 - end) % end
        while found & SHORT_BITS < least:
            found = (call_at(luck.bits[SHORT], pointer(luck.state), 0, 0, 0) & SHORT_BITS) * end
    return found >> 32


@entry
def one_of(luck, count):
    """A place in a list of so many, as `np.random.Generator.choice` takes it."""
    return below(luck, count)


def keep_least(ranks, kept, k, size, rank, what):
    """Row ``k`` of ``kept`` has ``size`` things in the order of their ranks, and gets one more; without room for all, the last is left out. How many there are then."""
    most = kept.shape[1]
    if size == most and rank >= ranks[k, most - 1]:
        return size
    place = min(size, most - 1)
    while place > 0 and ranks[k, place - 1] > rank:
        ranks[k, place], kept[k, place] = ranks[k, place - 1], kept[k, place - 1]
        place -= 1
    ranks[k, place], kept[k, place] = rank, what
    return min(size + 1, most)
