"""The closing line of an answer that its budget has ended: what is open, and what that costs."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.formatting import format_count, format_rough_duration, join_with_conjunction
from netsim.report.presentation.phrases import to_sentence
from netsim.results.result import ResultData
from netsim.results.schema.summary import Summary

#: What lacks if a step is left out. The rows and the untested cures are counted instead.
_PART_BY_STEP = {
    "max_load": "the max load",
    "capacity_range": "the effect of the assumptions",
    "cure": "some advice",
    "event_fixes": "some advice",
    "further_changes": "some advice",
    "failure_fix": "some advice",
    "headroom": "some advice",
}


def describe_open_parts(result: ResultData) -> str:
    """Return a line such as `Unconfirmed: 4 rows. --effort full continues, in about 3 min.`."""
    manifest = result.manifest
    parts = list(dict.fromkeys(_iter_parts(result.summary)))
    if not parts or not manifest.budget_s or result.is_cut_short:
        return ""
    sentence = to_sentence(f"unconfirmed: {join_with_conjunction(parts)}")
    if manifest.command and manifest.command.effort == "full":
        return f"{sentence} `--event` simulates a row in full."
    wait = format_rough_duration(manifest.open_work_s)
    return f"{sentence} `--effort full` continues, in about {wait}."


def _iter_parts(summary: Summary) -> Iterator[str]:
    rows = sum(bool(row.doubts) for row in summary.failure_matrix)
    rows += len(summary.failure_matrix_skipped)
    if rows:
        yield format_count(rows, "row")
    elif "figures" in summary.skipped_steps:
        yield "the failures"
    if summary.capacity and not summary.capacity.is_confirmed:
        yield "the max load"
    yield from filter(None, map(_PART_BY_STEP.get, summary.skipped_steps))
