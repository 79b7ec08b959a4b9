"""The entries of the `assumed` key, which marks values of the scenario as estimates."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Annotated, Any, Self

from pydantic import model_validator

from netsim.core import units
from netsim.core.units import UnitError
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    NonEmptyText,
    SchemaModel,
    StrictBoolean,
    ValueParser,
    make_schema_error,
)

_QUANTITY_PARSERS: tuple[Callable[[Any], float], ...] = (
    units.parse_number,
    units.parse_duration,
    units.parse_events_per_second,
    units.parse_fraction,
    units.parse_size,
    units.parse_memory,
    units.parse_bit_rate,
)
_SCALAR_SCHEMA = {"type": ["string", "number", "boolean"]}


def parse_alike_quantities(values: Sequence[object]) -> list[float] | None:
    """Return some values as numbers in one unit, or None unless they are quantities of one kind."""
    for parse in _QUANTITY_PARSERS:
        with suppress(UnitError):
            return [parse(value) for value in values]
    return None


def _parse_value(value: Any) -> Any:
    items = value if isinstance(value, list) else [value]
    if not all(isinstance(item, str | int | float) for item in items):
        raise UnitError("WRONG_TYPE", "a value such as 10ms, or a list of such values")
    return tuple(value) if isinstance(value, list) else value


def _parse_range(value: Any) -> tuple[Any, ...]:
    if not isinstance(value, list) or len(value) != 2:
        raise UnitError("WRONG_TYPE", "the lowest and the highest value, such as [1ms, 100ms]")
    if parse_alike_quantities(value) is None:
        expected = "two quantities of the same kind, such as [2, 16] or [1ms, 100ms]"
        raise UnitError("WRONG_TYPE", expected, found=f"{value[0]} and {value[1]}")
    return tuple(value)


_VALUE_SCHEMA = {"anyOf": [_SCALAR_SCHEMA, {"type": "array", "items": _SCALAR_SCHEMA}]}
_RANGE_SCHEMA = {"type": "array", "items": _SCALAR_SCHEMA, "minItems": 2, "maxItems": 2}
AssumedValue = Annotated[Any, ValueParser(_parse_value, _VALUE_SCHEMA)]
AssumedRange = Annotated[tuple[Any, ...], ValueParser(_parse_range, _RANGE_SCHEMA)]


class AssumedSpec(SchemaModel):
    """An estimate. It counts while the scenario still has this value at the entry's key path."""

    value: AssumedValue = declare_key(
        Effect.NONE, description="The estimate. For a distribution, this is its mean."
    )
    range: AssumedRange | None = declare_key(
        Effect.NONE,
        default=None,
        description="Lowest and highest plausible value. For a time or a count, `netsim run` gives "
        "the max load at both. Default: the value is not varied.",
    )
    alternatives: tuple[AssumedValue, ...] = declare_key(
        Effect.NONE,
        default=(),
        description="Other possible values of a node's label, a workload's `connection.new_share`, "
        "a call's `client` (or `none`) or `lb_policy`, or the `software` of `outer-proxy`, which "
        "`netsim fix` simulates.",
    )
    fitted: StrictBoolean = declare_key(
        Effect.NONE,
        default=False,
        description="Whether the value was fitted to measurements of your system. A fitted CPU "
        "time is enough for a max load, and a guessed one is not.",
    )
    incomplete: StrictBoolean = declare_key(
        Effect.NONE,
        default=False,
        description="Whether the value comes from input that was only partly read, such as a log "
        "with unparsed lines. No run passes until you confirm or change it.",
    )
    reason: NonEmptyText | None = declare_key(
        Effect.NONE, default=None, description="Where the estimate comes from."
    )

    expected_description = "an estimate such as {value: 10ms, range: [1ms, 100ms]}"

    @model_validator(mode="after")
    def _check_range(self) -> Self:
        if self.range is None:
            return self
        low, high = self.range
        numbers = parse_alike_quantities([low, self.value, high])
        if self.alternatives:
            text = 'an estimate has either a "range" or "alternatives"'
            help = "remove one of them"
        elif numbers is None:
            text = f"the range {low} to {high} is not in the unit of the value {self.value}"
            help = "write all three in units of the same kind"
        elif numbers[0] > numbers[2]:
            text = f"the range {low} to {high} starts with its higher end"
            help = f"write [{high}, {low}]"
        elif numbers != sorted(numbers):
            text = f"the range {low} to {high} does not include the value {self.value}"
            help = "widen the range, or correct the value"
        else:
            return self
        raise make_schema_error("BAD_VALUE", text, help=help, at=("range",))
