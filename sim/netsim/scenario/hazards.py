"""Settings that are not modeled, and can reject or stall requests.

The files in `data/proxies` and `data/software` list them under `may_reject`.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Literal, NamedTuple

IdleTest = Literal["errors", "latency", "concurrency", "rate", "headroom"]


class Hazard(NamedTuple):
    """What it takes for such a setting to act.

    Attributes:
        services: The services whose requests it can reject or stall.
        idle: The figure by which runs can show that it does not act, if there is one.
        limits: The numbers of the setting with which that figure is compared.
    """

    services: tuple[str, ...]
    idle: IdleTest | None = None
    limits: tuple[float, ...] = ()


def match_hazard(table: Mapping[str, Any], text: str, services: tuple[str, ...]) -> Hazard | None:
    """Return the hazard of a setting, given as its name and its arguments, or None."""
    for rule in table.get("may_reject", ()):
        if match := re.match(rf"(?:{rule['match']})(?: |$)", text):
            numbers = [each for each in match.groups() if re.fullmatch(r"\d+(\.\d*)?", each or "")]
            limits = tuple(map(float, numbers)) or (rule.get("ratio", 1.0),)
            return Hazard(services, rule.get("idle"), limits)
    return None
