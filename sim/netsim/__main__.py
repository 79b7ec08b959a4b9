"""The entry point of the `netsim` command and of `python -m netsim`."""

import signal
import sys


def run_command() -> int:
    """Run the command line and return its exit code. Ctrl-C is safe even during the imports."""
    # CI systems cancel a job with SIGTERM, which then keeps the finished results too.
    signal.signal(signal.SIGTERM, lambda *_: signal.raise_signal(signal.SIGINT))
    try:
        from netsim.cli.main import main
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    return main()


if __name__ == "__main__":
    sys.exit(run_command())
