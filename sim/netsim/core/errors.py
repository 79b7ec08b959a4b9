"""The base class of netsim's exceptions, and the exceptions that several packages raise."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S


class NetsimError(Exception):
    """Base class of every exception that netsim raises for a problem that the user can fix."""


class EngineError(NetsimError, ValueError):
    """A simulation option is invalid, or the requested engine cannot run the scenario."""


class WorkerDiedError(EngineError):
    """A worker process was killed, usually because the machine ran out of memory."""

    def __str__(self) -> str:
        """Say what happened and what to do."""
        return (
            "a worker process died, probably because it ran out of memory: "
            "use fewer --jobs or give the workers more memory"
        )


class InputFileError(NetsimError, ValueError):
    """An input file cannot be read, is damaged or is of the wrong kind. Commands exit with 3."""


class ResultError(InputFileError):
    """A saved result cannot be read, is damaged or has a different schema version."""


class InternalError(NetsimError, RuntimeError):
    """netsim has detected an internal error. Commands exit with 1, as for any foreign exception."""


class DerivedScenarioError(InternalError):
    """A scenario that netsim derived from valid input is invalid."""


class StalledSimulationError(InternalError):
    """An event loop keeps running, but its clock stays at the given time in picoseconds."""

    def __str__(self) -> str:
        """Say when the simulation has stalled."""
        return f"the simulation makes no progress: its clock stays at {self.args[0] / PS_PER_S} s"


class CrashError(InternalError):
    """Compiled code has ended its process with the given signal, such as `SIGSEGV`."""

    def __str__(self) -> str:
        """Say what happened and how to locate it."""
        return f"the simulation has crashed with {self.args[0]}; --engine checked locates the fault"


class RunawayError(InternalError):
    """A run has taken far more time or memory than its work explains, and was stopped."""

    def __str__(self) -> str:
        """Say what happened."""
        return "a run was stopped, because it took far more time or memory than its size explains"


class TimeLimitError(NetsimError):
    """The time that the user has allowed ended before the first run did. Commands exit with 98."""

    def __str__(self) -> str:
        """Say what happened and what to do."""
        return "no run finished within --max-time, so nothing is known; allow more time"


class Interrupted(KeyboardInterrupt):
    """The user pressed Ctrl-C before the first run was complete, so there is no result."""


def is_internal_error(error: BaseException) -> bool:
    """Return whether an exception shows a fault of netsim, and not one of its input."""
    return isinstance(error, InternalError) or not isinstance(error, NetsimError)


def summarize_error(error: BaseException) -> str:
    """Return the type of an exception and the start of its first line."""
    first_line = str(error).strip().partition("\n")[0][:200]
    return f"{type(error).__name__}: {first_line}"
