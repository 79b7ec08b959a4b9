"""Summarizes the requests of a trial or a run, and decides whether two sides agree."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Sequence
from pathlib import Path
from statistics import fmean
from typing import Any

from validation.overload.cases import EVENT_START_S, Case

RECORDINGS = Path(__file__).parents[2] / "tests" / "data" / "overload"
#: Two figures agree within this factor, or within their `SLACK`.
MAX_RATIO = 1.5
SLACK = {"failed": 15, "served": 15, "errors_s": 3, "mean_s": 0.05}
#: A system has not recovered if a request that started this close to the end has failed.
FINAL_S = 2

Summary = dict[str, Any]
#: When a request started, and its latency or None if it failed, in seconds.
Request = tuple[float, float | None]


def summarize(case: Case, requests: Iterable[Request]) -> Summary:
    """Return the figures of the requests that started within a case's duration."""
    measured = [each for each in requests if 0 <= each[0] < case.duration_s]
    failures_s = [start_s for start_s, latency_s in measured if latency_s is None]
    latencies_s = sorted(latency_s for _, latency_s in measured if latency_s is not None) or [0.0]
    periods = [int(start_s // 5) for start_s in failures_s]
    return {
        "case": case.name,
        "sent": len(measured),
        "failed": len(failures_s),
        "last_failure_s": round(max(failures_s, default=0), 1),
        "mean_s": round(fmean(latencies_s), 3),
        "p95_s": round(latencies_s[len(latencies_s) * 95 // 100], 3),
        "failed_per_5s": [periods.count(period) for period in range(case.duration_s // 5)],
    }


def read_summaries(path: Path) -> dict[str, list[Summary]]:
    """Return the summaries in a file of JSON lines, by case."""
    summaries = defaultdict(list)
    for line in path.read_text(encoding="utf-8").splitlines():
        summary = json.loads(line)
        summaries[summary["case"]].append(summary)
    return dict(summaries)


def _compute_error_duration_s(summary: Summary) -> float:
    if summary["failed"] <= SLACK["failed"]:
        return 0.0
    return float(max(0, summary["last_failure_s"] - EVENT_START_S))


def average(summaries: Sequence[Summary]) -> dict[str, float]:
    """Return the mean figures of some trials or runs of one case."""
    means = {
        key: fmean(each[key] for each in summaries)
        for key in ("sent", "failed", "last_failure_s", "mean_s")
    }
    means["served"] = means["sent"] - means["failed"]
    means["errors_s"] = fmean(map(_compute_error_duration_s, summaries))
    return means


def recovers(case: Case, summaries: Sequence[Summary]) -> bool:
    """Return whether the errors end before the case does."""
    return average(summaries)["last_failure_s"] <= case.duration_s - FINAL_S


def list_misses(case: Case, predicted: Sequence[Summary], measured: Sequence[Summary]) -> list[str]:
    """Return the figures in which the simulation and the real programs disagree."""
    misses = []
    for key, slack in SLACK.items():
        low, high = sorted(average(side)[key] for side in (predicted, measured))
        if high > max(MAX_RATIO * low, low + slack):
            misses.append(key)
    if recovers(case, predicted) != recovers(case, measured):
        misses.append("outcome")
    return misses
