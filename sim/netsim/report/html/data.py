"""What a report shows, as plain numbers and sentences: no plotting, no markup."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from netsim.core.old_formatting import quantity
from netsim.report.html.glossary import stage_text

#: Stages below this share of a latency are shown together.
SMALL = 0.01
OTHER = "other"
Ends = Mapping[str, float | None]


class Part(NamedTuple):
    """One stage's share of a latency: seconds, and the share of the whole (0 to 1)."""

    stage: str
    meaning: str
    seconds: float
    share: float
    waiting: bool


def parts(attribution: Mapping[str, Ends]) -> list[Part]:
    """The stages of an attribution, the longest first, the small ones together at the end."""
    seconds = {stage: estimate["value"] or 0.0 for stage, estimate in attribution.items()}
    total = sum(seconds.values())
    if total <= 0:
        return []
    large = {stage: s for stage, s in seconds.items() if s / total >= SMALL and stage != OTHER}
    ordered = sorted(large.items(), key=lambda item: (-item[1], item[0]))
    shown = [
        Part(stage, stage_text(stage), s, s / total, stage.startswith("queue:"))
        for stage, s in ordered
    ]
    rest = total - sum(large.values())
    if rest > total * 1e-9:
        shown.append(Part(OTHER, stage_text(OTHER), rest, rest / total, False))
    return shown


def error_rate(numbers: Mapping[str, Any]) -> str:
    """Failed requests over those whose end is known."""
    ended = numbers["completed"] + numbers["failed"]
    share = numbers.get("error_rate", {"value": numbers["failed"] / ended if ended else None})
    return quantity(share["value"], "share")
