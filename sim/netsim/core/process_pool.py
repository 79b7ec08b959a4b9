"""Worker processes: deaf to Ctrl-C, which is their parent's to act on, and gone as soon as their parent is, however it ended."""

from __future__ import annotations

import multiprocessing
import os
import signal
import threading
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from multiprocessing.context import SpawnContext, SpawnProcess
from typing import Any


def usable_cores() -> int:
    """Cores that this process may run on."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


class _Deaf(SpawnProcess):
    """Ctrl-C goes to all processes of a terminal, also to one that is still importing and has said nothing of signals yet."""

    def start(self) -> None:
        if not hasattr(signal, "pthread_sigmask"):
            super().start()
            return
        before = signal.pthread_sigmask(
            signal.SIG_BLOCK, {signal.SIGINT}
        )  # which a new process inherits
        try:
            super().start()
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, before)


class _Context(SpawnContext):
    Process = _Deaf


def workers(
    count: int, begin: Callable[..., object] | None = None, *args: Any
) -> ProcessPoolExecutor:
    """So many processes, each of which calls ``begin(*args)`` first. They inherit no locks or threads of this process."""
    return ProcessPoolExecutor(count, _Context(), _begin, (begin, args))


def _begin(begin: Callable[..., object] | None, args: tuple[Any, ...]) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    threading.Thread(target=_end_with_the_parent, daemon=True).start()
    if begin is not None:
        begin(*args)


def _end_with_the_parent() -> None:
    """A killed parent closes no pool, and a worker that waits for work keeps the pipe open at whose end it would notice."""
    parent = multiprocessing.parent_process()
    if parent is not None:
        parent.join()
        os._exit(1)
