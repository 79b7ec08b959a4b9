"""Keeps track of the calls that simulated events have hit.

An event hits the calls to the services whose tasks it takes away. A crash is silent, so it tests
every call. An update closes its connections, so it is a separate test only for callers that
remember a task's address, and a drain adds nothing to that. A run covers a call in the events that
take a similar share of the tasks, and covers the calls to other services of the same role.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from netsim.analysis.failures.cases import count_task_requests
from netsim.analysis.failures.classes import MAX_EXPOSURE_RATIO
from netsim.analysis.failures.screening import ENTRY
from netsim.analysis.failures.series import CaseSeries
from netsim.results.schema.failure_matrix import LOSS_HORIZON_S, FailureCoverage
from netsim.scenario.fan_out import count_visits
from netsim.scenario.roles import number_roles


class Hit(NamedTuple):
    """What an event does to the calls to one service.

    Attributes:
        target: Equal for the hits that one run can stand for.
        share: The share of the calls that meet a lost task.
        stake: The calls that fail at worst: for good if the clients may not recover by themselves.
    """

    target: Hashable
    share: float
    stake: float


def iter_hits(series: CaseSeries) -> Iterator[Hit]:
    """Yield a hit for each service that a case tests, for the entry nodes, and for an overload."""
    traffic = series.screener.traffic
    prediction = series.prediction
    kind = series.case.description.kind
    if series.is_nearly_full or (series.runs and "utilization" in prediction.screening.doubts):
        # An overload hits every call, and only an event that leaves as little capacity shows it.
        utilization = prediction.screening.utilization
        yield Hit(kind, utilization, utilization * series.load_rps * LOSS_HORIZON_S)
    is_update = kind == "update"
    for name, share in prediction.shares.items():
        if is_update and name not in traffic.remembered:
            continue
        if name == ENTRY:
            rps = series.load_rps
            is_fragile = traffic.has_fragile_entry
        elif name in traffic.rps or name in traffic.fragile:
            rps = traffic.needed_rps.get(name, 0.0)
            is_fragile = name in traffic.fragile
            share = _measure_lost_share(series, name) or share
        else:
            continue
        time_s = LOSS_HORIZON_S if is_fragile else prediction.duration_s
        yield Hit((is_update, _get_role(series, name)), share, share * rps * time_s)


def _get_role(series: CaseSeries, name: str) -> Hashable:
    return number_roles(series.screener.model.scenario).get(name, name)


def _measure_lost_share(series: CaseSeries, name: str) -> float:
    """Return the lost tasks' share of the requests, if callers stick to some tasks, or else 0."""
    if name not in series.screener.traffic.sticky or not series.case.nodes:
        return 0.0
    tasks = series.screener.model.tasks_of(name)
    counts = [(x.node.name, count_task_requests(series.peak.pilot, x.name)) for x in tasks]
    lost = sum(count for node, count in counts if node in series.case.nodes)
    # A task that no caller chose in that run may be chosen in another.
    return (lost or 1) / sum(count or 1 for _, count in counts)


class Coverage:
    """The hits of some runs, and the kinds of their events."""

    def __init__(self, cases: Iterable[CaseSeries]) -> None:
        """Start with the runs that some cases have."""
        self._shares = defaultdict[Hashable, float](float)
        self._kinds = set[Hashable]()
        for series in cases:
            if series.during:
                self.add(series, iter_hits(series) if series.runs else ())

    def add(self, series: CaseSeries, hits: Iterable[Hit]) -> None:
        """Count a run of a case with its hits."""
        self._kinds.add(_get_kind(series))
        for hit in hits:
            self._shares[hit.target] = max(self._shares[hit.target], hit.share)

    def select_new(self, hits: Iterable[Hit]) -> list[Hit]:
        """Return the hits that no run has had, or only with a far smaller share."""
        return [x for x in hits if x.share >= MAX_EXPOSURE_RATIO * self._shares[x.target]]

    def has_kind(self, series: CaseSeries) -> bool:
        """Return whether an event of the same kind has a run."""
        return _get_kind(series) in self._kinds


def _get_kind(series: CaseSeries) -> Hashable:
    return series.row.kind, series.row.unlucky is not None


def count_calls(cases: Sequence[CaseSeries]) -> FailureCoverage:
    """Count the calls and workloads that the cases can hit, and those that their runs have."""
    silent = [x for x in cases if x.row.kind != "update"]
    if not any(x.case.nodes for x in silent):
        silent = list(cases)
    possible = {_get_role(x, name) for x in silent for name in x.prediction.shares}
    hit = {_get_role(x, name) for x in silent if x.during for name in x.prediction.shares}
    edges = count_visits(cases[0].screener.model.scenario)
    callees = [{_get_role(cases[0], member.name) for member in edge.serving} for edge in edges]
    return FailureCoverage(
        calls=sum(bool(roles & possible) for roles in callees),
        simulated=sum(bool(roles & hit) for roles in callees),
    )
