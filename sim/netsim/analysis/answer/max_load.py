"""Finds the max load and its bottleneck, and later confirms the low end of its range.

A workload that fails at any load would hide the capacity for the others. Its checks are waived,
and the search is repeated with its load.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from netsim.analysis.answer.advice import quote_max_load
from netsim.analysis.answer.capacity_summary import Bottlenecks, explain_max_load, find_bottlenecks
from netsim.analysis.answer.curve import draw_curve, fill_curve, is_curve_costly
from netsim.analysis.answer.defaults.table import find_in_max_load
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.verdict_summary import describe_load
from netsim.analysis.capacity.acceptance import accept, widen
from netsim.analysis.capacity.explain import list_failing_workloads
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import ENDINGS, Need, OutOfBudget
from netsim.analysis.experiment.rates import has_only_users_without_think_time
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.load import CapacityLimit


def prepare_search(runner: Runner, base: Experiment, original: Evidence) -> LoadSearch | None:
    """Return the search for a max load, or None if one of the peaks cannot be deployed.

    `original` is the evidence of the scenario's own runs.
    """
    peaks = runner.list_peaks(base, original)
    if not all(peak.length for peak in peaks):
        return None
    return LoadSearch(runner, peaks, wide_after_s=runner.allowances.bracket_s)


class _Limit:
    """One search for a max load, which publishes each stage in its place among `Answer.limits`."""

    def __init__(self, answer: Answer, base: Experiment, search: LoadSearch) -> None:
        self._answer = answer
        self._base = base
        self._search = search
        self._index = len(answer.limits)
        self._bottlenecks: Bottlenecks | None = None
        self._proposed: MaxLoad | None = None

    def find(self) -> CapacityLimit:
        """Bracket the max load, and name its bottleneck."""
        answer = self._answer
        try:
            self._proposed = self._search.run(answer.verdict)
            if self._proposed.sustained >= 1:
                # Ties between many limits take many runs, which must not crowd out the rows.
                answer.runner.set_need(Need.COVERAGE, after_s=answer.runner.allowances.bracket_s)
            self._bottlenecks = find_bottlenecks(answer.runner, self._proposed)
        except ENDINGS:
            if known := self._proposed or self._search.recall():
                self._publish(widen(known, answer.verdict))
            raise
        return self._publish(widen(self._proposed, answer.verdict))

    def refine(self) -> None:
        """Confirm the low end, draw the curve, and in the end narrow a bracket that is wide."""
        runner = self._answer.runner
        assert self._proposed is not None
        runner.set_need(Need.LOW_END)
        found = self._confirm(self._proposed)
        runner.set_need(Need.PRECISION if is_curve_costly(found) else Need.DETAIL)
        try:
            fill_curve(runner, found)
        finally:
            self._answer.update(curve=draw_curve(found, self._answer.summary.workload))
        if found.bracket.end_reason == "wide":
            runner.set_need(Need.PRECISION)
            narrow = replace(self._search, wide_after_s=None).run(self._answer.verdict)
            narrow.evidence = found.evidence | narrow.evidence
            self._confirm(narrow)

    def _confirm(self, proposed: MaxLoad) -> MaxLoad:
        answer = self._answer
        return self._publish(accept(answer.runner, self._base, proposed, answer.verdict)).found

    def _publish(self, found: MaxLoad) -> CapacityLimit:
        answer = self._answer
        old = answer.summary.capacity
        limit = explain_max_load(answer.runner, found, self._bottlenecks, answer.summary)
        answer.limits[self._index :] = [limit]
        answer.summary = limit.summary
        # Waiving a workload's checks does not change whether the whole load is sustained.
        whole = answer.limits[0].summary
        answer.update(load_status=whole.load_status, overload_reason=whole.overload_reason)
        if old and (new := limit.summary.capacity):
            for key, advice in list(answer.advice.items()):
                answer.advise(key, quote_max_load(advice, old, new))
        if not old or self._index:
            # The max load says more about the balancing than the runs at the current load.
            kept = [
                x
                for x in answer.defaults
                if x.default.in_balancing is None and x.decides != "max_load"
            ]
            answer.defaults = kept + find_in_max_load(limit.found)
        answer.announce_max_load()
        return limit


def _is_needed(answer: Answer) -> bool:
    if answer.limits or answer.summary.workload is None:
        return False
    return not has_only_users_without_think_time(answer.base.system)


def _run(answer: Answer) -> None:
    base = answer.original.experiment
    last = None
    while search := prepare_search(answer.runner, base, answer.original):
        last = _Limit(answer, base, search)
        failing = _list_workloads_that_hide_capacity(last.find())
        if not failing:
            break
        base = replace(base, waived=(*base.waived, *failing))
        others = replace(base, event="none", left_out=base.waived).loaded
        workload = describe_load(others, answer.verdict)["workload"]
        if workload is None:
            break
        answer.update(workload=workload, failing_workloads=base.waived)
    if last:
        with suppress(OutOfBudget):  # `Capacity.is_confirmed` says what is missing.
            last.refine()


def _list_workloads_that_hide_capacity(limit: CapacityLimit) -> list[str]:
    """Return the workloads that fail at any load, if the others have a max load to find."""
    found = limit.found
    if found.factor.value != 0:
        return []
    failing = list_failing_workloads(found.evidence[min(found.evidence)])
    # The capacity for internal traffic alone would be mistaken for that for the users.
    has_other_users = set(limit.summary.load_workloads) - {*failing, *found.peaks[0].waived}
    return failing if has_other_users else []


MAX_LOAD = Step(
    name="max_load", need=Need.HEADLINE, is_needed=_is_needed, run=_run, requires=("cpu",)
)
