"""Runs tasks in other processes, on this machine or on a Dask cluster.

Sweeps use local processes, so that a point that runs out of memory does not end the others. All
other local work uses `netsim.simulation.runner.threads`.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Executor, Future
from concurrent.futures.process import BrokenProcessPool
from contextlib import ExitStack, suppress
from queue import Empty, SimpleQueue
from typing import Any, Self, TypeVar

from netsim.core.errors import EngineError
from netsim.core.extras import require_extra
from netsim.core.process_pool import create_process_pool

POLL_INTERVAL_S = 0.2
#: A task is given up after this many workers died while running it.
MAX_WORKER_DEATHS_PER_TASK = 3
#: Long enough for a TCP handshake whose first packets are lost.
DASK_CONNECT_TIMEOUT_S = 5.0

TaskResult = TypeVar("TaskResult")


class WorkerDiedError(EngineError):
    """A worker process was killed, usually because the machine ran out of memory."""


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
        self._death_error: type[Exception] = BrokenProcessPool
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
            function: A module-level function.
            arguments: The arguments of each task, by task number. Tasks start in this order.
            stop: Polled regularly. Once it returns True, waiting tasks are canceled.
            on_poll: Called after each result, and at least every `POLL_INTERVAL_S`.

        Yields:
            The number and result of each task, in the order of completion.

        Raises:
            WorkerDiedError: A worker died. The pool is closed.
            EngineError: The Dask scheduler cannot be reached.
            MissingExtraError: Dask is not installed.
        """
        executor = self._executor = self._executor or self._start_workers()
        finished = SimpleQueue[Future[TaskResult]]()
        try:
            pending = {executor.submit(function, *args): task for task, args in arguments.items()}
            for future in pending:
                future.add_done_callback(finished.put)
            is_stopping = False
            while pending:
                with suppress(Empty):
                    future = finished.get(timeout=POLL_INTERVAL_S)
                    task = pending.pop(future)
                    if not future.cancelled():
                        yield task, future.result()
                    elif not is_stopping:
                        raise EngineError(
                            "the Dask scheduler canceled a task: check that it is still running"
                        )
                on_poll()
                if not is_stopping and stop():
                    is_stopping = True
                    for future in pending:
                        future.cancel()
        except self._death_error:
            self.close()
            raise WorkerDiedError(
                "a worker process died, probably because it ran out of memory: "
                "use fewer --jobs or give the workers more memory"
            ) from None

    def _start_workers(self) -> Executor:
        if isinstance(self.workers, str):
            return self._connect_to_dask(self.workers)
        executor = create_process_pool(self.workers)
        self._cleanup.callback(executor.shutdown, cancel_futures=True)
        return executor

    def _connect_to_dask(self, address: str) -> Executor:
        require_extra("dask", "--dask")
        from distributed import Client, KilledWorker

        try:
            client = Client(address, timeout=DASK_CONNECT_TIMEOUT_S, set_as_default=False)
        except (OSError, ValueError) as error:
            reason = str(error).partition("\n")[0]
            raise EngineError(f"cannot reach the Dask scheduler at {address}: {reason}") from None
        self._cleanup.callback(client.close)
        self._death_error = KilledWorker
        if not client.nthreads():  # Not an error: an adaptive cluster starts workers on demand.
            logging.getLogger("netsim").warning(
                "netsim: the Dask scheduler has no workers yet. To start one, run: dask worker %s",
                address,
            )
        executor: Executor = client.get_executor(pure=False, retries=MAX_WORKER_DEATHS_PER_TASK)
        return executor
