"""Ends a process whose compiled event loop does not return.

Python handles signals only between two bytecodes, and cannot raise an exception in machine code.
An endless loop inside one event handler can therefore be ended only together with its process.
The command and its worker processes start the watchdog. A library call does not.
"""

from __future__ import annotations

import os
import signal
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import NoReturn

from netsim.core.errors import StalledSimulationError

#: The CPU time after which a simulation whose clock stands still is given up.
MAX_STALL_S = 60.0
#: The same after Ctrl-C. It is also the time in which the process must end after a second Ctrl-C.
MAX_STALL_AFTER_CTRL_C_S = 2.0
POLL_INTERVAL_S = 0.5

#: For each event loop that is in machine code now, a function that returns its time in picoseconds.
#: It returns None before the first event, when the loop may still be compiling.
running_clocks: set[Callable[[], int | None]] = set()


def start_watchdog() -> None:
    """Watch `running_clocks` in a background thread. Call this from the main thread."""
    signals, sender = socket.socketpair()
    signals.settimeout(0)
    sender.settimeout(0)
    signal.set_wakeup_fd(sender.detach(), warn_on_full_buffer=False)
    threading.Thread(target=_watch, args=(signals,), name="netsim-watchdog", daemon=True).start()


def _watch(signals: socket.socket) -> None:
    """Check the clocks and the received signals at regular intervals."""
    stalls_s: dict[tuple[int, int], float] = {}
    ctrl_c_count = 0
    while ctrl_c_count < 2:
        started_s = time.process_time()
        time.sleep(POLL_INTERVAL_S)
        with suppress(BlockingIOError):
            ctrl_c_count += signals.recv(4096).count(signal.SIGINT)
        # A process that is suspended or starved of CPU time has not stalled.
        busy_s = min(time.process_time() - started_s, POLL_INTERVAL_S)
        readings = [(id(read), ps) for read in running_clocks.copy() if (ps := read()) is not None]
        stalls_s = {reading: stalls_s.get(reading, 0) + busy_s for reading in readings}
        for (_, now_ps), stall_s in stalls_s.items():
            if ctrl_c_count and stall_s > MAX_STALL_AFTER_CTRL_C_S:
                _exit("Interrupted.", 128 + signal.SIGINT)
            if stall_s > MAX_STALL_S:
                _exit(f"internal error: {StalledSimulationError(now_ps)}", 1)
    time.sleep(MAX_STALL_AFTER_CTRL_C_S)
    _exit("Interrupted.", 128 + signal.SIGINT)


def _exit(text: str, code: int) -> NoReturn:
    show_cursor = "\x1b[?25h\n" if os.isatty(2) else ""  # A progress bar hides it.
    with suppress(OSError):
        os.write(2, f"{show_cursor}{text}\n".encode())
    os._exit(code)
