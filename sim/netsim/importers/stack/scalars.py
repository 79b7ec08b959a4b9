"""Reads YAML scalars, memory sizes and durations as the Docker CLI does.

The CLI is written in Go. Its YAML library reads 010 as 8 and 1_000 as 1000, but leaves yes and
22:22 as strings. A value that becomes a string again, such as an unquoted environment variable, is
formatted as Go prints it.
"""

from __future__ import annotations

import math
import re
from contextlib import suppress
from datetime import UTC, datetime
from decimal import Decimal
from fractions import Fraction

import yaml

from netsim.core.units import (
    DURATION_UNITS,
    MAX_DURATION_PS,
    UnitError,
    format_exact_duration,
    parse_duration,
)
from netsim.scenario.yaml_tree import INF_OR_NAN_PATTERN, VALUE_BY_YAML_KEYWORD, Scalar, YamlDialect

_FLOAT_PATTERN = re.compile(r"[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?")
_INTEGER_PATTERN = re.compile(r"[-+]?(0[xX][0-9a-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9][0-9]*)")
_TIMESTAMP_PATTERN = re.compile(
    r"(\d{4})-(\d{1,2})-(\d{1,2})"
    r"(?:(?:([Tt])|\s+)(\d{1,2}):(\d{1,2}):(\d{1,2})(\.\d{1,9})?(Z|[-+]\d\d:\d\d)?)?"
)
_MEMORY_SIZE_PATTERN = re.compile(
    r"(\+?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d{1,2})?) ?(?:([kmgtp])(?:i?b)?|b)?", re.IGNORECASE
)
_DURATION_PART_PATTERN = re.compile(r"(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h)")
#: An integer outside this range is read as a float.
_MIN_INTEGER = -(2**63)
_MAX_INTEGER = 2**64 - 1


def parse_scalar(event: yaml.ScalarEvent) -> Scalar:
    """Convert a YAML scalar to its value. Quoted scalars are always strings."""
    text: str = event.value
    if not event.implicit[0] or event.style in ("'", '"', "|", ">"):
        return text
    if text in VALUE_BY_YAML_KEYWORD:
        return VALUE_BY_YAML_KEYWORD[text]
    if INF_OR_NAN_PATTERN.fullmatch(text):
        return float(text.replace(".", ""))
    return _parse_number(text) if text[0] in "+-.0123456789" else text


#: The YAML dialect of stack files. Only the first document of a file is read.
DOCKER_YAML_DIALECT = YamlDialect(parse_scalar, ignores_later_documents=True, needs_text_keys=True)


def _parse_number(text: str) -> Scalar:
    when = _normalize_timestamp(text)
    if when is not None:
        return when
    plain = text.replace("_", "")
    if _INTEGER_PATTERN.fullmatch(plain):
        number = int(plain, 8 if re.match(r"[-+]?0[0-7]", plain) else 0)
        if _MIN_INTEGER <= number <= _MAX_INTEGER:
            return number
    return float(plain) if _FLOAT_PATTERN.fullmatch(plain) else text


def _normalize_timestamp(text: str) -> str | None:
    """Reformat a YAML timestamp as the Docker CLI, which is written in Go, prints it.

    Returns None if the text is not a valid timestamp.
    """
    match = _TIMESTAMP_PATTERN.fullmatch(text)
    if match is None or (match[4] and not match[9]) or (not match[4] and match[9]):
        return None
    try:
        zone = datetime.strptime(match[9] or "Z", "%z").tzinfo
        moment = datetime(*(int(match[k] or 0) for k in (1, 2, 3, 5, 6, 7)), tzinfo=zone)  # type: ignore[misc,arg-type]
    except ValueError:
        return None
    fraction = (match[8] or "").rstrip("0").rstrip(".")
    shown = f"{moment:%z}"
    return f"{moment:%Y-%m-%d %H:%M:%S}{fraction} {shown} {'UTC' if zone == UTC else shown}"


def format_scalar(value: object) -> str:
    """Convert a scalar to a string as the Docker CLI does. None becomes an empty string."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    return _format_float(value) if isinstance(value, float) else str(value)


def _format_float(value: float) -> str:
    """Format a float as Go does, with an exponent from 1e6 upward and below 1e-4."""
    if not math.isfinite(value):
        return {"nan": "NaN", "inf": "+Inf", "-inf": "-Inf"}[str(value)]
    shortest = Decimal(repr(value)).normalize()
    if value == 0 or 1e-4 <= abs(value) < 1e6:
        return f"{shortest:f}"
    return f"{value:.{len(shortest.as_tuple().digits) - 1}e}"


def parse_memory_bytes(text: str) -> int | None:
    """Parse a size such as 512M or 1.5g to bytes, in powers of 1024. Return None if invalid."""
    match = _MEMORY_SIZE_PATTERN.fullmatch(text)
    if match is None:
        return None
    return int(float(match[1]) * 1024 ** " kmgtp".index((match[2] or " ").lower()))


def parse_cpus(text: str) -> float | None:
    """Parse a number of CPUs, which is 0 if the text is empty. Return None if it is invalid."""
    if not re.fullmatch(r"|\+?(\d+\.?\d*|\.\d+)([eE][-+]?\d{1,2})?|\d+/[1-9]\d*", text[:99]):
        return None
    cpus = Fraction(text[:99] or 0)
    return float(cpus) if (cpus * 10**9).denominator == 1 else None


def convert_duration(text: str) -> str:
    """Return a Go duration in the notation and the range of a scenario."""
    parts = _DURATION_PART_PATTERN.findall(text)
    duration_ps = int(sum(Fraction(number) * DURATION_UNITS[unit] for number, unit in parts))
    with suppress(UnitError):
        parse_duration(text)
        return text
    return format_exact_duration(min(duration_ps, MAX_DURATION_PS))


def is_duration(text: str) -> bool:
    """Return whether Go accepts the text as a duration, such as 1m30s or 0."""
    plain = text[1:] if text[:1] in "+-" and text else text
    return plain == "0" or (bool(plain) and _DURATION_PART_PATTERN.sub("", plain) == "")
