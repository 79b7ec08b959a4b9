"""Services that change by themselves, over the replications: what jobs have completed, what a rule has kept running."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from netsim.core.old_formatting import quantity, with_interval
from netsim.core.stats.intervals import estimate_mean, round_for_output
from netsim.results.records.run_record import RunRecord

#: Numbers that are a time (s); the others are counts.
TIMES = ("over_s",)


def service_numbers(records: Sequence[RunRecord]) -> dict[str, dict[str, object]]:
    """``services`` of ``result.json``: mean and interval of each number, and its samples, one per replication."""
    by_service: dict[str, dict[str, object]] = {}
    for name, numbers in records[0].services.items():
        by_service[name] = {}
        for number in numbers:
            samples = [record.services[name][number] for record in records]
            mean = estimate_mean(samples) if number in TIMES else estimate_mean(samples).within(0)
            by_service[name][number] = mean.to_dict() | {
                "samples": [round_for_output(x) for x in samples]
            }
    return by_service


def service_lines(services: Mapping[str, Mapping[str, Any]]) -> list[str]:
    """A sentence for each of them."""
    return [
        _job(name, row) if "completed" in row else _rule(name, row)
        for name, row in services.items()
    ]


def _job(name: str, row: Mapping[str, Any]) -> str:
    samples = row["over_s"]["samples"]
    over = sum(x is not None for x in samples)
    text = f"{name}: {_count(row['completed'])} tasks completed"
    if row["failed"]["value"]:
        text += f", {_count(row['failed'])} failed"
    if not over:
        return f"{text}; the job is not over at the end."
    text += f"; the job was over at {with_interval(row['over_s'], 's')}"
    return (
        f"{text}." if over == len(samples) else f"{text}, in {over} of {len(samples)} replications."
    )


def _rule(name: str, row: Mapping[str, Any]) -> str:
    most = max((x for x in row["replicas_max"]["samples"] if x is not None), default=0)
    return (
        f"{name}: {_count(row['replicas_mean'])} replicas wanted in the mean, at most {most:.0f}; "
        f"{_count(row['decisions'])} decisions of its rule."
    )


def _count(estimate: Mapping[str, Any]) -> str:
    """A count, with its interval where replications differ."""
    return (
        quantity(estimate["value"], "")
        if estimate["low"] == estimate["high"]
        else with_interval(estimate, "")
    )
