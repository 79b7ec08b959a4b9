"""The entry point of the `netsim` command and of `python -m netsim`."""

import signal
import sys


def _terminate(*_: object) -> None:
    """Treat SIGTERM as Ctrl-C while there are results to keep, because CI cancels jobs with it."""
    stop_cleanly = signal.getsignal(signal.SIGINT)
    if callable(stop_cleanly) and stop_cleanly is not signal.default_int_handler:
        stop_cleanly(signal.SIGINT, None)
    else:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.raise_signal(signal.SIGTERM)


def run_command() -> int:
    """Run the command line and return its exit code. Ctrl-C is safe even during the imports."""
    signal.signal(signal.SIGTERM, _terminate)
    try:
        from netsim.cli.main import main
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    return main()


if __name__ == "__main__":
    sys.exit(run_command())
