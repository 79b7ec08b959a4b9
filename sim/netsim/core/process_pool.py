"""Worker processes that ignore Ctrl-C and exit when their parent does."""

from __future__ import annotations

import gc
import multiprocessing
import os
import signal
import threading
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from multiprocessing.context import SpawnContext, SpawnProcess
from typing import Any

from netsim.core.portability import IS_WINDOWS
from netsim.core.watchdog import start_watchdog

#: Arguments for `gc.set_threshold` in processes that netsim owns: the command and its workers. A
#: large run allocates about a million long-lived objects, and with the default thresholds the
#: garbage collector scans them again and again.
GC_THRESHOLDS = (100_000, 20, 10)
#: `ProcessPoolExecutor` refuses more on Windows.
MAX_WINDOWS_WORKERS = 61


def count_usable_cores() -> int:
    """Return the number of CPU cores that this process is allowed to run on."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


class _SigintBlockedProcess(SpawnProcess):
    """A process that starts with SIGINT blocked.

    Ctrl-C reaches every process of the terminal, including a worker that is still importing
    modules and has not yet had a chance to ignore the signal.
    """

    def start(self) -> None:
        if not hasattr(signal, "pthread_sigmask"):
            super().start()
            return
        previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
        try:
            super().start()  # The child inherits the mask.
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)


class _WorkerContext(SpawnContext):
    Process = _SigintBlockedProcess


def create_process_pool(
    max_workers: int, initializer: Callable[..., object] | None = None, *args: Any
) -> ProcessPoolExecutor:
    """Create a pool of spawned processes, which inherit no locks or threads from this one.

    Args:
        max_workers: The maximum number of processes. They are started on demand.
        initializer: Called once in each new process.
        *args: The arguments of `initializer`.
    """
    if IS_WINDOWS:
        max_workers = min(max_workers, MAX_WINDOWS_WORKERS)
    return ProcessPoolExecutor(max_workers, _WorkerContext(), _init_worker, (initializer, args))


def _init_worker(initializer: Callable[..., object] | None, args: tuple[Any, ...]) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    gc.set_threshold(*GC_THRESHOLDS)
    threading.Thread(target=_exit_with_parent, daemon=True).start()
    start_watchdog()
    if initializer is not None:
        initializer(*args)


def _exit_with_parent() -> None:
    """Terminate this worker process when its parent process exits.

    A parent that is killed has no chance to shut down its workers.
    """
    parent = multiprocessing.parent_process()
    if parent is not None:
        parent.join()
        os._exit(1)
