"""Decides what clients saw in a trial or a run, and whether a prediction agrees with the trials."""

from __future__ import annotations

import json
from collections.abc import Sequence
from statistics import median
from typing import NamedTuple

from validation.stores.cases import DEADLINE_S, FOLDER

#: Durations agree within this factor or this difference.
MAX_FACTOR, MAX_DIFFERENCE_S = 1.5, 2.0


class Outage(NamedTuple):
    """The failed requests of one client, which starts 10 requests a second.

    Attributes:
        failed: Their number.
        outage_s: The time from the start of the first to that of the last.
        ongoing: Whether requests were still failing at the end.
    """

    failed: float
    outage_s: float
    ongoing: bool


def summarize_failures(starts_s: Sequence[float], watch_s: float) -> Outage:
    """Return the outage, given when each failed request started, counted from the event."""
    starts_s = sorted(each for each in starts_s if -DEADLINE_S <= each < watch_s)
    if not starts_s:
        return Outage(0, 0.0, ongoing=False)
    is_ongoing = starts_s[-1] > watch_s - DEADLINE_S
    return Outage(len(starts_s), round(starts_s[-1] - starts_s[0], 1), is_ongoing)


def find_median(outages: Sequence[Outage]) -> Outage:
    """Return the typical outage of several trials. It is ongoing if most of them are."""
    failed, outage_s, ongoing = map(median, zip(*outages, strict=True))
    return Outage(failed, outage_s, ongoing > 0.5)


def agrees(predicted: Outage, measured: Outage) -> bool:
    """Return whether two outages have the same outcome and, if they end, a similar duration."""
    if predicted.ongoing or measured.ongoing:
        return predicted.ongoing == measured.ongoing
    shorter_s, longer_s = sorted((predicted.outage_s, measured.outage_s))
    return longer_s <= max(MAX_FACTOR * shorter_s, shorter_s + MAX_DIFFERENCE_S)


def load_trials(group: str) -> dict[str, list[Outage]]:
    """Return the measured trials of each case of one of the `GROUPS`."""
    trials: dict[str, list[Outage]] = {}
    path = FOLDER / f"{group}.jsonl"
    for line in path.read_text(encoding="utf-8").splitlines() if path.exists() else ():
        row = json.loads(line)
        outage = Outage(row["failed"], row["outage_s"], row["ongoing"])
        trials.setdefault(row["case"], []).append(outage)
    return trials
