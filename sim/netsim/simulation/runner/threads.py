"""Runs independent simulations on all cores of this machine, in threads.

The compiled event loop releases the GIL, so threads simulate in parallel. Unlike processes, they
start at once and share the model, the machine code and the records.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Generic, Self, TypeVar

from netsim.core.errors import EngineError
from netsim.core.process_pool import count_usable_cores
from netsim.simulation.runner.cluster import Cluster

Item = TypeVar("Item")
Value = TypeVar("Value")


def resolve_parallel_job_count(jobs: int) -> int:
    """Return the number of parallel jobs to use.

    If `jobs` is 0, it is the environment variable `NETSIM_JOBS`, or else the number of cores.

    Raises:
        EngineError: The number is negative, or the variable is not a number.
    """
    text = str(jobs or os.environ.get("NETSIM_JOBS") or 0)
    if not text.isdecimal():
        raise EngineError(f'the number of jobs must be a whole number from 0 up, not "{text}"')
    return int(text) or count_usable_cores()


class PendingCall(Generic[Value]):
    """A function call that runs in a pool's thread, or in the thread that needs its result."""

    def __init__(self, call: Callable[[], Value], executor: ThreadPoolExecutor | None) -> None:
        self._call, self._future = call, executor.submit(call) if executor else None
        self._values: list[Value] = []

    def run_unless_started(self) -> None:
        """Make the call in this thread, unless a thread of the pool has started it."""
        if not self._values and (self._future is None or self._future.cancel()):
            self._values.append(self._call())

    def result(self) -> Value:
        """Return the call's result, or raise its exception.

        If the call has not started yet, it runs in this thread. Otherwise this waits for it to end.
        """
        self.run_unless_started()
        return self._values[0] if self._values or not self._future else self._future.result()


class ThreadPool:
    """Makes function calls in parallel. Use it as a context manager.

    The calling thread counts as one of the jobs, and does any work that it would otherwise wait
    for. Urgent work is therefore never stuck behind background work, and one job needs no thread.

    Args:
        jobs: The number of calls that can run at the same time.
        dask_address: A Dask scheduler. The threads then wait for simulations on its workers, and
            their number follows from the size of the cluster.

    Attributes:
        cluster: Where simulations run, or None for this process.
        is_closed: Whether the block has been left, for example by an exception. Long calls must
            poll this and end early.
    """

    def __init__(self, jobs: int, dask_address: str | None = None) -> None:
        self.cluster = Cluster(dask_address) if dask_address else None
        jobs = self.cluster.width if self.cluster else jobs
        self._executor = ThreadPoolExecutor(jobs - 1, "netsim") if jobs > 1 else None
        self.is_closed = False

    def __enter__(self) -> Self:
        """Return the pool itself."""
        return self

    def __exit__(self, *_: object) -> None:
        """Cancel the waiting calls, ask the running ones to stop, and wait until they have."""
        self.is_closed = True
        if self._executor is not None:
            self._executor.shutdown(cancel_futures=True)
        if self.cluster is not None:
            self.cluster.close()

    def start(self, call: Callable[[], Value]) -> PendingCall[Value]:
        """Make a call in the background as soon as a thread is free."""
        return PendingCall(call, self._executor)

    def map(self, function: Callable[[Item], Value], items: Iterable[Item]) -> list[Value]:
        """Call a function for each item in parallel, and return the results in the same order."""
        calls = [partial(function, item) for item in items]
        # The first call is kept for this thread, which would otherwise start by waiting.
        first = [PendingCall(call, None) for call in calls[:1]]
        return collect_results([*first, *map(self.start, calls[1:])])


def collect_results(calls: Sequence[PendingCall[Value]]) -> list[Value]:
    """Return the results of all calls in order, running unstarted calls in this thread."""
    for call in calls:
        call.run_unless_started()
    return [call.result() for call in calls]
