"""Forked workers call an inherited function, can be stopped, and are not essential."""

from __future__ import annotations

import multiprocessing
import os
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from netsim.core import process_pool
from netsim.core.process_pool import fork_background_workers

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux can fork safely")


def test_worker_calls_a_function_that_cannot_be_pickled() -> None:
    offset = 40

    with fork_background_workers(lambda _, x: (offset + x, os.getpid()), 2, lambda: False) as call:
        total, pid = call(2)

    assert total == 42
    assert pid != os.getpid()
    assert pid not in [child.pid for child in multiprocessing.active_children()]


def test_stop_in_the_parent_reaches_the_worker() -> None:
    parent = os.getpid()

    def wait_for_stop(stop: Callable[[], bool]) -> bool:
        give_up_at_s = time.monotonic() + 60
        while not stop() and time.monotonic() < give_up_at_s:
            time.sleep(0.01)
        return stop()

    with fork_background_workers(wait_for_stop, 1, lambda: os.getpid() == parent) as call:
        assert call()


def test_parent_makes_the_calls_once_a_worker_has_died() -> None:
    parent = os.getpid()

    def die_in_worker(_: object) -> int:
        return parent if os.getpid() == parent else os._exit(1)

    with fork_background_workers(die_in_worker, 1, lambda: False) as call:
        assert [call(), call()] == [parent, parent]


def test_parent_makes_the_calls_if_no_worker_can_start(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise OSError("no shared memory")

    monkeypatch.setattr(process_pool, "ProcessPoolExecutor", refuse)

    with fork_background_workers(lambda _: os.getpid(), 1, lambda: False) as call:
        assert call() == os.getpid()


#: Runs the command, and prints the number of threads at each fork.
COMMAND_THAT_COUNTS_THREADS = """
import os, sys, threading
import netsim.analysis.run, netsim.cli.progress
from netsim.cli.main import main

netsim.analysis.run.count_useful_worker_processes = lambda *_: 2
netsim.cli.progress.is_interactive = lambda: True
os.register_at_fork(before=lambda: os.write(1, b"%d " % threading.active_count()))
sys.exit(main())
"""


def test_command_has_one_thread_when_it_forks(tmp_path: Path) -> None:
    (tmp_path / "s.yaml").write_text(
        "netsim: 1\nduration: 2s\nnodes: {node: {role: manager}}\n"
        "services: {web: {ports: ['80:80']}}\n"
        "load: {users: {from: outside, to: 'web:80', rate: 10/s}}\n"
    )
    arguments = ["run", "s.yaml", "--runs", "2", "--advice", "none", "--failure-matrix"]
    command = [sys.executable, "-c", COMMAND_THAT_COUNTS_THREADS, *arguments]

    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)

    assert done.stdout.split()[:2] == ["1", "1"]
