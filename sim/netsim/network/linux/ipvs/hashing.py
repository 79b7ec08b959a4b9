"""The kernel's hash functions that IPVS uses."""

from __future__ import annotations

import numpy as np

from netsim.core.jit.compiled import wraps_at_64_bits

GOLDEN_RATIO_32 = 0x61C88647  # include/linux/hash.h
MASK_32 = 0xFFFFFFFF
MAGLEV_OFFSET_KEY, MAGLEV_SKIP_KEY = 2654435761, 2654446892  # The hash keys of mh.


def hash_32(value: int, bits: int) -> int:
    """Return the multiplicative hash of the low 32 bits of a value (include/linux/hash.h)."""
    return (((value & MASK_32) * GOLDEN_RATIO_32) & MASK_32) >> (32 - bits)


def _rotate_left(value: np.uint64, bits: int) -> np.uint64:
    return (value << np.uint64(bits)) | (value >> np.uint64(64 - bits))


def _sip_round(
    v0: np.uint64, v1: np.uint64, v2: np.uint64, v3: np.uint64
) -> tuple[np.uint64, np.uint64, np.uint64, np.uint64]:
    v0 += v1
    v1 = _rotate_left(v1, 13) ^ v0
    v0 = _rotate_left(v0, 32)
    v2 += v3
    v3 = _rotate_left(v3, 16) ^ v2
    v0 += v3
    v3 = _rotate_left(v3, 21) ^ v0
    v2 += v1
    v1 = _rotate_left(v1, 17) ^ v2
    v2 = _rotate_left(v2, 32)
    return v0, v1, v2, v3


@wraps_at_64_bits
def hsiphash(value: int, key: int) -> int:
    """Return the low 32 bits of SipHash-1-3 of a 32-bit value, as 64-bit kernels do.

    Both halves of the key are `key` (lib/siphash.c, Documentation/security/siphash.rst).
    """
    k = np.uint64(key)
    v0 = np.uint64(0x736F6D6570736575) ^ k
    v1 = np.uint64(0x646F72616E646F6D) ^ k
    v2 = np.uint64(0x6C7967656E657261) ^ k
    v3 = np.uint64(0x7465646279746573) ^ k
    block = (np.uint64(4) << np.uint64(56)) | np.uint64(value & MASK_32)
    v3 ^= block
    v0, v1, v2, v3 = _sip_round(v0, v1, v2, v3)
    v0 ^= block
    v2 ^= np.uint64(0xFF)
    v0, v1, v2, v3 = _sip_round(v0, v1, v2, v3)
    v0, v1, v2, v3 = _sip_round(v0, v1, v2, v3)
    v0, v1, v2, v3 = _sip_round(v0, v1, v2, v3)
    return np.int64((v0 ^ v1 ^ v2 ^ v3) & np.uint64(MASK_32))  # type: ignore[return-value]
