"""A ticker has no thread while it is paused, and goes on afterward."""

from __future__ import annotations

import queue
import threading

from netsim.core.ticker import Ticker, pause_tickers


def test_paused_ticker_has_no_thread_and_resumes() -> None:
    callers: queue.Queue[threading.Thread] = queue.Queue()

    with Ticker(lambda: callers.put(threading.current_thread()), 0.001):
        first = callers.get(timeout=60)
        with pause_tickers():
            assert not first.is_alive()
            callers.queue.clear()
        second = callers.get(timeout=60)

    assert second is not first
    assert not second.is_alive()
