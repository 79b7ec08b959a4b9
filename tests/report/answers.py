"""Answers as a search would leave them, for results that were made by hand."""

from __future__ import annotations

import copy
from collections.abc import Mapping, Sequence
from typing import Any

from netsim.results.result import Result

FACTORS = (0.5, 0.8, 1.0, 1.25, 1.6, 2.0, 2.5)
CAUSE = {
    "code": "cpu",
    "where": "worker-1/cpu",
    "text": "the cores of worker-1 are busy all the time",
}
ADVICE = {
    "set": {"nodes.worker.count": 3},
    "text": "3 worker nodes (now 2): carries 2.1 times the present load (now 1.4 times)",
    "before": {"p99_s": 0.325, "errors": 0.0, "factor": 1.4},
    "after": {"p99_s": 0.121, "errors": 0.0, "factor": 2.1},
    "price_per_h": 0.75,
}
#: Against a fault, in as many words as real ones have.
AGAINST = {
    "set": {"nodes.manager.count": "3", "services.traefik.calls[0].timeout": "1s"},
    "text": "3 managers (now 2) and a time-out of 1 s for the calls of traefik (they wait for a dead task for ever): whole again after 58.2 s",
    "before": {"outcome": "never", "recovered_s": None, "lost": 4001.0, "duration_s": 105.0},
    "after": {"outcome": "recovered", "recovered_s": 58.2, "lost": 2363.0, "duration_s": 105.0},
    "price_per_h": 1.3,
}


def curve(
    per_s: float, p50_s: float, limit: float, factors: Sequence[float] = FACTORS
) -> list[dict[str, Any]]:
    """A single queue that is full at ``limit`` times ``per_s``: what comes above that fails."""
    found = []
    for factor in factors:
        carried = min(factor, limit)
        late = p50_s / max(0.04, 1 - 0.9 * carried / limit)
        found.append(
            {
                "factor": factor,
                "offered_per_s": factor * per_s,
                "throughput_per_s": carried * per_s,
                "p50_s": late,
                "p99_s": 4 * late,
                "errors": 1 - carried / factor,
            }
        )
    return found


def answered(result: Result, limit: float = 1.4, text: str = "", **answer: Any) -> Result:
    """The same result with an answer: full at ``limit`` times its load, and whatever else is given."""
    data = copy.deepcopy(result.data)
    loads: Mapping[str, Any] = data["workloads"]
    per_s = sum(load["offered_per_s"]["value"] for load in loads.values())
    p50_s = max((load["latency_s"]["p50"]["value"] or 0.0 for load in loads.values()), default=0.0)
    data["answer"] = {
        "verdict": "fits",
        "workload": next(iter(loads), None),
        "text": text or f"It carries this load and {limit:g} times as much.",
        "capacity": {
            "factor": {"value": limit, "low": 0.95 * limit, "high": 1.05 * limit},
            "cause": CAUSE,
        },
        "causes": [],
        "advice": [ADVICE],
        "curve": curve(
            per_s, p50_s, limit, sorted({*FACTORS, *(f * limit for f in (0.5, 0.8, 1, 1.2))})
        ),
        **answer,
    }
    return Result(data, result.make_stations, result.series_rows)
