"""What can go wrong besides the scenario itself."""

from __future__ import annotations


class NetsimError(Exception):
    """Base class of every exception that netsim raises for a problem that the user can fix."""


class EngineError(NetsimError, ValueError):
    """The engine asked for is not there; the text says which are."""


class ResultError(NetsimError, ValueError):
    """A folder or file that holds no readable result; the text says why."""


class Interrupted(KeyboardInterrupt):
    """Stopped before the first replication was complete: there is nothing to report."""
