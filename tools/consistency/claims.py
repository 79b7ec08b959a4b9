"""The registry of claims, and the figures by which they are judged."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from tools.consistency.case import Case


class Observation(NamedTuple):
    """One value of a figure: a measurement, or whether a condition held, with the evidence."""

    figure: str
    value: float
    detail: str


@dataclass(frozen=True)
class Figure:
    """A statistic of observations and its target. By default, a condition must always hold."""

    name: str
    at_least: float = 1.0
    at_most: float = math.inf
    statistic: Callable[[Sequence[float]], float] = fmean

    def __post_init__(self) -> None:
        """Register the figure, so that stored observations can be summarized."""
        FIGURES[self.name] = self

    def observe(self, value: float, detail: object = "") -> Observation:
        """Return an observation of this figure."""
        return Observation(
            self.name, value if isinstance(value, float) else bool(value), str(detail)
        )


Claim = Callable[["Case"], Iterator[Observation]]
FIGURES: dict[str, Figure] = {}
CLAIMS: dict[str, Claim] = {}


def claim(name: str) -> Callable[[Claim], Claim]:
    """Register a function that yields observations for one seed, or none if it does not apply."""
    return lambda check: CLAIMS.setdefault(name, check)
