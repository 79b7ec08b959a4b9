"""Lets long work notice Ctrl-C, or a caller's request to stop, and end cleanly."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_caller_stop_event: ContextVar[threading.Event | None] = ContextVar("interrupt", default=None)


@contextmanager
def stop_simulations_on_event(event: threading.Event) -> Iterator[None]:
    """Stop the simulations that this thread starts in the `with` block when `event` is set.

    Setting the event has the same effect as pressing Ctrl-C.
    """
    token = _caller_stop_event.set(event)
    try:
        yield
    finally:
        _caller_stop_event.reset(token)


@contextmanager
def catch_first_ctrl_c() -> Iterator[threading.Event]:
    """Turn the first Ctrl-C into an event. The second one raises `KeyboardInterrupt` as usual.

    The previous signal handler is restored on exit. Outside the main thread, which cannot
    handle signals, only the event of an enclosing `stop_simulations_on_event` can be set.
    """
    interrupt = _caller_stop_event.get() or threading.Event()
    if threading.current_thread() is not threading.main_thread():
        yield interrupt
        return

    def handle_sigint(*_: object) -> None:
        if interrupt.is_set():
            raise KeyboardInterrupt
        interrupt.set()

    previous_handler = signal.signal(signal.SIGINT, handle_sigint)
    try:
        yield interrupt
    finally:
        signal.signal(signal.SIGINT, previous_handler)
