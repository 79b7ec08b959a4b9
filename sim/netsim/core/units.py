"""Parsing and formatting of quantities in the notation of scenario files.

Durations become integer picoseconds, bandwidths integer bit/s, sizes integer bytes, and event
rates floats per second. A number without a unit is an error wherever a unit is expected. Every
`parse_` function takes a YAML value of any type and raises `UnitError` if it is invalid.
"""

from __future__ import annotations

import math
import re
from decimal import Decimal
from fractions import Fraction
from typing import NamedTuple

from netsim.core.errors import NetsimError
from netsim.core.time_units import PS_PER_S

MAX_DURATION_PS = 100 * 86_400 * PS_PER_S
MAX_RATE_BPS = 100 * 10**12
MAX_SIZE_BYTES = 2**50
MAX_EVENT_RATE_PER_S = 1e9

DURATION_UNITS: dict[str, int] = {
    "ps": 1,
    "ns": 10**3,
    "us": 10**6,
    "µs": 10**6,
    "μs": 10**6,
    "ms": 10**9,
    "s": PS_PER_S,
    "m": 60 * PS_PER_S,
    "h": 3_600 * PS_PER_S,
    "d": 86_400 * PS_PER_S,
}
BIT_RATE_UNITS: dict[str, int] = {
    "bit": 1,
    "kbit": 10**3,
    "Mbit": 10**6,
    "Gbit": 10**9,
    "Tbit": 10**12,
}
SIZE_UNITS: dict[str, int] = {
    "B": 1,
    "kB": 10**3,
    "KB": 10**3,
    "MB": 10**6,
    "GB": 10**9,
    "TB": 10**12,
    "KiB": 2**10,
    "MiB": 2**20,
    "GiB": 2**30,
    "TiB": 2**40,
}
SECONDS_PER_PERIOD: dict[str, int] = {"s": 1, "m": 60, "h": 3_600}
#: Common spellings of units, in lower case, and the unit to suggest instead.
_UNIT_SYNONYMS = {
    "sec": "s",
    "second": "s",
    "min": "m",
    "minute": "m",
    "hour": "h",
    "day": "d",
    "msec": "ms",
    "usec": "us",
    "nsec": "ns",
    "byte": "b",
    "rps": "/s",
    "req/s": "/s",
    "/sec": "/s",
    "/min": "/m",
    "/hour": "/h",
}

_NUMBER_PATTERN = r"[0-9]{1,24}(?:\.[0-9]{1,24})?"
_MEMORY_SIZE_PATTERN = re.compile(rf"({_NUMBER_PATTERN})\s*(?:([kmgt])(?:i?b)?|b)", re.IGNORECASE)
_DURATION_PART_PATTERN = re.compile(rf"({_NUMBER_PATTERN})(ps|ns|us|µs|μs|ms|s|m|h|d)")
_QUANTITY_PATTERN = re.compile(rf"(-?)({_NUMBER_PATTERN})\s*([^\s0-9.].*)?", re.DOTALL)
_EVENT_RATE_PATTERN = re.compile(rf"({_NUMBER_PATTERN})\s*/\s*(s|m|h)")
_PERCENT_PATTERN = re.compile(rf"({_NUMBER_PATTERN})\s*%")


class UnitError(NetsimError, ValueError):
    """A value is not a valid quantity of the expected kind.

    Attributes:
        code: The code of the resulting problem, such as `OUT_OF_RANGE`.
        expected: A noun phrase that describes the valid values.
        help: What to write instead.
        found: A description of the actual value. If None, the caller shows the value itself.
    """

    def __init__(
        self, code: str, expected: str, help: str | None = None, found: str | None = None
    ) -> None:
        super().__init__(f"expected {expected}")
        self.code = code
        self.expected = expected
        self.help = help
        self.found = found


class _UnitNotation(NamedTuple):
    """How one kind of quantity is written.

    Attributes:
        expected_description: The description for error messages.
        multiplier_by_unit: The size of each unit, by its symbol.
        suggested_units: The units to suggest for a number that has none.
    """

    expected_description: str
    multiplier_by_unit: dict[str, int]
    suggested_units: tuple[str, ...]

    def suggest_units(self, number: object) -> str:
        """Return a hint for an error message that shows the number with suggested units added."""
        if "bit" in self.multiplier_by_unit and not float(str(number)):
            return "a link needs a rate above 0"
        examples = " or ".join(f"{number}{unit}" for unit in self.suggested_units)
        return f"add a unit, as in {examples}"

    def require_string(self, value: object) -> str:
        """Check that a YAML value is a string, and return it without surrounding whitespace.

        Any other value, such as a number without a unit, raises `UnitError`.
        """
        if isinstance(value, str):
            return value.strip()
        if parse_number(value, expected=self.expected_description) < 0:
            raise UnitError("NEGATIVE", self.expected_description)
        help = self.suggest_units(value)
        raise UnitError("UNIT", self.expected_description, help)

    def parse_to_base_unit(self, text: str) -> int:
        """Parse text such as `64KiB` and return the amount in the base unit, such as bytes."""
        match = _QUANTITY_PATTERN.fullmatch(text)
        if match is None or match[1] or match[3] not in self.multiplier_by_unit:
            raise self.build_parse_error(text)
        return self.round_rejecting_underflow(
            Fraction(match[2]) * self.multiplier_by_unit[match[3]]
        )

    def round_rejecting_underflow(self, amount: Fraction) -> int:
        """Round an amount in the base unit, such as bytes or picoseconds, to an integer.

        Raise `UnitError` if the amount is positive but so small that it would round to 0.
        """
        if amount > 0 and round(amount) == 0:
            raise UnitError("OUT_OF_RANGE", f"at least 1{next(iter(self.multiplier_by_unit))}")
        return round(amount)

    def build_parse_error(self, text: str) -> UnitError:
        """Create the `UnitError` for text that is not a valid quantity.

        If the unit is missing or misspelled, the error includes a hint about what to write instead.
        """
        if text.lower().lstrip("+-.") in ("nan", "inf", "infinity"):
            return UnitError("NOT_A_NUMBER", self.expected_description)
        match = _QUANTITY_PATTERN.fullmatch(text)
        if match is None or match[1]:
            return UnitError("UNIT" if match is None else "NEGATIVE", self.expected_description)
        _, number, unit = match.groups()
        if unit is None:
            help = self.suggest_units(number)
        elif "bit" in self.multiplier_by_unit and re.fullmatch(r"[kKMGT]?B(ps)?", unit):
            prefix = unit.partition("B")[0].replace("K", "k")
            help = f"B means bytes; in bits, write {Decimal(number) * 8}{prefix}bit"
        elif intended := self._find_intended_unit(unit.lower()):
            help = f"write {number}{intended}"
        else:
            help = f"valid units: {', '.join(filter(str.isascii, self.multiplier_by_unit))}"
        return UnitError("UNIT", self.expected_description, help)

    def _find_intended_unit(self, unit: str) -> str | None:
        """Map a lower-case misspelling such as `gbps`, `k` or `minutes` to a valid unit."""
        valid = {known.lower(): known for known in reversed(self.multiplier_by_unit)}
        synonyms = _UNIT_SYNONYMS.get(unit), _UNIT_SYNONYMS.get(unit.rstrip("s"))
        stem = unit.removesuffix("/s").removesuffix("bps")
        candidates = (unit, *synonyms, f"{unit}ib", f"{stem}bit", stem if "bit" in stem else None)
        return next((valid[name] for name in candidates if name in valid), None)


_DURATION_NOTATION = _UnitNotation(
    "a duration with a unit, such as 250us, 5s or 2m", DURATION_UNITS, ("ms", "s")
)
_BIT_RATE_NOTATION = _UnitNotation(
    "a bit rate with a unit, such as 800Mbit or 10Gbit", BIT_RATE_UNITS, ("Mbit", "Gbit")
)
_SIZE_NOTATION = _UnitNotation(
    "a size with a unit, such as 1500B or 64KiB", SIZE_UNITS, ("B", "KiB")
)
_MEMORY_SIZE_NOTATION = _UnitNotation(
    "an amount of memory with a unit, such as 512M or 8GiB", SIZE_UNITS, ("MiB", "GiB")
)
_EVENT_RATE_NOTATION = _UnitNotation(
    "a rate such as 1000/s or 30/m", {"/s": 1, "/m": 60, "/h": 3_600}, ("/s",)
)


def parse_duration(value: object, *, positive: bool = False, max_ps: int = MAX_DURATION_PS) -> int:
    """Convert a duration in Go's notation, such as `250us` or `1m30s`, to picoseconds.

    The usual maximum is 100 days. If `positive` is true, zero is rejected.
    """
    text = _DURATION_NOTATION.require_string(value)
    compact = re.sub(r"(?<=\d)\s+(?=\D)|(?<=\D)\s+(?=\d)", "", text)
    parts = _DURATION_PART_PATTERN.findall(compact)
    if not parts or "".join(number + unit for number, unit in parts) != compact:
        raise _DURATION_NOTATION.build_parse_error(text)
    amounts = (Fraction(number) * DURATION_UNITS[unit] for number, unit in parts)
    duration_ps = _DURATION_NOTATION.round_rejecting_underflow(sum(amounts, Fraction(0)))
    if duration_ps > max_ps:
        raise UnitError("OUT_OF_RANGE", f"a duration of at most {max_ps // DURATION_UNITS['d']}d")
    if positive and duration_ps == 0:
        raise UnitError("OUT_OF_RANGE", "a duration greater than zero")
    return duration_ps


def parse_bit_rate(value: object) -> int:
    """Convert a positive bandwidth such as `10Gbit` to bit/s. Prefixes are decimal."""
    rate_bps = _BIT_RATE_NOTATION.parse_to_base_unit(
        _BIT_RATE_NOTATION.require_string(value).removesuffix("/s")
    )
    if not 0 < rate_bps <= MAX_RATE_BPS:
        raise UnitError("OUT_OF_RANGE", "a bit rate from 1bit to 100Tbit")
    return rate_bps


def parse_size(value: object, *, positive: bool = False) -> int:
    """Convert a size such as `64KiB` (powers of 1024) or `64kB` (powers of 1000) to bytes.

    If `positive` is true, zero is rejected.
    """
    size_bytes = _SIZE_NOTATION.parse_to_base_unit(_SIZE_NOTATION.require_string(value))
    return _check_size_range(size_bytes, positive=positive)


def parse_memory(value: object, *, positive: bool = True) -> int:
    """Convert an amount of memory to bytes, as Docker does (`RAMInBytes` in go-units).

    All prefixes are powers of 1024: `512M`, `512MB`, `512m` and `512MiB` are equal. If `positive`
    is true, zero is rejected.
    """
    text = _MEMORY_SIZE_NOTATION.require_string(value)
    match = _MEMORY_SIZE_PATTERN.fullmatch(text)
    if match is None:
        raise _MEMORY_SIZE_NOTATION.build_parse_error(text)
    power = " kmgt".index((match[2] or " ").lower())
    return _check_size_range(round(Fraction(match[1]) * 1024**power), positive=positive)


def _check_size_range(size_bytes: int, *, positive: bool) -> int:
    if not int(positive) <= size_bytes <= MAX_SIZE_BYTES:
        raise UnitError("OUT_OF_RANGE", f"a size from {int(positive)}B to 1024TiB")
    return size_bytes


def parse_events_per_second(value: object) -> float:
    """Convert a rate such as `1000/s`, `30/m` or `5/h` to events per second."""
    text = _EVENT_RATE_NOTATION.require_string(value)
    match = _EVENT_RATE_PATTERN.fullmatch(text)
    if match is None:
        raise _EVENT_RATE_NOTATION.build_parse_error(text)
    if re.fullmatch(r"[1-9]\d{0,2}\.\d\d0", match[1]):  # Much of the world writes 1000 so.
        forms = (match[1].replace(".", ""), f"{float(match[1]):g}")
        help = "write " + " or ".join(f"{each}/{match[2]}" for each in forms)
        raise UnitError("UNIT", "a rate that cannot be read with a thousands separator", help)
    rate_per_s = float(Fraction(match[1]) / SECONDS_PER_PERIOD[match[2]])
    if rate_per_s > MAX_EVENT_RATE_PER_S:
        raise UnitError("OUT_OF_RANGE", f"a rate of at most {MAX_EVENT_RATE_PER_S:.0f}/s")
    return rate_per_s


def parse_fraction(
    value: object, expected: str = "a number from 0 to 1 or a percentage such as 0.1%"
) -> float:
    """Convert a value such as `0.001` or `0.1%` to a number from 0 to 1.

    `expected` describes the valid values in the error that is raised for invalid input.
    """
    if not isinstance(value, str):
        fraction = parse_number(value, expected=expected)
    elif match := _PERCENT_PATTERN.fullmatch(value):
        fraction = float(match[1]) / 100
    else:
        raise UnitError("UNIT", expected)
    if not 0 <= fraction <= 1:
        raise UnitError("OUT_OF_RANGE", expected)
    return fraction


def parse_relative_precision(value: object) -> float:
    """Convert `0.05` or `5%` to a number strictly between 0 and 1."""
    expected = "a precision between 0% and 100%, such as 5%"
    fraction = parse_fraction(value, expected)
    if not 0 < fraction < 1:
        raise UnitError("OUT_OF_RANGE", expected)
    return fraction


def parse_number(
    value: object, *, low: float = -math.inf, high: float = math.inf, expected: str = "a number"
) -> float:
    """Check that a value is a finite number from `low` to `high`, and return it as a float.

    `expected` describes the valid values in the error that is raised for invalid input.
    """
    if isinstance(value, bool) or not isinstance(value, (int, float)):
        raise UnitError("WRONG_TYPE", expected)
    if not math.isfinite(value):
        raise UnitError("NOT_A_NUMBER", expected)
    if not low <= value <= high:
        raise UnitError("OUT_OF_RANGE", f"{expected} from {low:g} to {high:g}")
    return float(value)


def parse_integer(value: object, *, low: int, high: int, noun: str = "an integer") -> int:
    """Check that a value is an integer from `low` to `high`, and return it.

    `noun` names the kind of value in the error that is raised for invalid input.
    """
    expected = f"{noun} from {low} to {high}"
    if isinstance(value, float) and not math.isfinite(value):
        raise UnitError("NOT_A_NUMBER", expected)
    if isinstance(value, bool) or not isinstance(value, int):
        raise UnitError("WRONG_TYPE", expected)
    if not low <= value <= high:
        raise UnitError("OUT_OF_RANGE", expected)
    return value


def format_decimal(value: float, digits: int) -> str:
    """Round a number to significant digits, without an exponent, which no quantity may have."""
    rounded = Decimal(f"{value:.{digits}g}")
    return f"{rounded:f}"


def format_events_per_second(rate_per_s: float) -> str:
    """Format a rate in scenario notation with four digits, such as `12350/s`."""
    return f"{format_decimal(rate_per_s, 4)}/s"


def format_memory(size_bytes: float) -> str:
    """Format an amount of memory in scenario notation with three digits, such as `1.5GiB`."""
    for unit in ("TiB", "GiB", "MiB", "KiB"):
        if size_bytes >= SIZE_UNITS[unit]:
            return f"{format_decimal(size_bytes / SIZE_UNITS[unit], 3)}{unit}"
    return f"{size_bytes:g}B"


def format_exact_duration(duration_ps: int) -> str:
    """Format a duration in scenario notation without rounding: `1500ms`, `90s` or `2m`."""
    for unit in ("d", "h", "m", "s", "ms", "us", "ns"):
        if duration_ps and duration_ps % DURATION_UNITS[unit] == 0:
            return f"{duration_ps // DURATION_UNITS[unit]}{unit}"
    return f"{duration_ps}ps" if duration_ps else "0s"
