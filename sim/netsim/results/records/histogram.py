"""A log-bucketed histogram: 64 buckets per factor of two, below 1 % relative error, mergeable."""

from __future__ import annotations

from collections.abc import Mapping

SUB_BUCKET_BITS = (
    6  # 2**6 linear buckets per octave: a bucket is at most 1/64 wide, its middle at most 0.8 % off
)
BUCKET_COUNT = 57 << SUB_BUCKET_BITS  # up to 2**62


def get_bucket_index(value: int) -> int:
    """The bucket of a non-negative integer below 2**62 (also compiled)."""
    shift = max(0, int(value).bit_length() - SUB_BUCKET_BITS - 1)
    return (shift << SUB_BUCKET_BITS) + (value >> shift)


def get_bucket_start(index: int) -> int:
    """The smallest value of a bucket."""
    if index < 2 << SUB_BUCKET_BITS:
        return index
    shift = (index >> SUB_BUCKET_BITS) - 1
    return ((index & ((1 << SUB_BUCKET_BITS) - 1)) | (1 << SUB_BUCKET_BITS)) << shift


def get_bucket_midpoint(index: int) -> float:
    """The value that stands for a bucket."""
    return (get_bucket_start(index) + get_bucket_start(index + 1) - 1) / 2


def compute_sparse_quantile(counts: Mapping[int, int], q: float) -> float | None:
    """The q-quantile, or None of an empty histogram."""
    total = sum(counts.values())
    if total == 0:
        return None
    rank = max(1, -(-int(q * total * 1_000_000) // 1_000_000))
    seen = 0
    for index in sorted(counts):
        seen += counts[index]
        if seen >= rank:
            return get_bucket_midpoint(index)
    return get_bucket_midpoint(max(counts))
