"""The base class of netsim's exceptions, and the exceptions that several packages raise."""

from __future__ import annotations

from netsim.core.time_units import PS_PER_S


class NetsimError(Exception):
    """Base class of every exception that netsim raises for a problem that the user can fix."""


class EngineError(NetsimError, ValueError):
    """A simulation option is invalid, or the requested engine cannot run the scenario."""


class InputFileError(NetsimError, ValueError):
    """An input file cannot be read, is damaged or is of the wrong kind. Commands exit with 3."""


class ResultError(InputFileError):
    """A saved result cannot be read, is damaged or has a different schema version."""


class StalledSimulationError(NetsimError, RuntimeError):
    """An event loop keeps running, but its clock stays at the given time in picoseconds."""

    def __str__(self) -> str:
        """Say when the simulation has stalled."""
        return f"the simulation makes no progress: its clock stays at {self.args[0] / PS_PER_S} s"


class Interrupted(KeyboardInterrupt):
    """The user pressed Ctrl-C before the first run was complete, so there is no result."""
