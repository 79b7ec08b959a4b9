"""Type aliases for NumPy arrays, and allocators for large arrays of zeros."""

import ctypes
import math
import mmap
from contextlib import suppress
from typing import Any

import numpy as np
import numpy.typing as npt

BoolArray = npt.NDArray[np.bool_]
Float64Array = npt.NDArray[np.float64]
Int64Array = npt.NDArray[np.int64]

CACHE_LINE_BYTES = 64
HUGE_PAGE_BYTES = 2 << 20


def allocate_aligned_zeros(size: int) -> Int64Array:
    """Allocate `size` zeros at a cache line, or on huge pages if they fill half of one."""
    if 16 * size < HUGE_PAGE_BYTES:
        alignment = CACHE_LINE_BYTES
        zeros = np.zeros(size + CACHE_LINE_BYTES // 8, np.int64)
    else:
        alignment = HUGE_PAGE_BYTES
        zeros = allocate_sparse_zeros((size + 2 * alignment // 8,), np.int64)
        _advise(zeros, "MADV_HUGEPAGE")
    first = -zeros.ctypes.data % alignment // 8
    return zeros[first : first + size]


def release_pages(part: Int64Array) -> None:
    """Free the memory of a slice of `allocate_aligned_zeros`, whose contents become undefined."""
    _advise(part, "MADV_DONTNEED")


def trim_heap() -> None:
    """Return the pages of freed arrays to the system, which glibc otherwise keeps."""
    with suppress(AttributeError, OSError, TypeError):
        ctypes.CDLL(None).malloc_trim(0)


def _advise(part: Any, advice: str) -> None:
    """Call madvise(2) for the whole huge pages in a mapped array, if the system supports that."""
    skipped = -part.ctypes.data % HUGE_PAGE_BYTES
    length = (part.nbytes - skipped) // HUGE_PAGE_BYTES * HUGE_PAGE_BYTES
    if length > 0 and hasattr(mmap, advice):
        start = part.ctypes.data - part.base.ctypes.data + skipped
        with suppress(OSError):
            part.base.base.obj.madvise(getattr(mmap, advice), start, length)


def allocate_sparse_zeros(shape: tuple[int, ...], dtype: type[np.number]) -> npt.NDArray[Any]:
    """Allocate an array of zeros that uses physical memory only where it is written.

    `np.zeros` asks for huge pages, so a few writes would make a large array resident as a whole.
    """
    count = math.prod(shape)
    try:
        pages = mmap.mmap(-1, max(1, count * np.dtype(dtype).itemsize), access=mmap.ACCESS_COPY)
    except OSError as error:  # As under `ulimit -v`. Callers expect what NumPy would raise.
        raise MemoryError(error.strerror) from None
    return np.frombuffer(pages, dtype, count).reshape(shape)
