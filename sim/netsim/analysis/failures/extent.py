"""Chooses how much of each case its first run has, and estimates the work of a run.

A case has the full rate of the workloads that reach it, and all of its steps, as far as that takes
little more work than its light run. A long drain or update always begins as a sample.
"""

from __future__ import annotations

from collections.abc import Sequence
from weakref import WeakKeyDictionary

from netsim.analysis.experiment.case import WHOLE, Extent
from netsim.analysis.experiment.observation import choose_window_s
from netsim.analysis.experiment.run_length import estimate_longest_pool_cycle_s
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.validity import NEAR_SATURATION
from netsim.core.stats.intervals import compute_poisson_interval
from netsim.core.time_units import PS_PER_S
from netsim.results.schema.failure_matrix import are_losses_similar
from netsim.scenario.load_factor import list_request_workloads
from netsim.simulation.runner.work import RunSize, measure_run

#: The shares of the load at which rows may run. A larger one would save too little.
LOAD_SHARES = (0.25, 0.1, 0.05, 0.02, 0.01)
#: With this share, the sample of an update that fails 500 requests counts five of them.
MIN_UPDATE_SHARE = 0.05
#: A light run keeps this many requests a second, so that it sees an outage of a few percent.
MIN_LIGHT_RPS = 50
#: The rows get no smaller share unless that leaves at most this part of their work.
MAX_WORK_FRACTION = 0.9
#: A row gets the full load if that takes at most this multiple of the work of a light run.
MAX_FULL_RATE_COST = 2
#: The same in a large matrix, where the budget may end before every row has had a run.
MAX_LARGE_FULL_RATE_COST = 1.25
#: The 95% interval of a Poisson count of this size is within a fifth of it.
PRECISE_COUNT = 100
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
        lighter_s = sum(estimate_work_s(series, Extent(lighter)) for series in cases)
        if lighter_s <= MAX_WORK_FRACTION * work_s:
            share, work_s = lighter, lighter_s
    return share


def choose_extent(series: CaseSeries, load_share: float, *, is_large: bool = False) -> Extent:
    """Return how much of a case its first run has, given the share of the matrix."""
    step_share = series.step_share
    # A sample gets more of the load, so that it sees as many failures. A large drain has enough.
    shares = (each for each in LOAD_SHARES if each * step_share <= load_share < 1)
    share = load_share if is_large and series.case.drained else max(shares, default=load_share)
    light = Extent(share, is_sampled=step_share < 1)
    ratio = MAX_LARGE_FULL_RATE_COST if is_large else MAX_FULL_RATE_COST
    max_work_s = ratio * estimate_work_s(series, light)
    extents = (WHOLE, light._replace(load_share=1.0), light)
    return next(each for each in extents if estimate_work_s(series, each) <= max_work_s)


def choose_shared_extent(series: CaseSeries, load_share: float) -> Extent:
    """Return the same for a run that it shares with others of its kind, which have one share."""
    if series.row_kind == "update":
        load_share = max(load_share, MIN_UPDATE_SHARE)
    return Extent(load_share, is_sampled=series.step_share < 1)


def choose_sharper_extent(series: CaseSeries) -> Extent | None:
    """Return a higher share of the load, if a light run has counted too few failures for a row."""
    run = series.figure_runs[0]
    count = run.impact.failed * run.counted_share
    bounds = (each / run.counted_share for each in compute_poisson_interval(count))
    if not count or all(are_losses_similar(run.impact.failed, each) for each in bounds):
        return None
    higher = [each for each in LOAD_SHARES if each > run.load_share]
    enough = (each for each in higher if count * each / run.load_share >= PRECISE_COUNT)
    return Extent(min(enough, default=higher[0]), bool(run.sample)) if higher else None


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


def estimate_work_s(series: CaseSeries, extent: Extent = WHOLE) -> float:
    """Return the expected work of one run of a case."""
    if extent not in series.estimates_s:
        series.estimates_s[extent] = _estimate_size(series, extent).work_s
    return series.estimates_s[extent]


def count_tasks_for_work(series: CaseSeries, work_s: float) -> float:
    """Return how many tasks of a case's swarm can be replaced with some work."""
    size, _ = _measure_no_fault_run(series)
    return work_s / (size._replace(started_tasks=size.started_tasks + 1).work_s - size.work_s)


def _estimate_size(series: CaseSeries, extent: Extent) -> RunSize:
    size, watched_s = _measure_no_fault_run(series)
    load_share = extent.load_share
    step_share = series.step_share if extent.is_sampled else 1.0
    length_s = series.screener.settling_s + watched_s + step_share * series.prediction.duration_s
    if series.figure_runs and series.row.is_ongoing:  # It waits for every timer at any load.
        length_s = max(length_s, series.figure_runs[-1].record.simulated_ps / PS_PER_S)
    requests = series.screener.traffic.requests_by_workload
    left_out = sum(requests.get(name, 0.0) for name in series.case.left_out)
    share = load_share * (1 - left_out / (sum(requests.values()) or 1))
    return size._replace(
        events=share * size.events_per_s * length_s,
        past_connections=round(share * size.past_connections),
        length_s=length_s,
        has_control_plane=True,
        started_tasks=round(step_share * series.started_tasks),
    )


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
