"""Reads durations as Go, nginx and HAProxy write them, and writes measured ones."""

from __future__ import annotations

import re
from typing import Any

from netsim.core.time_units import PS_PER_S
from netsim.core.units import DURATION_UNITS

_SECONDS_BY_UNIT = {unit: ps / PS_PER_S for unit, ps in DURATION_UNITS.items()} | {"w": 604_800}
_PART_PATTERN = re.compile(r"(\d+\.?\d*|\.\d+)([nuµμm]s|[smhdw]|$)")


def parse_seconds(text: str, default_unit: str = "") -> float:
    """Parse a duration such as `1m30s`. Raises `ValueError` if it is not one."""
    parts = [(number, unit or default_unit) for number, unit in _PART_PATTERN.findall(text[:40])]
    if not parts or _PART_PATTERN.sub("", text[:40]) or text[40:] or not parts[-1][1]:
        raise ValueError("not a duration")
    return sum(float(number) * _SECONDS_BY_UNIT[unit] for number, unit in parts)


def format_seconds(seconds: float) -> str:
    """Format a time for a scenario with three digits, such as `87.7ms`, and at least 1 ns."""
    unit = next((each for each in ("s", "ms") if seconds >= _SECONDS_BY_UNIT[each]), "us")
    return f"{max(float(f'{seconds / _SECONDS_BY_UNIT[unit]:.3g}'), 0.001):g}{unit}"


def build_distribution(mean_s: float, cv: float | None = None) -> dict[str, Any]:
    """Return a lognormal distribution in scenario notation, or an exponential one without `cv`."""
    mean = {"mean": format_seconds(mean_s)}
    return {"exponential": mean} if cv is None else {"lognormal": {**mean, "cv": cv}}
