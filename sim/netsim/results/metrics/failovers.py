"""Failovers: when who knew of a fault, and when all was whole, over the replications."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from netsim.core.cause import why
from netsim.core.old_formatting import quantity
from netsim.core.stats.intervals import estimate_mean, round_for_output
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.outage import outage_s
from netsim.results.metrics.recovery import Miss, became, lost, merged, misses
from netsim.results.records.run_record import FAILOVER_MILESTONES, RunRecord

MAX_VIEWS = 100


def compute_failover_metrics(records: Sequence[RunRecord]) -> list[dict[str, object]]:
    """``failovers`` of ``result.json``: one row per fault and operation, in order of time.

    A fault at random times is in the replications at different places: the rows are those of the first
    replication, and the others give their samples where the same row stands there.
    """
    rows: list[dict[str, object]] = []
    for k, first in enumerate(records[0].failovers):
        with_it = [record for record in records if _has(record, k, first)]
        same = [record.failovers[k] for record in with_it]
        row: dict[str, object] = {"fault": first["fault"], "at_s": first["at_s"]}
        for name in FAILOVER_MILESTONES:
            if name not in first:  # takeover_s, without a virtual address
                continue
            samples = [_number(one.get(name)) for one in same]
            row[name] = estimate_mean(samples).within(0).to_dict() | {
                "samples": [round_for_output(x) for x in samples]
            }
        row["lost"] = round_for_output(sum(lost(record, k) for record in with_it) / len(with_it))
        row |= merged([became(record, k) for record in with_it if k < len(record.outcomes)])
        if row["outcome"] == "recovered" and not row["lost"]:
            row["cause"] = None  # what was cut short was at nothing
        felt = [_felt(record, k) for record in with_it]
        outages = [outage for outage, _, _ in felt]
        budgets = [budget for _, _, budget in felt]
        row["outage_s"] = estimate_mean(outages).within(0).to_dict() | {
            "samples": [round_for_output(x) for x in outages]
        }
        row["views"] = _thinned(records[0].views[k]) if k < len(records[0].views) else {}
        row["failed"] = sum(failed for _, failed, _ in felt)
        row["error_budget_min"] = estimate_mean(budgets).within(0).to_dict() | {
            "samples": [round_for_output(x) for x in budgets]
        }
        rows.append(row)
    return rows


def _has(record: RunRecord, k: int, row: Mapping[str, object]) -> bool:
    """Whether a replication has the same event at that place."""
    failover = record.failovers[k] if k < len(record.failovers) else {}
    return (failover.get("fault"), failover.get("at_s")) == (row["fault"], row["at_s"])


def _thinned(views: Mapping[str, float]) -> dict[str, float | None]:
    """At most `MAX_VIEWS` nodes of a large swarm, evenly from the first to the last that knew."""
    names = list(views)
    step = max(1.0, (len(names) - 1) / (MAX_VIEWS - 1))
    kept = [names[round(i * step)] for i in range(min(len(names), MAX_VIEWS))]
    return {name: round_for_output(views[name]) for name in kept}


def _felt(record: RunRecord, k: int) -> tuple[float | None, int, float | None]:
    """What clients felt of a replication's event number ``k`` up to the next one: the longest outage of a workload
    (s, None without load), how many requests that began then finally failed (in whole buckets), and the most that it
    took of a workload's error budget (min, None without load): each bucket's length times its share of failures, so
    a minute in which half of the requests fail counts as half a minute."""
    start = round(float(record.failovers[k]["at_s"] or 0) * PS_PER_S)
    later = [round(float(f["at_s"] or 0) * PS_PER_S) for f in record.failovers[k + 1 :]]
    end = min([t for t in later if t > start], default=record.duration_ps)
    worst, failed, budget = None, 0, None
    for workload in record.workloads.values():
        worst = max(worst or 0.0, outage_s(workload, record.duration_ps, start, end))
        buckets = workload.outage[start // workload.outage_ps : -(-end // workload.outage_ps)]
        failed += int(buckets[:, 1].sum())
        lost_ps = workload.outage_ps * float((buckets[:, 1] / np.maximum(1, buckets[:, 0])).sum())
        budget = max(budget or 0.0, lost_ps / (60 * PS_PER_S))
    return worst, failed, budget


HEADS = {
    "exit_detected_s": "exit seen",
    "gossip_removed_s": "rows gone",
    "node_down_s": "node down",
    "leader_elected_s": "new leader",
    "replaced_s": "replaced",
    "recovered_s": "whole",
    "node_back_s": "node back",
    "takeover_s": "address moved",
}


def failover_table(rows: Sequence[Mapping[str, Any]]) -> list[list[str]]:
    """The failover clock as cells: a head, then one row per event with means and the range of the samples (s), and the cause in
    the place of what did not come."""
    ends = [_end(row) for row in rows]
    shown = [
        name
        for name in FAILOVER_MILESTONES
        if name in ends or any(row.get(name, {}).get("value") is not None for row in rows)
    ]
    cells = [["event", "at", *(HEADS[name] for name in shown)]]
    for row, end in zip(rows, ends, strict=True):
        told = (_cell(row[name]) if name != end else _without(row, name) for name in shown)
        cells.append([str(row["fault"]), quantity(row["at_s"], "s"), *told])
    return cells


def _end(row: Mapping[str, Any]) -> str | None:
    """The number of an event in whose place its cause stands; None if all is well."""
    if row.get("outcome", "recovered") == "recovered" or not row.get("cause"):
        return None
    return (
        "replaced_s"
        if row["outcome"] != "degraded" and None in _samples(row["replaced_s"])
        else "recovered_s"
    )


def _without(row: Mapping[str, Any], name: str) -> str:
    """``never: 1 of 2 managers is no majority``, and before it what came in other replications."""
    reason = why(row["cause"]["text"])
    if row[name]["value"] is not None:
        return f"{_cell(row[name])}: {reason}"
    return f"{'not yet' if row['outcome'] is None else 'never'}: {reason}"


def _samples(estimate: Mapping[str, Any]) -> Sequence[float | None]:
    """One per replication; the mean where a result that others wrote tells no more."""
    return estimate.get("samples") or [estimate["value"]]


def _cell(estimate: Mapping[str, Any]) -> str:
    samples = _samples(estimate)
    known = [x for x in samples if x is not None]
    if not known:
        return "-"
    missing = len(samples) - len(known)
    text = quantity(estimate["value"], "s")
    if len(known) > 1:
        text += f" ({min(known):.3g} to {max(known):.3g})"
    return f"{text}, {missing} never" if missing else text


def failover_numbers(records: Sequence[RunRecord]) -> dict[str, list[float | None]]:
    """By metric, one number per replication: the worst of its faults; unknown if a fault never got so far.

    A fault to which a metric does not belong (a killed task makes no node down) does not count: it belongs to
    those faults in which it was reached in some replication.
    """
    numbers: dict[str, list[float | None]] = {}
    for name in FAILOVER_MILESTONES:
        belongs = {
            f["fault"] for record in records for f in record.failovers if f.get(name) is not None
        }
        numbers[name.removesuffix("_s")] = [
            _worst([_number(f.get(name)) for f in record.failovers if f["fault"] in belongs])
            for record in records
        ]
    return numbers


def failover_misses(records: Sequence[RunRecord]) -> dict[str, list[list[Miss]]]:
    """By metric, for each replication the events after which it should have come and did not."""
    return {
        name.removesuffix("_s"): [misses(record, name) for record in records]
        for name in FAILOVER_MILESTONES
    }


def _worst(values: Sequence[float | None]) -> float | None:
    known = [x for x in values if x is not None]
    return max(known) if known and len(known) == len(values) else None


def _number(value: str | float | None) -> float | None:
    return None if value is None else float(value)
