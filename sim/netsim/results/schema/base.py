"""Building blocks of the result models."""

from __future__ import annotations

from dataclasses import dataclass

from pydantic import BaseModel, ConfigDict

from netsim.core.stats.intervals import Estimate, RoundedFloat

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
