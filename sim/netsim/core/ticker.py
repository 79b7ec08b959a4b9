"""Periodic background threads that can be ended for the duration of a fork.

A forked process inherits the locks of its parent's other threads, but not the threads that would
release them. Python 3.12 and later therefore warn if a process with several threads forks.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager

_running_tickers: list[Ticker] = []


class Ticker:
    """Calls `tick` every `interval_s` seconds in a daemon thread. It can be started again."""

    def __init__(self, tick: Callable[[], object], interval_s: float) -> None:
        self._tick, self._interval_s = tick, interval_s
        self._is_stopped = threading.Event()

    def __enter__(self) -> None:
        """Start the thread."""
        self.start()

    def __exit__(self, *_: object) -> None:
        """Stop the thread."""
        self.stop()

    def start(self) -> None:
        """Start the thread. The first call comes after one interval."""
        self._is_stopped.clear()
        self._thread = threading.Thread(target=self._repeat, name="netsim-ticker", daemon=True)
        self._thread.start()
        _running_tickers.append(self)

    def stop(self) -> None:
        """Wait for a call in progress, and then end the thread."""
        _running_tickers.remove(self)
        self._is_stopped.set()
        self._thread.join()

    def _repeat(self) -> None:
        while not self._is_stopped.wait(self._interval_s):
            self._tick()


@contextmanager
def pause_tickers() -> Iterator[None]:
    """End the threads of all running tickers, and start them again after the block."""
    with ExitStack() as stack:
        for ticker in _running_tickers.copy():
            stack.callback(ticker.start)
            ticker.stop()
        yield
