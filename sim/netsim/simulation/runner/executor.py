"""Runs tasks in other processes, on this machine or on a Dask cluster.

Sweeps use local processes, so that a point that runs out of memory does not end the others. All
other local work uses `netsim.simulation.runner.threads`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from contextlib import ExitStack, suppress
from functools import partial
from queue import Empty, SimpleQueue
from typing import Any, Self, TypeVar

from netsim.core.process_pool import create_process_pool
from netsim.simulation.runner.cluster import POLL_INTERVAL_S, Cluster, WorkerDiedError

#: A task is given up after this many workers died while running it.
MAX_WORKER_DEATHS_PER_TASK = 3

TaskResult = TypeVar("TaskResult")


class WorkerPool:
    """Runs tasks in parallel on local processes or a Dask cluster. Use it as a context manager.

    The workers are started on first use and are kept until the pool is closed.

    Attributes:
        workers: The number of local processes, or the address of a Dask scheduler. Dask workers
            need netsim, and any profile files of the scenario at the same paths.
    """

    def __init__(self, workers: int | str) -> None:
        self.workers = workers
        self._executor: Executor | None = None
        self._cluster: Cluster | None = None
        self._cleanup = ExitStack()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop the workers. If the pool is used again, it starts new ones."""
        self._cleanup.close()
        self._executor = None

    def run_tasks(
        self,
        function: Callable[..., TaskResult],
        arguments: Mapping[int, tuple[Any, ...]],
        stop: Callable[[], bool],
        on_poll: Callable[[], object] = lambda: None,
    ) -> Iterator[tuple[int, TaskResult]]:
        """Call a function once for each task, in parallel.

        Args:
            function: A module-level function that does not return None.
            arguments: The arguments of each task, by task number. Tasks start in this order.
            stop: Polled regularly. Once it returns True, waiting tasks are canceled.
            on_poll: Called after each result, and at least every `POLL_INTERVAL_S`.

        Yields:
            The number and result of each task, in the order of completion.

        Raises:
            WorkerDiedError: A worker died.
            EngineError: The Dask cluster cannot be used.
            MissingExtraError: Dask is not installed.
        """
        executor = self._executor = self._executor or self._start_workers()
        finished = SimpleQueue[Future[TaskResult]]()
        call: Callable[..., Any] = function
        if self._cluster:
            call = partial(self._cluster.call, function, stop=stop)
        try:
            pending = {executor.submit(call, *args): task for task, args in arguments.items()}
            for future in pending:
                future.add_done_callback(finished.put)
            is_stopping = False
            while pending:
                with suppress(Empty):
                    future = finished.get(timeout=POLL_INTERVAL_S)
                    task = pending.pop(future)
                    if not future.cancelled() and (result := future.result()) is not None:
                        yield task, result
                on_poll()
                if not is_stopping and stop():
                    is_stopping = True
                    for future in pending:
                        future.cancel()
        except BrokenProcessPool:
            self.close()
            raise WorkerDiedError from None

    def _start_workers(self) -> Executor:
        if isinstance(self.workers, int):
            executor: Executor = create_process_pool(self.workers)
        else:
            self._cluster = Cluster(self.workers)
            executor = ThreadPoolExecutor(self._cluster.width, "netsim")
        self._cleanup.callback(executor.shutdown, cancel_futures=True)
        if self._cluster:  # This comes first, and ends the threads that wait for the cluster.
            self._cleanup.callback(self._cluster.close)
        return executor
