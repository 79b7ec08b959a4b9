"""Keeps the doubts of all rows, and lets the repeat of one row settle those of others.

A repeat that agrees with its light run clears the rows with the same doubt that go no further. One
that disagrees shows that light runs are wrong there, so each of them needs its own repeat.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Hashable, Iterable, Sequence

from netsim.analysis.failures.series import CaseSeries, Doubt
from netsim.analysis.failures.validity import list_doubts


class DoubtLedger:
    """The doubts that each run has raised. It sets `CaseSeries.doubts` to those that are open."""

    def __init__(self) -> None:
        self._raised = dict[CaseSeries, list[Doubt]]()
        #: The level up to which a repeat has agreed with its light run, by subject.
        self._cleared = dict[Hashable, float]()
        self._refuted = set[Hashable]()

    def review(self, members: Sequence[CaseSeries]) -> None:
        """Replace the doubts of the events of one run, which has given them their figures."""
        found = {series: list_doubts(series) for series in members}
        measured = (x.subject for doubts in found.values() for x in set(doubts) if x.is_measured)
        counts = Counter(measured)
        for series, doubts in found.items():
            # Only the whole event settles a hot spot.
            kept = [x for x in self._raised.get(series, ()) if x.is_hot_spot and not series.runs]
            own = [x._replace(is_joint=x.is_measured and counts[x.subject] > 1) for x in doubts]
            self._raised[series] = own + kept
        self._publish(members)

    def add(self, series: CaseSeries, doubt: Doubt) -> None:
        """Raise a doubt that no run of an event has shown."""
        self._raised.setdefault(series, []).append(doubt)
        self._publish([series])

    def withdraw(self, series: CaseSeries, doubt: Doubt) -> None:
        """Take back a doubt that `add` has raised."""
        self._raised[series] = [each for each in self._raised[series] if each != doubt]
        self._publish([series])

    def settle(self, series: CaseSeries, *, is_confirmed: bool) -> None:
        """Record whether a run at the full rate has agreed with the light run of an event."""
        doubts = self._raised.get(series, [])
        self._raised[series] = [each for each in doubts if each.needs_all_steps]
        for doubt in filter(_can_be_cleared, doubts):
            if is_confirmed and doubt.subject not in self._refuted:
                known = self._cleared.get(doubt.subject, doubt.level)
                self._cleared[doubt.subject] = max(doubt.level, known)
            else:
                self._refuted.add(doubt.subject)
                self._cleared.pop(doubt.subject, None)
        self._publish(self._raised)

    def _publish(self, changed: Iterable[CaseSeries]) -> None:
        for series in changed:
            series.set_doubts([each for each in self._raised[series] if self._is_open(each)])

    def _is_open(self, doubt: Doubt) -> bool:
        is_cleared = doubt.level <= self._cleared.get(doubt.subject, -math.inf)
        return not (is_cleared and _can_be_cleared(doubt))


def _can_be_cleared(doubt: Doubt) -> bool:
    return not (doubt.needs_all_steps or doubt.is_joint)
