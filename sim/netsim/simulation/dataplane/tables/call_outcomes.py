"""Counts the calls to each service by their start, as the requests of a workload are counted."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.results.records.accounts import CallHistory
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.schema.root import Scenario
from netsim.scenario.variants import cached_for_any_load
from netsim.simulation.dataplane.tables.request_stats import (
    FAILED_CALL_SHIFT,
    choose_outage_bucket_ps,
)

#: The table takes at most 4 MB. Hundreds of services therefore get longer buckets than a workload.
MAX_CELLS = 1 << 19


@cached_for_any_load
def number_callees(scenario: Scenario) -> dict[str, int]:
    """Return the column of each target of a call, from 1."""
    labels = dict.fromkeys(call.callee_label for call in get_call_graph(scenario).calls)
    return {label: number for number, label in enumerate(labels, 1)}


class CallTable(NamedTuple):
    """The shape of `RunState.call_outcomes`: a row per bucket and a column per callee."""

    bucket_ps: int
    bucket_count: int
    callee_count: int

    @classmethod
    def of(cls, scenario: Scenario) -> CallTable:
        """Return the shape for the whole duration of a scenario."""
        callee_count = len(number_callees(scenario))
        bucket_ps = choose_outage_bucket_ps(scenario.duration)
        while scenario.duration // bucket_ps * callee_count > MAX_CELLS:
            bucket_ps *= 2
        return cls(bucket_ps, -(-scenario.duration // bucket_ps), callee_count)


def collect_call_histories(
    scenario: Scenario, cells: Int64Array, duration_ps: int
) -> dict[str, CallHistory]:
    """Return the calls to each service that has failed any, or that a workload also sends to."""
    table = CallTable.of(scenario)
    rows = cells.reshape(table.bucket_count, table.callee_count)
    rows = rows[: -(-duration_ps // table.bucket_ps)]
    has_failures = rows.max(axis=0, initial=0) >> FAILED_CALL_SHIFT > 0
    entries = {edge.callee_label for edge in get_call_graph(scenario).workloads.values()}
    histories = {}
    for name, number in number_callees(scenario).items():
        if has_failures[number - 1] or name in entries:
            failed, ended = np.divmod(rows[:, number - 1], 1 << FAILED_CALL_SHIFT)
            histories[name] = CallHistory(
                table.bucket_ps, ended.astype(np.int32), failed.astype(np.int32)
            )
    return histories
