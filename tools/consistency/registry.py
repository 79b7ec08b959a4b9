"""The registry of checks, and the figures by which they are judged."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from statistics import fmean
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from tools.consistency.case import Case


class Observation(NamedTuple):
    """One value of a figure: a measurement, or whether a condition held, with the evidence.

    `size` says how bad it is if the condition did not hold. Without a measure, a miss counts 1.
    """

    figure: str
    value: float
    detail: str
    size: float = 1.0


@dataclass(frozen=True)
class Figure:
    """A statistic of observations and its limits. By default, a condition must always hold.

    An observation of False is a miss, and gets a file. A float is only a measurement.
    """

    name: str
    at_least: float = 1.0
    at_most: float = math.inf
    statistic: Callable[[Sequence[float]], float] = fmean

    def __post_init__(self) -> None:
        """Register the figure, so that stored observations can be summarized."""
        FIGURES[self.name] = self

    def observe(self, value: float, detail: object = "", size: float = 1.0) -> Observation:
        """Return an observation of this figure."""
        value = value if isinstance(value, float) else bool(value)
        return Observation(self.name, value, str(detail), float(size))


def measure_factor(count: float, other: float) -> float:
    """Return by which factor two counts differ. A count below 1 is taken as 1."""
    low, high = sorted((count, other))
    return max(high, 1) / max(low, 1)


CheckFunction = Callable[["Case"], Iterator[Observation]]
DEFAULT_CPU_LIMIT_S = 300


class Check(NamedTuple):
    """A check, and how it is scheduled.

    Attributes:
        function: Yields the observations for one seed, or none if the check does not apply.
        cpu_limit_s: A seed that takes longer is a miss.
        takes_any_scenario: Whether a miss is still one if keys are removed from its scenario.
        max_seeds: The most seeds in one batch.
    """

    function: CheckFunction
    cpu_limit_s: float = DEFAULT_CPU_LIMIT_S
    takes_any_scenario: bool = False
    max_seeds: float = math.inf


FIGURES: dict[str, Figure] = {}
CHECKS: dict[str, Check] = {}


def consistency_check(name: str, **options: Any) -> Callable[[CheckFunction], CheckFunction]:
    """Register a check under a name. The options are the other fields of `Check`."""

    def register(function: CheckFunction) -> CheckFunction:
        CHECKS[name] = Check(function, **options)
        return function

    return register
