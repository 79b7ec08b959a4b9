"""Numeric handling of scenario values with units, such as `2ms`, `10Gbit`, `400/s` or `5%`."""

from __future__ import annotations

import re
from contextlib import suppress

from netsim.core import units
from netsim.core.prices import parse_price
from netsim.core.time_units import PS_PER_S

_NUMBER_AND_UNIT_PATTERN = re.compile(r"\s*([-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)\s*(.*?)\s*")
# Each base unit, its parser, and the divisor that converts the result to it.
_BASE_UNITS = (
    ("s", units.parse_duration, PS_PER_S),
    ("bit/s", units.parse_bit_rate, 1),
    ("bytes", units.parse_size, 1),
    ("per second", units.parse_events_per_second, 1),
    ("fraction", units.parse_fraction, 1),
    ("per hour", lambda text: parse_price(text).per_h, 1),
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
    for _, parse, divisor in _BASE_UNITS:
        with suppress(units.UnitError):
            return float(parse(value)) / divisor
    return None


def name_base_unit(value: str) -> str:
    """Return the unit of what `to_base_unit` gives, or "" for a plain number or other text."""
    _, unit = split_quantity(value) or (0.0, "")
    for name, parse, _ in _BASE_UNITS if unit else ():
        with suppress(units.UnitError):
            parse(value)
            return name
    return ""
