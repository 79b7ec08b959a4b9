"""Probability distributions of durations and sizes, such as `{lognormal: {mean: 2ms}}`."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import pairwise, product
from statistics import NormalDist
from typing import Annotated, Any, ClassVar

from netsim.core.units import (
    MAX_DURATION_PS,
    UnitError,
    format_exact_duration,
    parse_duration,
    parse_size,
)
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    DURATION_PATTERN,
    SIZE_PATTERN,
    DurationPs,
    InputForm,
    JsonSchema,
    NonEmptyText,
    ParsedFromInputForm,
    PositiveDurationPs,
    PositiveSizeBytes,
    SchemaModel,
    SizeBytes,
    build_any_of_json_schema,
    build_string_json_schema,
    make_number_range_parser,
    make_schema_error,
    require_single_key,
)

_NORMAL = NormalDist()
#: The share of values at each end of an empirical distribution, unless a percentile is near that.
EXTREME_SHARE = 1e-4
_PERCENTILE_KEY_PATTERN = r"p[0-9.]+"


@dataclass(frozen=True, slots=True)
class Distribution:
    """A probability distribution of durations in picoseconds, or of sizes in bytes.

    Attributes:
        kind: "constant", "exponential", "lognormal", "uniform" or "percentiles".
        mean: The mean.
        cv: The coefficient of variation, or 0 for a uniform distribution.
        low: The minimum of a uniform distribution.
        high: The maximum of a uniform distribution.
        percentiles: The points of an empirical distribution in order, such as `("p50", 1000)`.
        is_size: Whether the values are bytes.
        is_forwarded: Whether a proxy uses the size of the request that it serves. `mean` is then
            the mean of those.
    """

    kind: str
    mean: int
    cv: float = 0.0
    low: int = 0
    high: int = 0
    percentiles: tuple[tuple[str, int], ...] = ()
    is_size: bool = False
    is_forwarded: bool = False

    @classmethod
    def from_percentiles(cls, values: Mapping[str, int]) -> Distribution:
        """Return the empirical distribution with at least two increasing percentiles."""
        points = tuple(sorted(values.items(), key=lambda point: _parse_percentile(point[0])))
        knots = cls("percentiles", 0, percentiles=points).knots
        mean = _compute_moment(knots, 1)
        square = _compute_moment(knots, 2)
        cv = math.sqrt(max(0.0, square / mean**2 - 1))
        return cls("percentiles", round(mean), cv, percentiles=points)

    @property
    def knots(self) -> list[tuple[float, float]]:
        """The percentiles as pairs of normal score and log value, to be joined by straight lines.

        That is exact for a lognormal distribution. A missing end continues the nearest line.
        """
        shares = [_parse_percentile(name) for name, _ in self.percentiles]
        edge = min([EXTREME_SHARE, *(min(x, 1 - x) / 10 for x in shares if 0 < x < 1)])
        scores = [_NORMAL.inv_cdf(min(max(x, edge), 1 - edge)) for x in shares]
        knots = [
            (z, math.log(max(1, x))) for z, (_, x) in zip(scores, self.percentiles, strict=True)
        ]
        if shares and shares[0] > 0:
            knots.insert(0, _extend_line(knots[:2], _NORMAL.inv_cdf(edge)))
        if shares and shares[-1] < 1:
            knots.append(_extend_line(knots[-2:], -_NORMAL.inv_cdf(edge)))
        return knots

    def get_quantile(self, share: float) -> float:
        """Return the value below which this share of all values lies, for 0 < `share` < 1."""
        if self.kind == "exponential":
            return -self.mean * math.log1p(-share)
        if self.kind == "uniform":
            return self.low + (self.high - self.low) * share
        score = _NORMAL.inv_cdf(share)
        log_variance = math.log1p(self.cv**2)
        if self.kind == "percentiles":
            return math.exp(_interpolate(self.knots, score))
        return self.mean * math.exp(math.sqrt(log_variance) * score - log_variance / 2)


def make_constant_size(size_bytes: int) -> Distribution:
    """Return the distribution of a fixed size."""
    return Distribution("constant", size_bytes, is_size=True)


def format_amount(value: int, *, is_size: bool) -> str:
    """Write a value of a distribution exactly, as a scenario would."""
    return f"{value}B" if is_size else format_exact_duration(value)


def _parse_percentile(name: str) -> float:
    return {"min": 0.0, "max": 1.0}[name] if name[0] == "m" else float(name[1:]) / 100


def _extend_line(ends: Sequence[tuple[float, float]], score: float) -> tuple[float, float]:
    (z0, y0), (z1, y1) = ends
    return score, min(y0 + (y1 - y0) * (score - z0) / (z1 - z0), math.log(MAX_DURATION_PS))


def _interpolate(knots: Sequence[tuple[float, float]], score: float) -> float:
    score = min(max(score, knots[0][0]), knots[-1][0])
    return next(_extend_line(ends, score)[1] for ends in pairwise(knots) if score <= ends[1][0])


def _compute_moment(knots: Sequence[tuple[float, float]], order: int, steps: int = 200) -> float:
    """Return the mean of the values to the power of `order`, by the midpoint rule on each line."""
    total = sum(_NORMAL.cdf(-abs(z)) * math.exp(order * y) for z, y in (knots[0], knots[-1]))
    for ((z0, y0), (z1, y1)), step in product(pairwise(knots), range(steps)):
        part = (step + 0.5) / steps
        weight = _NORMAL.pdf(z0 + part * (z1 - z0)) * (z1 - z0) / steps
        total += weight * math.exp(order * (y0 + part * (y1 - y0)))
    return total


def _is_percentile_mapping(value: Mapping[str, Any]) -> bool:
    """Return whether keys are meant as percentiles. `min` and `max` alone may mean `uniform`."""
    names = [str(key) for key in value if key not in ("min", "max")]
    return bool(names) and all(re.fullmatch(_PERCENTILE_KEY_PATTERN, name) for name in names)


def _build_short_form_json_schema(pattern: str) -> JsonSchema:
    amount = build_string_json_schema(pattern)
    percentiles = {
        "type": "object",
        "patternProperties": {f"^(min|max|{_PERCENTILE_KEY_PATTERN})$": amount},
        "additionalProperties": False,
        "minProperties": 2,
    }
    return build_any_of_json_schema(amount, percentiles)


def _check_percentiles(values: Mapping[str, int], format_value: Callable[[int], str]) -> None:
    for name in values:
        if not re.fullmatch(r"min|max|p([1-9]\d?|[1-9]?\d\.\d?[1-9])", name):
            help = "use min, max, or p0.01 to p99.99, such as p50 or p99.9"
            text = f"{format_yaml_value(name)} is not a percentile"
            raise make_schema_error("UNKNOWN_KEY", text, help=help, at=("percentiles", name))
    if len(values) < 2:
        text, help = "at least two percentiles are needed", "give p50 and p99, for example"
        raise make_schema_error("MISSING", text, help=help, at=("percentiles",))
    for lower, name in pairwise(sorted(values, key=_parse_percentile)):
        if values[name] <= values[lower]:
            text = f"percentiles must increase, but {name} is not above {lower}"
            help = f"give {name} a value above {format_value(values[lower])}, or remove it"
            raise make_schema_error("BAD_VALUE", text, help=help, at=("percentiles", name))


class Exponential(SchemaModel):
    """An exponential distribution of durations."""

    mean: PositiveDurationPs = declare_key(Effect.STEADY, description="Mean duration.")


class Lognormal(SchemaModel):
    """A lognormal distribution of durations."""

    mean: PositiveDurationPs = declare_key(Effect.STEADY, description="Mean duration.")
    cv: Annotated[float, make_number_range_parser(0.001, 100)] = declare_key(
        Effect.STEADY,
        default=1.0,
        description="Coefficient of variation: the standard deviation divided by the mean.",
    )


class Uniform(SchemaModel):
    """A uniform distribution of durations."""

    low: DurationPs = declare_key(Effect.STEADY, default=0, description="Minimum duration.")
    high: PositiveDurationPs = declare_key(Effect.STEADY, description="Maximum duration.")


class DistributionForm(InputForm):
    """A fixed duration such as `2ms`, or a mapping with exactly one distribution."""

    constant: DurationPs | None = declare_key(
        Effect.STEADY, default=None, description="Fixed duration."
    )
    exponential: Exponential | None = declare_key(
        Effect.STEADY, default=None, description="Exponential distribution."
    )
    lognormal: Lognormal | None = declare_key(
        Effect.STEADY, default=None, description="Lognormal distribution."
    )
    uniform: Uniform | None = declare_key(
        Effect.STEADY, default=None, description="Uniform distribution."
    )
    percentiles: dict[NonEmptyText, DurationPs] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Measured distribution, such as `{p50: 2ms, p99: 40ms, max: 1s}`. Between and "
        "beyond its points it is lognormal. One value in 10,000 is the `min`, and one the `max`. "
        "The key `percentiles` can be left out.",
    )

    is_size: ClassVar[bool] = False
    short_form_json_schema = _build_short_form_json_schema(DURATION_PATTERN)
    expected_description = (
        "a duration or a distribution, such as 2ms or {lognormal: {mean: 2ms, cv: 1}}"
    )

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand a plain value to `{constant: VALUE}`, and `{p50: ...}` to `percentiles`."""
        if isinstance(value, dict):
            if _is_percentile_mapping(value):
                return {"percentiles": value}
            require_single_key(value, cls.model_fields)
            return value
        try:
            (parse_size if cls.is_size else parse_duration)(value)
        except UnitError as error:
            expected = (
                cls.expected_description if error.code in ("UNIT", "WRONG_TYPE") else error.expected
            )
            raise make_schema_error(error.code, expected=expected, help=error.help) from None
        return {"constant": value}

    def resolve(self) -> Distribution:
        """Convert the one setting that is given, such as `lognormal`, to a `Distribution`."""
        return replace(self._build(), is_size=self.is_size)

    def _build(self) -> Distribution:
        if self.percentiles is not None:
            _check_percentiles(self.percentiles, partial(format_amount, is_size=self.is_size))
            return Distribution.from_percentiles(self.percentiles)
        if self.exponential is not None:
            return Distribution("exponential", self.exponential.mean, 1.0)
        if self.lognormal is not None:
            return Distribution("lognormal", self.lognormal.mean, self.lognormal.cv)
        if self.uniform is not None:
            low = self.uniform.low
            high = self.uniform.high
            if low > high:
                text, help = '"low" is greater than "high"', "swap the two values"
                raise make_schema_error("BAD_VALUE", text, help=help, at=("uniform", "low"))
            return Distribution("uniform", (low + high) // 2, 0.0, low, high)
        if self.constant is None:
            raise make_schema_error("WRONG_TYPE", expected=self.expected_description)
        return Distribution("constant", self.constant)


class ExponentialSize(Exponential):
    """An exponential distribution of sizes."""

    mean: PositiveSizeBytes = declare_key(Effect.STEADY, description="Mean size.")


class LognormalSize(Lognormal):
    """A lognormal distribution of sizes."""

    mean: PositiveSizeBytes = declare_key(Effect.STEADY, description="Mean size.")


class UniformSize(Uniform):
    """A uniform distribution of sizes."""

    low: SizeBytes = declare_key(Effect.STEADY, default=0, description="Minimum size.")
    high: PositiveSizeBytes = declare_key(Effect.STEADY, description="Maximum size.")


class SizeForm(DistributionForm):
    """A fixed size such as `4KiB`, or a mapping with exactly one distribution."""

    constant: SizeBytes | None = declare_key(Effect.STEADY, default=None, description="Fixed size.")
    exponential: ExponentialSize | None = declare_key(
        Effect.STEADY, default=None, description="Exponential sizes."
    )
    lognormal: LognormalSize | None = declare_key(
        Effect.STEADY, default=None, description="Lognormal sizes."
    )
    uniform: UniformSize | None = declare_key(
        Effect.STEADY, default=None, description="Uniform sizes."
    )
    percentiles: dict[NonEmptyText, SizeBytes] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Measured sizes, such as `{p50: 1kB, p99: 200kB, max: 5MB}`.",
    )

    is_size = True
    short_form_json_schema = _build_short_form_json_schema(SIZE_PATTERN)
    expected_description = "a size or a distribution, such as 4KiB or {lognormal: {mean: 4KiB}}"


RandomSize = Annotated[Distribution, ParsedFromInputForm(SizeForm)]
RandomDuration = Annotated[Distribution, ParsedFromInputForm(DistributionForm)]
ZERO_DURATION = Distribution("constant", 0)
