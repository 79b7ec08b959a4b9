"""Chooses how much of a case its runs need: which workloads, and which steps of a long event."""

from __future__ import annotations

from weakref import WeakKeyDictionary

from netsim.analysis.experiment.observation import choose_window_s, estimate_event_s
from netsim.analysis.experiment.part import MIN_STEPS, Part, plan_batches
from netsim.analysis.experiment.run_length import estimate_longest_pool_cycle_s
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.series import CaseSeries
from netsim.scenario.load_factor import list_request_workloads
from netsim.simulation.runner.work import RunSize, measure_run

#: Hundreds of cases can share a screener, and this takes time for each of hundreds of workloads.
_NO_FAULT_RUNS = WeakKeyDictionary[Screener, tuple[RunSize, float]]()


def list_unrelated_workloads(series: CaseSeries) -> tuple[str, ...]:
    """Return the workloads that share no service with those which an update or outage can hit.

    They still share nodes and links, so there are none if the event makes one of those busy.
    """
    if series.case.description.kind not in ("update", "external"):
        return ()
    reaching = series.screener.traffic.workloads
    related = set(reaching.get(series.case.subject, ()))
    if not related or "utilization" in series.prediction.screening.doubts:
        return ()
    while shared := [x for x in reaching.values() if x & related and x - related]:
        related.update(*shared)
    names = list_request_workloads(series.screener.model.scenario)
    return tuple(name for name in names if name not in related)


def choose_part(series: CaseSeries) -> Part | None:
    """Return a few steps of an update or drain. Any other event has no steps."""
    case = series.case
    if case.drained:
        return Part(nodes=_choose_drained_nodes(series))
    if case.description.kind == "update":
        size = plan_batches(series.screener.model, case.subject, None).size
        return Part(MIN_STEPS * size, series.screener.traffic.notice_s[case.subject])
    return None


def estimate_work_s(series: CaseSeries, part: Part | None = None) -> float:
    """Return the expected work of one run of a case, or of a part of it."""
    model = series.screener.model
    event_s = estimate_event_s(model, series.case, part) if part else series.prediction.duration_s
    size, watched_s = _measure_no_fault_run(series)
    length_s = series.screener.settling_s + event_s + watched_s
    requests = series.screener.traffic.requests_by_workload
    left_out = sum(requests.get(name, 0.0) for name in series.case.left_out)
    share = 1 - left_out / (sum(requests.values()) or 1)
    size = size._replace(
        events=share * size.events_per_s * length_s,
        length_s=length_s,
        has_control_plane=True,
        started_tasks=_count_started_tasks(series, part),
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


def _count_started_tasks(series: CaseSeries, part: Part | None) -> float:
    model = series.screener.model
    case = series.case
    if case.description.kind == "update":
        batches = plan_batches(model, case.subject, part)
        return batches.size * batches.simulated
    if case.is_cold_start:
        return len(model.tasks)
    nodes = {*case.nodes, *(part.shorten(case) if part else case).drained}
    return sum(task.node.name in nodes for task in model.tasks.values())


def _choose_drained_nodes(series: CaseSeries) -> tuple[str, ...]:
    """Return the nodes with tasks whose drain puts the most requests at risk, in their order."""
    risks = series.screener.estimate_drain_risks(series.case)
    used = {task.node.name for task in series.screener.model.tasks.values()}
    chosen = sorted(filter(used.__contains__, risks), key=lambda node: -risks[node])[:MIN_STEPS]
    return tuple(node for node in risks if node in chosen)
