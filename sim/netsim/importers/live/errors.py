"""What goes wrong when a running swarm is read."""


class LiveError(ValueError):
    """A running swarm cannot be read; the text says why and what to do."""
