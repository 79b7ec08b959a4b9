"""From the records of all replications to the answer."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from netsim.core.stats.intervals import CONFIDENCE_LEVEL, round_for_output
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.metrics.burst_credit import compute_burst_credit
from netsim.results.metrics.cost_range import cost_ranges
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.failure_domains import place_rows
from netsim.results.metrics.queues import queue_numbers
from netsim.results.metrics.request_path import request_ways
from netsim.results.metrics.resources import StationNumbers
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.metrics.samples import samples, unknown
from netsim.results.metrics.services import service_numbers
from netsim.results.metrics.timeseries import series
from netsim.results.metrics.warmup_warnings import settling_warnings
from netsim.results.records.run_record import RunRecord
from netsim.results.result import MAX_STATIONS, SCHEMA_VERSION, Result
from netsim.results.scenario_summary import setup
from netsim.results.source_locations import place_of_station
from netsim.results.thresholds.baseline import Against
from netsim.results.thresholds.evaluate import evaluate_thresholds
from netsim.results.thresholds.verdict import Judged, get_threshold_unit, over_replications
from netsim.results.validity import validity
from netsim.results.versions import get_versions
from netsim.scenario.schema.root import Scenario


def build_result(
    scenario: Scenario,
    model: Model,
    records: Sequence[RunRecord],
    engine: str,
    wall_s: float,
    warnings: Sequence[str] = (),
    baseline: Result | None = None,
    interrupted: bool = False,
) -> Result:
    """The result of the complete ones among ``records``; ``wall_s`` is the time that the run took (s). ``interrupted``:
    more replications were wanted than there are records.

    Expectations against a baseline are judged with ``baseline``.

    Raises ``ValueError`` if no replication is complete.
    """
    complete = [record for record in records if record.complete]
    if not complete:
        raise ValueError("no complete replication")
    numbers = compute_run_metrics(model, complete)
    workloads, stations, busiest = numbers.workloads, numbers.stations, numbers.bottleneck
    each = samples(model, workloads, stations, MAX_STATIONS)
    against = Against.of(each, complete[0].seed, baseline)
    services = service_numbers(complete)
    judged = evaluate_thresholds(scenario, numbers, against, len(complete))
    ground = _grounds(model, stations, complete)
    spent = any(row["out"] for row in ground["credit"])  # then no warm-up would make the rest alike
    data: dict[str, object] = {
        "schema": SCHEMA_VERSION,
        "scenario": {"name": scenario.name, "sha256": scenario.sha256},
        "manifest": _manifest(
            complete,
            engine,
            wall_s,
            [*warnings, *([] if spent else settling_warnings(scenario, complete))],
            interrupted or len(complete) < len(records),
        ),
        "setup": {
            **setup(scenario, model, engine),
            "validity": [*validity(scenario, engine), *cost_ranges(model, workloads)],
        },
        "workloads": {name: entry.to_dict() for name, entry in workloads.items()},
        "stations": dict(stations.columns(MAX_STATIONS)),
        "nodes": {name: node.to_dict() for name, node in numbers.nodes.items()},
        "bottleneck": busiest.to_dict() | _place(scenario, busiest.station, stations),
        **{key: rows for key, rows in ground.items() if rows},
        "limits": _limits(model),
        "paths": request_ways(model),
        "timeline": list(complete[0].timeline),
        "failovers": compute_failover_metrics(complete),
        **({"services": services} if services else {}),
        **({"queues": queue_numbers(complete)} if complete[0].queues else {}),
        **(
            {"findings": [note.model_dump(mode="json") for note in scenario.findings]}
            if scenario.findings
            else {}
        ),
        "expectations": [expectation_row(entry, scenario, k) for k, entry in enumerate(judged)],
        "inputs": scenario.written() or {},
        "unknown": unknown(workloads, stations),
        "samples": each,
    }
    return Result(data, stations.columns, series(complete), scenario.source)


def _grounds(
    model: Model, stations: Mapping[str, StationNumbers], records: Sequence[RunRecord]
) -> dict[str, list[dict[str, Any]]]:
    """Where nodes stand, and what their cards have left of their credit; keys without rows are left out."""
    return {
        "places": place_rows(model, stations, records),
        "credit": compute_burst_credit(model, records),
    }


def _limits(model: Model) -> list[dict[str, object]]:
    """What `netsim check` finds, the worst first."""
    from netsim.network.limits import (
        check_limits,
    )  # a later room, which is not needed to read results

    return [limit.model_dump(mode="json") for limit in check_limits(model)]


def _manifest(
    records: Sequence[RunRecord],
    engine: str,
    wall_s: float,
    warnings: Sequence[str],
    interrupted: bool,
) -> dict[str, object]:
    told = [*warnings, *(text for record in records for text in record.warnings)]
    method = (
        "t interval across replications" if len(records) > 1 else "batch means of one replication"
    )
    return {
        "seed": records[0].seed,
        "replications": len(records),
        "engine": engine,
        "versions": get_versions(),
        "wall_s": round_for_output(wall_s),
        "simulated_s": round_for_output(sum(record.simulated_ps for record in records) / PS_PER_S),
        "events": sum(record.visits for record in records),
        "warnings": _told_once(told),
        "interval": {"level": CONFIDENCE_LEVEL, "method": method},
        "interrupted": interrupted,
    }


def _told_once(warnings: Sequence[str]) -> list[str]:
    """Without those that differ in the number they begin with alone: replications count the same thing."""
    first: dict[str, str] = {}
    for text in warnings:
        first.setdefault(text.lstrip("0123456789,"), text)
    return list(first.values())


def _place(
    scenario: Scenario, station: str | None, stations: Mapping[str, StationNumbers]
) -> dict[str, int]:
    """Where the scenario sizes the station."""
    line, column = (
        (0, 0)
        if station is None
        else place_of_station(scenario, stations[station].to_dict(), station)
    )
    return {"line": line, "column": column}


def expectation_row(judged: Judged, scenario: Scenario, number: int) -> dict[str, object]:
    """An expectation with its verdict as in ``result.json``; ``number``: its place in the scenario."""
    line, column = scenario.line_of(("thresholds", number))
    return {
        "text": judged.expectation.text,
        **judged.estimate.to_dict(),
        "status": judged.status,
        "limit": judged.expectation.limit,
        "unit": get_threshold_unit(judged.expectation),
        "relative": judged.expectation.relative,
        "where": judged.where,
        "over_replications": over_replications(judged.expectation),
        "more_replications": judged.more,
        "reason": judged.reason,
        "line": line,
        "column": column,
    }
