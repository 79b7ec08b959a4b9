"""How sure the evidence on a goal must be. `Runner` alone turns that into runs."""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto

from netsim.analysis.experiment.evidence import Evidence


class Confidence(Enum):
    """The purpose of some runs.

    Attributes:
        STEER: A few runs guide a search, and their values decide.
        DECIDE: The runs are those of `netsim run`, and their intervals decide.
        VERIFY: The same, with a seed that no search has seen.
    """

    STEER = auto()
    DECIDE = auto()
    VERIFY = auto()

    def accepts(self, evidence: Iterable[Evidence]) -> bool:
        """Return whether all experiments pass. What is left open stops no search from going on."""
        if self is Confidence.STEER:
            return all(each.point_status != "fail" and not each.obstacles for each in evidence)
        # The few runs of an event have no intervals.
        return all((x.point_status if x.experiment.case else x.status) == "pass" for x in evidence)
