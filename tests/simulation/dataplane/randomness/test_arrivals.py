"""Tests the counts, ramps and independence of arrival processes."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.load import ArrivalRate
from netsim.simulation.dataplane.randomness.arrival_process import (
    RATE_PROFILE_SEGMENT_INDEX_OFFSET,
    PiecewiseLinearRate,
    invert_rate_integral,
)
from tests.helpers import SECOND_PS
from tests.interarrival import make_interarrival_sampler


def iter_arrival_times_ps(
    sample_gap: Callable[[int], float],
    points: tuple[tuple[int, float], ...],
    start_ps: int,
    end_ps: int,
) -> Iterator[int]:
    """Yield the arrival times from `start_ps` up to, but not including, `end_ps`.

    The rate is linear between `points` (ps, req/s) and constant outside them. `sample_gap(k)` is
    the k-th gap, measured in expected arrivals.
    """
    rate = PiecewiseLinearRate.from_points(points, start_ps)
    times_s = rate.times_s
    rates = rate.rates_per_s
    segment = int(rate.to_floats()[RATE_PROFILE_SEGMENT_INDEX_OFFSET])
    at_s = 0.0
    index = 0
    while True:
        segment, at_s, has_arrival = invert_rate_integral(
            times_s, rates, segment, at_s, sample_gap(index)
        )
        at_ps = start_ps + round(at_s * PS_PER_S)
        if not has_arrival or at_ps >= end_ps:
            return
        yield at_ps
        index += 1


def list_arrival_times_ps(
    kind: str,
    points: tuple[tuple[int, float], ...],
    start_ps: int,
    end_ps: int,
    cv: float = 1.0,
    replication: int = 0,
) -> list[int]:
    return list(
        iter_arrival_times_ps(
            make_interarrival_sampler(ArrivalRate(kind, points, cv), 1, replication, "users"),
            points,
            start_ps,
            end_ps,
        )
    )


def test_constant_rate_gives_equal_gaps() -> None:
    times_ps = list_arrival_times_ps("constant", ((0, 100.0),), 0, 2 * SECOND_PS)
    assert times_ps[:3] == [SECOND_PS // 100, 2 * SECOND_PS // 100, 3 * SECOND_PS // 100]
    assert len(times_ps) in (199, 200)  # Rounding may put the last arrival at the end time.


@pytest.mark.slow
def test_poisson_count_is_within_four_standard_deviations() -> None:
    # The probability of a false failure is 6e-5.
    count = len(list_arrival_times_ps("poisson", ((0, 1000.0),), -5 * SECOND_PS, 60 * SECOND_PS))
    assert abs(count - 65_000) < 4 * math.sqrt(65_000)


def test_ramp_count_is_integral_of_rate() -> None:
    times_ps = list_arrival_times_ps(
        "constant", ((0, 0.0), (10 * SECOND_PS, 100.0)), 0, 20 * SECOND_PS
    )
    assert len([t for t in times_ps if t < 10 * SECOND_PS]) == pytest.approx(500, abs=1)
    assert len(times_ps) == pytest.approx(1500, abs=1)


def test_arrivals_stop_when_rate_drops_to_zero() -> None:
    times_ps = list_arrival_times_ps(
        "constant", ((0, 10.0), (SECOND_PS, 10.0), (SECOND_PS, 0.0)), 0, 100 * SECOND_PS
    )
    assert len(times_ps) == 10
    assert times_ps[-1] <= SECOND_PS


@pytest.mark.slow
def test_lognormal_gaps_have_configured_mean_and_cv() -> None:
    times_ps = list_arrival_times_ps("lognormal", ((0, 1000.0),), 0, 60 * SECOND_PS, cv=0.5)
    gaps = [b - a for a, b in zip(times_ps, times_ps[1:], strict=False)]
    mean = sum(gaps) / len(gaps)
    cv = math.sqrt(sum((g - mean) ** 2 for g in gaps) / len(gaps)) / mean
    assert mean == pytest.approx(SECOND_PS / 1000, rel=0.01)
    assert cv == pytest.approx(0.5, rel=0.03)


def test_arrivals_differ_between_runs_and_repeat_within_a_run() -> None:
    first, second = (
        list_arrival_times_ps("poisson", ((0, 100.0),), 0, SECOND_PS, replication=r) for r in (0, 1)
    )
    assert first != second
    assert first == list_arrival_times_ps("poisson", ((0, 100.0),), 0, SECOND_PS)


THINKING_USERS_YAML = """
netsim: 1
nodes: {manager: {role: manager, cores: 8}}
services:
  web: {ports: ["80:80"], work: {io_wait: 10ms}}
load:
  users: {from: outside, to: "web:80", users: 1000}
"""


@pytest.mark.full
@pytest.mark.parametrize(
    "think_time",
    [
        "60s",
        "{uniform: {low: 30s, high: 90s}}",
        "{uniform: {low: 0s, high: 120s}}",
        "{exponential: {mean: 60s}}",
        "{lognormal: {mean: 60s, cv: 0.3}}",
        "{lognormal: {mean: 60s, cv: 3}}",
    ],
)
def test_users_send_at_their_steady_rate_from_the_start(think_time: str) -> None:
    """Five runs have 5,000 requests, so 6% is three standard errors even with cv = 3."""
    scenario = loads(THINKING_USERS_YAML, overrides={"load.users.think_time": think_time})
    users = netsim.run(scenario, effort="verdict").to_dict()["workloads"]["users"]
    assert users["throughput_per_s"]["value"] == pytest.approx(1000 / 60, rel=0.06)
