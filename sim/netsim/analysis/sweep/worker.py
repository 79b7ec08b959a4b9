"""One point in a worker process: simulate it, and keep of the result what the table shows."""

from __future__ import annotations

import time
from typing import Any

import numpy as np

from netsim.analysis.advice.backlog import growing
from netsim.analysis.advice.sustainability import GROWS
from netsim.core.stats.intervals import COLUMN_SUFFIXES
from netsim.results.result import Result, flatten_metrics
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario

OK, LIMIT, FAILED = "ok", "limit", "error"
#: Beside the scenario's expectations: nobody expects it in words, and everybody does.
CARRIED = "the load is carried"
#: From this share of failed requests on it is not, unless the scenario says what it expects of errors.
FAILING = 0.01


def run_point(scenario: Scenario, seed: int, replications: int, engine: str) -> dict[str, Any]:
    """``{status, reason, metrics, expectations}`` of a point, and ``wall_s``; never an exception."""
    began = time.perf_counter()
    try:
        row = _run(scenario, seed, replications, engine)
    except Exception as error:
        row = {
            "status": FAILED,
            "reason": f"{type(error).__name__}: {error}"[:300],
            "metrics": {},
            "expectations": {},
        }
    return {**row, "wall_s": time.perf_counter() - began}


def _run(scenario: Scenario, seed: int, replications: int, engine: str) -> dict[str, Any]:
    from netsim.analysis.run import run
    from netsim.network.build import build_model
    from netsim.network.limits import check_limits

    if not scenario.tolerant:
        model = build_model(scenario, audit=True)
        over = [limit for limit in check_limits(model) if limit.blocks_simulation]
        if over:
            reason = f"{over[0].id} of {over[0].where}: {over[0].used} of {over[0].max}"
            return {"status": LIMIT, "reason": reason, "metrics": {}, "expectations": {}}
    result = run(scenario, seed=seed, runs=replications, engine=engine, advice="none")
    data = result.to_dict()
    return {
        "status": OK,
        "reason": "",
        "metrics": metrics(data),
        "expectations": {e["text"]: e["status"] for e in data["expectations"]}
        | _carried(scenario, result),
    }


def _carried(scenario: Scenario, result: Result) -> dict[str, str]:
    """Whether all that is asked is answered, whatever the scenario expects; nothing beside changes, after which a backlog may
    be gone again."""
    if scenario.changes or not scenario.load:
        return {}
    judged = any(".errors" in text or ".failed" in text for text in scenario.thresholds)
    for name, numbers in result.data["workloads"].items():
        load = scenario.load[name]
        failing = not judged and (numbers["error_rate"]["value"] or 0.0) >= FAILING
        nothing = load.bulk is None and numbers["sent"] and not numbers["completed"]
        if failing or nothing or _falls_behind(load, name, result):
            return {CARRIED: "fail"}
    return {CARRIED: "pass"}


def _falls_behind(load: WorkloadSpec, name: str, result: Result) -> bool:
    """Whether more and more requests wait; users who wait for their answers, and loads that change, cannot tell."""
    rows = [row for row in result.series_rows if row.workload == name]
    if load.rate is None or len(load.rate.points) > 1 or len(rows) < 2:
        return False
    slice_s = rows[1].t_s - rows[0].t_s
    started, ended = (
        np.array(rates) * slice_s
        for rates in (
            [r.started_per_s for r in rows],
            [r.completed_per_s + r.failed_per_s for r in rows],
        )
    )
    return growing(started, ended, result.data["manifest"]["replications"]) > GROWS


def metrics(data: dict[str, Any]) -> dict[str, Any]:
    """Metric path -> value: ``users.latency.p99`` with ``.low`` and ``.high``, counts, the bottleneck, the failover
    clock, what jobs and rules did, and what all nodes cost together where each group has a price."""
    values: dict[str, Any] = {}
    for name, workload in data["workloads"].items():
        flat = {k: v for k, v in workload.items() if k not in ("attribution", "errors", "reasons")}
        for column, value in flatten_metrics(flat).items():
            if isinstance(value, (int, float)) or value is None:
                values[f"{name}.{_path(column)}"] = value
    for column, value in flatten_metrics(data["bottleneck"]).items():
        values[f"bottleneck.{_path(column)}"] = value
    for number, row in enumerate(data["failovers"], 1):
        values |= failover_metrics(f"failover.{number}", row)
    for name, row in data.get("services", {}).items():
        for number, value in row.items():
            path = f"services.{name}.{number.removesuffix('_s')}"
            values |= {
                path: value["value"],
                f"{path}.low": value["low"],
                f"{path}.high": value["high"],
            }
    prices = [(group.get("price_per_h"), group["count"]) for group in data["setup"]["nodes"]]
    if all(price is not None for price, _ in prices):
        values["price_per_h"] = sum(price * count for price, count in prices)
    return values


def failover_metrics(prefix: str, row: dict[str, Any]) -> dict[str, Any]:
    """Of one event: ``failover.2.node_down`` with ``.low`` and ``.high``, and ``.reached``: the share of replications
    that got so far, so that of a link which was dark for a while it is the share of false alarms."""
    values: dict[str, Any] = {}
    for name, number in row.items():
        if isinstance(number, dict) and "samples" in number:  # views of nodes are no number
            path, samples = f"{prefix}.{name.removesuffix('_s')}", number["samples"]
            values |= {
                path: number["value"],
                f"{path}.low": number["low"],
                f"{path}.high": number["high"],
            }
            values[f"{path}.reached"] = sum(x is not None for x in samples) / len(samples)
    return values


_WORDS = {
    "latency_s": "latency",
    "throughput_per_s": "throughput",
    "goodput_bps": "goodput",
    "outage_s": "outage",
    "offered_per_s": "offered",
    "error_rate": "errors",
    "jitter_s": "jitter",
    "speed_bps": "speed",
    "took_s": "took",
}


def _path(column: str) -> str:
    """``latency_s_p99_low`` as the words of expectations: ``latency.p99.low``."""
    end = next((e for e in COLUMN_SUFFIXES.values() if e and column.endswith(e)), "")
    bare = column.removesuffix(end)
    for long, short in _WORDS.items():
        if bare == long or bare.startswith(f"{long}_"):
            bare = short + bare[len(long) :].replace("_", ".", 1)
    return bare + end.replace("_", ".")
