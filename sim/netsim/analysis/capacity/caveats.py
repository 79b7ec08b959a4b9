"""The notes that say when a max load means less than it seems to."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace

from netsim.analysis.capacity.result import MaxLoad
from netsim.core.messages import Message, message
from netsim.results.measured_load import (
    MEASURED_RATE_TOLERANCE_FACTOR,
    compute_peak_to_measured_rate_ratios,
)
from netsim.scenario.clients import iter_approximated_policies
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds


def list_capacity_caveats(scenario: Scenario, found: MaxLoad) -> Iterator[Message]:
    """Yield the notes that qualify a max load."""
    if found.factor.low == 0:
        yield message("summary.rare_failure")
    if left_out := list_unsearched_thresholds(scenario, found):
        yield message("summary.unsearched_thresholds", thresholds=left_out)
    for caller, policy, _ in iter_approximated_policies(scenario):
        yield message("summary.approximated_policy", caller=caller, policy=policy)
    yield from _iter_extrapolation_caveats(scenario, found)
    yield from _iter_peak_caveats(scenario)
    yield from _iter_replica_caveats(scenario, found)


def list_unsearched_thresholds(scenario: Scenario, found: MaxLoad) -> list[str]:
    """Return the thresholds that more load cannot violate, or that are about events."""
    peaks = [replace(peak, waived=()) for peak in found.peaks]
    judged = {text for peak in peaks for text in peak.list_thresholds()}
    return [x.text for x in parse_thresholds(scenario) if x.text not in judged]


def _iter_extrapolation_caveats(scenario: Scenario, found: MaxLoad) -> Iterator[Message]:
    peak_to_measured = compute_peak_to_measured_rate_ratios(scenario)
    ratio = found.sustained * max(peak_to_measured.values(), default=0)
    if ratio > MEASURED_RATE_TOLERANCE_FACTOR:
        yield message("summary.extrapolated", ratio=ratio)


def _iter_peak_caveats(scenario: Scenario) -> Iterator[Message]:
    for name, load in scenario.load.items():
        rate = load.rate
        if not rate or all(rps == rate.peak_per_s for _, rps in rate.points):
            continue
        peak_rps = get_peak_rates(scenario)[name]
        top_rps = None if math.isclose(peak_rps, rate.peak_per_s) else rate.peak_per_s
        yield message("summary.at_peak", workload=name, peak_rps=peak_rps, top_rps=top_rps)


def _iter_replica_caveats(scenario: Scenario, found: MaxLoad) -> Iterator[Message]:
    at_max_load = found.highest_pass or found.evidence[1.0]
    for name, service in at_max_load.scenario.services.items():
        autoscale = scenario.services[name].autoscale
        if autoscale and service.replicas < autoscale.max:
            yield message(
                "summary.below_autoscale_max",
                service=name,
                replicas=service.replicas,
                max=autoscale.max,
            )
    for operation in scenario.operations:
        for name, replicas in (operation.scale or {}).items():
            yield message("summary.before_scaling", service=name, replicas=replicas)
