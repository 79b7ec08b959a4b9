"""The exception for problems with a running or recorded swarm."""

from netsim.core.errors import NetsimError


class SwarmReadError(NetsimError, ValueError):
    """A running swarm or a recording cannot be read."""
