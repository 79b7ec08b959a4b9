"""Tests that derived keys follow SplitMix64 and do not collide."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key, hash_name

pytestmark = pytest.mark.slow

KEY_BITS = 62
KEYS = st.integers(0, 2**KEY_BITS - 1)
TAGS = [number for name, number in vars(RandomKeyPurpose).items() if name.isupper()]


def splitmix64(z: int) -> int:
    """Apply the SplitMix64 finalizer as published (OOPSLA 2014, figure 17)."""
    z = (z ^ z >> 30) * 0xBF58476D1CE4E5B9 % 2**64
    z = (z ^ z >> 27) * 0x94D049BB133111EB % 2**64
    return z ^ z >> 31


@given(KEYS, st.sampled_from(TAGS), st.integers(-1, 2**40 - 1))
def test_derived_key_matches_splitmix64(key: int, tag: int, number: int) -> None:
    child = (tag + (number << 8)) * 0x9E3779B97F4A7C15
    assert (
        derive_key(key, tag, number) == splitmix64((key + child + 0x632BE59BD9B4E019) % 2**64) >> 2
    )


def test_derived_keys_are_distinct_and_fit_62_bits() -> None:
    root = hash_name("users")
    keys = {derive_key(root, tag, n) for tag in TAGS for n in range(2000)}
    assert len(keys) == len(TAGS) * 2000
    assert all(0 <= key < 2**KEY_BITS for key in keys)
