"""Counts the failed requests of a run by cause and time, and keeps samples of them."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.cause import Cause, CauseCode
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.results.records.accounts import Account
from netsim.results.records.failures import FailedRequests
from netsim.results.records.run_record import REQUEST_OUTCOMES, STALLED_REQUEST_AGE_PS, RunRecord
from netsim.results.schema.causes import SampleHop, SampleRequest
from netsim.scenario.incidents import list_incident_events
from netsim.simulation.dataplane.failures.backlog import BacklogFinder
from netsim.simulation.dataplane.failures.causes import name_failure
from netsim.simulation.dataplane.failures.failure import Failure, RecordedReason
from netsim.simulation.dataplane.failures.history import TaskHistory
from netsim.simulation.dataplane.failures.imbalance import ImbalanceFinder
from netsim.simulation.dataplane.failures.named import FailuresInSecond, NamedFailure
from netsim.simulation.dataplane.failures.names import RowNames
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.builder import TableBuilder
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.failures import CELLS_PER_HOP, FIRST_HOP_CELL, FailureRow
from netsim.simulation.dataplane.tables.request_stats import IN_FLIGHT_SENTINEL

_REASON_CELLS = len(RecordedReason._fields)
#: Grouping rows by a 64-bit hash is many times as fast as sorting whole rows.
_HASH_FACTORS = np.array([hash_name(name) | 1 for name in RecordedReason._fields], np.int64)
_START, _FINISH, _OUTCOME, _HOP_COUNT = (
    FailureRow.PLACES[name] for name in ("start_ps", "finish_ps", "outcome", "hop_count")
)
#: A swarm that recovers changes after every few failures, and NumPy is slow on so few rows.
MIN_ROWS_PER_TALLY = 1024
#: These name a node, but are between nodes.
_CAUSES_BETWEEN_NODES = (CauseCode.PARTITION, CauseCode.BLOCKED)


@dataclass(slots=True)
class _Tally:
    """The requests with one name in one second: one of them, their number, and their `counts`."""

    sample: Int64Array
    total: int = 0
    from_warmup: int = 0
    counts: dict[int, list[int]] = field(default_factory=dict)


class FailureLog:
    """The failures of one run. Its size depends on the causes, not on the number of requests."""

    def __init__(self, builder: TableBuilder) -> None:
        self.history = TaskHistory(builder.topology)
        self._names = RowNames(builder)
        self._stats = builder.topology.request_stats
        events = list_incident_events(builder.topology.scenario)
        self._first_event_ps = min((event.at for event in events), default=NEVER)
        self._numbers: dict[NamedFailure, int] = {}
        # By the number of a failure: the silent services, and whether a connection was open.
        self._silent_callees: dict[int, set[tuple[str, bool]]] = {}
        # Valid until the history changes.
        self._number_by_hash: dict[int, int] = {}
        self._change_count = 0
        # By the number of a failure and the second whose state explains it.
        self._tallies: dict[tuple[int, int], _Tally] = {}
        # Rows that have been named but not tallied, with their numbers and explaining times.
        self._named: list[tuple[Int64Array, Int64Array, Int64Array]] = []
        self._named_count = 0

    def add(self, run: RunState, rows: Int64Array) -> None:
        """Count `FailureRow`s, all of which must have ended since the history last changed."""
        is_hit = (rows[:, _FINISH] >= self._first_event_ps) & (rows[:, _OUTCOME] > 0)
        rows = rows[((rows[:, _START] >= 0) | is_hit) & (rows[:, _START] < self._stats.duration_ps)]
        start_ps = rows[:, _START]
        finish_ps = rows[:, _FINISH]
        is_long = finish_ps - start_ps >= STALLED_REQUEST_AGE_PS
        # A request that hangs is explained by the state during most of its wait.
        explained_ps = np.where(is_long, (start_ps + finish_ps) // 2, start_ps).clip(0)
        self._named.append((rows, self._identify(run, rows, explained_ps), explained_ps))
        self._named_count += len(rows)
        if self._named_count >= MIN_ROWS_PER_TALLY:
            self._tally_named_rows()

    def _tally_named_rows(self) -> None:
        if not self._named:
            return
        rows, numbers, explained_ps = map(np.concatenate, zip(*self._named, strict=True))
        self._named, self._named_count = [], 0
        tallies, indexes = self._add_to_tallies(rows, numbers, explained_ps)
        is_measured = rows[:, _START] >= 0
        for index in indexes[~is_measured].tolist():
            tallies[index].from_warmup += 1
        rows, indexes = rows[is_measured], indexes[is_measured]
        start_ps = rows[:, _START]
        finish_ps = rows[:, _FINISH]
        outcome = rows[:, _OUTCOME]
        is_long = finish_ps - start_ps >= STALLED_REQUEST_AGE_PS
        is_open = outcome == IN_FLIGHT_SENTINEL
        is_stall = is_long & ~is_open
        deadlines_ps = self._stats.deadlines_ps[rows[:, FailureRow.PLACES["workload_id"]]]
        is_failed = outcome > 0  # Completed requests have 0, and open ones a negative number.
        is_late = (outcome == 0) & (finish_ps - start_ps >= deadlines_ps)
        # The columns are those of `FailedRequests.counts`.
        for column, sign, times_ps, selected in (
            (0, 1, start_ps, is_failed),
            (1, 1, start_ps, is_open),
            (2, 1, start_ps, is_stall),
            (2, -1, finish_ps, is_stall & (finish_ps < self._stats.duration_ps)),
            (3, 1, start_ps, is_late),
        ):
            buckets = times_ps[selected] // self._stats.outage_ps
            for index, bucket, count in _group(indexes[selected], buckets):
                tallies[index].counts.setdefault(bucket, [0, 0, 0, 0])[column] += sign * count

    def _add_to_tallies(
        self, rows: Int64Array, numbers: Int64Array, times_ps: Int64Array
    ) -> tuple[list[_Tally], Int64Array]:
        """Add rows to the totals. Return the tallies concerned, and each row's index in them."""
        keys, firsts, indexes, counts = np.unique(
            numbers << 32 | times_ps // PS_PER_S,
            return_index=True,
            return_inverse=True,
            return_counts=True,
        )
        tallies = []
        for key, first, count in np.column_stack([keys, firsts, counts]).tolist():
            tally = self._tallies.setdefault(divmod(key, 1 << 32), _Tally(rows[first].copy()))
            tally.total += count
            tallies.append(tally)
        return tallies, indexes

    def _identify(self, run: RunState, rows: Int64Array, times_ps: Int64Array) -> Int64Array:
        """Return the number of each row's cause. Equal rows between two changes are named once."""
        changes_ps = self.history.change_times_ps
        known = self._number_by_hash
        if self._change_count != len(changes_ps):
            self._change_count = len(changes_ps)
            known.clear()
        periods = self.history.find_periods(times_ps)
        hashes, firsts, inverse = np.unique(
            rows[:, :_REASON_CELLS] @ _HASH_FACTORS + periods,
            return_index=True,
            return_inverse=True,
        )
        for first, key in sorted(zip(firsts.tolist(), hashes.tolist(), strict=True)):
            if key not in known:
                failure = self._resolve(run, rows[first], int(times_ps[first]))
                known[key] = self._numbers.setdefault(name_failure(failure), len(self._numbers))
                if failure.is_unanswered:
                    callee = failure.call.callee, failure.is_on_silent_connection
                    self._silent_callees.setdefault(known[key], set()).add(callee)
        return np.array([known[key] for key in hashes.tolist()], np.int64)[inverse]

    def _resolve(self, run: RunState, row: Int64Array, time_ps: int) -> Failure:
        reason = RecordedReason(*row[:_REASON_CELLS].tolist())
        return Failure(run, self._names, self.history, reason, time_ps)

    def collect(
        self,
        run: RunState,
        record: RunRecord,
        get_account: Callable[[str], Account],
        refine: Callable[[NamedFailure], Cause],
        event_times_s: Sequence[float],
        find_events: Callable[[NamedFailure, int], tuple[int, ...]],
    ) -> list[FailedRequests]:
        """Return the failures of a finished run by root cause, with a sample for each event.

        `refine` adds what only the control plane knows. `find_events` receives a root cause and
        a second, and returns `FailedRequests.events`.
        """
        self._tally_named_rows()
        if not self._tallies:
            return []
        names = list(self._numbers)
        tallies = {(names[n], second): x for (n, second), x in sorted(self._tallies.items())}
        roots = self._find_root_causes(tallies, record, get_account)
        records = []
        events = {key: find_events(roots[key], key[1]) for key in tallies}
        groups = group_by_key(((roots[key], events[key]), key) for key in tallies)
        for (root, indexes), keys in groups.items():
            # A request that met the cause itself shows it better than one that waited behind it.
            direct = [
                (x, second) for x, second in keys if x.cause == root.cause and not x.is_indirect
            ]
            rows = [tallies[key].sample for key in direct or keys]
            cause = refine(root)
            is_at_node = cause.link is not None or cause.where in self._names.topology.model.nodes
            numbers = {self._numbers[named] for named, _ in keys}
            silent = sorted({x for each in numbers for x in self._silent_callees.get(each, ())})
            records.append(
                FailedRequests(
                    workload=root.workload,
                    cause=cause,
                    queue=root.queue,
                    is_optional=root.is_optional,
                    counts=_sum_counts([tallies[key] for key in keys]),
                    samples=self._select_samples(run, rows, event_times_s),
                    client_setting=root.client_setting,
                    timer_ps=root.timer_ps,
                    from_warmup=sum(tallies[key].from_warmup for key in keys),
                    is_per_connection=root.is_per_connection,
                    ejects_task=root.ejects_task,
                    mechanism=root.mechanism,
                    is_at_node=is_at_node and cause.code not in _CAUSES_BETWEEN_NODES,
                    is_backlog=root.is_backlog,
                    events=indexes,
                    abandoned_at=root.abandoned_at,
                    silent_callees=tuple(name for name, is_open in silent if is_open),
                    unanswered_callees=tuple(dict.fromkeys(name for name, _ in silent)),
                )
            )
        return records

    def _find_root_causes(
        self,
        tallies: Mapping[FailuresInSecond, _Tally],
        record: RunRecord,
        get_account: Callable[[str], Account],
    ) -> dict[FailuresInSecond, NamedFailure]:
        topology = self._names.topology
        totals = {key: tally.total for key, tally in tallies.items()}
        outages = BacklogFinder(topology.scenario, record, self.history).find_outages(totals)
        imbalance = ImbalanceFinder(topology, record, self.history, get_account)
        roots = {}
        for named, second in tallies:
            root = outages.get((named, second)) or imbalance.explain(named, second) or named
            roots[named, second] = root._replace(busy_task="", is_indirect=False)
        return roots

    def _select_samples(
        self, run: RunState, rows: Sequence[Int64Array], event_times_s: Sequence[float]
    ) -> tuple[SampleRequest, ...]:
        rows = sorted(rows, key=lambda row: row[_FINISH])
        events = np.searchsorted(event_times_s, [row[_FINISH] / PS_PER_S for row in rows], "right")
        by_event = group_by_key(zip(events.tolist(), rows, strict=True))
        # The first failures after an event are not typical, because they were in flight.
        middles = (each[len(each) // 2] for event, each in by_event.items() if event)
        return tuple(self._build_sample(run, row) for row in middles)

    def _build_sample(self, run: RunState, row: Int64Array) -> SampleRequest:
        start_ps = int(row[_START])
        hops = list[SampleHop]()
        # A sample shows places only. Its cause is that of its record, which `add` has found.
        failure = self._resolve(run, row, start_ps)
        cells = row[FIRST_HOP_CELL:][: CELLS_PER_HOP * row[_HOP_COUNT]].reshape(-1, CELLS_PER_HOP)
        for client_id, routes_id, began_ps, ended_ps in cells.tolist():
            call = self._names.get_call(run, failure.workload, client_id, routes_id)
            node = call.server.node if call.server else None
            is_last = len(hops) == len(cells) - 1
            hops.append(
                SampleHop(
                    caller=call.caller,
                    callee=call.callee,
                    node=call.entry_node if is_last and call.entry_node == failure.node else node,
                    start_s=(began_ps - start_ps) / PS_PER_S,
                    end_s=(ended_ps - start_ps) / PS_PER_S,
                    devices=self._names.list_devices(run, routes_id),
                    failed_at=failure.place if is_last else None,
                )
            )
        error = REQUEST_OUTCOMES[row[_OUTCOME]] if row[_OUTCOME] > 0 else "stalled"
        return SampleRequest(
            workload=failure.workload, at_s=start_ps / PS_PER_S, error=error, hops=tuple(hops)
        )


def _group(numbers: Int64Array, buckets: Int64Array) -> list[Any]:
    """Return each distinct number and bucket, with its count."""
    if not len(numbers):
        return []
    keys, counts = np.unique(numbers << 32 | buckets, return_counts=True)
    return list(np.column_stack([*np.divmod(keys, 1 << 32), counts]).tolist())


def _sum_counts(tallies: Sequence[_Tally]) -> dict[int, list[int]]:
    by_bucket = group_by_key(item for tally in tallies for item in tally.counts.items())
    sums = {}
    for bucket, rows in sorted(by_bucket.items()):
        sums[bucket] = [sum(column) for column in zip(*rows, strict=True)]
    return sums
