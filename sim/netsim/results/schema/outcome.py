"""How a fault or operation ends.

The control plane gives each run an `Outcome`, and so does the screening of the failure matrix.
`impact.outcome` adds what the clients saw, and decides the event's. `RecoveryState`,
`MatrixOutcome` and every ranking are coarser forms that are derived here, for the result.
"""

from __future__ import annotations

from enum import StrEnum, auto
from typing import Literal, get_args

#: From the best to the worst, like the next.
RecoveryState = Literal["recovered", "degraded", "not_recovered"]
MatrixOutcome = Literal["not_simulated", "unaffected", RecoveryState]
MATRIX_OUTCOMES_WORST_FIRST: tuple[MatrixOutcome, ...] = get_args(MatrixOutcome)[::-1]
#: None (still in progress) is last, so that it is only reported if no run has a definite state.
RECOVERY_STATES_WORST_FIRST: tuple[RecoveryState | None, ...] = (
    *reversed(get_args(RecoveryState)),
    None,
)


class Outcome(StrEnum):
    """How an event ends, as the report names it."""

    DATA_LOST = auto()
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
    UNFINISHED = auto()
    MAY_BE_OVERLOADED = auto()
    DELAYS_REQUESTS = auto()
    RECOVERS = auto()
    PARTLY_TESTED = auto()
    NO_IMPACT = auto()
    NOT_TESTED = auto()
    NOT_SIMULATED = auto()

    @classmethod
    def _missing_(cls, value: object) -> Outcome | None:
        """Read the name that older results have for a row without a run."""
        return cls.NOT_SIMULATED if value == "should_recover" else None

    @property
    def state(self) -> RecoveryState:
        """Whether a run that ends like this has recovered, is degraded, or has not recovered."""
        if self in _NOT_RECOVERED:
            return "not_recovered"
        if self in _DEGRADED:
            return "degraded"
        return "recovered"

    def summarize(self, worst_run: Outcome | None) -> MatrixOutcome:
        """Return the coarse outcome of an event that ends like this.

        That of its worst run is needed because jobs, for example, can be lost whether or not tasks
        are missing. It is None if all runs ended during the recovery.
        """
        if self is Outcome.DATA_LOST and worst_run in (Outcome.RECOVERS, Outcome.NOT_SIMULATED):
            return self.state
        if self is Outcome.NOT_TESTED or worst_run is Outcome.NOT_SIMULATED:
            return "not_simulated"
        if self in (Outcome.NO_IMPACT, Outcome.PARTLY_TESTED):
            return "unaffected"
        return worst_run.state if worst_run else "degraded"


_NOT_RECOVERED = (Outcome.NO_RECOVERY, Outcome.STUCK, Outcome.FEWER_REPLICAS)
_DEGRADED = (
    Outcome.DATA_LOST,
    Outcome.OVERLOADED,
    Outcome.LOSES_JOBS,
    Outcome.LOSES_CALLS,
    Outcome.ROLLED_BACK,
    Outcome.NO_QUORUM,
    Outcome.MISSES_THRESHOLDS,
    Outcome.DEGRADED,
    Outcome.UNFINISHED,
)


def is_better_state(new: RecoveryState, old: RecoveryState | None) -> bool:
    """Return whether `new` is better than `old`. Only a recovery beats one still in progress."""
    if old is None:
        return new == "recovered"
    return RECOVERY_STATES_WORST_FIRST.index(new) > RECOVERY_STATES_WORST_FIRST.index(old)
