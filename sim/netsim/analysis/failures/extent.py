"""Chooses how much of the load the first run of each case has, and estimates its work."""

from __future__ import annotations

from collections.abc import Sequence
from weakref import WeakKeyDictionary

from netsim.analysis.experiment.observation import choose_window_s
from netsim.analysis.experiment.run_length import estimate_longest_pool_cycle_s
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.validity import NEAR_SATURATION
from netsim.core.time_units import PS_PER_S
from netsim.scenario.load_factor import list_request_workloads
from netsim.simulation.runner.work import RunSize, measure_run

#: The shares of the load at which rows may run. A larger one would save too little.
LOAD_SHARES = (0.25, 0.1, 0.05, 0.02, 0.01)
#: A light run keeps this many requests a second, so that it sees an outage of a few percent.
MIN_LIGHT_RPS = 50
#: A run is not made lighter unless that leaves at most this part of its work.
MAX_WORK_FRACTION = 0.9
#: Hundreds of cases can share a screener, and this takes time for each of hundreds of workloads.
_NO_FAULT_RUNS = WeakKeyDictionary[Screener, tuple[RunSize, float]]()


def choose_load_share(cases: Sequence[CaseSeries], max_work_s: float) -> float:
    """Return the highest share of the load at which a run of each case fits into some work."""
    load_rps = min((series.load_rps for series in cases), default=0.0)
    share = 1.0
    work_s = sum(map(estimate_work_s, cases))
    for lighter in LOAD_SHARES:
        if work_s <= max_work_s or lighter * load_rps < MIN_LIGHT_RPS:
            break
        lighter_s = sum(estimate_work_s(series, lighter) for series in cases)
        if lighter_s <= MAX_WORK_FRACTION * work_s:
            share, work_s = lighter, lighter_s
    return share


def fit_load_share(series: CaseSeries, load_share: float) -> float:
    """Return the share for the first run of one case, given that of the matrix.

    The case of a rare workload takes hardly longer at the full load. That of a service which no
    request reaches shows nothing at any load.
    """
    if load_share < 1 and series.case.subject in series.screener.unreached:
        return LOAD_SHARES[-1]
    is_worthwhile = estimate_work_s(series, load_share) <= MAX_WORK_FRACTION * estimate_work_s(
        series
    )
    return load_share if is_worthwhile else 1.0


def list_unrelated_workloads(series: CaseSeries) -> tuple[str, ...]:
    """Return the workloads that do not reach the service of an update or outage.

    They still share its nodes, so there are none if those are busy.
    """
    case = series.case
    screener = series.screener
    related = screener.traffic.workloads.get(case.subject)
    if case.description.kind not in ("update", "external") or not related:
        return ()
    nodes = {task.node.cpu_resource_name for task in screener.model.services.get(case.subject, ())}
    if any(screener.peaks.before.get(name, 0.0) > NEAR_SATURATION for name in nodes):
        return ()
    names = list_request_workloads(screener.model.scenario)
    return tuple(name for name in names if name not in related)


def estimate_work_s(series: CaseSeries, load_share: float = 1.0) -> float:
    """Return the expected work of one run of a case."""
    size, watched_s = _measure_no_fault_run(series)
    is_hastened = load_share < 1 and series.case.subject in series.screener.unreached
    length_s = series.screener.settling_s + watched_s
    length_s += 0 if is_hastened else series.prediction.duration_s
    if series.figure_runs and series.row.is_ongoing:  # It waits for every timer at any load.
        length_s = max(length_s, series.figure_runs[-1].record.simulated_ps / PS_PER_S)
    requests = series.screener.traffic.requests_by_workload
    left_out = sum(requests.get(name, 0.0) for name in series.case.left_out)
    share = load_share * (1 - left_out / (sum(requests.values()) or 1))
    size = size._replace(
        events=share * size.events_per_s * length_s,
        past_connections=round(share * size.past_connections),
        length_s=length_s,
        has_control_plane=True,
        started_tasks=_count_started_tasks(series),
    )
    return size.work_s


def _measure_no_fault_run(series: CaseSeries) -> tuple[RunSize, float]:
    """Return the size of the pilot, and the seconds for which a run goes on after any event."""
    screener = series.screener
    if screener not in _NO_FAULT_RUNS:
        scenario = screener.model.scenario
        pilot = series.peak.pilot
        _, window_s = choose_window_s(scenario, pilot)
        watched_s = window_s + estimate_longest_pool_cycle_s(scenario, pilot)
        _NO_FAULT_RUNS[screener] = measure_run(screener.model, pilot), watched_s
    return _NO_FAULT_RUNS[screener]


def _count_started_tasks(series: CaseSeries) -> int:
    model = series.screener.model
    case = series.case
    if case.description.kind == "update":
        return len(model.services[case.subject])
    if case.is_cold_start:
        return len(model.tasks)
    nodes = {*case.nodes, *case.drained}
    return sum(task.node.name in nodes for task in model.tasks.values())
