"""Type aliases for NumPy arrays, and an allocator for large arrays that stay mostly zero."""

import math
import mmap
from typing import Any

import numpy as np
import numpy.typing as npt

Float64Array = npt.NDArray[np.float64]
Int64Array = npt.NDArray[np.int64]


def allocate_sparse_zeros(shape: tuple[int, ...], dtype: type[np.number]) -> npt.NDArray[Any]:
    """Allocate an array of zeros that uses physical memory only where it is written.

    `np.zeros` asks for huge pages, so a few writes would make a large array resident as a whole.
    """
    count = math.prod(shape)
    pages = mmap.mmap(-1, max(1, count * np.dtype(dtype).itemsize), access=mmap.ACCESS_COPY)
    return np.frombuffer(pages, dtype, count).reshape(shape)
