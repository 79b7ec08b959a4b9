"""Step 2: finds the max load and its bottleneck.

A workload that fails at any load would hide the capacity for the others. Its checks are waived,
and the search is repeated with its load.
"""

from __future__ import annotations

from dataclasses import replace

from netsim.analysis.answer.capacity_summary import explain_max_load
from netsim.analysis.answer.curve import draw_curve, fill_curve
from netsim.analysis.answer.defaults.table import find_in_max_load
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.answer.verdict_summary import describe_load
from netsim.analysis.capacity.explain import list_failing_workloads
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.budget import FRACTIONS, Share
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.rates import has_only_users_without_think_time
from netsim.analysis.experiment.run_length import EXPENSIVE_EVENTS
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.load import CapacityLimit
from netsim.results.schema.summary import Summary
from netsim.results.thresholds import work_kinds

#: A search for a large swarm has about this many runs, of about this length with their warm-up.
USUAL_RUNS = 5
USUAL_RUN_LENGTH_S = 16
#: The search may use this part of its share. The rest is for the runs that name the bottleneck.
SEARCH_FRACTION = 0.6


def _is_needed(answer: Answer) -> bool:
    has_requests = answer.summary.workload is not None
    return has_requests and not has_only_users_without_think_time(answer.base.system)


def estimate_trial_work_s(answer: Answer) -> float:
    """Return the work of one run of a search, which is sized by its requests."""
    size = answer.run_size
    if work_kinds.needs_whole_warmup(answer.base.system):
        return size.work_s
    events = max(EXPENSIVE_EVENTS, size.events_per_s * USUAL_RUN_LENGTH_S)
    return min(size.setup_work_s + answer.effort.hold_s, size.with_steady_load(events).work_s)


def _estimate_work_s(answer: Answer) -> float:
    return USUAL_RUNS * estimate_trial_work_s(answer)


def _run(answer: Answer) -> None:
    started_s = answer.runner.work_s
    base = answer.original.experiment
    summary = answer.summary
    while summary.workload:
        limit = _search(answer, base, summary)
        if limit is None:
            break
        _add_limit(answer, limit)
        failing = _list_workloads_that_hide_capacity(limit)
        if not failing:
            break
        base = replace(base, waived=(*base.waived, *failing))
        others = replace(base, event="none", left_out=base.waived).loaded
        workload = describe_load(others, answer.verdict)["workload"]
        summary = limit.summary.model_copy(
            update={"workload": workload, "failing_workloads": base.waived}
        )
    if answer.limits:
        last = answer.limits[-1]
        fill_curve(answer.runner, last.found, is_thorough=answer.effort.is_thorough)
        answer.update(curve=draw_curve(last.found, last.summary.workload))
        # The max load says more about the balancing than the runs at the current load.
        kept = [use for use in answer.defaults if use.default.in_balancing is None]
        answer.defaults = kept + find_in_max_load(last.found)
    answer.max_load_work_s = answer.runner.work_s - started_s


def prepare_search(runner: Runner, base: Experiment, original: Evidence) -> LoadSearch | None:
    """Return the search for a max load, or None if one of the peaks cannot be deployed.

    `original` is the evidence of the scenario's own runs.
    """
    peaks = runner.list_peaks(base, original)
    if not all(peak.length for peak in peaks):
        return None
    effort = runner.effort
    limit_s = runner.work_s + SEARCH_FRACTION * FRACTIONS[Share.MAX_LOAD] * effort.budget_s
    return LoadSearch(runner, peaks, stop=lambda: runner.work_s > limit_s, base=base)


def _search(answer: Answer, base: Experiment, summary: Summary) -> CapacityLimit | None:
    search = prepare_search(answer.runner, base, answer.original)
    if search is None:
        return None
    found = search.run(answer.verdict)
    return explain_max_load(answer.runner, found, summary)


def _add_limit(answer: Answer, limit: CapacityLimit) -> None:
    answer.limits.append(limit)
    answer.summary = limit.summary
    # Waiving a workload's checks does not change whether the whole load is sustained.
    whole = answer.limits[0].summary
    answer.update(load_status=whole.load_status, overload_reason=whole.overload_reason)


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
    name="max_load",
    share=Share.MAX_LOAD,
    is_needed=_is_needed,
    estimate_work_s=_estimate_work_s,
    run=_run,
    always_starts=True,
    requires=("cpu",),
)
