"""The peaks of a load that varies over time. Rates at different times are never added."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario

#: A load that is above this fraction of its top for less than this time is a burst. Queues can
#: absorb a burst, so it is only simulated as it is written.
NEAR_PEAK_FRACTION = 0.8
MIN_PEAK_PS = 2 * PS_PER_S


class Peak(NamedTuple):
    """A time of high load, and the rate then of each workload that has one, in req/s."""

    at_ps: int
    rates: dict[str, float]


def has_constant_load(scenario: Scenario) -> bool:
    """Return whether all workloads start with the run and keep their rate."""
    loads = scenario.workloads.values()
    return not any(each.start or (each.rate and each.rate.points[1:]) for each in loads)


def list_peaks(scenario: Scenario, *, with_bursts: bool = True) -> list[Peak]:
    """Return the peaks, with the highest total rate first. There is at least one.

    The candidates are the peak of the total, that of each workload, and that of the total in which
    all workloads weigh the same. One is left out if another has at least its rate everywhere.
    """
    loads = {name: load for name, load in scenario.load.items() if load.rate}
    profiles = [load.rate for load in loads.values() if load.rate]
    if not loads or has_constant_load(scenario):
        return [Peak(0, {name: x.peak_per_s for name, x in zip(loads, profiles, strict=True)})]
    corners = {t for each in profiles for t, _ in each.points} | {x.start for x in loads.values()}
    times_ps = np.array(sorted(corners), float).repeat(2)
    times_ps[::2] = np.nextafter(times_ps[::2], 0)  # A step has a rate on each side.

    def sample(offset_ps: float) -> Float64Array:
        return np.array([_interpolate(load, times_ps + offset_ps) for load in loads.values()])

    rates = sample(0)
    if not with_bursts:
        half_ps = MIN_PEAK_PS / 2 / max(each.speed for each in profiles)
        around = np.array([sample(step * half_ps) for step in range(-2, 3)])
        lasting = np.max([around[first : first + 3].min(axis=0) for first in range(3)], axis=0)
        is_burst = (lasting < NEAR_PEAK_FRACTION * rates) & (times_ps < scenario.duration)
        rates = np.where(is_burst, lasting, rates)
    total = rates.sum(axis=0)
    weighted = (rates / rates.max(axis=1, keepdims=True).clip(1e-12)).sum(axis=0)
    best = {int(np.lexsort((total, each))[-1]) for each in (total, weighted, *rates)}
    kept: list[int] = []
    for index in sorted(best, key=lambda index: (-total[index], index)):
        if not any((rates[:, other] >= rates[:, index]).all() for other in kept):
            kept.append(index)
    return [
        Peak(round(times_ps[i]), dict(zip(loads, rates[:, i].tolist(), strict=True))) for i in kept
    ]


def _interpolate(load: WorkloadSpec, times_ps: Float64Array) -> Float64Array:
    assert load.rate is not None
    known_ps, rates = np.array(load.rate.points, float).T
    values = np.interp(times_ps, known_ps, rates).round(9)
    return np.where(times_ps.clip(0) >= load.start, values, 0.0)


def get_peak_rates(scenario: Scenario) -> dict[str, float]:
    """Return the rate in req/s of each workload that has one, at the highest peak.

    This is "the load" of a scenario. Bursts count only if there is no other load.
    """
    lasting = list_peaks(scenario, with_bursts=False)[0].rates
    return lasting if any(lasting.values()) else list_peaks(scenario)[0].rates


def hold_peak(scenario: Scenario, peak: Peak) -> Scenario:
    """Return a copy whose workloads all start at once, and stay at their rates of a peak."""
    workloads = {}
    for name, load in scenario.workloads.items():
        rate = load.rate and replace(load.rate, points=((0, peak.rates[name]),), speed=1)
        workloads[name] = load.model_copy(update={"start": 0, "rate": rate})
    return scenario.with_workloads(workloads)
