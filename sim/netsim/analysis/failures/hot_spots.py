"""Finds the updates that may leave pools on too few tasks, which no light run shows.

One steady start with all of their services `just_updated` usually rules that out. Otherwise each of
them is in doubt, until its own steady start passes or the whole update is simulated.
"""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.experiment.needs import Need, Priority
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.series import CaseSeries, Doubt
from netsim.core.messages import message
from netsim.core.missing_parts import contain_errors
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.summary import StepName


class HotSpots:
    """The figure that tests the updates of a matrix, once the rows have had their first runs."""

    name: StepName = "figures"

    def __init__(self, matrix: FailureMatrix) -> None:
        self._matrix = matrix
        self._is_done = False

    def get_priority(self) -> Priority | None:
        """Return a place before the other doubts."""
        return None if self._is_done else Priority(Need.DOUBT)

    def refine(self) -> None:
        """Test all updates that lack a plain run together, and then one by one if that fails."""
        updates = [x for x in self._matrix.series if x.during and not x.runs and _has_pools(x)]
        try:
            with contain_errors("step", "figures"):
                if updates and self._misses_after(updates):
                    self._test_each(updates)
        finally:
            self._is_done = True

    def _test_each(self, updates: Sequence[CaseSeries]) -> None:
        matrix = self._matrix
        doubts = {series: _describe(series) for series in updates}
        for series, doubt in doubts.items():
            matrix.ledger.add(series, doubt)
        matrix.version += 1
        for series in updates if updates[1:] else ():
            if not (series.runs or self._misses_after([series])):
                matrix.ledger.withdraw(series, doubts[series])
                matrix.version += 1

    def _misses_after(self, updates: Sequence[CaseSeries]) -> bool:
        first = updates[0]
        names = tuple(series.case.subject for series in updates)
        after = self._matrix.runner.decide(first.peak.with_values({("just_updated",): names}))
        unmet = {check.text for check in first.no_fault.checks if is_missed(check)}
        return any(is_missed(check) and check.text not in unmet for check in after.checks)


def _describe(series: CaseSeries) -> Doubt:
    reason = message("doubt.hot_spot", service=series.case.subject)
    return Doubt(
        series.case, 1.0, reason, needs_all_steps=True, is_hot_spot=True, needs_own_run=True
    )


def _has_pools(series: CaseSeries) -> bool:
    """Return whether an event updates several tasks behind a VIP, to which callers keep pools."""
    model = series.screener.model
    name = series.case.subject
    if series.row_kind != "update" or len(model.services[name]) < 2:
        return False
    pooled = (x for x in model.graph.list_calls_to(name) if x.spec.connection.max_kept_connections)
    has_vip = model.scenario.services[name].endpoint_mode == "vip"
    return has_vip and any(not x.target.is_tasks for call in pooled for x in call.members)
