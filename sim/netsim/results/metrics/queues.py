"""Queues of messages, over the replications: how many came, what became of them, how long the queue was and how old its messages."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from netsim.core.old_formatting import duration, quantity
from netsim.core.stats.intervals import estimate_mean
from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import QueueRecord, RunRecord

#: What becomes of messages (count).
COUNTS = ("published", "done", "failed", "rejected", "dropped", "lost")


def queue_numbers(records: Sequence[RunRecord]) -> dict[str, dict[str, object]]:
    """``queues`` of ``result.json``."""
    numbers: dict[str, dict[str, object]] = {}
    for name in records[0].queues:
        queues, stations = (
            [one.queues[name] for one in records],
            [one.stations[name] for one in records],
        )
        means = [one.wait_sum_ps / one.waits / PS_PER_S if one.waits else None for one in stations]
        numbers[name] = {
            "depth": {part: _across(queues, f"depth_{part}") for part in ("mean", "most", "end")},
            "wait_s": {"mean": estimate_mean(means).within(0).to_dict()},
            "oldest_s": estimate_mean([one.oldest_ps / PS_PER_S for one in queues])
            .within(0)
            .to_dict(),
            **{count: _across(queues, count) for count in COUNTS},
        }
    return numbers


def _across(queues: Sequence[QueueRecord], number: str) -> Mapping[str, object]:
    return estimate_mean([float(getattr(one, number)) for one in queues]).within(0).to_dict()


def queue_lines(queues: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """A sentence for each of them."""
    return [_line(name, row) for name, row in queues.items()]


def _line(name: str, row: Mapping[str, Any]) -> str:
    depth, most = (quantity(row["depth"][part]["value"], "") for part in ("mean", "most"))
    text = f"{name}: {quantity(row['published']['value'], '')} messages, {depth} waiting in the mean and {most} at the most"
    text += f", the oldest for {duration(row['oldest_s']['value'])}"
    others = [
        f"{quantity(row[count]['value'], '')} {count}"
        for count in COUNTS[2:]
        if row[count]["value"]
    ]
    return f"{text}; {', '.join(others)}." if others else f"{text}."
