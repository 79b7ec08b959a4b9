"""Measures the course of a fault or operation: requests, errors by service, tasks and load."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import ArrayLike

from netsim.core.arrays import Float64Array
from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.grouping import group_by_key
from netsim.core.metrics import LATENCY_QUANTILES
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.harm import Harm
from netsim.results.impact.history import History
from netsim.results.impact.outcome import measure_client_impact
from netsim.results.impact.recovery import (
    Recovery,
    get_fault_and_next_fault_times_ps,
    get_observation_end_ps,
    get_swarm_recovery_time_ps,
    list_recoveries,
)
from netsim.results.metrics.calls import map_places_to_callees
from netsim.results.metrics.one_run import measure_typical_timeline
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS, add_node_cpu_totals
from netsim.results.metrics.timeseries import compute_quantile_s
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.causes import PlaceHarm
from netsim.results.schema.event_series import EventSeries, Series, ServiceErrors, WorkloadSeries
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.place import Place
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import Threshold, parse_thresholds

#: A series has at most about this many steps, each of whole seconds.
MAX_STEPS = 100
#: It starts this many steps before the event, to show the usual state.
STEPS_BEFORE_EVENT = 3
#: Only this many events of a scenario get series, because random faults can be thousands.
MAX_EVENTS = 50


class _Grid(NamedTuple):
    """Equal steps of time around an event at `at_ps`, with the edges in `edges_ps`."""

    at_ps: int
    edges_ps: Float64Array
    lead_ps: int = 0  # The event also hits the work that started up to this long before it.

    @property
    def step_s(self) -> float:
        return float(self.edges_ps[1] - self.edges_ps[0]) / PS_PER_S

    @property
    def is_after(self) -> Float64Array:
        """1 for each step that ends after the event, and otherwise 0."""
        return (self.edges_ps[1:] > self.at_ps).astype(np.float64)

    def spread(self, times_ps: ArrayLike, totals: ArrayLike) -> Float64Array:
        """Return the increase of a running total in each step."""
        at_edges: Float64Array = np.interp(self.edges_ps, np.asarray(times_ps), np.asarray(totals))
        return np.diff(at_edges)

    def tally(self, history: History) -> Float64Array:
        """Return the demand in each step, and in a second row the part that was not served."""
        times_ps = history.bucket_ps * np.arange(len(history.demand) + 1)
        totals = (np.append(0, each.cumsum()) for each in (history.demand, history.unserved))
        return np.array([self.spread(times_ps, each) for each in totals])

    def to_series(self, values: Sequence[float | None]) -> Series:
        start_s = float(self.edges_ps[0] - self.at_ps) / PS_PER_S
        known = (None if x is None or math.isnan(x) else _round(x) for x in values)
        return Series(start_s=start_s, step_s=self.step_s, values=tuple(known))


def add_event_series(
    scenario: Scenario, records: Sequence[RunRecord], events: Sequence[FailoverMetrics]
) -> list[FailoverMetrics]:
    """Return the metrics of a scenario's own events, with the `series` of the most harmful."""
    indexes = sorted(range(len(events)), key=lambda index: -events[index].failed_requests)
    updated = list(events)
    for index in indexes[:MAX_EVENTS]:
        event = events[index]
        times_s = ([each["at_s"] for each in run.failovers[index : index + 1]] for run in records)
        runs = [run for run, at_s in zip(records, times_s, strict=True) if at_s == [event.at_s]]
        impacts = [measure_client_impact(run, index) for run in runs] if runs[1:] else []
        update = {
            "series": measure_event_series(scenario, runs, index, event.harms),
            "typical_timeline": measure_typical_timeline(runs, index, impacts),
        }
        updated[index] = event.model_copy(update=update)
    return updated


def measure_event_series(
    scenario: Scenario,
    runs: Sequence[RunRecord],
    index: int,
    harms: Sequence[PlaceHarm],
    max_scale: float = 1.0,
) -> EventSeries | None:
    """Return the course of an event, or None if there are no requests or it is too short.

    Args:
        scenario: The scenario, for the limits of its thresholds.
        runs: Runs in which the event happens at the same time. They may end at different times.
        index: The position of the event in their `failovers`.
        harms: What the event did at each place.
        max_scale: How many times more requests the whole event has than the runs.
    """
    at_ps, next_ps = get_fault_and_next_fault_times_ps(runs[0], index)
    # Runs that end when their outcome is known are shown for as long as the longest of them.
    longest = max(runs, key=lambda run: run.duration_ps)
    end_ps = min(next_ps or longest.duration_ps, longest.duration_ps)
    lead_ps = _measure_lead_ps(longest)
    step_ps = PS_PER_S * max(1, math.ceil((end_ps - at_ps) / PS_PER_S / MAX_STEPS))
    steps_before = STEPS_BEFORE_EVENT + lead_ps // step_ps
    first_ps = at_ps - step_ps * min(steps_before, max(0, at_ps) // step_ps)
    grid = _Grid(at_ps, np.arange(first_ps, end_ps + 1, step_ps).astype(np.float64), lead_ps)
    if not longest.workloads or not grid.is_after.any():
        return None
    slice_ps = longest.slice_ps
    slices = np.arange(first_ps // slice_ps, max(end_ps // slice_ps, first_ps // slice_ps + 1) + 1)
    coarse = _Grid(at_ps, (slices * slice_ps).astype(np.float64))
    thresholds = [each for each in parse_thresholds(scenario) if not each.relative]
    errors = sorted(
        _iter_service_errors(runs, index, grid, harms, max_scale), key=lambda x: -x[1].failed
    )
    return EventSeries(
        workloads={
            name: _measure_workload(name, runs, grid, coarse, thresholds)
            for name in longest.workloads
        },
        services=dict(errors),
        serving_tasks=dict(_iter_serving_tasks(longest, grid)),
        utilization=_measure_busiest_resource(longest, coarse),
    )


def _round(value: float) -> float:
    """Keep four significant digits, and drop the residue of a subtraction."""
    return float(f"{round(value, 9):.4g}")


def _divide(part: Float64Array, whole: Float64Array) -> list[float | None]:
    return [x / y if y > 0 else None for x, y in zip(part.tolist(), whole.tolist(), strict=True)]


def _measure_workload(
    name: str, runs: Sequence[RunRecord], grid: _Grid, coarse: _Grid, limits: Sequence[Threshold]
) -> WorkloadSeries:
    histories = (History.from_record(run.workloads[name]) for run in runs)
    demand, unserved = np.sum([grid.tally(each) for each in histories], axis=0)
    observed_s = np.zeros(len(demand))
    for run in runs:
        observed_s += grid.spread([0, run.duration_ps], [0, run.duration_ps / PS_PER_S])
    own = [x for x in limits if "<" in x.op and name in x.filter_matching_names([name])]
    latency_limits_s = {x.detail: x.limit for x in own if x.limits_latency}
    limited = [each for each in ("p99", *LATENCY_QUANTILES) if each in latency_limits_s]
    percentile = limited[0] if limited else "p99"
    return WorkloadSeries(
        succeeded_per_s=grid.to_series(_divide(np.maximum(0, demand - unserved), observed_s)),
        error_rate=grid.to_series(_divide(unserved.clip(0, demand), demand)),
        error_limit=min((x.limit for x in own if x.limits_error_rate), default=MAX_ERROR_RATE),
        percentile=percentile,
        latency_s=coarse.to_series(_list_latencies_s(name, runs, coarse, percentile)),
        latency_limit_s=latency_limits_s.get(percentile),
    )


def _list_latencies_s(
    name: str, runs: Sequence[RunRecord], grid: _Grid, percentile: str
) -> list[float | None]:
    """Return a percentile in each time slice, pooled over the runs that have such slices."""
    slice_ps = round(grid.edges_ps[1] - grid.edges_ps[0])
    records = [run.workloads[name] for run in runs if run.workloads[name].slice_ps == slice_ps]
    buckets = np.flatnonzero(np.any([each.counts_by_bucket for each in records], axis=0))
    first = round(grid.edges_ps[0]) // slice_ps
    counts = np.zeros((len(grid.edges_ps) - 1, len(buckets)), np.int64)
    for record in records:
        rows = record.read_histogram(buckets)[first : first + len(counts)]
        counts[: len(rows)] += rows
    return [compute_quantile_s(row, buckets, LATENCY_QUANTILES[percentile]) for row in counts]


def _iter_service_errors(
    runs: Sequence[RunRecord], index: int, grid: _Grid, harms: Sequence[PlaceHarm], max_scale: float
) -> Iterator[tuple[str, ServiceErrors]]:
    """Yield the errors of each service. Those of its workloads are the event's own figures."""
    callees = {x: name for run in runs for x, name in map_places_to_callees(run).items()}
    workloads = group_by_key((name, x) for x, name in callees.items() if x.kind == "workload")
    of_workloads = [each for each in harms if each.place.kind == "workload"]
    scale = _measure_scale(runs, index, of_workloads, max_scale)
    for name in dict.fromkeys([*workloads, *(name for run in runs for name in run.calls)]):
        own = [each for each in of_workloads if each.place in workloads.get(name, ())]
        calls = [_measure_calls(run, index, name, grid.lead_ps) for run in runs]
        failed_calls = sum(each.failed for each in calls) / len(runs)
        if failed_calls + sum(each.failed for each in own) < 1:
            continue
        histories = [
            History.from_record(run.workloads[place.name])
            for run in runs
            for place in workloads.get(name, ())
            if place.name in run.workloads
        ]
        histories += [History.from_calls(run.calls[name]) for run in runs if name in run.calls]
        demand, unserved = np.sum([grid.tally(each) for each in histories], axis=0)
        if not (unserved > MAX_ERROR_RATE * demand).any():
            continue
        outages_s = [each.outage_s for each in own]
        outages_s.append(sum(each.outage_s for each in calls) / len(runs))
        errors = ServiceErrors(
            failed=sum(each.failed for each in own) + scale * failed_calls,
            outage_s=max(outages_s),
            has_calls=failed_calls > 0,
            is_ongoing=any(x.is_ongoing for x in own) or any(x.is_ongoing for x in calls),
            error_rate=grid.to_series(_divide(unserved.clip(0, demand), demand)),
        )
        yield name, errors


def _measure_scale(
    runs: Sequence[RunRecord], index: int, harms: Sequence[PlaceHarm], most: float
) -> float:
    """Return the factor for the calls of light runs. Only some causes grow with the load."""
    if most == 1:
        return 1.0
    counted = sum(measure_client_impact(run, index).failed_requests for run in runs) / len(runs)
    scale = sum(each.failed for each in harms) / counted if counted else most
    return min(max(1.0, scale), most)


def _measure_lead_ps(run: RunRecord) -> int:
    """Return how long before an event the requests and calls that it fails can have started."""
    leads_ps = (each.lead_ps for each in list_recoveries(run, ["workload"]))
    return max(leads_ps, default=0)


def _measure_calls(run: RunRecord, index: int, callee: str, lead_ps: int) -> Harm:
    """Return the calls to a service that have failed until the next event, beyond the usual."""
    if callee not in run.calls:
        return Harm()
    recovery = Recovery(
        run, Place("service", callee), History.from_calls(run.calls[callee]), lead_ps
    )
    at_ps, next_ps = get_fault_and_next_fault_times_ps(run, index)
    until_ps = get_observation_end_ps(run, next_ps)
    failures, _ = recovery.measure_failures(at_ps - lead_ps, next_ps and next_ps - lead_ps)
    outages_ps = recovery.list_outages_ps(at_ps, until_ps)
    return Harm(
        failed=float(failures.sum()),
        outage_s=sum(end_ps - start_ps for start_ps, end_ps in outages_ps) / PS_PER_S,
        problem=recovery.find_problem(get_swarm_recovery_time_ps(run.failovers[index]), until_ps),
    )


def _iter_serving_tasks(run: RunRecord, grid: _Grid) -> Iterator[tuple[str, Series]]:
    for name, changes in run.serving_tasks.items():
        times_ps, counts = np.array(changes).T
        firsts = np.searchsorted(times_ps, grid.edges_ps[:-1], "right") - 1
        ends = np.searchsorted(times_ps, grid.edges_ps[1:], "left")
        fewest = [counts[first:end].min() for first, end in zip(firsts, ends, strict=True)]
        if len(set(fewest)) > 1:
            yield name, grid.to_series(fewest)


def _measure_busiest_resource(run: RunRecord, grid: _Grid) -> dict[str, Series]:
    table = add_node_cpu_totals(ResourceTable.from_records(run.resources), brief=True)
    first = round(grid.edges_ps[0]) // run.slice_ps
    busy_ps = table.busy_by_slice_ps[:, first : first + len(grid.edges_ps) - 1]
    servers = np.maximum(table.get_counter("servers"), 1)
    utilization = np.minimum(busy_ps / run.slice_ps / servers[:, None], 1)
    can_limit = np.isin(table.kinds, BOTTLENECK_RESOURCE_KINDS) & table.has_busy_time_series
    totals = can_limit * (utilization @ grid.is_after[: utilization.shape[1]])
    if not totals.any():
        return {}
    row = int(totals.argmax())
    return {table.names[row]: grid.to_series(utilization[row].tolist())}
