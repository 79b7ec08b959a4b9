"""Worker processes that ignore Ctrl-C and exit when their parent does."""

from __future__ import annotations

import gc
import mmap
import multiprocessing
import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from functools import partial
from multiprocessing.context import SpawnContext, SpawnProcess
from typing import Any

from netsim.core.ticker import pause_tickers
from netsim.core.watchdog import start_watchdog

#: Arguments for `gc.set_threshold` in processes that netsim owns: the command and its workers. A
#: large run allocates about a million long-lived objects, and with the default thresholds the
#: garbage collector scans them again and again.
GC_THRESHOLDS = (100_000, 20, 10)
#: Forked workers get about a third of the CPU share of their parent when both need a core.
FORKED_WORKER_NICE_INCREMENT = 5
STOP_POLL_INTERVAL_S = 0.05

#: In a forked worker, the function that it calls for each task.
_inherited_function: Callable[..., Any]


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
    return ProcessPoolExecutor(max_workers, _WorkerContext(), _init_worker, (initializer, args))


@contextmanager
def fork_background_workers(
    function: Callable[..., Any],
    count: int,
    stop: Callable[[], bool],
    slots: threading.Semaphore | None = None,
) -> Iterator[Callable[..., Any]]:
    """Fork low-priority processes that call `function`, with a copy of all the data that it uses.

    They start within milliseconds and have their own GIL. Use this only on Linux, and only while
    the process has no other threads than those of tickers, which are paused for the fork.

    Args:
        function: Its first argument is a function that returns True if the call should end early.
            Its other arguments and its result must be picklable.
        count: The number of processes.
        stop: Returns True to make the calls end early.
        slots: Limits the number of calls that are in progress at the same time.

    Yields:
        A function that takes the other arguments, and waits for the result of a worker. Any thread
        can call it. If the workers could not start or one has died, it calls `function` itself.
    """
    shared_stop_flag = mmap.mmap(-1, 1)
    inherited = (_init_forked_worker, (partial(function, lambda: bool(shared_stop_flag[0])),))
    context, turn = multiprocessing.get_context("fork"), threading.Lock()

    def call(*args: Any) -> Any:
        with ExitStack() as stack, suppress(BrokenProcessPool):
            with turn:  # Otherwise the thread that has just freed a slot would take it again.
                stack.enter_context(slots or nullcontext())
            future = executor.submit(_call_inherited_function, *args)
            while wait([future], STOP_POLL_INTERVAL_S).not_done:
                shared_stop_flag[0] = stop()
            return future.result()
        return function(stop, *args)

    other_children = set(multiprocessing.active_children())
    try:
        executor = ProcessPoolExecutor(count, context, _init_worker, inherited)
        with pause_tickers():
            executor.submit(int)  # The first task forks all workers, before more threads start.
    except (OSError, NotImplementedError):  # A container may lack semaphores or limit processes.
        for child in set(multiprocessing.active_children()) - other_children:
            child.kill()
        yield partial(function, stop)
    else:
        with executor:
            yield call


def _init_forked_worker(function: Callable[..., Any]) -> None:
    global _inherited_function
    _inherited_function = function
    os.nice(FORKED_WORKER_NICE_INCREMENT)
    gc.freeze()  # A collection would copy every page that has an inherited object.
    # A worker flushes these when it exits, which would repeat the parent's buffered output.
    sys.stdout = sys.stderr = None


def _call_inherited_function(*args: Any) -> Any:
    return _inherited_function(*args)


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
