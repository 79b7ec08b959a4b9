"""Building blocks of the result models."""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Self

from pydantic import AfterValidator, BaseModel, ConfigDict, GetJsonSchemaHandler
from pydantic_core import CoreSchema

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
    )

    @classmethod
    def __get_pydantic_json_schema__(
        cls, core_schema: CoreSchema, handler: GetJsonSchemaHandler, /
    ) -> dict[str, Any]:
        """Add the docstrings of the fields to the JSON Schema.

        Pydantic's `use_attribute_docstrings` does the same, but parses the source on every import.
        """
        schema = handler(core_schema)
        properties = handler.resolve_ref_schema(schema)["properties"]
        for model in cls.__mro__[: cls.__mro__.index(ResultModel)]:
            for name, description in _read_field_docstrings(model):
                key = cls.model_fields[name].serialization_alias or name
                if key in properties:  # Excluded fields are not in the schema.
                    properties[key]["description"] = description
        return schema


def _read_field_docstrings(model: type) -> Iterator[tuple[str, str]]:
    """Yield the name and the docstring of each documented field in the source of a class."""
    (definition,) = ast.parse(inspect.getsource(model)).body
    for field, following in pairwise(ast.iter_child_nodes(definition)):
        match field, following:
            case ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(docstring))):
                yield name, " ".join(docstring.split())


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
