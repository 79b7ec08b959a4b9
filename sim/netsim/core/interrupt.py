"""Lets long work notice Ctrl-C, or a caller's request to stop, and end cleanly."""

from __future__ import annotations

import ctypes
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from netsim.core.errors import Interrupted

#: A watchdog looks this often. Most work notices a request to stop by itself before the next look.
WATCH_INTERVAL_S = 0.4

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


@contextmanager
def watch(find_error: Callable[[], type[BaseException] | None]) -> Iterator[None]:
    """Raise an exception in a block, wherever that is, as soon as a function returns its type.

    A helper thread calls the function regularly, so this also ends code that checks for nothing.
    Compiled code gets the exception when it returns.
    """
    thread_id = ctypes.c_ulong(threading.get_ident())
    set_exception = ctypes.pythonapi.PyThreadState_SetAsyncExc
    is_over = threading.Event()

    def look() -> None:
        while not is_over.wait(WATCH_INTERVAL_S):
            error = find_error()
            if error is not None and not is_over.is_set():
                set_exception(thread_id, ctypes.py_object(error))
                return

    watchdog = threading.Thread(target=look, name="netsim watchdog", daemon=True)
    watchdog.start()
    try:
        yield
    finally:
        is_over.set()
        watchdog.join()


@contextmanager
def stop_promptly(stop: Callable[[], bool]) -> Iterator[None]:
    """Raise `Interrupted` in a block that goes on although `stop` returns True."""
    was_asked = False

    def find_error() -> type[BaseException] | None:
        nonlocal was_asked
        if was_asked:
            return Interrupted
        was_asked = stop()
        return None

    with watch(find_error):
        yield
