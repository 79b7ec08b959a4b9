"""The one order of harm, by which findings, failures and recommendations are sorted."""

from __future__ import annotations

from enum import StrEnum, auto


class HarmLevel(StrEnum):
    """What a problem does to the users of a swarm, from the worst on.

    Attributes:
        DATA_LOSS: Data is lost.
        CANNOT_SERVE: The stack cannot be deployed, or cannot serve requests.
        LASTING_OUTAGE: It is down or overloaded until someone acts.
        BRIEF_OUTAGE: Requests fail for a while.
        LOST_RESERVE: The swarm loses a reserve, such as its quorum.
        NONE: None of these.
    """

    DATA_LOSS = auto()
    CANNOT_SERVE = auto()
    LASTING_OUTAGE = auto()
    BRIEF_OUTAGE = auto()
    LOST_RESERVE = auto()
    NONE = auto()

    @property
    def rank(self) -> int:
        """A sort key that is 0 for the worst harm."""
        return list(HarmLevel).index(self)
