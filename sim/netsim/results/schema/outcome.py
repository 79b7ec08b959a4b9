"""How a fault or operation ends.

Each run leaves the swarm in a `RecoveryState`. From the worst of them, `impact.outcome.classify`
decides the event's one `Outcome`. The coarser `MatrixOutcome` and every ranking are derived here.
"""

from __future__ import annotations

from enum import StrEnum, auto
from typing import Literal, get_args

from netsim.results.schema.failovers import RecoveryState

#: From the best to the worst.
MatrixOutcome = Literal["not_simulated", "unaffected", RecoveryState]
MATRIX_OUTCOMES_WORST_FIRST: tuple[MatrixOutcome, ...] = get_args(MatrixOutcome)[::-1]
#: None (still in progress) is last, so that it is only reported if no run has a definite state.
RECOVERY_STATES_WORST_FIRST: tuple[RecoveryState | None, ...] = (
    *reversed(get_args(RecoveryState)),
    None,
)


class Outcome(StrEnum):
    """How an event ends, as the report names it."""

    NO_RECOVERY = auto()
    STUCK = auto()
    OVERLOADED = auto()
    LOSES_JOBS = auto()
    LOSES_CALLS = auto()
    ROLLED_BACK = auto()
    NO_QUORUM = auto()
    MISSES_THRESHOLDS = auto()
    FEWER_REPLICAS = auto()
    DEGRADED = auto()
    MAY_BE_OVERLOADED = auto()
    RECOVERS = auto()
    SHOULD_RECOVER = auto()
    PARTLY_TESTED = auto()
    NO_IMPACT = auto()
    NOT_TESTED = auto()

    def summarize(self, state: RecoveryState | None) -> MatrixOutcome:
        """Return the coarse outcome of an event that ends like this, with the swarm in `state`.

        The state is needed because jobs, for example, can be lost whether or not tasks are missing.
        """
        if self is Outcome.NOT_TESTED:
            return "not_simulated"
        if self in (Outcome.NO_IMPACT, Outcome.PARTLY_TESTED):
            return "unaffected"
        return state or "degraded"


def is_better_state(new: RecoveryState, old: RecoveryState | None) -> bool:
    """Return whether `new` is better than `old`. Only a recovery beats one still in progress."""
    if old is None:
        return new == "recovered"
    return RECOVERY_STATES_WORST_FIRST.index(new) > RECOVERY_STATES_WORST_FIRST.index(old)
