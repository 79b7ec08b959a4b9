"""The order in which an answer improves, and what the scheduler asks of each of its parts."""

from __future__ import annotations

import math
from enum import IntEnum, auto
from typing import NamedTuple, Protocol

from netsim.core.errors import Interrupted
from netsim.results.schema.summary import StepName


class Need(IntEnum):
    """What the user could get wrong without some work, the worst first.

    Attributes:
        ORDERED: The runs whose number the user has given, and those of `plan` and `fix`.
        VERDICT: Whatever a threshold, a goal or `--failure-matrix` asks for.
        HEADLINE: The bracket of the max load and its bottleneck, and the calculated rows.
        OUTAGE: The first run of each row.
        CONFIRMATION: The worst row at the full rate.
        ADVICE: A cure for the worst problem.
        COVERAGE: A tie between bottlenecks, and the crashes for which only alike ones stand in.
        DOUBT: The rows whose first run may not stand for the whole event.
        LOW_END: A plain verdict at the low end of the max load.
        DETAIL: Further cures, and the rows that have a stand-in.
        PRECISION: More runs for figures that are known.
    """

    ORDERED = auto()
    VERDICT = auto()
    HEADLINE = auto()
    OUTAGE = auto()
    CONFIRMATION = auto()
    ADVICE = auto()
    COVERAGE = auto()
    DOUBT = auto()
    LOW_END = auto()
    DETAIL = auto()
    PRECISION = auto()


class Priority(NamedTuple):
    """How urgent the next refinement of a figure is.

    Attributes:
        need: Decides first.
        stake: Of equal needs, the higher one goes first, and then the figure that is listed first.
        work_s: The expected work, if the figure knows it beforehand. It can then start early, so
            that an idle worker has its run, and does not start at all if that cannot fit.
    """

    need: Need
    stake: float = math.inf
    work_s: float = 0.0


class Figure(Protocol):
    """A part of an answer that runs can improve, such as the max load or a row."""

    @property
    def name(self) -> StepName:
        """What the progress display calls it."""

    def get_priority(self) -> Priority | None:
        """Return None if there is nothing to do for now. That also ends a `refine` under way."""

    def refine(self) -> None:
        """Ask for runs, and publish what they show. Any of them can raise one of `ENDINGS`."""


class OutOfBudget(BaseException):
    """Ends a refinement whose run will not be simulated. It is no error, so nothing contains it."""


#: After these, a figure may publish what it knows, but gets no further run.
ENDINGS = (OutOfBudget, Interrupted)
