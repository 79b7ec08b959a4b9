"""Keys are those of the published mixing function, and differ among children."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from netsim.simulation.dataplane.keys import ChildKeyKind, derive_key, hash_name

KEY_BITS = 62
KEYS = st.integers(0, 2**KEY_BITS - 1)
TAGS = [number for name, number in vars(ChildKeyKind).items() if name.isupper()]


def splitmix64(z: int) -> int:
    """The finaliser as its authors wrote it (OOPSLA 2014, figure 17)."""
    z = (z ^ z >> 30) * 0xBF58476D1CE4E5B9 % 2**64
    z = (z ^ z >> 27) * 0x94D049BB133111EB % 2**64
    return z ^ z >> 31


@given(KEYS, st.sampled_from(TAGS), st.integers(-1, 2**40 - 1))
def test_a_childs_key_is_mixed_by_splitmix64(key: int, tag: int, number: int) -> None:
    child = (tag + (number << 8)) * 0x9E3779B97F4A7C15
    assert (
        derive_key(key, tag, number) == splitmix64((key + child + 0x632BE59BD9B4E019) % 2**64) >> 2
    )


def test_children_differ() -> None:
    root = hash_name("users")
    found = {derive_key(root, tag, n) for tag in TAGS for n in range(2000)}
    assert len(found) == len(TAGS) * 2000
    assert all(0 <= key < 2**KEY_BITS for key in found)
