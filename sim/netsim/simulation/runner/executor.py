"""Runs independent work at the same time, in local processes or on a Dask cluster.

A search is ordinary sequential code that waits for its runs. `Executor.map` makes each such piece
a coroutine, which gives way to the others only while it waits for a worker. They all share one
thread, so they need no locks.

A small scenario runs in netsim's own process, because a worker needs seconds to start. The run of a
killed worker gets two more attempts.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Collection, Iterable
from concurrent.futures import FIRST_COMPLETED, BrokenExecutor, Future, wait
from contextvars import ContextVar, copy_context
from functools import partial
from typing import Any, Generic, Self, TypeVar

from greenlet import getcurrent, greenlet

from netsim.core.crash import CRASH_SIGNAL_NAMES, earlier_crashes
from netsim.core.errors import CrashError, WorkerDiedError
from netsim.core.process_pool import ProcessPool
from netsim.simulation.runner.cluster import Cluster

#: A call is given up after this many local workers died while running it.
MAX_WORKER_DEATHS_PER_CALL = 3
#: A worker needs seconds to load netsim, and each call has a cost. Calls that are shorter than this
#: therefore run in this process, until they have taken this much CPU time in total.
MIN_WORKER_CALL_S, MAX_LOCAL_S = 0.25, 20.0
#: A waiting call looks this often whether it should stop.
POLL_INTERVAL_S = 0.1

Item = TypeVar("Item")
Value = TypeVar("Value")
#: The priority of the current item in each of the nested calls of `Executor.map`.
_rank = ContextVar[tuple[int, ...]]("rank", default=())


class _Coroutine(greenlet):  # type: ignore[misc]
    """Switches to its parent with the futures that it waits for."""


def pause(futures: Collection[Future[Any]]) -> None:
    """Let the other coroutines go on, for a moment or until one of some futures is done."""
    current = getcurrent()
    if isinstance(current, _Coroutine) and current.parent is not None:
        current.parent.switch(futures)
    else:
        wait(futures, POLL_INTERVAL_S, FIRST_COMPLETED)


class Call(Generic[Value]):
    """A function that starts at once. After each wait for a worker, `advance_calls` resumes it.

    Attributes:
        futures: What it waits for.
    """

    def __init__(self, function: Callable[[], Value]) -> None:
        self._future = Future[Value]()
        self._coroutine = _Coroutine(partial(self._run, function))
        self._coroutine.gr_context = copy_context()
        self.futures: Collection[Future[Any]] = self._coroutine.switch()

    @property
    def is_done(self) -> bool:
        """Whether it has returned or raised."""
        return self._future.done()

    def advance(self) -> None:
        """Let it go on until it waits again."""
        self.futures = self._coroutine.switch()

    def result(self) -> Value:
        """Return its value, or raise its error."""
        return self._future.result()

    def cancel(self) -> None:
        """End it, together with the worker that it waits for."""
        self._coroutine.throw()

    def _run(self, function: Callable[[], Value]) -> Collection[Future[Any]]:
        try:
            self._future.set_result(function())
        except Exception as error:  # It matters only if somebody asks for the result.
            self._future.set_exception(error)
        return ()


def advance_calls(calls: Iterable[Call[Any]]) -> None:
    """Wait for a moment or until a worker has finished, and let the unfinished calls go on."""
    running = [call for call in calls if not call.is_done]
    if running:
        pause([future for call in running for future in call.futures])
    for call in running:
        call.advance()


def _raise_if_crashed(error: BrokenExecutor) -> None:
    """Raise `CrashError` unless the worker was killed from outside. loky names the signal."""
    exit_codes = str(error).partition("exit codes")[2]
    for name in CRASH_SIGNAL_NAMES:
        if name in exit_codes:
            raise CrashError(name) from None


class Executor:
    """Makes function calls in parallel. Use it as a context manager, and from one thread.

    Args:
        jobs: The number of calls that can run at the same time.
        dask_address: A Dask scheduler. The number of jobs then follows from the cluster's size.
        call_time_s: About how long a call takes, if that is known.
    """

    def __init__(
        self, jobs: int = 1, dask_address: str | None = None, call_time_s: float = 0.0
    ) -> None:
        self._cluster = Cluster(dask_address, pause) if dask_address else None
        self.jobs = self._cluster.width if self._cluster else jobs
        self.call_time_s = call_time_s
        # Each worker is a pool of its own, so that one that dies does not end the other calls.
        self._idle: list[ProcessPool] = []
        self._busy: dict[ProcessPool, Future[Any]] = {}
        self._queued: list[tuple[int, ...]] = []
        self._local_s = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for worker in (*self._idle, *self._busy):
            worker.shutdown(cancel_futures=True)
        if self._cluster:
            self._cluster.close()

    @property
    def uses_workers(self) -> bool:
        """Whether calls are long or many enough to go to workers, so that two can overlap."""
        return self.jobs > 1 and (bool(self._cluster) or not self._is_small)

    @property
    def _is_small(self) -> bool:
        return self.call_time_s < MIN_WORKER_CALL_S and self._local_s < MAX_LOCAL_S

    def map(
        self,
        function: Callable[[Item], Value],
        items: Iterable[Item],
    ) -> list[Value]:
        """Call a function for each item as a coroutine, and return the results in order.

        Calls can be nested. Items start in order, and earlier ones get a free worker first. An
        exception ends the others.
        """
        waiting = deque(enumerate(items))
        results = dict[int, Value]()
        if self.jobs == 1 or len(waiting) < 2:
            return [function(item) for _, item in waiting]

        def work() -> Collection[Future[Any]]:
            outer = _rank.get()
            while waiting:
                index, item = waiting.popleft()
                _rank.set((*outer, index))
                results[index] = function(item)
            return ()

        coroutines = [_Coroutine(work) for _ in range(min(self.jobs, len(waiting)))]
        for each in coroutines:
            each.gr_context = copy_context()
        try:
            while futures := [x for each in coroutines if not each.dead for x in each.switch()]:
                pause(futures)
        finally:
            for each in coroutines:
                each.throw()
        return [results[index] for index in sorted(results)]

    def call(
        self,
        function: Callable[..., Value],
        *args: Any,
        stop: Callable[[], bool] = lambda: False,
        here: Callable[[], Value | None] | None = None,
    ) -> Value | None:
        """Call a function on a worker, and wait for it.

        Args:
            function: The function. With one job, it is called in this process, unless the command
                has crashed before.
            *args: Its arguments.
            stop: Returns True to give up. It is called regularly.
            here: Does the same in this process. It is used while a worker would save no time.

        Returns:
            The result, or None if `stop` returned True first.

        Raises:
            WorkerDiedError: The call has killed several workers.
            CrashError: It has crashed a local worker.
            EngineError: The Dask cluster cannot be used.
        """
        if stop():
            return None
        if self._cluster:
            return self._cluster.call(function, *args, stop=stop)
        if self.jobs == 1 and not earlier_crashes:
            return here() if here else function(*args)
        is_alone = not isinstance(getcurrent(), _Coroutine)
        if here and (is_alone or self._is_small):
            started_s = time.process_time()
            value = here()
            self._local_s += time.process_time() - started_s
            return value
        for _ in range(MAX_WORKER_DEATHS_PER_CALL):
            try:
                return self._call_worker(partial(function, *args), stop)
            except BrokenExecutor as error:
                _raise_if_crashed(error)
        raise WorkerDiedError

    def _wait_for_turn(self, stop: Callable[[], bool]) -> bool:
        """Wait until a worker is free that no preferred item needs. Return False if stopped."""
        rank = _rank.get()
        self._queued.append(rank)
        try:
            while len(self._busy) + sum(each < rank for each in self._queued) >= self.jobs:
                pause(list(self._busy.values()) or [Future()])
                if stop():
                    return False
            return True
        finally:
            self._queued.remove(rank)

    def _call_worker(self, call: Callable[[], Value], stop: Callable[[], bool]) -> Value | None:
        if not self._wait_for_turn(stop):
            return None
        worker = self._idle.pop() if self._idle else ProcessPool(1)
        try:
            future = self._busy[worker] = worker.submit(call)
            while not future.done():
                if stop():
                    return None
                pause([future])
            value: Value = future.result()
            self._idle.append(worker)
            return value
        finally:
            self._busy.pop(worker, None)
            if worker not in self._idle:
                worker.shutdown(cancel_futures=True)
