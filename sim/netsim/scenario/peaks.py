"""The peaks of a load that varies over time. Rates at different times are never added."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario

#: A load that is above this fraction of its top for less than this time is a burst. Queues can
#: absorb a burst, so it is only simulated as it is written.
NEAR_PEAK_FRACTION = 0.8
MIN_PEAK_PS = 2 * PS_PER_S
#: The periods of `list_lasting_rates` start every half hour, for a profile of up to a month.
STEPS_PER_PERIOD = 24
MAX_PERIODS = 1488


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
        rate = load.rate
        if rate:
            held_per_s = peak.rates[name]
            shares = list_lasting_shares(scenario, name, held_per_s)
            rate = replace(rate, points=((0, held_per_s),), speed=1, lasting_shares=shares)
        workloads[name] = load.model_copy(update={"start": 0, "rate": rate})
    return scenario.with_workloads(workloads)


def list_lasting_shares(scenario: Scenario, workload: str, rps: float) -> tuple[float, ...]:
    """Return a workload's `list_lasting_rates` as shares of a rate, or none if it is constant."""
    rate = scenario.workloads[workload].rate
    if rate is None or not rps or not (rate.points[1:] or rate.lasting_shares):
        return ()
    return tuple(each / rps for each in list_lasting_rates(scenario, workload))


def list_lasting_rates(scenario: Scenario, workload: str) -> list[float]:
    """Return a workload's mean rate in req/s in each period between two rotations of IPsec keys.

    The periods start at even steps, and at the same times for all workloads with a profile. The
    profiles are taken to repeat, so a short one has a single mean, like a constant rate.
    """
    rate = scenario.workloads[workload].rate
    assert rate is not None
    if not rate.points[1:]:
        return [share * rate.peak_per_s for share in rate.lasting_shares or (1.0,)]
    profiles = [load.rate for load in scenario.load.values() if load.rate]
    end_ps = max(scenario.duration, *(each.points[-1][0] for each in profiles))
    rotation_s = load_data_table("ipsec.yaml")["key_rotation_s"]["value"]
    period_ps = rotation_s * PS_PER_S / max(each.speed for each in profiles)
    if end_ps <= period_ps:
        return [rate.compute_mean_per_s(end_ps)]
    times_ps, rates = np.array(((0, rate.points[0][1]), *rate.points), float).T
    times_ps = np.append(times_ps, end_ps)
    rates = np.append(rates, rates[-1])
    totals = np.append(0, np.cumsum(np.diff(times_ps) * (rates[1:] + rates[:-1]) / 2))

    def integrate(until_ps: Float64Array) -> Float64Array:
        turns, rest_ps = np.divmod(until_ps, end_ps)
        last = np.searchsorted(times_ps, rest_ps, "right") - 1
        mean = (rates[last] + np.interp(rest_ps, times_ps, rates)) / 2
        return np.asarray(turns * totals[-1] + totals[last] + mean * (rest_ps - times_ps[last]))

    count = min(MAX_PERIODS, math.ceil(STEPS_PER_PERIOD * end_ps / period_ps))
    starts_ps = np.linspace(0, end_ps, count, endpoint=False)
    means = (integrate(starts_ps + period_ps) - integrate(starts_ps)) / period_ps
    return [float(each) for each in means]
