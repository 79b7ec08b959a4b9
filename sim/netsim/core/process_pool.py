"""Worker processes that ignore Ctrl-C and exit when their parent does."""

from __future__ import annotations

import gc
import multiprocessing.resource_tracker
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager, suppress
from functools import cache
from typing import Any

from netsim.core.portability import IS_WINDOWS
from netsim.core.watchdog import start_watchdog

#: Arguments for `gc.set_threshold` in processes that netsim owns: the command and its workers. A
#: large run allocates about a million long-lived objects, and with the default thresholds the
#: garbage collector scans them again and again.
GC_THRESHOLDS = (1_000_000, 20, 10)
#: `ProcessPoolExecutor` refuses more on Windows.
MAX_WINDOWS_WORKERS = 60


def tune_garbage_collector() -> None:
    """Set `GC_THRESHOLDS` in a process that exists to simulate."""
    gc.set_threshold(*GC_THRESHOLDS)


@cache  # Counting the frozen objects visits each of them.
def freeze_long_lived_objects() -> None:
    """Spare the garbage collector the modules and the model, if netsim owns this process."""
    if gc.get_threshold()[0] == GC_THRESHOLDS[0] and not gc.get_freeze_count():
        gc.freeze()


def count_usable_cores() -> int:
    """Return the number of CPU cores that this process's affinity and CPU quota allow."""
    import loky  # Most small commands start no worker.

    return int(loky.cpu_count())


class ProcessPool(Executor):
    """A pool of loky's processes, which need neither `fork` nor a guard in the main script.

    Args:
        max_workers: The number of processes.
        initializer: Called once in each new process.
    """

    def __init__(self, max_workers: int, initializer: Callable[[], object] | None = None) -> None:
        import loky  # Most small commands start no worker.
        from loky.backend import resource_tracker

        workers = min(max_workers, MAX_WINDOWS_WORKERS) if IS_WINDOWS else max_workers
        self._pool = loky.ProcessPoolExecutor(
            workers,
            initializer=_init_worker,
            initargs=(os.getpid(), initializer),
            # loky would take the models that a worker keeps for a leak, and restart it.
            env={"LOKY_MAX_MEMORY_LEAK_SIZE": str(sys.maxsize)},
        )
        if not IS_WINDOWS:  # Starting these later would unblock SIGINT.
            resource_tracker.ensure_running()
            multiprocessing.resource_tracker.ensure_running()

    def submit(self, function: Callable[..., Any], /, *args: Any, **options: Any) -> Future[Any]:
        """Schedule a call. The first one starts the workers."""
        with _block_sigint():
            future: Future[Any] = self._pool.submit(function, *args, **options)
        return future

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:  # noqa: FBT001, FBT002
        """End the workers. With `cancel_futures`, they do not finish their calls."""
        self._pool.shutdown(wait, kill_workers=cancel_futures)


@contextmanager
def _block_sigint() -> Iterator[None]:
    """Let new processes inherit a blocked SIGINT.

    Ctrl-C reaches every process of the terminal, including a worker that is still importing
    modules and has not yet had a chance to ignore the signal.
    """
    previous = None if IS_WINDOWS else signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        if previous is not None:
            signal.pthread_sigmask(signal.SIG_SETMASK, previous)


def _init_worker(parent_pid: int, initializer: Callable[[], object] | None) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    tune_garbage_collector()
    threading.Thread(target=_exit_with_parent, args=(parent_pid,), daemon=True).start()
    start_watchdog()
    if initializer is not None:
        initializer()


def _exit_with_parent(pid: int) -> None:
    """End this worker when its parent exits. One that is killed cannot shut its workers down."""
    import psutil

    with suppress(psutil.NoSuchProcess):
        parent = psutil.Process(pid)
        while parent.is_running() and parent.status() != psutil.STATUS_ZOMBIE:
            time.sleep(0.5)
    os._exit(1)
