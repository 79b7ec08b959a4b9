"""How often Python looks for garbage in cycles."""

from __future__ import annotations

import gc
import time
from collections.abc import Iterator
from contextlib import contextmanager

#: New objects between two looks, then how many looks until older ones are looked at, too. A run makes a million objects that all
#: stay: with Python's own numbers it spends a fifth of its time on looking.
SELDOM = (100_000, 20, 10)


@contextmanager
def looking_seldom(unfreeze: bool = False) -> Iterator[None]:
    """While a run lasts; what the caller has set comes back afterwards. ``unfreeze``: what `all_stays` has set aside, too."""
    before = gc.get_threshold()
    gc.set_threshold(*SELDOM)
    try:
        yield
    finally:
        gc.set_threshold(*before)
        if unfreeze:
            gc.unfreeze()


@contextmanager
def all_stays() -> Iterator[None]:
    """While modules are loaded and a model is made: Python does not look at what is there then until the run is over."""
    looked = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        if looked:
            gc.enable()


#: Between two looks of `free_cycles` passes at least so many times what the last one took.
SPARING = 50
_next_look = 0.0


def free_cycles() -> None:
    """Free a control plane that is done with, unless looking would be more than a fiftieth of the time: its processes are in cycles and hold large arrays, which
    are no reason for Python to look. A data plane has no cycles."""
    global _next_look
    began = time.perf_counter()
    if began >= _next_look:
        gc.collect()
        _next_look = began + SPARING * (time.perf_counter() - began)
