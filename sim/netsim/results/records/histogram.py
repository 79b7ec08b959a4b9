"""The buckets of a log-linear histogram, as in HdrHistogram: 64 buckets per doubling."""

from __future__ import annotations

from collections.abc import Mapping

#: With 2**6 buckets per doubling, a bucket's midpoint is within 0.8% of any value in it.
SUB_BUCKET_BITS = 6
#: Enough buckets for values up to 2**62.
BUCKET_COUNT = 57 << SUB_BUCKET_BITS


def get_bucket_index(value: int) -> int:
    """Return the index of the log-linear histogram bucket that holds a value.

    `value` must be from 0 to 2**62 - 1. The compiled engine also calls this function.
    """
    shift = max(0, int(value).bit_length() - SUB_BUCKET_BITS - 1)
    return (shift << SUB_BUCKET_BITS) + (value >> shift)


def get_bucket_start(index: int) -> int:
    """Return the smallest value that falls into a bucket."""
    shift = max(0, (index >> SUB_BUCKET_BITS) - 1)
    return (index - (shift << SUB_BUCKET_BITS)) << shift


def get_bucket_midpoint(index: int) -> float:
    """Return the midpoint of a bucket, which stands for all values in it."""
    return (get_bucket_start(index) + get_bucket_start(index + 1) - 1) / 2


def compute_sparse_quantile(count_by_bucket: Mapping[int, int], quantile: float) -> float | None:
    """Estimate a quantile from a histogram that is given as counts by bucket index.

    The result is the midpoint of the bucket that holds the quantile. It is None if the histogram is
    empty.
    """
    # Round up, but ignore floating-point noise beyond the sixth decimal.
    remaining = max(1, -(-int(quantile * sum(count_by_bucket.values()) * 1_000_000) // 1_000_000))
    for index in sorted(count_by_bucket):
        remaining -= count_by_bucket[index]
        if remaining <= 0:
            return get_bucket_midpoint(index)
    return None
