"""Runs independent work in parallel: in threads, in local processes or on a Dask cluster.

The compiled event loop releases the GIL, so threads simulate in parallel, and share the model, the
machine code and the records. With processes or a cluster, the threads only wait for the workers.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from contextlib import suppress
from typing import Any, Self, TypeVar

from netsim.core.errors import NetsimError
from netsim.core.process_pool import create_process_pool
from netsim.simulation.runner.cluster import Cluster, WorkerDiedError

#: A call is given up after this many local workers died while running it.
MAX_WORKER_DEATHS_PER_CALL = 3

Item = TypeVar("Item")
Value = TypeVar("Value")


class Executor:
    """Makes function calls in parallel. Use it as a context manager.

    Args:
        jobs: The number of calls that can run at the same time.
        dask_address: A Dask scheduler. The number of jobs then follows from the cluster's size.
        is_isolated: Whether each of several local jobs gets a process, so that one that runs out of
            memory does not end the others.

    Attributes:
        has_workers: Whether `call` sends its arguments to another process.
        is_closed: Whether the block has been left. Long calls must poll this and end early.
    """

    def __init__(
        self, jobs: int = 1, dask_address: str | None = None, *, is_isolated: bool = False
    ) -> None:
        self._cluster = Cluster(dask_address) if dask_address else None
        jobs = self._cluster.width if self._cluster else jobs
        self._threads = ThreadPoolExecutor(jobs - 1, "netsim") if jobs > 1 else None
        self._process_by_thread: dict[int, ProcessPoolExecutor] = {}
        self.has_workers = bool(self._cluster) or (is_isolated and jobs > 1)
        self.is_closed = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.is_closed = True
        if self._threads:
            self._threads.shutdown(cancel_futures=True)
        for process in self._process_by_thread.values():
            process.shutdown()
        if self._cluster:
            self._cluster.close()

    def map(self, function: Callable[[Item], Value], items: Iterable[Item]) -> list[Value]:
        """Call a function for each item in parallel threads, and return the results in order.

        The calling thread counts as one job, and does any work that it would otherwise wait for,
        so calls can be nested. After an exception, the calls that have started end first.
        """
        items = list(items)
        if not (self._threads and items[1:]):
            return [function(each) for each in items]
        futures = {i: self._threads.submit(function, x) for i, x in enumerate(items) if i}
        try:
            own = {i: function(x) for i, x in enumerate(items) if not i or futures[i].cancel()}
            return [own[i] if i in own else futures[i].result() for i in range(len(items))]
        except BaseException as error:
            self.is_closed |= not isinstance(error, NetsimError)  # No caller goes on after it.
            raise
        finally:
            wait([each for each in futures.values() if not each.cancel()])

    def call(
        self, function: Callable[..., Value], *args: Any, stop: Callable[[], bool] = lambda: False
    ) -> Value | None:
        """Call a module-level function on a worker, or here if there are none, and wait for it.

        Returns:
            The result, or None if `stop` returned True first.

        Raises:
            WorkerDiedError: The call has killed several workers.
            EngineError: The Dask cluster cannot be used.
        """
        if stop():
            return None
        if self._cluster:
            return self._cluster.call(function, *args, stop=stop)
        if not self.has_workers:
            return function(*args)
        processes, thread = self._process_by_thread, threading.get_ident()
        for _ in range(MAX_WORKER_DEATHS_PER_CALL):
            processes[thread] = processes.get(thread) or create_process_pool(1)
            with suppress(BrokenProcessPool):
                return processes[thread].submit(function, *args).result()
            processes.pop(thread).shutdown()
        raise WorkerDiedError
