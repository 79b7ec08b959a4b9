"""Chooses how much of a case its runs need: which workloads, and which steps of a long event."""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterator

from netsim.analysis.experiment.observation import choose_window_s, estimate_event_s
from netsim.analysis.experiment.part import MIN_STEPS, Part, plan_batches
from netsim.analysis.experiment.run_length import estimate_longest_pool_cycle_s
from netsim.analysis.failures.cases import group_nodes_by_role
from netsim.analysis.failures.classes import split_by_traffic
from netsim.analysis.failures.series import CaseSeries
from netsim.network.model.rescheduling import Rescheduler
from netsim.scenario.load_factor import list_request_workloads
from netsim.simulation.runner.work import measure_run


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
    """Return a few steps that stand for an update or drain. Any other event has no steps."""
    case = series.case
    if case.drained:
        return Part(nodes=tuple(_choose_drained_nodes(series)))
    if case.description.kind == "update":
        return Part(polling_s=series.screener.traffic.notice_s[case.subject])
    return None


def estimate_work_s(series: CaseSeries, part: Part | None = None) -> float:
    """Return the expected work of one run of a case, or of a part of it."""
    model = series.screener.model
    pilot = series.peak.pilot
    event_s = estimate_event_s(model, series.case, part) if part else series.prediction.duration_s
    _, window_s = choose_window_s(model.scenario, pilot)
    cycle_s = estimate_longest_pool_cycle_s(model.scenario, pilot)
    length_s = series.screener.settling_s + event_s + cycle_s + window_s
    requests = series.screener.traffic.requests_by_workload
    left_out = sum(requests.get(name, 0.0) for name in series.case.left_out)
    share = 1 - left_out / (sum(requests.values()) or 1)
    size = measure_run(model, pilot)
    size = size._replace(
        events=share * size.events_per_s * length_s,
        length_s=length_s,
        has_control_plane=True,
        started_tasks=_count_started_tasks(series, part),
    )
    return size.work_s


def _count_started_tasks(series: CaseSeries, part: Part | None) -> float:
    model = series.screener.model
    case = series.case
    if case.description.kind == "update":
        batches = plan_batches(model, case.subject, part)
        return batches.size * batches.simulated
    nodes = {*case.nodes, *(part.shorten(case) if part else case).drained}
    return sum(task.node.name in nodes for task in model.tasks.values())


def _choose_drained_nodes(series: CaseSeries) -> Iterator[tuple[str, float]]:
    """Yield some nodes of each kind, each with the number of steps that it stands for."""
    model = series.screener.model
    # A task that moves to a node which is drained later moves again.
    scheduler = Rescheduler(model)
    moved = Counter[str]()
    for node in series.case.drained:
        moved[node] = scheduler.services_by_node[node].total()
        scheduler.drain_in_turn([node])
    for tasks_by_node in _iter_similar_nodes(series):
        count = math.ceil(MIN_STEPS * len(tasks_by_node) / len(model.nodes))
        chosen = list(tasks_by_node)[:count]
        simulated = sum(tasks_by_node[node] for node in chosen)
        repeats = sum(moved[node] for node in tasks_by_node) / simulated
        yield from ((node, max(1.0, repeats)) for node in chosen)


def _iter_similar_nodes(series: CaseSeries) -> Iterator[dict[str, int]]:
    """Yield the task counts of nodes with the same role, whole services and similar traffic."""
    model = series.screener.model
    rps = defaultdict[str, float](float)
    tasks = Counter[str]()
    sole = defaultdict[str, Counter[str]](Counter)
    placement = model.placement
    for name in series.case.description.services:
        for node, count in Counter(placement[name]).items():
            tasks[node] += count
            share = count / len(placement[name])
            rps[node] += share * series.screener.traffic.rps.get(name, 0.0)
            if share == 1:
                sole[node][name] = count
    for group in group_nodes_by_role(model, sole, with_constraints=False):
        for similar in split_by_traffic({node: rps[node] for node in group if tasks[node]}):
            yield {node: tasks[node] for node in group if node in similar}
