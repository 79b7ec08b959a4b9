"""Compiled loops draw what NumPy would draw next, and NumPy goes on behind them."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.controlplane.gossip.draws import below, luck_of, one_of, random
from netsim.runtime.compiled import entry


@entry
def draws(luck, ends, found):  # type: ignore[no-untyped-def]
    for k in range(len(ends)):
        found[k] = random(luck) if ends[k] == 0 else below(luck, ends[k])


@pytest.mark.parametrize("source", [np.random.Philox, np.random.PCG64])
def test_numbers_are_those_of_numpy(source: type[np.random.BitGenerator]) -> None:
    """Numbers below 2^31 - 1 are drawn again half of the time, and those of 32 bits in pairs."""
    one, other = (np.random.Generator(source(5)) for _ in range(2))
    ends = np.random.default_rng(1).choice([0, 1, 2, 7, 1000, (1 << 30) + 1, (1 << 31) - 1], 3000)
    found = np.empty(len(ends))
    draws(luck_of(one), ends, found)
    assert found.tolist() == [other.integers(0, end) if end else other.random() for end in ends.tolist()]
    members = np.arange(3, 40)
    assert members[one_of(luck_of(one), len(members))] == other.choice(members)
    assert one.permutation(50).tolist() == other.permutation(50).tolist() and one.random() == other.random()
