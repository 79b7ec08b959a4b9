"""Runs tasks in parallel, in local processes or on a Dask cluster.

Replications, sweep points and the trials behind recommendations all go through `WorkerPool`.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import ctypes
import logging
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Executor, Future
from concurrent.futures.process import BrokenProcessPool
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from multiprocessing.sharedctypes import RawArray, RawValue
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
#: Tasks whose number is below this can report their progress.
MAX_POOL_TASKS_WITH_PROGRESS = 10_000

TaskResult = TypeVar("TaskResult")


class WorkerDiedError(EngineError):
    """A worker process was killed, usually because the machine ran out of memory."""


@dataclass
class SharedWorkerState:
    """The stop flag and progress values that a worker pool shares with its local processes.

    A task is one function call that the pool runs, not a Swarm task.

    Dask workers share no memory with the pool, so each of them has an unconnected copy.

    It has no lock, because a worker that is killed could never release it.

    Attributes:
        stop_flag: Its `value` is True if the running tasks should end early.
        progress_by_task: The progress of each task by its number, from 0 to 1.
    """

    stop_flag: Any = field(default_factory=ctypes.c_bool)
    progress_by_task: Any = field(default_factory=ctypes.c_double * MAX_POOL_TASKS_WITH_PROGRESS)

    def should_stop(self) -> bool:
        """Return whether the running tasks should end early."""
        return bool(self.stop_flag.value)


#: In a worker process, the channel to its pool.
worker_channel = SharedWorkerState()


def _init_worker_channel(channel: SharedWorkerState) -> None:
    vars(worker_channel).update(vars(channel))


class WorkerPool:
    """Runs tasks in parallel on local processes or a Dask cluster. Use it as a context manager.

    The workers are started on first use and are kept until the pool is closed.

    Attributes:
        workers: The number of local processes, or the address of a Dask scheduler. Dask workers
            need netsim, and any profile files of the scenario at the same paths.
        channel: The pool's side of `worker_channel`.
    """

    def __init__(self, workers: int | str) -> None:
        self.workers = workers
        self.channel = SharedWorkerState()
        self._executor: Executor | None = None
        self._death_error: type[Exception] = BrokenProcessPool
        self._cleanup = ExitStack()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stop the workers. If the pool is used again, it starts new ones."""
        self.channel.stop_flag.value = True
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
            stop: Polled regularly. Once it returns True, waiting tasks are canceled and running
                tasks are asked to end through `worker_channel`.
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
                    self.channel.stop_flag.value = True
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
        self.channel = SharedWorkerState(RawValue("b"), RawArray("d", MAX_POOL_TASKS_WITH_PROGRESS))
        executor = create_process_pool(self.workers, _init_worker_channel, self.channel)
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
