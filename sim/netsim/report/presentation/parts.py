"""Names the parts of an answer that were left out, to save time or after an internal error."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.core.formatting import join_with_conjunction
from netsim.core.missing_parts import MissingPart

#: The verdict of every command whose result lacks a part. Its exit code is 1.
INCOMPLETE = "INCOMPLETE"
PART_BY_STEP = {
    "thresholds": "some checks of the thresholds",
    "max_load": "the max load",
    "capacity_range": "the effect of the assumptions on the max load",
    "cure": "a change that meets the thresholds",
    "event_fixes": "changes for the scenario's own faults",
    "further_changes": "further changes",
    "other_values": "the other values of the defaults",
    "figures": "figures for some failures",
    "failure_fix": "changes that help in further failures",
    "headroom": "a change for more headroom",
    "saving": "a test with fewer nodes",
}


def name_missing_part(part: MissingPart) -> str:
    """Return a phrase such as `the max load` or `the limit "open files"`."""
    if part.kind == "limit":
        return f'the limit "{part.name.replace("_", " ")}"'
    return PART_BY_STEP.get(part.name, part.name)


def describe_missing_parts(parts: Sequence[MissingPart]) -> str:
    """Return a sentence that says what internal errors have left out."""
    names = join_with_conjunction(map(name_missing_part, parts), limit=3)
    return f"An internal error left out {names}."
