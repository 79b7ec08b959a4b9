"""The exceptions for problems with a running or recorded swarm."""

from netsim.core.errors import InputFileError, NetsimError


class SwarmReadError(NetsimError, ValueError):
    """A running swarm or a recording cannot be read."""


class SwarmFileError(SwarmReadError, InputFileError):
    """A recording or the saved output of `docker inspect` is damaged or of the wrong kind."""
