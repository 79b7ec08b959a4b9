"""Numeric handling of scenario values with units, such as `2ms`, `10Gbit`, `400/s` or `5%`."""

from __future__ import annotations

import re
from contextlib import suppress

from netsim.core import units
from netsim.core.prices import parse_price
from netsim.core.time_units import PS_PER_S

_NUMBER_AND_UNIT_PATTERN = re.compile(r"\s*([-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)\s*(.*?)\s*")
# Each parser with the divisor that converts its result to the base unit.
_UNIT_PARSERS_AND_DIVISORS = (
    (units.parse_duration, PS_PER_S),
    (units.parse_bit_rate, 1),
    (units.parse_size, 1),
    (units.parse_events_per_second, 1),
    (units.parse_fraction, 1),
    (lambda text: parse_price(text).per_h, 1),
)


def split_quantity(value: object) -> tuple[float, str] | None:
    """Split a value into its number and unit. Return None if it does not start with a number."""
    if isinstance(value, bool):
        return None
    if isinstance(value, (int, float)):
        return float(value), ""
    match = _NUMBER_AND_UNIT_PATTERN.fullmatch(value) if isinstance(value, str) else None
    return (float(match[1]), match[2]) if match else None


def to_base_unit(value: object) -> float | None:
    """Convert a value to its base unit, so that `2ms` compares as less than `1s`.

    Args:
        value: A number, or text with a number and a unit.

    Returns:
        The value in seconds, bit/s, bytes, 1/s, price per hour or as a fraction. None if the
        value is not a quantity.
    """
    parts = split_quantity(value)
    if parts is None:
        return None
    number, unit = parts
    if not unit:
        return number
    for parse, divisor in _UNIT_PARSERS_AND_DIVISORS:
        with suppress(units.UnitError):
            return float(parse(value)) / divisor
    return None
