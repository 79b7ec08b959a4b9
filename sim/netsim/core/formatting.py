"""Formatting of numbers, quantities and lists for people to read.

Every function that takes an optional value formats `None` as `MISSING_VALUE_TEXT`.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Sequence

#: Shown in place of a value that is not known.
MISSING_VALUE_TEXT = "-"
#: More than six nines are usually the rounding error of a full resource.
MAX_SHARE_WITH_NINES = 0.999999

_MIN_SECONDS_SHOWN_AS_MINUTES = 1800
_DURATION_UNITS = ((1.0, "s"), (1e-3, "ms"), (1e-6, "µs"), (1e-9, "ns"))
_BIT_RATE_UNITS = (
    (1e12, "Tbit/s"),
    (1e9, "Gbit/s"),
    (1e6, "Mbit/s"),
    (1e3, "kbit/s"),
    (1, "bit/s"),
)
_SIZE_UNITS = ((2**40, "TiB"), (2**30, "GiB"), (2**20, "MiB"), (2**10, "KiB"), (1, "B"))


def format_number(value: float | None, digits: int = 3) -> str:
    """Format a number with `digits` significant digits, but never round its integer part.

    Example:
        >>> format_number(0.12345), format_number(12345.6)
        ('0.123', '12,346')
    """
    if value is None:
        return MISSING_VALUE_TEXT
    if abs(value) >= 10 ** (digits - 1):
        return f"{value:,.0f}"
    return f"{value + 0.0:,.{digits}g}"  # Adding 0.0 turns -0.0 into 0.0.


def _format_in_largest_unit(value: float | None, units: Sequence[tuple[float, str]]) -> str:
    """Format a quantity in the largest unit in which its rounded value is at least 1.

    `units` lists the size and symbol of each unit, from the largest unit to the smallest.
    """
    if value is None:
        return MISSING_VALUE_TEXT
    scale, unit = next((row for row in units if abs(value) >= 0.9995 * row[0]), units[-1])
    return f"{format_number(value / scale)} {unit}"


def format_duration(seconds: float | None) -> str:
    """Format a duration in seconds, such as `12.3 ms`, `1,090 s` or `60.3 min`."""
    if seconds is not None and seconds >= _MIN_SECONDS_SHOWN_AS_MINUTES:
        return f"{format_number(seconds / 60)} min"
    return "0 s" if seconds == 0 else _format_in_largest_unit(seconds, _DURATION_UNITS)


def format_bit_rate(bits_per_s: float | None) -> str:
    """Format a rate in bit/s, such as `9.41 Gbit/s`."""
    return _format_in_largest_unit(bits_per_s, _BIT_RATE_UNITS)


def format_bytes(size_bytes: float | None) -> str:
    """Format a size in bytes with binary prefixes, such as `1.5 GiB`."""
    return _format_in_largest_unit(size_bytes, _SIZE_UNITS)


def format_rps(requests_per_s: float | None, digits: int = 3) -> str:
    """Format a request rate, rounded to `digits` significant digits, such as `2,260 req/s`."""
    if requests_per_s is None:
        return MISSING_VALUE_TEXT
    return f"{format_number(float(f'{requests_per_s:.{digits}g}'), digits)} req/s"


def format_percent(fraction: float | None, digits: int = 3) -> str:
    """Format a fraction as a percentage: 0.0512 becomes `5.12%`."""
    return MISSING_VALUE_TEXT if fraction is None else f"{format_number(100 * fraction, digits)}%"


def format_share(fraction: float | None) -> str:
    """Format a fraction as a percentage that keeps its nines: 0.999512 becomes `99.951%`."""
    if fraction is None or not 0.99 < fraction <= MAX_SHARE_WITH_NINES:
        return format_percent(fraction)
    return f"{100 * fraction:.{1 - math.floor(math.log10(1 - fraction))}g}%"


def format_signed_percent(fraction: float | None) -> str:
    """Format a relative change with its sign: 0.052 becomes `+5.2%`."""
    return ("+" if fraction and fraction > 0 else "") + format_percent(fraction)


def format_quantity(value: float | None, unit: str) -> str:
    """Format a value according to its unit.

    Args:
        value: The value, in the given unit.
        unit: "s", "share" (a fraction from 0 to 1), "/s" (requests per second), "bit/s" or "B".
            Any other unit is formatted as a plain number.
    """
    formatters: dict[str, Callable[[float | None], str]] = {
        "s": format_duration,
        "share": format_share,
        "/s": format_rps,
        "bit/s": format_bit_rate,
        "B": format_bytes,
    }
    return formatters.get(unit, format_number)(value)


def format_count(count: float, noun: str, plural: str | None = None) -> str:
    """Format a count, rounded to an integer, with its noun: `1 task`, `2,345 tasks`.

    Args:
        count: The number of things.
        noun: The singular form.
        plural: The plural form. Defaults to `noun` followed by "s".
    """
    rounded = round(count)
    return f"{rounded:,} {noun if rounded == 1 else plural or noun + 's'}"


def format_group_node(group: str) -> str:
    """Return the noun for a member of a node group: `app node`, but never `node node`."""
    return "node" if group in ("node", "nodes") else f"{group} node"


def format_group_nodes(groups: Iterable[str], limit: int | None = None) -> str:
    """Return the noun for the members of node groups: `app and db nodes`, but not `node nodes`."""
    return f"{format_group_node(join_with_conjunction(groups, limit=limit))}s"


def join_with_conjunction(
    items: Iterable[object], conjunction: str = "and", limit: int | None = None
) -> str:
    """Join items as in a sentence: `a, b and c`.

    Args:
        items: The items, in the order to show them.
        conjunction: The word before the last item.
        limit: The maximum number of items to name. The others are counted: `a, b and 3 more`.
    """
    names = [str(item) for item in items]
    if limit is not None and len(names) > limit:
        names[limit:] = [f"{len(names) - limit:,} more"]
    return f"{', '.join(names[:-1])} {conjunction} {names[-1]}" if names[1:] else "".join(names)


def format_rough_duration(seconds: float) -> str:
    """Format an uncertain duration to the nearest 10 seconds or minute: `40 s`, `3 min`."""
    return f"{max(1, round(seconds / 10)) * 10} s" if seconds < 100 else f"{seconds / 60:.0f} min"
