"""The SplitMix64 finalizer (Steele, Lea and Flood, OOPSLA 2014), for hashes and random numbers."""

from __future__ import annotations

import numpy as np

from netsim.core.jit.compiled import wraps_at_64_bits


@wraps_at_64_bits
def mix64(z: np.uint64) -> np.uint64:
    """Scramble 64 bits so that each output bit depends on all input bits. It is a bijection."""
    z = (z ^ (z >> np.uint64(30))) * np.uint64(0xBF58476D1CE4E5B9)
    z = (z ^ (z >> np.uint64(27))) * np.uint64(0x94D049BB133111EB)
    return z ^ (z >> np.uint64(31))
