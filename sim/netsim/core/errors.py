"""The base class of netsim's exceptions, and the exceptions that several packages raise."""

from __future__ import annotations


class NetsimError(Exception):
    """Base class of every exception that netsim raises for a problem that the user can fix."""


class EngineError(NetsimError, ValueError):
    """A simulation option is invalid, or the requested engine cannot run the scenario."""


class InputFileError(NetsimError, ValueError):
    """An input file cannot be read, is damaged or is of the wrong kind. Commands exit with 3."""


class ResultError(InputFileError):
    """A saved result cannot be read, is damaged or has a different schema version."""


class Interrupted(KeyboardInterrupt):
    """The user pressed Ctrl-C before the first run was complete, so there is no result."""
