"""Expectations against results: which number each one reads, and the verdict."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from fnmatch import fnmatchcase

from netsim.core.stats.intervals import (
    REASON_NO_DATA,
    Estimate,
    estimate_mean,
    estimate_quantile_over_runs,
)
from netsim.results.metrics.recovery import judge_missed
from netsim.results.metrics.resources import StationNumbers
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.metrics.workloads import WorkloadNumbers
from netsim.results.thresholds.baseline import Against, judge_everything, judge_relative
from netsim.results.thresholds.verdict import OVER_REPLICATIONS, Judged, judged, parse, together
from netsim.scenario.problems import Problem, ScenarioError, describe_mismatch, suggest
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import Threshold, is_pattern


def evaluate_thresholds(
    scenario: Scenario, numbers: RunMetrics, against: Against, replications: int
) -> list[Judged]:
    """All expectations of the scenario, in its order."""
    parsed = [parse(text, scenario.load, scenario.node_names()) for text in scenario.thresholds]
    return [_judge(expectation, numbers, against, replications) for expectation in parsed]


def _judge(
    expectation: Threshold, numbers: RunMetrics, against: Against, replications: int
) -> Judged:
    if expectation.kind == "baseline":
        return judge_everything(expectation, list(numbers.workloads), against, replications)
    rooms: dict[str, Mapping[str, object]] = {
        "workload": numbers.workloads,
        "station": numbers.stations,
        "node": numbers.model.nodes,
    }
    names = expectation.matching(rooms.get(expectation.kind, ())) or [expectation.name]
    if expectation.relative:
        return judge_relative(expectation, names, against, replications)
    if expectation.kind == "failover":
        never = judge_missed(expectation, numbers.misses.get(expectation.metric, ()))
        if never is not None:
            return never
    verdicts = []
    for name in names:
        where = name if is_pattern(expectation.name) else None
        estimate = read(replace(expectation, name=name), numbers)
        verdicts.append(judged(expectation, estimate, replications, where))
    return together(expectation, verdicts)


def check_threshold_resources(scenario: Scenario, names: Iterable[str]) -> None:
    """Raises `ScenarioError` where an expectation reads a station that there is not."""
    parsed = enumerate(
        parse(text, scenario.load, scenario.node_names()) for text in scenario.thresholds
    )
    asked = [(k, expectation) for k, expectation in parsed if expectation.kind == "station"]
    known, problems = list(names) if asked else [], []
    for k, expectation in asked:
        if any(fnmatchcase(name, expectation.name) for name in known):
            continue
        line, col = scenario.line_of(("thresholds", k))
        file, help = scenario.source or "<scenario>", suggest(expectation.name, known, "stations")
        expected = (
            "a pattern that a station matches"
            if is_pattern(expectation.name)
            else "the name of a station"
        )
        problems.append(
            Problem(
                file,
                line,
                col,
                "UNKNOWN_STATION",
                f"thresholds[{k}]",
                describe_mismatch(expected, expectation.name),
                help,
            )
        )
    if problems:
        raise ScenarioError(problems)


def read(expectation: Threshold, numbers: RunMetrics) -> Estimate:
    """The number that an expectation is about, in the unit of its limit; unknown if there is none."""
    if expectation.kind == "workload":
        return _of_workload(expectation, numbers.workloads[expectation.name])
    if expectation.kind == "station":
        station = numbers.stations.get(expectation.name)
        return (
            Estimate(reason=REASON_NO_DATA)
            if station is None
            else _of_station(expectation, station)
        )
    if expectation.kind == "node":
        node = numbers.nodes[expectation.name]
        return {"cpu": node.cpu, "nic_tx": node.nic_tx, "nic_rx": node.nic_rx}[expectation.metric]
    if expectation.kind == "bottleneck":
        bottleneck = numbers.bottleneck
        return (
            bottleneck.utilisation if expectation.metric == "utilisation" else bottleneck.headroom
        )
    samples = numbers.failovers.get(expectation.metric, ())
    return estimate_quantile_over_runs(samples, OVER_REPLICATIONS[expectation.detail]).within(0)


def _of_workload(expectation: Threshold, numbers: WorkloadNumbers) -> Estimate:
    if expectation.metric == "latency":
        return numbers.latency_s[expectation.detail]
    if expectation.metric == "outage":
        return estimate_quantile_over_runs(
            numbers.samples["outage_s"], OVER_REPLICATIONS[expectation.detail]
        ).within(0)
    if expectation.metric == "completed":
        return estimate_mean(numbers.samples["completed"]).within(0)
    if expectation.metric == "failed":
        return estimate_mean(numbers.samples["failed"]).within(0)
    if expectation.metric == "jitter":
        return numbers.jitter_s or Estimate(reason=REASON_NO_DATA)
    if expectation.metric == "speed":
        return numbers.transfer.get("speed_bps", Estimate(reason=REASON_NO_DATA))
    return {
        "errors": numbers.error_rate,
        "throughput": numbers.throughput_per_s,
        "goodput": numbers.goodput_bps,
    }[expectation.metric]


def _of_station(expectation: Threshold, station: StationNumbers) -> Estimate:
    if expectation.metric == "utilisation":
        return station.utilisation
    if expectation.metric == "wait":
        return station.wait_mean_s
    return estimate_mean(station.drops_each).within(0)
