"""The main workload's latency and errors by load, from the runs of the search for the max load."""

from __future__ import annotations

from dataclasses import replace

from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import find_first_miss
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.runner import Runner
from netsim.results.schema.summary import CurvePoint

#: The curve gets a point near each of these fractions of the max load. Queues are short there, so
#: this fraction of the usual requests is enough.
LOAD_FRACTIONS = (0.5, 0.8, 0.25)
REQUEST_FRACTION = 1 / 6
#: A load that was tested within this factor of one of them takes its place.
MAX_LOAD_RATIO = 1.25


def is_curve_costly(found: MaxLoad) -> bool:
    """Return whether even short runs of a swarm take long."""
    length = found.limiting_peak.length
    return found.is_costly or bool(length and length.is_expensive())


def fill_curve(runner: Runner, found: MaxLoad) -> None:
    """Add short runs below the max load to its evidence."""
    peak = found.limiting_peak
    if peak.length is None:
        return
    length = replace(
        peak.length, duration_ps=REQUEST_FRACTION * peak.length.duration_ps, hold_events=0
    )
    for fraction in LOAD_FRACTIONS:
        factor = fraction * (found.factor.value or 0)
        # A calculated limit can lie far beyond any load that can be simulated in time.
        if not 0 < factor <= length.max_load_factor:
            continue
        if not any(1 / MAX_LOAD_RATIO < load / factor < MAX_LOAD_RATIO for load in found.evidence):
            found.evidence[factor] = runner.decide(replace(peak, length=length).at_load(factor))


def draw_curve(found: MaxLoad, workload: str | None) -> tuple[CurvePoint, ...]:
    """Return a point for each load that was simulated, the lowest first."""
    _, limiting = find_first_miss(found)
    points = []
    for factor, evidence in sorted(found.evidence.items()):
        metrics = evidence.workloads.get(workload or "")
        if metrics and evidence.metrics:
            same = (x.value for x in evidence.checks if limiting and x.text == limiting.text)
            is_below = factor < (found.bracket.passing_bound or 0)
            status = None if is_below and evidence.point_status != "pass" else evidence.point_status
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
                    status=status,
                    failed_check=evidence.worst_check if status == "fail" else None,
                    check_value=next(same, None),
                    utilization=evidence.metrics.bottleneck.utilization.value,
                )
            )
    return tuple(points)
