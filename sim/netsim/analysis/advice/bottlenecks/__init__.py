"""What could hold a load back: one module for each kind, which knows how to see, relieve and say it.

A new suspect is a finder in a module that is imported here.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.advice.bottlenecks import connections, links, memory, workers
from netsim.analysis.advice.bottlenecks import cpu as cores
from netsim.analysis.advice.bottlenecks import timeouts as delivery
from netsim.analysis.advice.bottlenecks.base import FINDERS, Change, Suspect

if TYPE_CHECKING:
    from netsim.analysis.advice.trial import Trial

__all__ = [
    "Change",
    "Suspect",
    "connections",
    "cores",
    "delivery",
    "find",
    "links",
    "memory",
    "workers",
]


def find(trial: Trial) -> list[Suspect]:
    """Every suspect, the fullest first."""
    suspected = [one for finder in FINDERS for one in finder(trial)]
    return sorted(suspected, key=lambda one: (-one.share, one.code, one.where))
