"""Small phrases that several parts of a run's report use."""

from __future__ import annotations

from netsim.core.formatting import format_duration, format_number, format_percent, format_rps
from netsim.core.stats.intervals import Estimate


def upper_first(text: str) -> str:
    """Capitalize the first letter, and leave the others as they are."""
    return text[:1].upper() + text[1:]


def to_sentence(clause: str) -> str:
    """Capitalize a clause that starts with an ordinary word, and end it with a period."""
    return f"{upper_first(clause)}."


def drop_period(sentence: str) -> str:
    """Return a sentence without its final period, for a table cell or a longer sentence."""
    return sentence.removesuffix(".")


def name_group_nodes(group: str) -> str:
    """Return `app nodes`, or `the nodes` for a group that is itself called so."""
    return "the nodes" if group in ("node", "nodes") else f"{group} nodes"


def join_range(low: str, high: str) -> str:
    """Join two formatted quantities, and write a common unit only once: `311 to 363 ms`."""
    if low == high:
        return low
    number, _, unit = low.partition(" ")
    return f"{number if unit and high.endswith(f' {unit}') else low} to {high}"


def format_rps_range(low: float, high: float, digits: int = 3) -> str:
    """Format a range of request rates, such as `263 to 315 req/s`."""
    return join_range(format_rps(low, digits), format_rps(high, digits))


def format_max_load(rps: Estimate, digits: int = 3) -> str:
    """Format the highest request rate that the cluster can sustain, such as `288 req/s`.

    If the capacity search found only a bound, the text starts with "more than" or "less than".
    """
    if rps.value is not None:
        return format_rps(rps.value, digits)
    if rps.low is not None:
        return f"more than {format_rps(rps.low, digits)}"
    return f"less than {format_rps(rps.high, digits)}"


def format_headroom(factor: float, *, is_within_interval: bool) -> str:
    """Compare a max load with the current load, as in `20% headroom`.

    Args:
        factor: The max load as a multiple of the current load.
        is_within_interval: Whether the range of the max load includes the current load.
    """
    if round(factor, 2) == 1:
        return "no headroom"
    if is_within_interval:
        return "no certain headroom" if factor > 1 else "probably below the current load"
    if factor < 1:
        return f"only {format_percent(factor, 2)} of the current load"
    if factor < 2:
        return f"{format_percent(factor - 1, 2)} headroom"
    return f"{format_number(factor, 2)}x the current load"


def round_to_two_digits(value: float) -> float:
    """Round a figure of a failure, which no model knows more precisely."""
    return float(f"{value:.2g}")


def format_seconds(seconds: float | None) -> str:
    """Format a recovery time or a downtime with two significant digits, in a natural unit.

    Example:
        >>> format_seconds(93.4), format_seconds(1189), format_seconds(30_000)
        ('93 s', '20 min', '8.3 h')
    """
    if not seconds:
        return format_duration(seconds)
    for unit_s, unit in ((86_400, "days"), (3600, "h"), (60, "min")):
        if seconds >= 2 * unit_s:
            return f"{format_number(round_to_two_digits(seconds / unit_s))} {unit}"
    return format_duration(round_to_two_digits(seconds))
