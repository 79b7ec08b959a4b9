"""Building blocks of the result models."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Self

from pydantic import AfterValidator, BaseModel, ConfigDict

from netsim.core.stats.intervals import Estimate, RoundedFloat, estimate_mean

#: The values of each run, in run order, by metric. None where a run has no value.
SamplesByMetric = dict[str, list[float | None]]


class ResultModel(BaseModel):
    """Base class of the immutable sections of a result.

    The docstring below a field becomes its description in the JSON Schema.
    """

    model_config = ConfigDict(
        frozen=True,
        defer_build=True,  # Building all validators on import would slow down every command.
        populate_by_name=True,
        use_attribute_docstrings=True,
    )


@dataclass(frozen=True, slots=True)
class SampledEstimate(Estimate):
    """An estimate with the value of each run, which is null where the event did not happen."""

    samples: tuple[RoundedFloat | None, ...] = ()

    @classmethod
    def from_samples(cls, samples: Sequence[float | None], minimum: float = 0) -> Self:
        """Estimate the mean of the known samples, with the interval clipped at `minimum`."""
        mean = estimate_mean(samples).clip(minimum)
        return cls(mean.value, mean.low, mean.high, mean.reason, tuple(samples))


def require_keys(*keys: str) -> AfterValidator:
    """Return a validator that rejects a dictionary unless it has all the given keys."""

    def check(estimates: dict[str, Estimate]) -> dict[str, Estimate]:
        if missing := [key for key in keys if key not in estimates]:
            raise ValueError(f"missing {', '.join(missing)}")
        return estimates

    return AfterValidator(check)
