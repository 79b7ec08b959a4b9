"""Decides which events may share a run. `attribution` then checks that this was safe.

- Updates share a run unless one service calls the other, or both are down on one workload's path.
- Crashes share a run while several of them together take only a small part of any service, node
  group or the entry. One of them may be a manager, but not the leader.
- Hanging external services share a run if no workload reaches two of them.

No two events of a run may touch the same queue, asynchronous call, sessions or replica set, because
the failures there record no event. An event that is expected to leave damage runs alone.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from netsim.analysis.failures.series import CaseSeries
from netsim.results.schema.outcome import Outcome

#: Several crashes take at most this share of a service's tasks, so each hides little of another.
MAX_LOST_SHARE = 0.15
#: Events share a run if they last at most this many times as long as its first one, or up to the
#: second number of seconds. A run lasts as long as its longest event.
MAX_DURATION_RATIO, SHORT_EVENT_S = 1.5, 60


def is_shareable(series: CaseSeries) -> bool:
    """Return whether an event can share a run with any other."""
    row = series.case.description
    prediction = series.prediction
    is_plain = prediction.outcome is Outcome.RECOVERS and not (row.has_leader or row.unlucky)
    return row.kind in ("node", "update", "external") and is_plain and not prediction.lost_data


def pack(first: CaseSeries, others: Iterable[CaseSeries], max_tasks: float) -> list[CaseSeries]:
    """Return an event, and those others that fit into its run, until they replace `max_tasks`."""
    shared = _Pack(first)
    for series in others:
        if shared.tasks >= max_tasks:
            break
        if shared.fits(series):
            shared.add(series)
    return shared.members


class _Pack:
    """The events of one run, and what they claim."""

    def __init__(self, first: CaseSeries) -> None:
        self._first = first
        self.members = list[CaseSeries]()
        self.tasks = 0.0
        self._claimed = set[Hashable]()
        self._lost = dict[Hashable, float]()
        self.add(first)

    def fits(self, series: CaseSeries) -> bool:
        first = self._first
        if series.peak is not first.peak or series.row_kind != first.row_kind:
            return False
        max_s = max(SHORT_EVENT_S, MAX_DURATION_RATIO * first.sampled_duration_s)
        if series.sampled_duration_s > max_s or not self._claimed.isdisjoint(_list_claims(series)):
            return False
        shares = _measure_lost_shares(series).items()
        return all(
            self._lost[x] + share <= MAX_LOST_SHARE for x, share in shares if x in self._lost
        )

    def add(self, series: CaseSeries) -> None:
        self.members.append(series)
        self.tasks += series.step_share * series.started_tasks
        self._claimed |= _list_claims(series)
        for part, share in _measure_lost_shares(series).items():
            self._lost[part] = self._lost.get(part, 0.0) + share


def _list_claims(series: CaseSeries) -> set[Hashable]:
    """Return the things that only one event of a run may touch. A link between two is a set."""
    reach = series.screener.reach
    footprint = series.footprint
    claims: set[Hashable] = {*footprint.background}
    for name in footprint.services:
        claims.update(frozenset((name, other)) for other in reach.partners[name])
    if series.row_kind == "node":
        is_manager = series.screener.model.nodes[series.case.subject].role == "manager"
        return claims | {"manager"} if is_manager else claims
    name = series.case.subject
    calls = series.screener.model.graph.calls_by_caller.get(name, ())
    # A restarted caller has no stale address or connection, which is what an update leaves behind.
    neighbors = reach.callers[name].union(*(call.callees for call in calls))
    claims.update(frozenset((name, other)) for other in neighbors)
    if series.prediction.screening.services_down:
        claims.update(("down", workload) for workload in footprint.workloads)
    return claims


def _measure_lost_shares(series: CaseSeries) -> dict[Hashable, float]:
    """Return the share of each service, of its node group and of the entry that a crash takes."""
    if series.row_kind != "node":
        return {}
    screener = series.screener
    node = screener.model.nodes[series.case.subject]
    shares: dict[Hashable, float] = {
        x: series.prediction.shares[x] for x in series.footprint.services
    }
    shares["group", node.group] = 1 / screener.model.scenario.nodes[node.group].count
    if node.name in screener.traffic.entry_nodes:
        shares["entry",] = 1 / len(screener.traffic.entry_nodes)
    return shares
