"""The thread pool, and that the event loop lets other threads run."""

from __future__ import annotations

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest

from netsim.core.arrays import Int64Array
from netsim.core.errors import EngineError
from netsim.core.jit.compiled import entry_point, releases_gil
from netsim.simulation.runner.engines import resolve_parallel_job_count
from netsim.simulation.runner.executor import Executor

TIMEOUT_S = 60


def test_map_runs_calls_at_the_same_time_and_keeps_their_order() -> None:
    barrier = threading.Barrier(3, timeout=TIMEOUT_S)
    with Executor(3) as pool:
        assert pool.map(lambda item: barrier.wait() * 0 + item, [5, 6, 7]) == [5, 6, 7]


def test_one_job_makes_all_calls_in_the_calling_thread() -> None:
    with Executor(1) as pool:
        assert set(pool.map(lambda _: threading.get_ident(), range(3))) == {threading.get_ident()}


def test_nested_maps_do_not_wait_for_a_free_thread() -> None:
    with Executor(2) as pool:
        assert pool.map(lambda x: sum(pool.map(abs, [x, x, x])), [-1, -2, -3]) == [3, 6, 9]


def test_exception_stops_the_other_calls() -> None:
    def work(item: int) -> None:
        barrier.wait()
        if item == 0:
            raise KeyboardInterrupt
        deadline_s = time.monotonic() + TIMEOUT_S
        while not pool.is_closed and time.monotonic() < deadline_s:
            time.sleep(0.001)
        stopped.append(pool.is_closed)

    barrier, stopped = threading.Barrier(2, timeout=TIMEOUT_S), list[bool]()
    with pytest.raises(KeyboardInterrupt), Executor(2) as pool:
        pool.map(work, range(2))
    assert stopped == [True]


def test_job_count_comes_from_argument_then_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NETSIM_JOBS", "7")
    assert (resolve_parallel_job_count(3), resolve_parallel_job_count(0)) == (3, 7)
    monkeypatch.setenv("NETSIM_JOBS", "many")
    with pytest.raises(EngineError, match="many"):
        resolve_parallel_job_count(0)


@entry_point
@releases_gil
def count_until_flag_is_set(counter: Int64Array, flag: Int64Array, limit: int) -> int:
    # The two arrays might overlap, so the flag is read again after each write.
    while flag[0] == 0 and counter[0] < limit:
        counter[0] += 1
        counter[1 + counter[0] % 2] += 1
    return int(flag[0])


def test_python_runs_while_compiled_function_has_released_the_gil() -> None:
    counter, flag = np.zeros(3, np.int64), np.zeros(1, np.int64)
    with ThreadPoolExecutor(1) as pool:
        call = pool.submit(lambda: count_until_flag_is_set(counter, flag, 10**10))
        while not counter[0]:
            time.sleep(0.001)
        flag[0] = 1
        assert call.result() == 1
