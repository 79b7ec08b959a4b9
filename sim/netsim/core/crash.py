"""Starts a command anew if compiled code has crashed, so that it can say so.

After a segmentation fault, nothing in the process can be trusted. The handler therefore only
replaces the process with the same command, which reads from its environment what has happened. It
reports that like any internal error, or goes on with its simulations in worker processes.

The command catches crashes, except on Windows. A library call does not.
"""

from __future__ import annotations

import ctypes
import os
import signal
import sys

from netsim.core.portability import IS_WINDOWS

#: The signals with which the processor or the C library ends a faulty program.
CRASH_SIGNAL_NAMES = ("SIGSEGV", "SIGBUS", "SIGILL", "SIGFPE", "SIGABRT", "SIGTRAP")
#: The last start of a command only reports, so there is no need for more.
MAX_RESTARTS = 2
_VARIABLE = "NETSIM_EARLIER_CRASHES"

#: The signal of each crash that this command has had so far.
earlier_crashes: list[str] = []


def catch_crashes() -> None:
    """Fill `earlier_crashes`, and let a further crash restart the command."""
    earlier_crashes[:] = os.environ.pop(_VARIABLE, "").split()
    if IS_WINDOWS or len(earlier_crashes) >= MAX_RESTARTS:
        return
    # A handler of the `signal` module would wait for the next bytecode, which never comes.
    set_handler = ctypes.CDLL(None).signal
    for name in CRASH_SIGNAL_NAMES:
        set_handler(int(signal.Signals[name]), _restart)


@ctypes.CFUNCTYPE(None, ctypes.c_int)  # type: ignore[untyped-decorator]
def _restart(number: int) -> None:
    try:
        if os.isatty(2):
            os.write(2, b"\x1b[?25h\n")  # A progress bar hides the cursor.
        crashes = " ".join([*earlier_crashes, signal.Signals(number).name])
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {number})  # The new process inherits the mask.
        arguments = [sys.executable, *sys.orig_argv[1:]]
        os.execve(sys.executable, arguments, {**os.environ, _VARIABLE: crashes})
    finally:
        os._exit(128 + number)  # Returning would repeat the faulty instruction.
