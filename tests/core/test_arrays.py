"""Tests the allocation and release of large arrays."""

import sys

import numpy as np
import pytest

from netsim.core.arrays import (
    HUGE_PAGE_BYTES,
    allocate_aligned_zeros,
    allocate_sparse_zeros,
    release_pages,
)

PAGE_INTS = HUGE_PAGE_BYTES // 8


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux zeroes released pages")
def test_release_frees_only_the_whole_pages_inside_a_slice() -> None:
    cells = allocate_aligned_zeros(4 * PAGE_INTS)
    cells[:] = 1

    release_pages(cells[1:-1])

    assert cells.reshape(4, -1).sum(axis=1).tolist() == [PAGE_INTS, 0, 0, PAGE_INTS]


def test_array_beyond_the_address_space_is_a_memory_error():
    with pytest.raises(MemoryError):
        allocate_sparse_zeros((2**58,), np.int64)
