"""Type aliases for NumPy arrays, and allocators for large arrays of zeros."""

import math
import mmap
from typing import Any

import numpy as np
import numpy.typing as npt

Float64Array = npt.NDArray[np.float64]
Int64Array = npt.NDArray[np.int64]

CACHE_LINE_BYTES = 64
HUGE_PAGE_BYTES = 2 << 20


def allocate_aligned_zeros(size: int) -> Int64Array:
    """Allocate `size` zeros that start at a cache line, or at a huge page if they fill half of one.

    NumPy asks Linux for huge pages from 4 MiB on, but only aligned parts of an array can get them.
    """
    alignment = HUGE_PAGE_BYTES if 16 * size >= HUGE_PAGE_BYTES else CACHE_LINE_BYTES
    zeros = np.zeros(size + 2 * alignment // 8, np.int64)
    first = -zeros.ctypes.data % alignment // 8
    return zeros[first : first + size]


def allocate_sparse_zeros(shape: tuple[int, ...], dtype: type[np.number]) -> npt.NDArray[Any]:
    """Allocate an array of zeros that uses physical memory only where it is written.

    `np.zeros` asks for huge pages, so a few writes would make a large array resident as a whole.
    """
    count = math.prod(shape)
    pages = mmap.mmap(-1, max(1, count * np.dtype(dtype).itemsize), access=mmap.ACCESS_COPY)
    return np.frombuffer(pages, dtype, count).reshape(shape)
