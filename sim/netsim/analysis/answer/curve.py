"""The main workload's latency and errors by load, from the runs of the search for the max load."""

from __future__ import annotations

from dataclasses import replace

from netsim.analysis.capacity.ramp import find_crossing
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import find_first_miss
from netsim.analysis.capacity.search import TOLERANCE
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.runner import Runner
from netsim.results.schema.summary import CurvePoint

#: The curve gets a point near each of these fractions of the max load. Queues are short there, so
#: this fraction of the usual requests is enough.
LOAD_FRACTIONS = (0.5, 0.8, 0.25)
REQUEST_FRACTION = 1 / 3
#: A load that was tested within this factor of one of them takes its place.
MAX_LOAD_RATIO = 1.25
#: A step of a ramp that is closer than this to another point would only add noise.
MIN_GAP = 0.12


def fill_curve(runner: Runner, found: MaxLoad, *, is_thorough: bool) -> None:
    """Add short runs below the max load to its evidence, unless a ramp has covered those loads."""
    peak = found.limiting_peak
    if peak.length is None or find_crossing(found.steps, TOLERANCE):
        return
    if peak.length.is_expensive() and not is_thorough:
        return
    length = replace(peak.length, duration_ps=REQUEST_FRACTION * peak.length.duration_ps)
    for fraction in LOAD_FRACTIONS:
        factor = fraction * (found.factor.value or 0)
        # A calculated limit can lie far beyond any load that can be simulated in time.
        if not 0 < factor <= length.max_load_factor:
            continue
        if not any(1 / MAX_LOAD_RATIO < load / factor < MAX_LOAD_RATIO for load in found.evidence):
            found.evidence[factor] = runner.decide(replace(peak, length=length).at_load(factor))


def draw_curve(found: MaxLoad, workload: str | None) -> tuple[CurvePoint, ...]:
    """Return the plain experiments, and the steps of the ramp in the gaps below the max load."""
    points = _list_plain_points(found, workload or "")
    if not points:
        return ()
    current_rps = points[0].load_rps / points[0].factor
    for factor, _, workloads in found.steps:
        figures = workloads.get(workload or "")
        is_in_gap = all(abs(factor / point.factor - 1) > MIN_GAP for point in points)
        if figures and is_in_gap and factor < found.sustained:
            points.append(
                CurvePoint(
                    factor=factor,
                    load_rps=factor * current_rps,
                    offered_per_s=figures.offered_per_s,
                    throughput_per_s=figures.throughput_per_s,
                    p50_s=figures.latency_s.get("p50"),
                    p95_s=figures.latency_s.get("p95"),
                    p99_s=figures.latency_s.get("p99"),
                    error_rate=figures.error_rate,
                )
            )
    return tuple(sorted(points, key=lambda point: point.factor))


def _list_plain_points(found: MaxLoad, workload: str) -> list[CurvePoint]:
    _, limiting = find_first_miss(found)
    points = []
    for factor, evidence in sorted(found.evidence.items()):
        metrics = evidence.workloads.get(workload)
        if metrics and evidence.metrics:
            same = (x.value for x in evidence.checks if limiting and x.text == limiting.text)
            has_failed = evidence.point_status == "fail" or factor == found.bracket.failing_bound
            points.append(
                CurvePoint(
                    factor=factor,
                    load_rps=compute_load_rps(evidence.scenario, evidence.records),
                    offered_per_s=metrics.offered_per_s.value,
                    throughput_per_s=metrics.throughput_per_s.value,
                    p50_s=metrics.latency_s["p50"].value,
                    p95_s=metrics.latency_s["p95"].value,
                    p99_s=metrics.latency_s["p99"].value,
                    error_rate=metrics.error_rate.value,
                    status="fail" if has_failed else evidence.status,
                    check_value=next(same, None),
                    utilization=evidence.metrics.bottleneck.utilization.value,
                )
            )
    return points
