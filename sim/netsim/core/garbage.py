"""Collects reference cycles when they take much memory.

A finished answer is a cycle that holds its runs and its models. Python's collector counts objects
and not bytes, so it would leave dozens of them to a sweep, a server or a notebook.
"""

from __future__ import annotations

import gc
import math

from netsim.core.arrays import trim_heap

#: Less growth than this is not worth a collection, which takes about 0.1 s.
MIN_GROWTH_BYTES = 8 << 20

_least_bytes = math.inf


def collect_garbage_if_grown() -> None:
    """Free all cycles, if the process has grown since the last time. Call it between answers."""
    global _least_bytes
    import psutil  # Most small commands simulate nothing.

    process = psutil.Process()
    if process.memory_info().rss > _least_bytes + MIN_GROWTH_BYTES:
        gc.collect()
        trim_heap()
        _least_bytes = math.inf
    _least_bytes = min(_least_bytes, process.memory_info().rss)
