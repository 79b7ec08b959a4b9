"""Probability distributions of durations, such as `{lognormal: {mean: 2ms}}`."""

from dataclasses import dataclass
from typing import Annotated, Any

from pydantic import Field

from netsim.core.units import UnitError, parse_duration
from netsim.scenario.schema.types import (
    DURATION_PATTERN,
    DurationPs,
    InputForm,
    ParsedFromInputForm,
    PositiveDurationPs,
    SchemaModel,
    build_string_json_schema,
    make_number_range_parser,
    make_schema_error,
    require_single_key,
)


@dataclass(frozen=True, slots=True)
class Distribution:
    """A probability distribution of durations.

    Attributes:
        kind: "constant", "exponential", "lognormal" or "uniform".
        mean: The mean in picoseconds.
        cv: The coefficient of variation of an exponential or lognormal distribution.
        low: The minimum of a uniform distribution in picoseconds.
        high: The maximum of a uniform distribution in picoseconds.
    """

    kind: str
    mean: int
    cv: float = 0.0
    low: int = 0
    high: int = 0


class Exponential(SchemaModel):
    """An exponential distribution of durations."""

    mean: PositiveDurationPs = Field(description="Mean duration.")


class Lognormal(SchemaModel):
    """A lognormal distribution of durations."""

    mean: PositiveDurationPs = Field(description="Mean duration.")
    cv: Annotated[float, make_number_range_parser(0.001, 100)] = Field(
        default=1.0,
        description="Coefficient of variation: the standard deviation divided by the mean.",
    )


class Uniform(SchemaModel):
    """A uniform distribution of durations."""

    low: DurationPs = Field(default=0, description="Minimum duration.")
    high: PositiveDurationPs = Field(description="Maximum duration.")


class DistributionForm(InputForm):
    """A fixed duration such as `2ms`, or a mapping with exactly one distribution."""

    constant: DurationPs | None = Field(default=None, description="Fixed duration.")
    exponential: Exponential | None = Field(default=None, description="Exponential distribution.")
    lognormal: Lognormal | None = Field(default=None, description="Lognormal distribution.")
    uniform: Uniform | None = Field(default=None, description="Uniform distribution.")

    short_form_json_schema = build_string_json_schema(DURATION_PATTERN)
    expected_description = (
        "a duration or a distribution, such as 2ms or {lognormal: {mean: 2ms, cv: 1}}"
    )

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand a plain duration to `{constant: DURATION}`."""
        if isinstance(value, dict):
            require_single_key(value, cls.model_fields)
            return value
        try:
            parse_duration(value)
        except UnitError as error:
            expected = (
                cls.expected_description if error.code in ("UNIT", "WRONG_TYPE") else error.expected
            )
            raise make_schema_error(error.code, expected=expected, help=error.help) from None
        return {"constant": value}

    def resolve(self) -> Distribution:
        """Convert the one setting that is given, such as `lognormal`, to a `Distribution`."""
        if self.exponential is not None:
            return Distribution("exponential", self.exponential.mean, 1.0)
        if self.lognormal is not None:
            return Distribution("lognormal", self.lognormal.mean, self.lognormal.cv)
        if self.uniform is not None:
            low, high = self.uniform.low, self.uniform.high
            if low > high:
                text, help = '"low" is greater than "high"', "swap the two values"
                raise make_schema_error("BAD_VALUE", text, help=help, at=("uniform", "low"))
            return Distribution("uniform", (low + high) // 2, 0.0, low, high)
        if self.constant is None:
            raise make_schema_error("WRONG_TYPE", expected=self.expected_description)
        return Distribution("constant", self.constant)


RandomDuration = Annotated[Distribution, ParsedFromInputForm(DistributionForm)]
ZERO_DURATION = Distribution("constant", 0)
